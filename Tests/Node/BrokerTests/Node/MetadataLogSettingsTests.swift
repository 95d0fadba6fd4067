import Assembly
import Core
import SimulatedStorage
import Testing

@testable import ControllerNode

/// Settings of the metadata log.
@Suite struct MetadataLogSettingsTests {
    private func serving(_ properties: [String: String]) throws -> TestNode {
        let test = try TestNode(seed: 35, properties: properties)
        try test.start()
        #expect(test.runUntilServing())
        for index in 0..<5 { #expect(try test.createTopic("t\(index)") == .noError) }
        return test
    }

    @Test(
        "Snapshots are created by the size and the age of the records",
        arguments: [
            ([:], false), (["metadata.log.max.record.bytes.between.snapshots": "200"], true),
            (["metadata.log.max.snapshot.interval.ms": "2000"], true),
        ] as [([String: String], Bool)])
    func snapshotTriggers(
        settings: [String: String], isCreated: Bool
    ) throws {
        let test = try self.serving(settings)
        #expect(test.machine.run(for: .seconds(10)) { test.node?.quorum.snapshot != nil } == isCreated)
    }

    @Test(
        "An idle controller writes as often as metadata.max.idle.interval.ms says",
        arguments: [(nil, 9...11), ("1000", 4...6), ("0", 0...0)] as [(String?, ClosedRange<Int64>)])
    func idleInterval(interval: String?, counts: ClosedRange<Int64>) throws {
        let test = try self.serving(interval.map { ["metadata.max.idle.interval.ms": $0] } ?? [:])
        _ = test.machine.run(for: .seconds(2)) { false }
        let start = try #require(test.node?.quorum.logEndOffset)
        _ = test.machine.run(for: .seconds(5)) { false }
        let end = try #require(test.node?.quorum.logEndOffset)
        #expect(counts.contains(end.rawValue - start.rawValue))
    }

    @Test("metadata.log.dir holds the metadata log and no replicas")
    func directory() throws {
        let test = try self.serving(["metadata.log.dir": "/quorum"])
        #expect(test.machine.run { !test.disk.files(under: "/data/t4-0").isEmpty })
        #expect(
            test.disk.files(under: "/quorum/").filter { $0.hasSuffix(".log") } == [
                "/quorum/__cluster_metadata-0/00000000000000000000.log"
            ])
        #expect(test.disk.files(under: "/data/__cluster_metadata").isEmpty)
    }

    @Test(
        "Old metadata is deleted by size and by age",
        arguments: [[:], ["metadata.max.retention.bytes": "1000"], ["metadata.max.retention.ms": "3000"]])
    func retention(limit: [String: String]) throws {
        let test = try self.serving(limit.merging(["metadata.log.max.snapshot.interval.ms": "1000"]) { $1 })
        let isDeleted = test.machine.run(for: .seconds(10)) { test.node?.quorum.logStartOffset != 0 }
        #expect(isDeleted == !limit.isEmpty)
    }

    @Test(
        "Segments of the metadata log are rolled by size and by age",
        arguments: [[:], ["internal.metadata.log.segment.bytes": "1500"], ["metadata.log.segment.ms": "2000"]])
    func segments(limit: [String: String]) throws {
        let test = try self.serving(limit)
        _ = test.machine.run(for: .seconds(10)) { false }
        let count = test.disk.files(under: "/data/__cluster_metadata-0").count { $0.hasSuffix(".log") }
        #expect((count > 1) == !limit.isEmpty)
    }
}
