import Coordination
import Core
import Messages
import Metadata
import Operations
import SimulatedStorage
import System
import Wire

/// A store in memory with what a cluster has left, whose backups are from metadata offset 100.
///
/// | Topic | Offsets in segments | Offsets in the write-ahead log | Offset of the group |
/// |---|---|---|--:|
/// | `cloud` | 0 and 1 | 2 and 3 | 3 |
/// | `tiered` | 0 and 1 | | 80 |
/// | `local` | | | 5 |
struct StoredCluster {
    static let identity = StoreIdentity(id: KafkaUUID(high: 5, low: 5), clusterID: "old-cluster")
    static let topics = [InternalTopic.offsets, "cloud", "tiered", "local"]
    private static let configs = ["cloud": ["apus.storage": "cloud"], "tiered": ["remote.storage.enable": "true"]]
    private static let writeAheadLog = KafkaUUID(high: 6, low: 6)

    let store = SimulatedObjectStore(seed: 1) { _, work in work() }
    let session: StoreSession

    init() throws {
        self.session = try StoreSession(self.store.connect())
        self.put(Self.identity.key, Self.identity.encoded())
        self.put(Self.metadata())
        self.put(try Self.offsets())
        for topic in ["cloud", "tiered"] {
            let manifest = try Self.manifest(topic)
            self.put(manifest.key, manifest.encoded())
            for offset in 0..<2 as Range<Int64> {
                self.put(Self.segmentKey(topic, offset), [RemoteSegment.header, try Self.batch(at: offset)])
            }
        }
        for offset in 2..<4 as Range<Int64> {
            let chunk = WriteAheadChunk(
                partition: Self.partition("cloud"), leaderEpoch: 3, offsets: Offset(offset)..<Offset(offset + 1),
                batches: try Self.batch(at: offset), highWatermark: Offset(offset))
            self.put(Self.writeAheadKey(offset), WriteAheadObject(metadataOffset: 100, chunks: [chunk]).encoded())
        }
    }

    func put(_ key: String, _ parts: [ByteSlice]) { self.store.set(key, to: ByteSlice(parts.flatMap(\.array))) }

    func put(_ backup: Backup) { self.put(backup.key, backup.encoded()) }

    func delete(_ key: String) { self.store.set(key, to: nil) }

    /// Changes the last byte of an object.
    func damage(_ key: String) {
        var bytes = self.store.object(key)?.array ?? [0]
        bytes[bytes.count - 1] ^= 1
        self.store.set(key, to: ByteSlice(bytes))
    }

    static func partition(_ topic: String) -> TopicIDPartition {
        let number = UInt64(Self.topics.firstIndex(of: topic) ?? Self.topics.count)
        return TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: number)), partition: 0)
    }

    static func segmentKey(_ topic: String, _ offset: Int64) -> String {
        ObjectKeys.key(.segment, ObjectID(epoch: 3, number: offset), of: Self.partition(topic))
    }

    static func writeAheadKey(_ offset: Int64) -> String {
        ObjectKeys.writeAheadObject(Self.writeAheadLog, number: offset)
    }

    /// A batch with one record.
    static func batch(at offset: Int64) throws -> ByteSlice {
        var options = RecordBatchBuilder.Options()
        options.baseOffset = Offset(offset)
        options.leaderEpoch = 3
        var builder = RecordBatchBuilder(options)
        builder.append(timestamp: 5, key: nil, value: ByteSlice([UInt8(offset)]))
        return try builder.finish(scratch: CompressionScratch()) ?? .empty
    }

    static func manifest(_ topic: String) throws -> Manifest {
        var manifest = Manifest(partition: Self.partition(topic))
        manifest.id = ObjectID(epoch: 3, number: 10)
        manifest.topic = topic
        manifest.configs = Self.configs[topic] ?? Self.configs["tiered", default: [:]]
        manifest.endOffset = 2
        manifest.metadataOffset = 90
        manifest.writeAheadLog = topic == "cloud" ? Self.writeAheadLog : nil
        for offset in 0..<2 as Range<Int64> {
            let batch = try Self.batch(at: offset)
            var segment = RemoteSegment(
                id: ObjectID(epoch: 3, number: offset), baseOffset: Offset(offset), endOffset: Offset(offset + 1))
            segment.batchBytes = batch.count
            segment.batchChecksum = ObjectEnvelope.checksum(of: [batch])
            manifest.segments.append(segment)
        }
        return manifest
    }

    static func metadata(at offset: Offset = 100) -> Backup {
        var version = FeatureLevelRecord()
        version.name = "metadata.version"
        version.featureLevel = 21
        var records = [MetadataRecord.featureLevel(version)]
        for (name, value) in ["apus.cloud.identity": "\(Self.identity.id)", "apus.brokers.decommissioned": "8"] {
            records.append(Self.config(.defaultBroker, name, value))
        }
        for name in Self.topics {
            var topic = TopicRecord()
            topic.name = name
            topic.topicId = Self.partition(name).topicID
            let state = PartitionState(
                replicas: [7, 8], directories: [.zero, .zero], isr: [7], leader: 7, leaderEpoch: 3)
            records += [.topic(topic), .partition(state.record(topic: topic.topicId, partition: 0))]
            records += Self.configs[name, default: [:]].map { Self.config(.topic(name), $0, $1) }
        }
        var backup = Backup(.metadata, metadataOffset: offset, metadataEpoch: 2, time: 5, writer: 7)
        backup.records = records.map { record in
            var writer = ByteWriter()
            record.encode(into: &writer, version: record.writtenVersion(at: MetadataVersion(rawValue: 21)))
            return Backup.Record(value: writer.finish())
        }
        return backup
    }

    static func offsets() throws -> Backup {
        var backup = Backup(.offsets(0), metadataOffset: 100, metadataEpoch: 2, time: 5, writer: 7)
        for (topic, offset) in [("cloud", 3), ("tiered", 80), ("local", 5)] as [(String, Offset)] {
            var key = OffsetCommitKey()
            key.group = "readers"
            key.topic = topic
            var value = OffsetCommitValue()
            value.offset = offset
            let encoded = try GroupRecord.offset(key, value, nil).encoded()
            backup.records.append(Backup.Record(partition: 0, key: encoded.key, value: encoded.value ?? .empty))
        }
        return backup
    }

    private static func config(_ resource: ConfigResource, _ name: String, _ value: String) -> MetadataRecord {
        var record = ConfigRecord()
        record.resourceType = resource.kind.rawValue
        record.resourceName = resource.name
        record.name = name
        record.value = value
        return .config(record)
    }
}
