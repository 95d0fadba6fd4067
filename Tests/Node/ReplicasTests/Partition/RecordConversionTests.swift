import Core
import Log
import Replicas
import Replication
import SimulatedStorage
import System
import Testing
import Wire

@Suite("Records for clients with old message formats")
struct RecordConversionTests {
    private static let time: Timestamp = 1_700_000_000_000

    /// What is in the log: a record, or the marker of a transaction.
    private enum Entry {
        case record(CompressionCodec)
        case marker
    }

    private func batch(_ entry: Entry) throws -> LeaderBatch {
        var options = RecordBatchBuilder.Options()
        if case .record(let codec) = entry {
            options.compression = CompressionSetting(codec)
        } else {
            options.isControl = true
            options.isTransactional = true
            options.producerID = 7
            options.producerEpoch = 0
        }
        var builder = RecordBatchBuilder(options)
        switch entry {
        case .record: builder.append(timestamp: Self.time, key: nil, value: ByteSlice(Array("value".utf8)))
        case .marker:
            builder.append(
                control: .commit, value: EndTransactionMarker(coordinatorEpoch: 0).encoded, timestamp: Self.time)
        }
        let view = try RecordBatchView(at: try #require(try builder.finish(scratch: CompressionScratch())))
        return LeaderBatch(header: view.header, records: view.records)
    }

    /// The only replica of a partition with these entries at consecutive offsets.
    private func leader(_ entries: [Entry]) throws -> Partition {
        let fileSystem = SimulatedFileSystem()
        try fileSystem.createDirectory("/t-0")
        let log = try PartitionLog.open(
            PartitionLog.Origin(
                folder: "/t-0", configuration: LogConfiguration(), recoveryPoint: 0, logStartOffset: 0, isClean: false),
            cache: OpenFileCache(fileSystem: fileSystem, capacity: 8), now: Self.time)
        for entry in entries {
            _ = try log.appendAsLeader(try self.batch(entry), leaderEpoch: 0, origin: .coordinator, now: Self.time)
        }
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        let partition = Partition(
            id: TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0),
            topicPartition: TopicPartition(topic: "t", partition: 0), localID: 1, policy: policy,
            highWatermark: Offset(Int64(entries.count)), log: log,
            effectHandler: RecordedEffects())
        _ = partition.apply(
            PartitionAssignment(leader: 1, leaderEpoch: 1, partitionEpoch: 1, replicas: [1], isr: [1]),
            brokers: [BrokerStatus(id: 1, epoch: 10)], now: Instant(nanoseconds: 0))
        return partition
    }

    private func fetch(
        _ partition: Partition, from offset: Offset, bytesMax: Int = 1 << 20
    ) throws -> [Offset] {
        let conversion = RecordConversion(
            fetch: ConsumerFetch(
                fetchOffset: offset, currentLeaderEpoch: nil, lastFetchedEpoch: nil, isolation: .highWatermark,
                mayReadFollower: false),
            reader: .init(magic: 1, firstOffset: offset, bytesMax: bytesMax, largeMessage: .whole),
            source: { partition.fetch($0, budget: $1) })
        var offsets: [Offset] = []
        var scanner = LogEntryScanner(try conversion.perform().get())
        while case .legacy(let message)? = try scanner.next() { offsets.append(message.offset) }
        return offsets
    }

    @Test("are found after any number of markers")
    func markers() throws {
        let markers = [Entry](repeating: .marker, count: 20)
        let partition = try self.leader([.record(.none)] + markers + [.record(.gzip), .record(.none)] + markers)
        #expect(try self.fetch(partition, from: 0) == [0, 21, 22])
        // Each read is so small that most of them contain only one marker.
        #expect(try self.fetch(partition, from: 1, bytesMax: 50) == [21])
        #expect(try self.fetch(partition, from: 23, bytesMax: 50) == [])
        #expect(try self.fetch(partition, from: 43) == [])
    }

    @Test("are rejected if they cannot be converted or do not exist")
    func refusals() throws {
        let partition = try self.leader([.record(.none), .record(.zstd), .record(.none)])
        #expect(try self.fetch(partition, from: 0) == [0])
        #expect(throws: RecordsUnavailable.self) { try self.fetch(partition, from: 1) }
        #expect(throws: RecordsUnavailable.self) { try self.fetch(partition, from: 9) }
    }
}
