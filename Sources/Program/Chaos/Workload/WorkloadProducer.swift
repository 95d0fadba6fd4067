import Client
import Core
import System

/// Writes unique values at a constant rate to its partitions in turn, and records the result of each batch.
///
/// In the history, each partition of a producer is a separate process, because it has at most one batch in flight.
final class WorkloadProducer: ProducerHandler, @unchecked Sendable {
    // Unchecked: what changes is touched on the loop only.
    private struct Lane {
        var partition: ProducerPartition
        var place: Int
        var topic: String
        var process: ProcessID
        /// Appended values that have not finished, oldest first, and when the first one was appended.
        var pending: [WrittenValue] = []
        var lastEnded = Instant(nanoseconds: 0)
    }

    private let plan: ProducerPlan
    private let isDurable: Bool
    private let encoding: (any ValueEncoding)?
    private let rate: Double
    private let number: Int
    private let places: [Int]
    private let record: RunRecord
    private let cluster: ClusterClient
    private let loop: EventLoop
    private var producer: Producer?
    private var lanes: [Lane] = []
    private var turns: [TopicPartition: Int] = [:]
    private var value: [UInt8]
    private var appended = 0
    private var count: Int64 = 0
    private var began = Instant(nanoseconds: 0)
    private var isStopping = false
    /// When the oldest unfinished batch of each partition was created.
    private var oldest: [Int: Instant] = [:]

    /// The maximum backlog after a pause, in seconds. A larger one would cause a load peak that is not part of the
    /// scenario.
    private static let lagMax = 0.25

    /// - Parameters:
    ///   - number: unlike that of all other producers of the run.
    ///   - places: those of its partitions, which get their share of the plan's rate.
    ///   - isDurable: whether the cluster also keeps what it acknowledges with `acks=1`.
    ///   - encoding: nil for `UniqueValue`.
    init(
        _ plan: ProducerPlan, number: Int, places: [Int], isDurable: Bool, encoding: (any ValueEncoding)? = nil,
        cluster: ClusterClient, record: RunRecord
    ) throws(ClientError) {
        self.plan = plan
        self.isDurable = isDurable
        self.encoding = encoding
        self.rate = Double(plan.rate * places.count) / Double(plan.count * record.written.count)
        self.places = places
        self.number = number
        self.record = record
        self.cluster = cluster
        self.loop = cluster.loop
        self.value = [UInt8](repeating: 0, count: max(plan.recordSize, UniqueValue.sizeMin))
        var configuration = ProducerConfiguration()
        configuration.acknowledgement = plan.acknowledgement == .all ? .all : .leader
        configuration.isIdempotent = plan.isIdempotent
        configuration.deliveryTimeout = plan.deliveryTimeout
        configuration.acknowledgementTimeout = min(.seconds(30), plan.deliveryTimeout)
        self.producer = try Producer(configuration, cluster: cluster, handler: self)
    }

    func start() {
        self.loop.execute {
            guard let producer = self.producer else { return }
            producer.start()
            for place in self.places {
                let key = self.record.partitions[place]
                self.turns[key] = self.lanes.count
                self.lanes.append(
                    Lane(
                        partition: producer.partition(key.topic, key.partition), place: place, topic: key.topic,
                        process: self.record.newProcess()))
            }
            self.began = self.loop.now
            self.pump()
        }
    }

    /// Stops writing, and calls `completion` on the loop when all batches have finished.
    func finish(_ completion: @escaping @Sendable () -> Void) {
        self.loop.execute {
            self.isStopping = true
            guard let producer = self.producer else { return completion() }
            producer.flush(completion)
        }
    }

    /// Abandons unfinished batches.
    func close() {
        self.loop.execute {
            self.isStopping = true
            let unfinished = self.lanes.indices.reduce(into: [Int: Instant]()) { found, lane in
                if !self.lanes[lane].pending.isEmpty {
                    found[self.lanes[lane].place] = self.oldest[lane] ?? self.loop.now
                }
            }
            self.record.change { $0.pauses.end(unfinished: unfinished) }
            self.producer?.close()
            self.producer = nil
            self.cluster.close()
        }
    }

