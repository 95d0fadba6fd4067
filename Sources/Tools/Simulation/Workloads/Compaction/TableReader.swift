import Client
import Core
import System
import Wire

/// A consumer that reads a compacted topic from the beginning to the end, again and again, and must find the newest record
/// of each key every time. It stops soon after the writers, because under a ceiling its traffic delays other workloads.
final class TableReader: ConsumerHandler, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let client: SimulatedClient
    private let topic: WorkloadTopic
    private let writers: [TableWriter]
    private var random: SeededRandom
    private var cluster: ClusterClient?
    private var consumer: Consumer?
    private var found: [PartitionIndex: [KeyedLog.Record]] = [:]
    /// The leader epoch in which the current reading of each partition began.
    private var epochs: [PartitionIndex: LeaderEpoch] = [:]
    private var unread: Set<PartitionIndex> = []
    /// The current reading began after the writers had ended.
    private var isLast = false
    private(set) var isQuiet = false

    init(_ client: SimulatedClient, topic: WorkloadTopic, writers: [TableWriter], random: SeededRandom) {
        self.client = client
        self.topic = topic
        self.writers = writers
        self.random = random
    }

    func begin() {
        self.client.run { self.read() }
    }

    private func read() {
        self.consumer?.close()
        self.cluster?.close()
        self.isLast = self.writers.allSatisfy(\.isQuiet)
        self.found = [:]
        let cluster = self.client.makeCluster()
        let consumer = Consumer(ConsumerConfiguration(), cluster: cluster, handler: self)
        self.cluster = cluster
        self.consumer = consumer
        self.unread = Set(self.topic.partitions.map(\.partition))
        consumer.assign(Dictionary(uniqueKeysWithValues: self.topic.partitions.map { ($0, .earliest) }))
    }

    private func readAgain() {
        self.unread = []
        let pause = Interval.milliseconds(Int64.random(in: 50...1000, using: &self.random))
        _ = self.client.loop.schedule(after: pause) { [weak self] in
            guard let self else { return }
            if self.isQuiet { self.consumer?.close() } else { self.read() }
        }
    }

    // MARK: - ConsumerHandler

    func received(_ fetched: FetchedBatch) {
        guard !fetched.batch.header.isControl else { return }
        if self.topic.settings["cleanup.policy"] == nil, let id = self.cluster?.metadata.topics[fetched.topic]?.id {
            // Without compaction, the batch is exactly the committed one.
            let served = ServedBatch(
                partition: TopicIDPartition(topicID: id, partition: fetched.partition),
                batch: BatchDigest(fetched.batch), highWatermark: fetched.highWatermark)
            self.client.context.watch.tell(.served(served))
        }
        do throws(RecordError) {
            self.found[fetched.partition, default: []] += try KeyedLog.records(of: fetched.batch)
        } catch {
            self.client.context.watch.report(
                Violation(.keptNewest, "\(self.topic.name)-\(fetched.partition) served an invalid batch: \(error)"))
        }
    }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        guard self.unread.contains(partition) else { return }
        switch event {
        case .began: self.epochs[partition] = self.cluster?.metadata.partition(topic, partition)?.leaderEpoch
        case .reachedEnd(let end):
            self.client.context.watch.compare(
                self.found[partition] ?? [], readFrom: TopicPartition(topic: topic, partition: partition), to: end,
                since: self.epochs[partition] ?? .unknown)
            self.unread.remove(partition)
            guard self.unread.isEmpty else { return }
            if self.isLast { self.isQuiet = true }
            self.readAgain()
        case .reset, .outOfRange, .truncated, .failed: self.readAgain()
        }
    }
}
