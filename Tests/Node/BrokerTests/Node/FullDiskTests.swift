import Assembly
import Core
import Log
import Messages
import Metadata
import SimulatedStorage
import System
import Testing

@testable import Serving

/// What a node gives up to keep the reserve of its disk.
@Suite struct FullDiskTests {
    private static let volumeBytes: Int64 = 4 << 20

    private func start(_ properties: [String: String]) throws -> TestNode {
        let test = try TestNode(seed: 1, properties: properties)
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.createTopic("events") == .noError)
        try test.produce("first", to: "events")
        return test
    }

    /// Fills the disk with another file, until it has less room than `use` needs and more than the next use needs.
    private func stop(_ use: DiskReserve.Use, on test: TestNode) throws {
        let reserve = DiskReserve(volumeBytes: Self.volumeBytes)
        test.disk.limit(bytes: Self.volumeBytes)
        let filler = try test.disk.open("/filler", .createOrTruncate)
        try filler.truncate(to: try test.disk.volume(of: "/").usable - reserve.floor(for: use) + reserve.byteCount / 8)
        _ = test.machine.run(for: .seconds(2)) { false }
    }

    @Test("Offset commits leave the rest of the reserve to the metadata log, and continue when there is room")
    func commits() throws {
        let test = try self.start(["offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1"])
        var question = FindCoordinatorRequest()
        question.coordinatorKeys = ["reports"]
        _ = try test.ask(question)
        let topic = try #require(test.node?.metadata.image.topic(named: "events"))
        var errors: [ErrorCode?] = []
        for use in [.copies, .internalRecords, .copies] as [DiskReserve.Use] {
            try self.stop(use, on: test)
            errors.append(try test.ask(AccessCase.offsetCommit(topic.id)).topics.first?.partitions.first?.errorCode)
            #expect(try test.createTopic("topic-\(errors.count)") == .noError)
        }
        #expect(errors == [.noError, .coordinatorNotAvailable, .noError])
    }

    @Test("A move ends below the reserve, and works when only producers are refused")
    func moves() throws {
        let test = try self.start(["log.dirs": "/data,/second"])
        var topic = AlterReplicaLogDirsRequest.AlterReplicaLogDirTopic()
        topic.name = "events"
        topic.partitions = [0]
        var directory = AlterReplicaLogDirsRequest.AlterReplicaLogDir()
        directory.path = "/second"
        directory.topics = [topic]
        var request = AlterReplicaLogDirsRequest()
        request.dirs = [directory]
        var names: [[String]] = []
        for use in [.copies, .records] as [DiskReserve.Use] {
            try self.stop(use, on: test)
            #expect(try test.ask(request).results.first?.partitions.first?.errorCode == .noError)
            _ = test.machine.run(for: .seconds(5)) { false }
            names.append(try test.disk.list("/second").filter(\.isDirectory).map(\.name))
        }
        #expect(names == [[], ["events-0"]])
        #expect(try test.storedRecords(of: "events") == ["0 =first"])
    }
}
