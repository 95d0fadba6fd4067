import Chaos
import Client
import Core
import System
import Wire

/// A producer that writes to some partitions at random intervals and records the results.
///
/// Each partition is a process in the history, because its batches are stored one after the other. Each batch is one
/// operation.
final class WritingClient: ProducerHandler, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    /// The behavior of a producer.
    struct Behavior {
        var discipline: WorkloadTopic.Discipline
        var compression = CompressionSetting(.none)
        /// The mean interval between two writes.
        var pause: Interval
        /// The maximum number of records per write.
        var burstMax: Int
        /// The maximum padding of a record in bytes.
        var fillMax: Int
        var linger: Interval
        var deliveryTimeout: Interval
        /// Paddings that are each used once, at a random time.
        var largeFills: [Int] = []
    }

    private struct Pending {
        var value: WrittenValue
        var began: Instant
    }

    private let client: SimulatedClient
    private var behavior: Behavior
    private let topics: [String]
    private var random: SeededRandom
    private var cluster: ClusterClient?
    private var producer: Producer?
    private var processes: [TopicPartition: ProcessID] = [:]
    private var pending: [TopicPartition: [Pending]] = [:]
    private var isWinding = false
    private var life = 0

    /// The maximum number of pending records per partition.
    private static let pendingMax = 100

    init(_ client: SimulatedClient, behavior: Behavior, topics: [String], random: SeededRandom) {
        self.client = client
        self.behavior = behavior
        self.topics = topics
        self.random = random
    }

    private var context: WorkloadContext { self.client.context }

    func begin() {
        self.life += 1
        let life = self.life
        self.client.run {
            guard life == self.life else { return }
            var configuration = ProducerConfiguration()
            configuration.acknowledgement = self.behavior.discipline.acknowledgement
            configuration.isIdempotent = self.behavior.discipline == .idempotent
            configuration.compression = self.behavior.compression
            configuration.linger = self.behavior.linger
            configuration.deliveryTimeout = self.behavior.deliveryTimeout
            configuration.acknowledgementTimeout = .seconds(3)
            let cluster = self.client.makeCluster()
            do throws(ClientError) {
                let producer = try Producer(configuration, cluster: cluster, handler: self)
                self.cluster = cluster
                self.producer = producer
                producer.start()
                self.schedule(life)
            } catch {
                preconditionFailure("invalid producer configuration: \(error)")
            }
        }
    }

    func windDown() { self.isWinding = true }

    var isQuiet: Bool { self.pending.isEmpty }

    /// Kills the client with its pending records and starts a new one. Must not be called within an iteration of its
    /// loop.
    func restart() {
        self.life += 1
        self.abandon()
        self.producer = nil
        self.cluster = nil
        self.client.restart()
        if !self.isWinding { self.begin() }
    }

    /// The results of all pending records are unknown.
    func abandon() {
        for key in self.pending.keys.sorted() {
            guard let process = self.processes[key] else { continue }
            for entry in self.pending[key] ?? [] {
                // It is unknown which of them were in the same batch, so each one is an operation.
                self.context.record(
                    process, from: entry.began, to: .distantFuture, .info,
                    .steps([.send(SentValue(key: key, value: entry.value))]))
            }
        }
        self.pending = [:]
        self.processes = [:]
    }

    private func schedule(_ life: Int) {
        let mean = Double(self.behavior.pause.nanoseconds)
        let pause = Interval(nanoseconds: Int64(Double.random(in: 0...(2 * mean), using: &self.random)) + 1)
        _ = self.client.loop.schedule(after: pause) { [weak self] in
            guard let self, self.life == life, !self.isWinding else { return }
            self.write()
            self.schedule(life)
        }
    }

    private func write() {
        guard let producer = self.producer, let key = self.choosePartition() else { return }
        guard self.pending[key]?.count ?? 0 < Self.pendingMax else { return }
        if self.processes[key] == nil { self.processes[key] = self.context.makeProcess() }
        let partition = producer.partition(key.topic, key.partition)
        let timestamp = self.client.loop.clock.wall
        for _ in 0..<Int.random(in: 1...self.behavior.burstMax, using: &self.random) {
            let value = self.context.makeValue()
            let size = self.chooseFill()
            let isTaken = StoredRecord.withBytes(of: value, filling: size) {
                producer.append(to: partition, timestamp: timestamp, key: nil, value: $0)
            }
            guard isTaken else { return }
            self.pending[key, default: []].append(Pending(value: value, began: self.context.world.now))
        }
    }

    private func chooseFill() -> Int {
        let isLarge = !self.behavior.largeFills.isEmpty && Int.random(in: 0..<40, using: &self.random) == 0
        return isLarge
            ? self.behavior.largeFills.removeLast() : Int.random(in: 0...self.behavior.fillMax, using: &self.random)
    }

    private func choosePartition() -> TopicPartition? {
        guard let name = self.topics.randomElement(using: &self.random), let topic = self.context.topic(name) else {
            return nil
        }
        return topic.partitions.randomElement(using: &self.random)
    }

    // MARK: - ProducerHandler

    func delivered(_ delivery: Delivery) {
        let key = TopicPartition(topic: delivery.topic, partition: delivery.partition)
        guard let process = self.processes[key], let first = self.pending[key]?.first else { return }
        let ended = (self.pending[key] ?? []).prefix(delivery.recordCount)
        var baseOffset = Offset.unknown
        let outcome: OperationOutcome
        switch delivery.outcome {
        case .stored(let offset) where self.behavior.discipline.isDurable || self.waitsForCommit(delivery.topic):
            outcome = .ok
            baseOffset = offset
            self.acknowledge(delivery, at: offset)
        // The records were acknowledged by the leader only, or not at all, and may be lost.
        case .stored, .unknown: outcome = .info
        case .refused: outcome = .fail
        }
        let steps = ended.enumerated().map { index, entry in
            ClientStep.send(
                SentValue(key: key, value: entry.value, offset: baseOffset >= 0 ? baseOffset + Int64(index) : nil))
        }
        self.context.record(process, from: first.began, outcome, .steps(steps))
        self.pending[key]?.removeFirst(ended.count)
        if self.pending[key]?.isEmpty ?? false { self.pending[key] = nil }
    }

    /// Durable and cloud topics also keep what they have acknowledged with `acks=1`.
    private func waitsForCommit(_ topic: String) -> Bool {
        self.behavior.discipline == .plain(.leader)
            && (self.context.cluster.shape.isDurable || self.context.topic(topic)?.isCloud == true)
    }

    private func acknowledge(_ delivery: Delivery, at offset: Offset) {
        guard offset >= 0, let id = self.cluster?.metadata.topics[delivery.topic]?.id, id != .zero else { return }
        self.context.watch.tell(
            .acknowledged(
                Acknowledgement(
                    partition: TopicIDPartition(topicID: id, partition: delivery.partition), baseOffset: offset,
                    recordCount: delivery.recordCount)))
    }

    func producerHasRoom() {}
}
