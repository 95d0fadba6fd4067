import Client
import Core
import System
import Wire

/// Copies records to another topic in transactions, which also commit the offsets of the records read.
///
/// After some transactions it starts again without waiting for the current one, like a process that was killed. The
/// committed offsets then show which records were copied. The history contains only committed transactions, so a record
/// that is copied twice, or not at all, is an anomaly.
final class WorkloadCopier: ConsumerHandler, @unchecked Sendable {
    // Unchecked: mutable state is accessed on the loop only.
    private struct Lane {
        let target: TopicPartition
        /// Where reading continues after a restart.
        var position = Offset(0)
        /// The records that were read and not copied.
        var queue: [(offset: Offset, value: WrittenValue, bytes: ByteSlice)] = []
    }

    /// A transaction whose result is not known yet.
    private struct Attempt {
        var began: Instant
        /// How many records of each queue it contains.
        var counts: [TopicPartition: Int]
    }

    private let name: String
    private let record: RunRecord
    private let makeCluster: () -> ClusterClient
    private let loop: EventLoop
    private let process: ProcessID
    private let scratch = CompressionScratch()
    private var lanes: [TopicPartition: Lane]
    private var clusters: [ClusterClient] = []
    private var producer: TransactionRunner?
    private var consumer: Consumer?
    private var attempt: Attempt?
    private var attemptCount = 0
    private var copied: Set<WrittenValue> = []
    private var lastEnded = Instant(nanoseconds: 0)
    private var whenDone: (@Sendable () -> Void)?

    /// How many records of a partition a transaction contains at most.
    private static let batchMax = 100
    /// How often a transaction is aborted, and how often the copier starts again.
    private static let (abortInterval, restartInterval) = (7, 20)
    private static let pace = Interval.milliseconds(5)

    /// - Parameter pairs: the partitions to read, and the partitions to write their records to.
    init(
        _ name: String, _ pairs: [TopicPartition: TopicPartition], record: RunRecord, loop: EventLoop,
        makeCluster: @escaping () -> ClusterClient
    ) {
        self.name = name
        self.record = record
        self.makeCluster = makeCluster
        self.process = record.newProcess()
        self.lanes = pairs.mapValues { Lane(target: $0) }
        self.loop = loop
    }

    func start() { self.loop.execute { self.begin() } }

    /// Calls `completion` on the loop when all records are copied that producers know to be stored.
    func finish(_ completion: @escaping @Sendable () -> Void) {
        self.loop.execute { self.whenDone = completion }
    }

    func close() { self.loop.execute { self.stop() } }

    private func stop() {
        self.producer?.close()
        self.consumer?.close()
        (self.producer, self.consumer) = (nil, nil)
        for cluster in self.clusters { cluster.close() }
        self.clusters = []
    }

    /// Fences the previous producer, and reads on from the committed offsets.
    private func begin() {
        self.stop()
        self.clusters = [self.makeCluster(), self.makeCluster()]
        let producer = TransactionRunner(self.name, timeout: .seconds(10), cluster: self.clusters[0])
        let consumer = Consumer(ConsumerConfiguration(), cluster: self.clusters[1], handler: self)
        (self.producer, self.consumer) = (producer, consumer)
        producer.start {
            producer.committedOffsets(of: self.name) { offsets in
                self.settle(offsets)
                for source in self.lanes.keys { self.lanes[source]?.queue = [] }
                consumer.assign(self.lanes.mapValues { .offset($0.position) })
                self.pump()
            }
        }
    }

    // MARK: Transactions

    private func pump() {
        guard let producer = self.producer, self.attempt == nil else { return }
        guard self.lanes.values.contains(where: { !$0.queue.isEmpty }) else {
            self.completeIfDone()
            return self.later { self.pump() }
        }
        self.attemptCount += 1
        var draft = TransactionDraft()
        draft.group = self.name
        draft.isCommit = self.attemptCount % Self.abortInterval != 0
        var attempt = Attempt(began: self.loop.now, counts: [:])
        for (source, lane) in self.lanes where !lane.queue.isEmpty {
            let records = lane.queue.prefix(Self.batchMax)
            draft.values[lane.target] = records.map(\.bytes)
            draft.offsets[source] = lane.queue[records.count - 1].offset + 1
            attempt.counts[source] = records.count
        }
        self.attempt = attempt
        producer.execute(draft) { outcome in
            guard self.producer === producer else { return }
            switch outcome {
            case .committed(let baseOffsets): self.committed(baseOffsets)
            case .aborted: self.attempt = nil
            case .unknown: return self.begin()
            }
            self.later { self.pump() }
        }
        if self.attemptCount % Self.restartInterval == 0 { self.later { self.begin() } }
    }

