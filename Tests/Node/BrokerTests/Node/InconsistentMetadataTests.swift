import Configuration
import Core
import Log
import Messages
import Serving
import System
import Testing

/// Files with valid checksums whose records contradict each other.
@Suite("Inconsistent metadata")
struct InconsistentMetadataTests {
    private static func release(_ level: Int16 = 30) -> MetadataRecord {
        var record = FeatureLevelRecord()
        record.name = "metadata.version"
        record.featureLevel = level
        return .featureLevel(record)
    }

    /// A partition without its topic.
    private static var orphan: MetadataRecord {
        var record = PartitionRecord()
        record.topicId = TopicID(KafkaUUID(high: 1, low: 2))
        record.replicas = [1]
        record.isr = [1]
        record.leader = 1
        return .partition(record)
    }

    private static func file(_ records: [MetadataRecord]) -> [UInt8] {
        BootstrapCheckpoint(records: records).encode(now: 1_700_000_000_000)
    }

    @Test(
        "A node does not start with bootstrap records that no node could apply",
        arguments: [
            [release(), orphan], [release(), .beginTransaction(BeginTransactionRecord())],
            [release(), .endTransaction(EndTransactionRecord())], [],
        ])
    func bootstrap(records: [MetadataRecord]) throws {
        let test = try TestNode(seed: 31)
        try test.disk.replaceContents(of: "/data/bootstrap.checkpoint", with: Self.file(records))
        #expect(throws: StartError(.storage, "")) { try test.start() }
    }

    @Test("A node exits if its snapshot contradicts itself")
    func snapshot() throws {
        let test = try TestNode(seed: 32)
        try test.start()
        #expect(test.runUntilServing())
        #expect(test.shutDown() == true)
        let name = SnapshotID(offset: 5, epoch: 1).fileName
        let folder = "/data/__cluster_metadata-0"
        try test.disk.replaceContents(of: "\(folder)/\(name)", with: Self.file([Self.release(), Self.orphan]))
        try test.start()
        #expect(test.machine.run { test.hasHalted })
        test.kill()
    }
}
