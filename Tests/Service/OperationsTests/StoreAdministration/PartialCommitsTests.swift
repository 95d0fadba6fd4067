import Configuration
import Core
import Log
import Messages
import Metadata
import Operations
import SimulatedStorage
import System
import Testing
import Wire

@Suite("A restore of a commit whose producer keeps its epoch")
struct PartialCommitsTests {
    private enum Entry {
        case records
        case marker(ControlRecordType, CommitProof?)
    }

    private static let writeAheadLog = KafkaUUID(high: 7, low: 7)
    /// The fingerprints of a transaction that begins at offset 0 of each topic.
    private static let a = Self.fingerprint("cloud", 0)
    private static let b = Self.fingerprint("tiered", 0)
    private static let c = Self.fingerprint("local", 0)

    private static func fingerprint(_ topic: String, _ offset: Offset) -> Int64 {
        CommitProof.fingerprint(of: StoredCluster.partition(topic), firstOffset: offset)
    }

    private static func commit(_ fingerprint: Int64, of sum: Int64) -> Entry {
        .marker(.commit, CommitProof(fingerprint: fingerprint, sum: sum))
    }

    private static func batch(_ entry: Entry, at offset: Offset) throws -> ByteSlice {
        var options = RecordBatchBuilder.Options()
        options.baseOffset = offset
        options.leaderEpoch = 3
        options.producerID = 9
        options.producerEpoch = 0
        options.isTransactional = true
        var record: (key: ByteSlice?, headers: [RecordHeader]) = (nil, [])
        if case .marker(let type, let proof) = entry {
            options.isControl = true
            record = (type.key, proof.map { [$0.header] } ?? [])
        }
        var builder = RecordBatchBuilder(options)
        let value = EndTransactionMarker(coordinatorEpoch: 1).encoded
        builder.append(timestamp: 5, key: record.key, value: value, headers: record.headers)
        return try builder.finish(scratch: CompressionScratch()) ?? .empty
    }

    /// Makes the topics cloud topics with these logs, and returns those in which a restore commits the open transaction.
    ///
    /// - Parameter starts: the first offset of the logs that retention has shortened.
    private func committed(_ logs: [String: [Entry]], starts: [String: Offset] = [:]) throws -> [String] {
        let cluster = try StoredCluster()
        var chunks: [WriteAheadChunk] = []
        for (topic, entries) in logs.sorted(by: { $0.key < $1.key }) {
            var manifest = try StoredCluster.manifest(topic)
            manifest.configs = ["apus.storage": "cloud"]
            manifest.segments = []
            manifest.logStartOffset = starts[topic, default: 0]
            manifest.endOffset = manifest.logStartOffset
            manifest.writeAheadLog = Self.writeAheadLog
            cluster.put(manifest.key, manifest.encoded())
            for (index, entry) in entries.enumerated() {
                let offset = manifest.endOffset + Int64(index)
                chunks.append(
                    WriteAheadChunk(
                        partition: manifest.partition, leaderEpoch: 3, offsets: offset..<(offset + 1),
                        batches: try Self.batch(entry, at: offset), highWatermark: offset))
            }
        }
        for (number, chunk) in chunks.enumerated() {
            let key = ObjectKeys.writeAheadObject(Self.writeAheadLog, number: Int64(number))
            cluster.put(key, WriteAheadObject(metadataOffset: 100, chunks: [chunk]).encoded())
        }
        let image = try Self.restoredMetadata(cluster)
        return logs.keys.sorted().filter { image.owesCommit(of: 9, epoch: 0, to: StoredCluster.partition($0).topicID) }
    }

    private static func restoredMetadata(_ cluster: StoredCluster) throws -> MetadataImage {
        let text = """
            process.roles=broker,controller
            node.id=1
            controller.quorum.voters=1@localhost:9091
            controller.listener.names=CONTROLLER
            listeners=PLAINTEXT://localhost:9090,CONTROLLER://localhost:9091
            log.dirs=/data
            """
        let restore = try StoreRestore(
            try BrokerConfiguration(properties: try PropertyFile.parse(text, file: "f")), quorum: .fixed,
            files: SimulatedFileSystem(), session: cluster.session)
        var image = MetadataImage()
        for record in try restore.begin(brokers: [1], isDryRun: true, now: 6).plan.records where record.partition == nil
        {
            try image.apply(try MetadataRecord(decoding: record.value), at: 0, epoch: 0)
        }
        return image
    }

    @Test("completes it in the partitions that lack the marker")
    func partialCommit() throws {
        let marker = Self.commit(Self.a, of: Self.a &+ Self.b &+ Self.c)
        let logs: [String: [Entry]] = [
            "cloud": [.records, marker], "tiered": [.records, .records], "local": [.records],
        ]
        #expect(try self.committed(logs) == ["local", "tiered"])
    }

    @Test("completes it after markers were sent again")
    func resentMarkers() throws {
        let first = Self.commit(Self.a, of: Self.a &+ Self.b &+ Self.c)
        let logs: [String: [Entry]] = [
            "cloud": [.records, first, Self.commit(0, of: Self.b &+ Self.c)],
            "tiered": [.records, Self.commit(Self.b, of: Self.b &+ Self.c)],
            "local": [.records],
        ]
        #expect(try self.committed(logs) == ["local"])
    }

    @Test("does not commit the next transaction, even if retention has removed the marker before it")
    func nextTransaction() throws {
        let sum = Self.a &+ Self.b
        let ended: [Entry] = [.records, Self.commit(Self.a, of: sum)]
        #expect(
            try self.committed(["cloud": ended, "tiered": [.records, Self.commit(Self.b, of: sum), .records]]) == [])
        #expect(try self.committed(["cloud": ended, "tiered": [.records]], starts: ["tiered": 2]) == [])
        // The marker has never reached a deleted topic.
        #expect(try self.committed(["cloud": ended, "tiered": [.records], "local": [.records]]) == [])
    }

    @Test("commits nothing after an abort, or after a marker without a proof")
    func noProof() throws {
        let proof = CommitProof(fingerprint: Self.a, sum: Self.a &+ Self.b)
        for marker in [Entry.marker(.abort, proof), .marker(.commit, nil)] {
            #expect(try self.committed(["cloud": [.records, marker], "tiered": [.records]]) == [])
        }
    }

    @Test("finds the fingerprints that earlier releases have stored")
    func storedFingerprint() {
        #expect(Self.a == -3_934_503_178_261_198_974)
    }
}
