import ApusCore
import ClusterMetadata
import FileSystem
import KafkaPrimitives
import KafkaStoredMessages
import LogStorage
import SimulatedStorage
import Synchronization
import Telemetry
import Testing

@testable import Replicas

@Suite("A broker that has applied the metadata up to offset 100")
struct OlderMetadataTests {
    private let disk = SimulatedFileSystem(observer: nil)

    init() throws {
        try self.directory().write(MetaProperties(clusterID: "c", nodeID: 1, directoryID: KafkaUUID(high: 5, low: 1)))
        try self.createLog()
        let store = try self.start()
        store.appliedMetadata.withLock { $0 = MetadataPosition(offset: 100, plan: nil) }
        try store.writeCheckpoints([])
    }

    private func directory() throws -> LogDirectory {
        self.disk.restartAfterKill()
        return try LogDirectory(path: "/a", cache: OpenFileCache(fileSystem: self.disk, capacity: 10))
    }

    private func createLog() throws {
        let folder = PartitionFolder(TopicPartition(topic: "t", partition: 0))
        try self.directory().createFolder(folder, topicID: TopicID(KafkaUUID(high: 1, low: 9)))
    }

    private func start() throws -> LogStore {
        try LogStore(
            directories: [try self.directory()], clusterID: "c", nodeID: 1,
            log: LogSink(levels: LogLevels(.error)) { _ in }.logger("test"))
    }

    private func image(at offset: Int64, plans: [String] = []) throws -> MetadataImage {
        var image = MetadataImage()
        if !plans.isEmpty { try image.apply(QuorumLineage(plans: plans).record, at: 0, epoch: 1) }
        try image.apply(.noOp(NoOpRecord()), at: Offset(offset), epoch: 1)
        return image
    }

    private func refuses(at offset: Int64, plans: [String] = []) throws -> Bool {
        try self.start().refuseIfOlder(self.image(at: offset, plans: plans))
    }

    @Test("refuses older metadata, also after it has grown, until it is recovered or restored")
    func lasting() throws {
        #expect(try self.refuses(at: 101) == false)
        #expect(try self.refuses(at: 100))
        self.disk.restartAfterPowerLoss(seed: 1)
        #expect(try self.refuses(at: 500))
        #expect(try self.refuses(at: 500, plans: ["a.1"]) == false)
        #expect(try self.refuses(at: MetadataLeap.offsets) == false)
    }

    @Test("compares only the offsets of one recovery")
    func otherPlan() throws {
        try self.directory().setMetadataPosition(MetadataPosition(offset: 100, plan: "a.1"), .applied)
        #expect(try self.refuses(at: 50) == false)
        try self.directory().setRecoveryPlan("a")
        #expect(try self.refuses(at: 50, plans: ["a.2"]) == false)
        #expect(try self.refuses(at: 50, plans: ["a.1"]))
    }

    @Test("takes neither a damaged file nor a broker epoch for proof")
    func noProof() throws {
        try self.disk.replaceContents(of: "/a/metadata-applied", with: Array("0\n1\n900 100\n".utf8))
        #expect(try self.refuses(at: 101) == false)
        try self.disk.removeIfPresent("/a/metadata-applied")
        try self.directory().write(CleanShutdownMark(brokerEpoch: 900))
        #expect(try self.refuses(at: 50) == false)
    }

    @Test("starts when its logs were moved away, and again with new logs")
    func noLogs() throws {
        #expect(try self.refuses(at: 50))
        try self.disk.removeTree("/a/t-0")
        #expect(try self.refuses(at: 50) == false)
        var random = SeededRandom(seed: 1)
        _ = try self.start().reconcile(with: self.image(at: 50), localID: 1, isOnlyVoter: true, random: &random)
        self.disk.restartAfterPowerLoss(seed: 1)
        try self.createLog()
        #expect(try self.refuses(at: 51) == false)
    }
}
