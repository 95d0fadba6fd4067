import Core
import Log
import Messages
import Metadata
import SimulatedStorage
import Synchronization
import System
import Testing
import Wire

@testable import Replicas

@Suite("A broker that has applied the metadata up to offset 100 of its first term")
struct OlderMetadataTests {
    private let disk = SimulatedFileSystem(observer: nil)

    init() throws {
        try self.directory().write(MetaProperties(clusterID: "c", nodeID: 1, directoryID: KafkaUUID(high: 5, low: 1)))
        try self.createLog()
        try self.apply(self.image(at: 100, terms: [1]))
    }

    private func apply(_ image: MetadataImage) throws {
        let store = try self.start()
        store.appliedMetadata.withLock { $0 = image.position }
        #expect(store.noteAppliedMetadata(in: 0))
        self.disk.restartAfterPowerLoss(seed: 1)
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

    /// - Parameter terms: their ids. Each begins after `end`.
    private func image(at offset: Int64, terms: [UInt64] = [], end: Offset = 0, plans: [String] = []) throws
        -> MetadataImage
    {
        var image = MetadataImage()
        if !plans.isEmpty { try image.apply(QuorumLineage(plans: plans).record, at: 0, epoch: 1) }
        let broker = BrokerRegistration(
            id: 1, epoch: 0, incarnationID: .zero, features: [ReleaseFeature.name: ReleaseFeature.range])
        try image.apply(.registerBroker(broker.record), at: 0, epoch: 1)
        for id in terms {
            for record in image.recordsOfNewTerm(random: id << 2) { try image.apply(record, at: end, epoch: 1) }
        }
        try image.apply(.noOp(NoOpRecord()), at: Offset(offset), epoch: 1)
        return image
    }

    private func refuses(_ image: MetadataImage) throws -> Bool { try self.start().refuseIfOlder(image) }

    @Test("refuses metadata that lacks it, also after that has grown, until it is recovered or restored")
    func proof() throws {
        #expect(try self.refuses(self.image(at: 100, terms: [1])))
        #expect(try self.refuses(self.image(at: 500, terms: [1, 2], end: 99)))
        #expect(try self.refuses(self.image(at: 500, terms: [3])))
        #expect(try self.refuses(self.image(at: 500)))
        #expect(try !self.refuses(self.image(at: 500, terms: [1, 2], end: 100)))
        #expect(try !self.refuses(self.image(at: 500, plans: ["a.1"])))
        #expect(try !self.refuses(self.image(at: MetadataLeap.offsets)))
    }

    @Test("remembers its refusal if it has only an offset to compare, as from Apus 0.4.0")
    func lasting() throws {
        try self.disk.replaceContents(of: "/a/metadata-applied", with: Array("0\n1\n100 100\n".utf8))
        #expect(try !self.refuses(self.image(at: 101)))
        #expect(try self.refuses(self.image(at: 100)))
        self.disk.restartAfterPowerLoss(seed: 1)
        #expect(try self.refuses(self.image(at: 500)))
        #expect(try !self.refuses(self.image(at: MetadataLeap.offsets)))
    }

    @Test("keeps Apus 0.4.0 out only from the first term on")
    func previousRelease() throws {
        let path = "/a/metadata-refused"
        // This is how that release reads the file.
        #expect(throws: FileSystemError.self) { try self.disk.contents(of: path, maxBytes: 4096) }
        try self.disk.removeIfPresent(path)
        try self.apply(self.image(at: 100))
        #expect(try self.refuses(self.image(at: 50)))
        #expect(try self.disk.attributes(path) == nil)
    }

    @Test("compares only the positions of one recovery")
    func otherPlan() throws {
        try self.apply(self.image(at: 100, plans: ["a.1"]))
        #expect(try !self.refuses(self.image(at: 50)))
        try self.directory().setRecoveryPlan("a")
        #expect(try !self.refuses(self.image(at: 50, plans: ["a.2"])))
        #expect(try self.refuses(self.image(at: 50, plans: ["a.1"])))
    }

    @Test("takes neither a damaged file nor a broker epoch for proof")
    func noProof() throws {
        try self.disk.replaceContents(of: "/a/metadata-applied", with: Array("0\n1\n900 100\n".utf8))
        #expect(try !self.refuses(self.image(at: 101)))
        try self.disk.removeIfPresent("/a/metadata-applied")
        try self.directory().write(CleanShutdownMark(brokerEpoch: 900))
        #expect(try !self.refuses(self.image(at: 50)))
    }

    @Test("starts when its logs were moved away, and again with new logs")
    func noLogs() throws {
        #expect(try self.refuses(self.image(at: 50)))
        try self.disk.removeTree("/a/t-0")
        #expect(try !self.refuses(self.image(at: 50)))
        var random = SeededRandom(seed: 1)
        _ = try self.start().reconcile(with: self.image(at: 50), localID: 1, isOnlyVoter: true, random: &random)
        self.disk.restartAfterPowerLoss(seed: 1)
        try self.createLog()
        #expect(try !self.refuses(self.image(at: 51)))
    }
}
