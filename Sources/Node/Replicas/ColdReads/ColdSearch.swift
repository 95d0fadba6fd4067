package import Core
package import Log
import Synchronization
import Wire

extension ColdReads {
    package enum SearchTarget: Equatable, Sendable {
        /// The first record that has this timestamp or a later one.
        case notOlderThan(Timestamp)
        /// The first record with the largest timestamp.
        case newest
    }

    package typealias SearchOutcome = Result<TimeLookup.Match?, OffsetQueryError>

    /// Finds a record in the remote segments of a partition, from its log start on.
    ///
    /// `completion` runs once, on any thread: after `timeout` with REQUEST_TIMED_OUT.
    package func search(
        _ target: SearchTarget, in partition: Partition, for account: Account, timeout: Interval,
        completion: @escaping @Sendable (SearchOutcome) -> Void
    ) {
        let search = ColdSearch(target, in: partition, for: account, reads: self, completion: completion)
        self.cache.after(timeout) { search.finish(.failure(OffsetQueryError(code: .requestTimedOut))) }
        search.resume(from: ColdSearch.Progress())
    }
}

/// A search by timestamp. It goes as far as the cache allows, on a thread that may decompress, and then waits without one.
private final class ColdSearch: Sendable {
    struct Progress: Sendable {
        /// No record below this offset is left to look at.
        var offset: Offset = 0
        /// Where that offset is, as long as the manifest has this segment.
        var place: (segment: ObjectID, position: Int)?
        var best: TimeLookup.Match?
    }

    private struct State {
        /// Nil after the search has ended.
        var completion: (@Sendable (ColdReads.SearchOutcome) -> Void)?
        var signal: ColdSignal?
    }

    private let target: ColdReads.SearchTarget
    private let partition: Partition
    private let account: Account
    private let reads: ColdReads
    private let state: Mutex<State>

    init(
        _ target: ColdReads.SearchTarget, in partition: Partition, for account: Account, reads: ColdReads,
        completion: @escaping @Sendable (ColdReads.SearchOutcome) -> Void
    ) {
        self.target = target
        self.partition = partition
        self.account = account
        self.reads = reads
        self.state = Mutex(State(completion: completion))
    }

    /// An address, which differs from the numbers of waiting fetches and of other searches.
    private var waiterID: UInt64 { UInt64(UInt(bitPattern: ObjectIdentifier(self))) | 1 << 63 }

    func finish(_ outcome: ColdReads.SearchOutcome) {
        let (completion, signal) = self.state.withLock { ($0.completion.take(), $0.signal.take()) }
        signal?.cancel(self.waiterID)
        completion?(outcome)
    }

    func resume(from progress: Progress) {
        guard self.state.withLock({ $0.completion != nil }) else { return }
        self.reads.storageWork.perform {
            var progress = progress
            do throws(ColdDelay) {
                try self.advance(&progress)
                self.finish(.success(progress.best))
            } catch {
                switch error {
                case .failed(let code): self.finish(.failure(OffsetQueryError(code: code)))
                case .waiting(let signal):
                    self.state.withLock { $0.signal = signal }
                    signal.notify(self.waiterID) { [progress] in self.resume(from: progress) }
                }
            }
        }
    }

    private func advance(_ progress: inout Progress) throws(ColdDelay) {
        let (known, logStart, hasRemoteRecords) = self.partition.coldLog
        guard let manifest = known else {
            if hasRemoteRecords { throw .waiting(self.reads.cache.refreshing(self.partition)) }
            return
        }
        progress.offset = max(progress.offset, logStart)
        let wanted: Timestamp
        switch self.target {
        case .notOlderThan(let timestamp): wanted = timestamp
        // The newest record of a segment that begins below the log start may be deleted.
        case .newest:
            wanted = max(0, manifest.segments.filter { $0.baseOffset >= logStart }.map(\.maxTimestamp).max() ?? 0)
        }
        for segment in manifest.segments[manifest.segmentIndex(endingAfter: progress.offset)...] {
            let origin = ColdCache.Origin(partition: self.partition, segment: segment, account: self.account)
            while segment.maxTimestamp >= wanted, self.mayImprove(progress.best, with: segment.maxTimestamp) {
                var position = progress.place.flatMap { $0.segment == segment.id ? $0.position : nil }
                if position == nil {
                    let indexes = try self.reads.indexes(of: origin).indexes
                    position = max(indexes.position(ofTimestamp: wanted), indexes.position(ofOffset: progress.offset))
                }
                guard let position, position < segment.batchBytes else { break }
                let slice = try self.reads.slice(of: origin, from: position)
                try self.scan(slice, notOlderThan: wanted, &progress)
                if slice.endsEarly, self.mayImprove(progress.best, with: segment.maxTimestamp) {
                    throw .failed(.corruptMessage)
                }
                progress.place = (segment.id, slice.range.upperBound)
                self.reads.cache.spent(origin.block(slice.range))
            }
        }
    }

    private func mayImprove(_ best: TimeLookup.Match?, with timestamp: Timestamp) -> Bool {
        best.map { self.target == .newest && timestamp > $0.timestamp } ?? true
    }

    private func scan(
        _ slice: ColdReads.Slice, notOlderThan wanted: Timestamp, _ progress: inout Progress
    ) throws(ColdDelay) {
        let scratch = CompressionScratch()
        for batch in ColdBatches(slice.batches) where batch.lastOffset >= progress.offset {
            defer { progress.offset = batch.lastOffset + 1 }
            guard batch.maxTimestamp >= wanted, self.mayImprove(progress.best, with: batch.maxTimestamp) else {
                continue
            }
            do throws(RecordError) {
                var records = try EntryRecordIterator(batch.entry, scratch: scratch)
                while let record = try records.next() {
                    guard record.offset >= progress.offset, record.timestamp >= wanted,
                        self.mayImprove(progress.best, with: record.timestamp)
                    else { continue }
                    progress.best = TimeLookup.Match(offset: record.offset, timestamp: record.timestamp)
                }
            } catch {
                throw .failed(.corruptMessage)
            }
        }
    }
}
