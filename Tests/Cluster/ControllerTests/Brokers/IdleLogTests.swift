import Controller
import Core
import Messages
import Testing

@testable import Metadata

/// The controller has the id 100.
struct IdleLogTests {
    private static let threshold = Threshold(.seconds(1))
    private let noOp: [MetadataRecord] = [.noOp(NoOpRecord())]

    private func started(_ brokers: [NodeID]) throws -> TestController {
        var test = try TestController { $0.failoverThreshold = Self.threshold }
        try test.start(brokers)
        return test
    }

    private func report(_ broker: NodeID, probed offset: Offset, to test: inout TestController) {
        let epoch = test.image.brokers[broker]?.epoch ?? .unknown
        var report = LivenessReport(broker: broker, epoch: epoch, threshold: Self.threshold)
        report.probedOffset = offset
        let now = test.now
        _ = test.controller.receive(report, now: now)
    }

    /// Passes the idle interval, after which `brokers` vouch for their metadata logs. Returns the records.
    private func idle(_ test: inout TestController, vouching brokers: [NodeID]) throws -> [MetadataRecord] {
        test.now = test.now + .milliseconds(500)
        for broker in brokers {
            let offset = test.image.lastOffset
            self.report(broker, probed: offset, to: &test)
        }
        return try test.tick()
    }

    @Test("Nine of ten no-op records are left out while all nodes vouch for their metadata logs")
    func skipped() throws {
        var test = try self.started([1, 100])
        for _ in 0..<9 { #expect(try self.idle(&test, vouching: [1, 100]) == []) }
        #expect(try self.idle(&test, vouching: [1, 100]) == self.noOp)
        #expect(try self.idle(&test, vouching: [1, 100]) == [])
    }

    @Test(
        "A node that doubts its disk, or has other metadata, causes a no-op record at once",
        arguments: [-1, 1, 1000] as [Int64])
    func resumed(offset: Int64) throws {
        var test = try self.started([1, 100])
        #expect(try self.idle(&test, vouching: [1, 100]) == [])
        self.report(1, probed: Offset(offset), to: &test)
        #expect(try test.tick() == self.noOp)
        self.report(1, probed: Offset(offset), to: &test)
        #expect(try test.tick() == [])
        #expect(try self.idle(&test, vouching: [100]) == self.noOp)
    }

    @Test(
        "No record is left out if a broker does not report, or the controller is not a broker",
        arguments: [[1, 100], [1]] as [[NodeID]])
    func unprobed(brokers: [NodeID]) throws {
        var test = try self.started(brokers)
        #expect(try self.idle(&test, vouching: [1]) == self.noOp)
    }
}
