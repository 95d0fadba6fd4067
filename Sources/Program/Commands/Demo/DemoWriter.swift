import Client
import Configuration
import Core
import RecordTools
import Synchronization
import System

/// Writes numbered records at a constant rate to all partitions in turn, and records the results.
final class DemoWriter: ProducerHandler, @unchecked Sendable {
    // Unchecked: the state is accessed on the loop, except for the progress, which has a lock.
    struct Progress: Sendable {
        var ledger: RecordLedger
        var pauses = PauseWatch()
        var recovery: RecoveryWatch?
        var failed = 0
        var ended = 0
    }

    let ended = OneShot<Bool>()
    private let topic: String
    let recordCount: Int
    private let recordsPerSecond: Int
    private let partitionCount: Int
    /// Nil for values of plain text.
    private let orders: DemoOrders?
    private let loop: EventLoop
    private var producer: Producer?
    private var partitions: [ProducerPartition] = []
    private var numbers: [Int]
    private var value = [UInt8](repeating: 46, count: NumberedRecord.size)
    private var appended = 0
    private var began = Instant(nanoseconds: 0)
    private let shared: Mutex<Progress>

    init(
        topic: String, partitionCount: Int, recordCount: Int, recordsPerSecond: Int, cluster: ClusterClient,
        orders: DemoOrders? = nil
    ) throws {
        self.topic = topic
        self.recordCount = recordCount
        self.recordsPerSecond = recordsPerSecond
        self.partitionCount = partitionCount
        self.orders = orders
        self.loop = cluster.loop
        self.numbers = Array(repeating: 0, count: partitionCount)
        self.shared = Mutex(Progress(ledger: RecordLedger(partitionCount: partitionCount)))
        var configuration = ProducerConfiguration()
        configuration.acknowledgement = .all
        configuration.isIdempotent = true
        self.producer = try Producer(configuration, cluster: cluster, handler: self)
    }

    func start() {
        self.loop.execute {
            guard let producer = self.producer else { return }
            producer.start()
            self.partitions = self.numbers.indices.map { producer.partition(self.topic, PartitionIndex(Int32($0))) }
            self.began = self.loop.now
            self.pump()
        }
    }

    /// The current progress. May be called on any thread.
    func progress() -> Progress { self.shared.withLock { $0 } }

    /// Shows the progress until this many records have ended. Do not call it on the loop.
    func follow(until count: Int, on terminal: Terminal) {
        while self.progress().ended < count, self.ended.wait(seconds: 0.05) == nil {
            terminal.progress(
                "\(self.progress().ledger.verdict.acknowledged) of \(self.recordCount) records acknowledged")
        }
        terminal.progress("")
    }

    /// Injects a fault and measures how long partitions are unavailable after it. Do not call it on the loop.
    func watchRecovery(from harm: () throws -> Void) rethrows {
        let began = self.now()
        try harm()
        let watch = RecoveryWatch(partitionCount: self.partitionCount, harmBegan: began, harmEnded: self.now())
        self.shared.withLock { $0.recovery = watch }
    }

    private func now() -> Instant {
        let now = OneShot<Instant>()
        self.loop.execute { now.give(self.loop.now) }
        return now.wait()
    }

    func producerHasRoom() {
        // The next record is sent on schedule.
    }

    func delivered(_ delivery: Delivery) {
        self.shared.withLock { progress in
            let isStored = if case .stored = delivery.outcome { true } else { false }
            progress.ledger.ended(delivery.recordCount, of: Int(delivery.partition.rawValue), isStored: isStored)
            progress.ended += delivery.recordCount
            if isStored {
                progress.pauses.succeeded(delivery.partition, began: delivery.began, now: delivery.ended)
                progress.recovery?.succeeded(delivery.partition, began: delivery.began, now: delivery.ended)
            } else {
                progress.failed += delivery.recordCount
            }
        }
    }

    private func pump() {
        guard let producer = self.producer else { return }
        let now = WallClock.now()
        let due = min(
            self.recordCount,
            Int(Double((self.loop.now - self.began).nanoseconds) / 1e9 * Double(self.recordsPerSecond)))
        while self.appended < due, self.append(to: producer, now: now) {}
        if self.appended == self.recordCount {
            producer.flush {
                producer.close()
                self.producer = nil
                self.ended.give(true)
            }
        } else {
            // A shorter pause makes batches of one or two records, whose requests would occupy a slow machine.
            _ = self.loop.schedule(after: .milliseconds(10)) { [weak self] in self?.pump() }
        }
    }

    private func append(to producer: Producer, now: Timestamp) -> Bool {
        let turn = self.appended % self.partitions.count
        let number = self.numbers[turn]
        if let orders = self.orders { self.value = orders.value(of: number) }
        let isTaken = self.value.withUnsafeMutableBytes { buffer in
            if self.orders == nil { NumberedRecord.fill(buffer, number: number) }
            return producer.append(
                to: self.partitions[turn], timestamp: now, key: nil, value: UnsafeRawBufferPointer(buffer))
        }
        guard isTaken else { return false }
        self.numbers[turn] += 1
        self.appended += 1
        return true
    }
}
