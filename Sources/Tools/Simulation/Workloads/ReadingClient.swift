import Chaos
import Client
import Core
import Metadata
import System
import Wire

/// A consumer that reads some partitions from a start offset. It restarts from time to time.
final class ReadingClient: ConsumerHandler, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    struct Behavior {
        /// Whether it fetches from the replica in its own zone.
        var readsNearby: Bool
        var readsCommitted: Bool
        /// The time after which it restarts; nil for never.
        var life: Interval?
        /// Whether it starts at random offsets instead of the beginning.
        var startsAnywhere: Bool
        var waitMax: Interval
    }

    private let client: SimulatedClient
    private let behavior: Behavior
    private let topics: [String]
    /// The partitions to read, if no topics are given.
    private let partitions: [TopicPartition]
    private let scratch = CompressionScratch()
    private var random: SeededRandom
    private var cluster: ClusterClient?
    private var consumer: Consumer?
    private var process: ProcessID = 0
    private var lastEnd = Instant(nanoseconds: 0)
    /// The next offset of each partition.
    private(set) var positions: [TopicPartition: Offset] = [:]
    private(set) var isWinding = false
    private var isToBegin = false

    init(
        _ client: SimulatedClient, behavior: Behavior, topics: [String], partitions: [TopicPartition] = [],
        random: SeededRandom
    ) {
        self.client = client
        self.behavior = behavior
        self.topics = topics
        self.partitions = partitions
        self.random = random
    }

    private var context: WorkloadContext { self.client.context }

    func begin() {
        self.client.run { self.beginAnew() }
    }

    func windDown() {
        self.isWinding = true
        self.client.run {
            self.consumer?.close()
            self.consumer = nil
        }
    }

    private func beginAnew() {
        self.beginReading()
        guard !self.isWinding, let life = self.behavior.life else { return }
        let time = Interval(nanoseconds: Int64.random(in: 1...(2 * life.nanoseconds), using: &self.random))
        _ = self.client.loop.schedule(after: time) { [weak self] in self?.beginAnew() }
    }

    private func beginReading() {
        self.consumer?.close()
        self.cluster?.close()
        guard !self.isWinding else { return }
        var configuration = ConsumerConfiguration()
        configuration.rack = self.behavior.readsNearby ? self.client.machine.zone : ""
        configuration.readsCommitted = self.behavior.readsCommitted
        configuration.waitMax = self.behavior.waitMax
        let cluster = self.client.makeCluster()
        let consumer = Consumer(configuration, cluster: cluster, handler: self)
        self.cluster = cluster
        self.consumer = consumer
        self.process = self.context.makeProcess()
        self.lastEnd = self.context.world.now
        self.positions = [:]
        var starts: [TopicPartition: StartPosition] = [:]
        for key in self.partitions { starts[key] = .earliest }
        for name in self.topics {
            for key in self.context.topic(name)?.partitions ?? [] { starts[key] = self.chooseStart(key) }
        }
        self.context.record(self.process, from: self.lastEnd, .ok, .assign(starts.keys.sorted()))
        consumer.assign(starts)
    }

    /// After an error, an application restarts its consumer.
    private func beginAnewSoon() {
        guard !self.topics.isEmpty, !self.isToBegin else { return }
        self.isToBegin = true
        _ = self.client.loop.schedule(after: .milliseconds(100)) { [weak self] in
            guard let self else { return }
            self.isToBegin = false
            // The new consumer schedules its own end.
            self.beginReading()
        }
    }

    private func chooseStart(_ key: TopicPartition) -> StartPosition {
        guard self.behavior.startsAnywhere, Bool.random(using: &self.random) else { return .earliest }
        if Int.random(in: 0..<4, using: &self.random) == 0 { return .latest }
        guard let id = self.context.watch.memory.id(of: key) else { return .earliest }
        let end = self.context.watch.memory.committedEnd(id)
        return .offset(Offset(Int64.random(in: 0...max(0, end.rawValue), using: &self.random)))
    }

    // MARK: - ConsumerHandler

    func received(_ fetched: FetchedBatch) {
        let key = TopicPartition(topic: fetched.topic, partition: fetched.partition)
        let id = self.id(key)
        if self.context.watch.memory.metadata.partition(key)?.leader != fetched.node { self.context.noteNearbyRead() }
        if let id {
            self.context.watch.tell(
                .served(
                    ServedBatch(
                        partition: id, batch: BatchDigest(fetched.batch), highWatermark: fetched.highWatermark)))
        }
        guard let all = StoredRecord.reads(fetched.batch, scratch: self.scratch) else {
            self.context.watch.report(
                Violation(
                    .servedCommitted, "\(key) served a batch at \(fetched.batch.header.baseOffset) that no client wrote"
                ))
            return
        }
        let reads = all.filter { $0.offset >= fetched.firstOffset }
        self.context.record(
            self.process, from: self.lastEnd, .ok,
            .steps([.poll(PolledReads(key: key, reads: reads, highWatermark: fetched.highWatermark))]))
        self.lastEnd = self.context.world.now
        self.positions[key] = max(self.positions[key] ?? 0, fetched.batch.header.nextOffset)
    }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        let key = TopicPartition(topic: topic, partition: partition)
        switch event {
        case .began(let offset):
            if let id = self.id(key) { self.context.watch.tell(.located(id, at: offset)) }
        case .reachedEnd(let offset):
            self.positions[key] = max(self.positions[key] ?? 0, offset)
        case .reset, .outOfRange, .truncated:
            self.context.record(self.process, from: self.context.world.now, .ok, .seek([key]))
            self.checkLoss(event, key)
        case .failed(let error):
            self.context.world.note(.client, host: self.client.host.number, "reading \(key) ended: \(error)")
            if error.code == .malformed {
                self.context.watch.report(Violation(.servedCommitted, "a damaged batch was served: \(error)"))
            }
            self.beginAnewSoon()
        }
    }

    /// The position of a consumer is committed, so only an unclean election can make it invalid.
    private func checkLoss(_ event: ConsumerEvent, _ key: TopicPartition) {
        guard let id = self.id(key), self.context.watch.memory.committed[id] != nil,
            !self.context.doomed.contains(key.topic), self.positions[key] != nil || self.knowsLeader(of: key)
        else { return }
        let losses = self.context.watch.memory.losses(of: id)
        if losses.contains(where: { $0.contains((self.positions[key] ?? $0.upperBound) - 1) }) { return }
        self.context.watch.report(Violation(.servedCommitted, "a reader of \(key) was sent \(event)"))
    }

    /// Whether the consumer knows the latest leader epoch. Otherwise it may fetch from a former leader, which does not
    /// have the latest records.
    private func knowsLeader(of key: TopicPartition) -> Bool {
        guard let known = self.cluster?.metadata.partition(key.topic, key.partition)?.leaderEpoch,
            let state = self.context.watch.memory.metadata.partition(key)
        else { return false }
        return known >= state.leaderEpoch
    }

    private func id(_ key: TopicPartition) -> TopicIDPartition? {
        guard let id = self.cluster?.metadata.topics[key.topic]?.id, id != .zero else { return nil }
        return TopicIDPartition(topicID: id, partition: key.partition)
    }
}
