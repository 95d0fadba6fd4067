import Client
import Core
import Metadata
import System
import Wire

/// Fetches a few records at the committed offset of each partition, to get the age of the first unread record and to
/// estimate the size of the lag. This works with every Kafka broker. Everything happens on the cluster's loop.
final class UnreadSampler: ConsumerHandler, @unchecked Sendable {
    // Unchecked: created and used on the loop only.
    private let cluster: ClusterClient
    private let scratch = CompressionScratch()
    private var consumer: Consumer?
    private var samples: [TopicPartition: UnreadSample] = [:]
    private var left: Set<TopicPartition>
    private var completion: (([TopicPartition: UnreadSample]) -> Void)?

    /// The first batch is returned even if it is larger.
    private static let partitionBytesMax: Int32 = 16 << 10

    private init(
        _ cluster: ClusterClient, _ partitions: some Sequence<TopicPartition>,
        completion: @escaping ([TopicPartition: UnreadSample]) -> Void
    ) {
        self.cluster = cluster
        self.left = Set(partitions)
        self.completion = completion
    }

    /// Samples partitions from these offsets on. Partitions without records or without a response within `timeout` are
    /// missing in the result.
    ///
    /// - Parameter cluster: must not be used for other fetches meanwhile.
    static func samples(
        from starts: [TopicPartition: Offset], _ cluster: ClusterClient, timeout: Interval
    ) async -> [TopicPartition: UnreadSample] {
        guard !starts.isEmpty else { return [:] }
        return await withCheckedContinuation { continuation in
            let isAccepted = cluster.loop.execute {
                let sampler = UnreadSampler(cluster, starts.keys) { continuation.resume(returning: $0) }
                sampler.begin(starts)
                // The timer keeps the sampler alive until then.
                _ = cluster.loop.schedule(after: timeout) { sampler.finish() }
            }
            if !isAccepted { continuation.resume(returning: [:]) }
        }
    }

    private func begin(_ starts: [TopicPartition: Offset]) {
        var configuration = ConsumerConfiguration()
        configuration.partitionBytesMax = Self.partitionBytesMax
        let consumer = Consumer(configuration, cluster: self.cluster, handler: self)
        self.consumer = consumer
        consumer.assign(starts.mapValues { .offset($0) })
    }

    func received(_ batch: FetchedBatch) {
        let name = TopicPartition(topic: batch.topic, partition: batch.partition)
        let header = batch.batch.header
        if self.samples[name] == nil {
            guard let time = self.firstTime(batch) else { return }
            self.samples[name] = UnreadSample(firstTime: time, bytes: 0, offsetCount: 0)
        }
        self.samples[name]?.bytes += Int64(header.sizeInBytes)
        self.samples[name]?.offsetCount += header.nextOffset - header.baseOffset
        self.isDone(name)
    }

    /// The timestamp of the first requested record; nil if the batch has none or cannot be read.
    private func firstTime(_ batch: FetchedBatch) -> Timestamp? {
        do throws(RecordError) {
            var records = try RecordIterator(batch.batch, scratch: self.scratch)
            while let record = try records.next() {
                if record.offset >= batch.firstOffset { return record.timestamp }
            }
            return nil
        } catch {
            return nil
        }
    }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        switch event {
        case .began, .reset, .truncated: break
        case .reachedEnd, .outOfRange, .failed: self.isDone(TopicPartition(topic: topic, partition: partition))
        }
    }

    private func isDone(_ partition: TopicPartition) {
        self.consumer?.pause(partition.topic, partition.partition)
        guard self.left.remove(partition) != nil, self.left.isEmpty else { return }
        // More batches of the same response may follow within this iteration.
        self.cluster.loop.execute { self.finish() }
    }

    private func finish() {
        guard let completion = self.completion else { return }
        self.completion = nil
        self.consumer?.close()
        completion(self.samples)
    }
}
