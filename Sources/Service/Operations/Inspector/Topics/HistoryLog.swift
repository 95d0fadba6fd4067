import Client
import Core
import Inspection
import Metadata
import System
import Wire

/// Appends to `__apus_history` and reads parts of it. Runs on the service loop.
final class HistoryLog: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the service loop only.

    typealias Completion<Value> = (Result<Value, InspectorError>) -> Void

    /// Where a read begins.
    enum Start {
        /// With all records of this time or later.
        case time(Timestamp)
        case offset(Offset)
    }

    /// A write that waits for replicas must not delay reads, so each has its own connections.
    private let writes: LeaderRequests
    private let reads: LeaderRequests
    private var kept: [HistoryRecord] = []
    private var isFlushing = false

    private static let timeout = Interval.seconds(5)
    private static let batchBytes = 512 << 10
    /// More than the rounds and samples of two days.
    private static let keptMax = 25_000

    init(writes: LeaderRequests, reads: LeaderRequests) {
        self.writes = writes
        self.reads = reads
    }

    private var loop: EventLoop { self.writes.client.loop }

    /// Appends a record as soon as that is possible. Until then it is lost with this process.
    func keep(_ record: HistoryRecord) {
        if self.kept.count < Self.keptMax { self.kept.append(record) }
        self.flush()
    }

    private func flush() {
        guard !self.isFlushing, !self.kept.isEmpty, !self.writes.client.isClosed else { return }
        self.isFlushing = true
        let records = Array(self.kept.prefix(1000))
        self.append(records) { result in
            self.isFlushing = false
            // After a failure, the next record that is kept starts another attempt.
            guard case .success = result else { return }
            self.kept.removeFirst(records.count)
            self.flush()
        }
    }

    /// Completes when the records are committed, like those of a producer with `acks=all`. After a failure, some of them
    /// may be in the log.
    func append(_ records: [HistoryRecord], completion: @escaping Completion<Void>) {
        self.append(rest: records[...], completion: completion)
    }

    private func append(rest records: ArraySlice<HistoryRecord>, completion: @escaping Completion<Void>) {
        guard let index = records.first?.kind.partition else { return completion(.success(())) }
        let now = self.loop.clock.wall
        var (entries, size): ([LeaderRequests.Entry], Int) = ([], 0)
        for record in records {
            guard record.kind.partition == index, size < Self.batchBytes else { break }
            let (key, value) = (record.storedKey, record.value.stored)
            // No record is before its own time in the index, so a read can begin there.
            entries.append((max(now, record.time), key, value))
            size += key.count + value.count
        }
        let (partition, rest) = (
            TopicPartition(topic: InternalTopic.history, partition: index), records.dropFirst(entries.count)
        )
        self.writes.produce(entries, to: partition, deadline: self.loop.now + Self.timeout) { result in
            if case .failure(let failure) = result { return completion(.failure(Self.error(failure))) }
            self.append(rest: rest, completion: completion)
        }
    }

    /// Completes with the records that count, by time and key.
    func scan(_ kind: HistoryKind, _ span: Range<Timestamp>, completion: @escaping Completion<[HistoryRecord]>) {
        var records: [HistoryRecord] = []
        self.read(kind.partition, from: .time(span.lowerBound)) {
            $0 == kind && span.contains($1)
        } visit: {
            records.append($0)
        } completion: {
            completion($0.map { _ in HistoryRecord.latest(of: records) })
        }
    }

    /// Visits the wanted records up to the end of a partition, and completes with the start of the next read.
    func read(
        _ index: PartitionIndex, from start: Start, isWanted: @escaping (HistoryKind, Timestamp) -> Bool,
        visit: @escaping (HistoryRecord) -> Void, completion: @escaping Completion<Start>
    ) {
        let (partition, deadline) = (
            TopicPartition(topic: InternalTopic.history, partition: index), self.loop.now + Self.timeout
        )
        func resume(at offset: Offset) {
            self.read(index, from: .offset(offset), isWanted: isWanted, visit: visit, completion: completion)
        }
        switch start {
        case .time(let time):
            self.reads.offset(of: partition, at: time, deadline: deadline) { result in
                guard case .success(let offset?) = result else {
                    return completion(result.map { _ in start }.mapError(Self.error))
                }
                resume(at: offset)
            }
        case .offset(let offset):
            self.reads.fetch(partition, from: offset, deadline: deadline) { result in
                do throws(InspectorError) {
                    let (batches, end) = try result.mapError(Self.error).get()
                    let next = try Self.visit(batches, from: offset, isWanted: isWanted, visit)
                    if next > offset, next < end { resume(at: next) } else { completion(.success(.offset(next))) }
                } catch {
                    completion(.failure(error))
                }
            }
        }
    }

    /// Returns the offset after the last complete batch.
    private static func visit(
        _ bytes: ByteSlice, from start: Offset, isWanted: (HistoryKind, Timestamp) -> Bool,
        _ visit: (HistoryRecord) -> Void
    ) throws(InspectorError) -> Offset {
        var next = start
        let scratch = CompressionScratch()
        for batch in RecordBatchSequence(bytes) {
            guard batch.hasValidChecksum else {
                throw InspectorError(.unavailable, "\(InternalTopic.history) has a damaged batch at offset \(next)")
            }
            do throws(RecordError) {
                var records = try RecordIterator(batch, scratch: scratch)
                while let stored = try records.next() {
                    guard stored.offset >= start, let key = stored.key?.array,
                        let record = HistoryRecord(
                            storedKey: key, value: { stored.value?.array ?? [] }, isWanted: isWanted)
                    else { continue }
                    visit(record)
                }
            } catch {
                throw InspectorError(
                    .unavailable, "\(InternalTopic.history) cannot be read at offset \(next): \(error.message)")
            }
            next = max(next, batch.header.nextOffset)
        }
        return next
    }

    private static func error(_ failure: LeaderRequests.Failure) -> InspectorError {
        let leader = failure.broker == .none ? "" : " on broker \(failure.broker)"
        return InspectorError(.unavailable, "\(InternalTopic.history) is not available\(leader): \(failure.reason)")
    }
}