    private func pump() {
        guard let producer = self.producer, !self.isStopping else { return }
        let elapsed = (self.loop.now - self.began).seconds
        let due = Int(elapsed * self.rate)
        self.appended = max(self.appended, due - Int(Self.lagMax * self.rate) - 1)
        let timestamp = WallClock.now()
        let keys = self.record.change { $0.schemaIDs }.mapValues(WorkloadSchemas.key)
        while self.appended < due, self.append(to: producer, timestamp, keys) {}
        _ = self.loop.schedule(after: self.plan.pace) { [weak self] in self?.pump() }
    }

    /// - Parameter keys: by topic. The records of other topics have none.
    private func append(to producer: Producer, _ timestamp: Timestamp, _ keys: [String: [UInt8]]) -> Bool {
        guard self.count < self.plan.recordCountMax else { return false }
        let turn = Int(self.count) % self.lanes.count
        let value = WrittenValue(Int64(self.number) * 1_000_000_000_000 + self.count)
        let partition = self.lanes[turn].partition
        let key = keys[self.lanes[turn].topic] ?? []
        if let encoding = self.encoding { self.value = encoding.bytes(of: value) }
        let isTaken = self.value.withUnsafeMutableBytes { buffer in
            if self.encoding == nil { UniqueValue.fill(buffer, value) }
            return key.withUnsafeBytes { key in
                producer.append(
                    to: partition, timestamp: timestamp, key: key.isEmpty ? nil : key,
                    value: UnsafeRawBufferPointer(buffer))
            }
        }
        guard isTaken else { return false }
        if self.lanes[turn].pending.isEmpty { self.oldest[turn] = self.loop.now }
        self.lanes[turn].pending.append(value)
        self.count += 1
        self.appended += 1
        self.record.change { $0.totals.sent += 1 }
        return true
    }

    // MARK: What became of batches

    func producerHasRoom() {
        // The next record is sent on schedule.
    }

    func delivered(_ delivery: Delivery) {
        let key = TopicPartition(topic: delivery.topic, partition: delivery.partition)
        guard let turn = self.turns[key] else { return }
        let place = self.lanes[turn].place
        let values = Array(self.lanes[turn].pending.prefix(delivery.recordCount))
        self.lanes[turn].pending.removeFirst(values.count)
        self.oldest[turn] = self.lanes[turn].pending.isEmpty ? nil : delivery.ended
        // A batch is sent when the one before has ended.
        let began = min(max(delivery.began, self.lanes[turn].lastEnded), delivery.ended)
        self.lanes[turn].lastEnded = delivery.ended
        let operation = ClientOperation(
            process: self.lanes[turn].process, began: began, ended: delivery.ended,
            outcome: self.outcome(of: delivery), action: .steps(Self.steps(values, key, delivery.outcome)))
        let recordSize = self.value.count
        self.record.change { contents in
            contents.history.append(operation)
            switch delivery.outcome {
            case .stored(let base):
                let end = base.rawValue + Int64(values.count)
                contents.acknowledgedEnds[place] = max(contents.acknowledgedEnds[place] ?? 0, end)
                contents.totals.acknowledged += values.count
                contents.acknowledgedBytes += values.count * recordSize
                contents.pauses.acknowledged(place, began: delivery.began, now: delivery.ended)
                contents.recovery?.succeeded(delivery.partition, began: delivery.began, now: delivery.ended)
                contents.latencies.append((delivery.ended - delivery.began).seconds)
            case .refused(let code):
                contents.totals.refused += values.count
                contents.totals.clientErrors += 1
                contents.failures["\(key): refused, \(code)", default: 0] += 1
            case .unknown(let code):
                contents.totals.unknown += values.count
                contents.totals.clientErrors += 1
                contents.failures["\(key): given up, \(code)", default: 0] += 1
            }
        }
    }

    private func outcome(of delivery: Delivery) -> OperationOutcome {
        switch delivery.outcome {
        case .stored: self.plan.acknowledgement == .all || self.isDurable ? .ok : .info
        case .refused: .fail
        case .unknown: .info
        }
    }

    private static func steps(
        _ values: [WrittenValue], _ key: TopicPartition, _ outcome: DeliveryOutcome
    ) -> [ClientStep] {
        var offset: Offset?
        if case .stored(let base) = outcome, base >= 0 { offset = base }
        return values.enumerated().map { index, value in
            .send(SentValue(key: key, value: value, offset: offset.map { Offset($0.rawValue + Int64(index)) }))
        }
    }
}
