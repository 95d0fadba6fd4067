import Client
import Core
import System

/// A producer that sets and deletes the values of a few keys. Each key belongs to one partition.
final class TableWriter: ProducerHandler, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let client: SimulatedClient
    private let topic: WorkloadTopic
    private var random: SeededRandom
    private var cluster: ClusterClient?
    private var producer: Producer?
    private var pendingCount = 0
    private var isWinding = false

    /// Few keys, so that most records are soon superseded.
    private static let keys: ClosedRange<Int64> = 1...25
    private static let pendingMax = 100

    init(_ client: SimulatedClient, topic: WorkloadTopic, random: SeededRandom) {
        self.client = client
        self.topic = topic
        self.random = random
    }

    var isQuiet: Bool { self.isWinding && self.pendingCount == 0 }

    func begin() {
        self.client.run {
            var configuration = ProducerConfiguration()
            configuration.isIdempotent = true
            configuration.acknowledgement = .all
            configuration.deliveryTimeout = .seconds(20)
            configuration.acknowledgementTimeout = .seconds(3)
            let cluster = self.client.makeCluster()
            do throws(ClientError) {
                let producer = try Producer(configuration, cluster: cluster, handler: self)
                self.cluster = cluster
                self.producer = producer
                producer.start()
                self.schedule()
            } catch {
                preconditionFailure("the configuration of the producer is invalid: \(error)")
            }
        }
    }

    func windDown() { self.isWinding = true }

    private func schedule() {
        let pause = Interval.milliseconds(Int64.random(in: 1...40, using: &self.random))
        _ = self.client.loop.schedule(after: pause) { [weak self] in
            guard let self, !self.isWinding else { return }
            for _ in 0..<Int.random(in: 1...6, using: &self.random) { self.write() }
            self.schedule()
        }
    }

    private func write() {
        guard let producer = self.producer, self.pendingCount < Self.pendingMax else { return }
        let key = Int64.random(in: Self.keys, using: &self.random)
        let partition = producer.partition(
            self.topic.name, PartitionIndex(Int32(key % Int64(self.topic.partitionCount))))
        let timestamp = self.client.loop.clock.wall
        let isTombstone = Int.random(in: 0..<5, using: &self.random) == 0
        let value = self.client.context.makeValue()
        let isAppended = withUnsafeBytes(of: key.bigEndian) { key in
            if isTombstone { return producer.append(to: partition, timestamp: timestamp, key: key, value: nil) }
            return StoredRecord.withBytes(of: value, filling: 20) {
                producer.append(to: partition, timestamp: timestamp, key: key, value: $0)
            }
        }
        if isAppended { self.pendingCount += 1 }
    }

    // MARK: - ProducerHandler

    func delivered(_ delivery: Delivery) {
        self.pendingCount -= delivery.recordCount
        guard case .stored(let offset) = delivery.outcome, offset >= 0,
            let id = self.cluster?.metadata.topics[delivery.topic]?.id, id != .zero
        else { return }
        self.client.context.watch.tell(
            .acknowledged(
                Acknowledgement(
                    partition: TopicIDPartition(topicID: id, partition: delivery.partition), baseOffset: offset,
                    recordCount: delivery.recordCount)))
    }

    func producerHasRoom() {}
}
