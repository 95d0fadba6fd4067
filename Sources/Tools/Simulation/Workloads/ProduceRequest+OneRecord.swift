import Chaos
import Core
import Messages
import Wire

extension ProduceRequest {
    /// The newest version of Produce and Fetch that names topics instead of their ids.
    static var versionWithNames: Int16 { 12 }

    /// A request with `acks=all` for one record.
    ///
    /// - Parameters:
    ///   - value: nil for a tombstone.
    ///   - padding: the bytes that follow the value.
    init(
        _ value: WrittenValue?, key: String? = nil, padding: Int, to partition: TopicPartition, at time: Timestamp,
        options: RecordBatchBuilder.Options = RecordBatchBuilder.Options()
    ) {
        var builder = RecordBatchBuilder(options)
        builder.append(
            timestamp: time, key: key.map { ByteSlice(Array($0.utf8)) },
            value: value.map { StoredRecord.withBytes(of: $0, filling: padding) { ByteSlice(copying: $0) } })
        self.init(builder, to: partition)
    }

    /// A request with `acks=all` for the records of a builder.
    init(_ builder: consuming RecordBatchBuilder, to partition: TopicPartition) {
        var entry = PartitionProduceData()
        entry.index = partition.partition
        do throws(RecordError) {
            entry.records = .bytes(try builder.finish(scratch: CompressionScratch()) ?? .empty)
        } catch {
            preconditionFailure("cannot build an uncompressed batch: \(error)")
        }
        var topic = TopicProduceData()
        topic.name = partition.topic
        topic.partitionData = [entry]
        self.init()
        self.acks = -1
        self.timeoutMs = 5000
        self.topicData = [topic]
    }
}
