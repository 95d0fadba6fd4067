package import Client
package import Core
import Dispatch
import Synchronization
import System
import Wire

/// Converts lines to records on the producer's loop. The reading thread waits while too many records are in flight.
package final class LineWriter: ProducerHandler, @unchecked Sendable {
    // Unchecked: the state is accessed on the loop; functions for the reading thread switch to it.
    private let topic: String
    private let partitionCount: Int
    private let only: PartitionIndex?
    private let format: LineFormat
    private let loop: EventLoop
    private var producer: Producer?
    private var chunks: [ByteSlice] = []
    /// The number of bytes of the first chunk that were converted.
    private var consumed = 0
    private var turn = 0
    private var lineNumber = 0
    private var failureCount = 0
    private let report: @Sendable (String) -> Void
    private let stopped = Atomic(false)
    private var completion: (() -> Void)?
    private let slots = DispatchSemaphore(value: LineWriter.chunksMax)

    /// The maximum number of waiting chunks.
    private static let chunksMax = 16
    /// The number of consecutive records for one partition.
    private static let recordsPerTurn = 100
    private static let reportsMax = 20

    package init(
        topic: String, partitionCount: Int, only: PartitionIndex?, format: LineFormat,
        configuration: ProducerConfiguration, cluster: ClusterClient, report: @escaping @Sendable (String) -> Void
    ) throws {
        self.report = report
        self.topic = topic
        self.partitionCount = partitionCount
        self.only = only
        self.format = format
        self.loop = cluster.loop
        let producer = try Producer(configuration, cluster: cluster, handler: self)
        self.producer = producer
        self.loop.execute { producer.start() }
    }

    /// Whether an invalid line or a denial has ended the input. Thread-safe.
    package var isStopped: Bool { self.stopped.load(ordering: .relaxed) }

    /// Adds complete lines. Blocks while there is no space. Do not call it on the loop.
    package func write(_ lines: ByteSlice) {
        self.slots.wait()
        self.loop.execute {
            self.chunks.append(lines)
            self.pump()
        }
    }

    /// Waits until all records were sent, and returns whether all lines are stored. Do not call it on the loop.
    package func finish() -> Bool {
        let result = OneShot<Bool>()
        self.loop.execute {
            self.completion = { [weak self] in result.give(self?.failureCount == 0) }
            self.pump()
        }
        let isStored = result.wait()
        self.loop.execute { self.producer = nil }
        return isStored
    }

    package func producerHasRoom() { self.pump() }

    package func delivered(_ delivery: Delivery) {
        switch delivery.outcome {
        case .stored: break
        case .refused(let code) where code == .topicAuthorizationFailed || code == .clusterAuthorizationFailed:
            guard !self.isStopped else { return }
            self.stopped.store(true, ordering: .relaxed)
            self.fail("this user may not write to topic '\(self.topic)' (\(code)); allow WRITE with 'apus acls add'")
        case .refused(let code):
            self.fail("\(delivery.recordCount) records were not stored: \(delivery.explain(code))")
        case .unknown(let code):
            self.fail("\(delivery.recordCount) records may not be stored: \(delivery.explain(code))")
        }
    }

    private func fail(_ message: String) {
        self.failureCount += 1
        if self.failureCount <= Self.reportsMax { self.report(message) }
    }

    private func pump() {
        guard let producer = self.producer else { return }
        while let chunk = self.chunks.first {
            let now = WallClock.now()
            guard chunk.withUnsafeBytes({ self.append($0, to: producer, now: now) }) else { return }
            self.chunks.removeFirst()
            self.consumed = 0
            self.slots.signal()
        }
        if let completion = self.completion {
            self.completion = nil
            producer.flush(completion)
        }
    }

    /// Returns false if there is no space for the remaining bytes.
    private func append(_ bytes: UnsafeRawBufferPointer, to producer: Producer, now: Timestamp) -> Bool {
        while self.consumed < bytes.count, !self.isStopped {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[self.consumed...])
            let length = rest.firstIndex(where: LineInput.endsLine) ?? rest.count
            let isPair = length + 1 < rest.count && rest[length] == 13 && rest[length + 1] == 10
            let line = UnsafeRawBufferPointer(rebasing: rest[..<length])
            do throws(LineFormat.LineError) {
                let parts = try self.format.parse(line)
                let partition = producer.partition(self.topic, self.partition(for: parts.key))
                guard
                    producer.append(
                        to: partition, timestamp: now, key: parts.key, value: parts.value, headers: parts.headers)
                else { return false }
                self.turn += 1
            } catch {
                self.stopped.store(true, ordering: .relaxed)
                self.fail("line \(self.lineNumber + 1) and the following ones were not written: \(error.message)")
            }
            self.consumed += length + (isPair ? 2 : 1)
            self.lineNumber += 1
        }
        return true
    }

    private func partition(for key: UnsafeRawBufferPointer?) -> PartitionIndex {
        if let only = self.only { return only }
        if let key { return KeyPartitioner.partition(of: ByteSlice(copying: key), count: self.partitionCount) }
        return PartitionIndex(Int32(self.turn / Self.recordsPerTurn % self.partitionCount))
    }
}