    private func later(_ body: @escaping () -> Void) {
        let producer = self.producer
        _ = self.loop.schedule(after: Self.pace) {
            if producer != nil, self.producer === producer { body() }
        }
    }

    /// Decides from the committed offsets whether the last transaction of the previous producer was committed.
    private func settle(_ offsets: [TopicPartition: Offset]) {
        if let attempt = self.attempt {
            let isCommitted = attempt.counts.map { source, count in
                guard let lane = self.lanes[source] else { return false }
                return offsets[source, default: .unknown] == lane.queue[count - 1].offset + 1
            }
            if isCommitted.allSatisfy(\.self) { self.committed([:]) }
            self.attempt = nil
        }
        for (source, lane) in self.lanes where lane.position != max(0, offsets[source, default: .unknown]) {
            self.fail(
                "\(source) is copied up to \(lane.position), but the offset is \(offsets[source, default: .unknown])")
        }
    }

    /// The current transaction was committed.
    private func committed(_ baseOffsets: [TopicPartition: Offset]) {
        guard let attempt = self.attempt else { return }
        self.attempt = nil
        let now = self.loop.now
        var steps: [ClientStep] = []
        for (source, count) in attempt.counts.sorted(by: { $0.key < $1.key }) {
            guard let lane = self.lanes[source] else { continue }
            let base = baseOffsets[lane.target].flatMap { $0 >= 0 ? $0 : nil }
            for (index, read) in lane.queue.prefix(count).enumerated() {
                guard self.copied.insert(read.value).inserted else {
                    self.fail("\(source) contains \(read.value) twice")
                    continue
                }
                let offset = base.map { Offset($0.rawValue + Int64(index)) }
                steps.append(.send(SentValue(key: lane.target, value: read.value, offset: offset)))
            }
            self.lanes[source]?.position = lane.queue[count - 1].offset + 1
            self.lanes[source]?.queue.removeFirst(count)
            self.acknowledged(lane.target, count: count, base: base, began: attempt.began, now: now)
        }
        let operation = ClientOperation(
            process: self.process, began: max(attempt.began, self.lastEnded), ended: now, outcome: .ok,
            action: .steps(steps))
        self.lastEnded = now
        self.record.change { contents in _ = contents.history.append(operation) }
    }

    private func acknowledged(_ target: TopicPartition, count: Int, base: Offset?, began: Instant, now: Instant) {
        guard let place = self.record.places[target] else { return }
        self.record.change { contents in
            contents.totals.sent += count
            contents.totals.acknowledged += count
            contents.pauses.acknowledged(place, began: began, now: now)
            if let base {
                let end = base.rawValue + Int64(count)
                contents.acknowledgedEnds[place] = max(contents.acknowledgedEnds[place] ?? 0, end)
            }
        }
    }

    private func completeIfDone() {
        guard let whenDone = self.whenDone else { return }
        let ends = self.record.change { $0.acknowledgedEnds }
        let isDone = self.lanes.allSatisfy { source, lane in
            lane.position.rawValue >= self.record.places[source].flatMap { ends[$0] } ?? 0
        }
        guard isDone else { return }
        self.whenDone = nil
        whenDone()
    }

    private func fail(_ text: String) { self.record.fail("\(self.name): \(text)") }

    // MARK: Reading

    func received(_ batch: FetchedBatch) {
        let key = TopicPartition(topic: batch.topic, partition: batch.partition)
        do throws(RecordError) {
            var records = try RecordIterator(batch.batch, scratch: self.scratch)
            while let next = try records.next() {
                guard next.offset >= batch.firstOffset, let bytes = next.value,
                    let value = bytes.withUnsafeBytes({ UniqueValue.read($0) })
                else { continue }
                self.lanes[key]?.queue.append((next.offset, value, bytes))
            }
        } catch {
            self.fail("\(key): a batch cannot be read: \(error)")
        }
    }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        switch event {
        case .began, .reachedEnd: break
        case .truncated, .reset, .outOfRange, .failed: self.fail("reading \(topic)-\(partition): \(event)")
        }
    }
}
