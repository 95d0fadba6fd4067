package import Configuration
package import Core
import Log
package import Replication
import Synchronization
package import System
import Wire

/// What the store adds to one pass of a fetch over its partitions.
package struct ColdPass: Sendable {
    /// The cold bytes in the replies.
    package fileprivate(set) var byteCount = 0
    /// One for each partition whose records are on their way.
    package var signals: [ColdSignal] = []
    /// Whose share of the memory the replies take.
    package let account: Account
    /// A share group reads in sequence, but may take only the front of a reply, so its offsets do not reveal that.
    fileprivate let isShareGroup: Bool
    /// The blocks that the last reply has read to their end.
    fileprivate var finished: [SegmentBlock] = []

    package init(account: Account, isShareGroup: Bool = false) {
        self.account = account
        self.isShareGroup = isShareGroup
    }
}

/// Serves records that are only in the object store, from memory of its own. No call waits; any thread may use it.
package final class ColdReads: Sendable {
    private enum Outcome {
        case records(FileRegion?, aborted: [AbortedTransaction])
        /// Compaction has left no record between the offset and this one, where the local log goes on.
        case continuesLocally(at: Offset)
    }

    /// A slice with the batches from some position on.
    struct Slice {
        let range: Range<Int>
        /// The valid batches from the position on.
        let batches: ByteSlice
        /// Whether the rest of the slice is damaged.
        let endsEarly: Bool
        /// The indexes of the segment, and of the other segments that were requested with it.
        let indexes: [SegmentIndexes]
    }

    /// The most cold bytes in one response, so that copying them delays a loop by about a millisecond.
    private static let responseBytesMax = 8 << 20
    private static let sliceBytesMax = 4 << 20
    /// Limits the requests for a reader of many small segments.
    private static let aheadCountMax = 16

    let cache: ColdCache
    let storageWork: StorageWork
    private let responses: ResponseMemory
    private let readers: Mutex<ReadAhead>
    /// The bytes to read ahead of a share group.
    private let shareGroupWindow: Int

    /// - Parameter loop: the loop for timers and completions.
    package init(
        _ configuration: CloudConfiguration, store: ObjectStore, loop: EventLoop, services: ReplicaServices,
        tier: any ReplicaTier
    ) {
        let dependencies = ColdCache.Dependencies(store: store, loop: loop, services: services, tier: tier)
        let total = configuration.cacheBytes
        let sliceBytes = min(Self.sliceBytesMax, total / 32)
        self.cache = ColdCache(capacity: total - total / 4, sliceBytes: sliceBytes, dependencies: dependencies)
        self.storageWork = services.storageWork
        self.responses = ResponseMemory(capacity: total / 4)
        self.shareGroupWindow = min(configuration.readAheadBytesMax, 3 * sliceBytes)
        self.readers = Mutex(
            ReadAhead(sliceBytes: sliceBytes, windowMax: min(configuration.readAheadBytesMax, total / 2)))
        self.startScrub(with: dependencies)
    }

    /// The memory in use, for downloads, slices, indexes and unsent responses.
    package var byteCount: Int { self.cache.byteCount + self.responses.byteCount }

    /// The loops were stopped. Releases all waiting reads.
    package func abandon() {
        self.cache.abandon()
        self.responses.abandon()
    }

    /// Handles a consumer's fetch from the local log or the store. If the records are not in the cache, the reply has none,
    /// and `pass` gets a signal.
    package func fetch(
        _ fetch: ConsumerFetch, from partition: Partition, budget: FetchBudget, pass: inout ColdPass
    ) -> FetchReply {
        var reply = partition.fetch(fetch, budget: budget)
        pass.finished = []
        // The local start can rise again between two steps, but only with a newer manifest.
        while let read = reply.cold.take() {
            reply.error = .noError
            var allowed = budget
            allowed.bytesMax = min(budget.bytesMax, Self.responseBytesMax - pass.byteCount)
            do throws(ColdDelay) {
                switch try self.perform(read, of: partition, budget: allowed, pass: &pass) {
                case .records(let region, let aborted):
                    reply.records = region.map { .file($0) } ?? .none
                    if reply.abortedTransactions != nil { reply.abortedTransactions = aborted }
                    reply.endsWithSegment = region != nil
                    pass.byteCount += reply.byteCount
                case .continuesLocally(let offset): reply = partition.fetch(fetch, from: offset, budget: budget)
                }
            } catch {
                switch error {
                case .waiting(let signal): pass.signals.append(signal)
                case .failed(let code): reply.error = code
                }
            }
        }
        return reply
    }

    /// The reader takes all of the last reply, so the blocks that end with it are evicted first. Only a share group must
    /// say so.
    package func tookLastReply(of pass: ColdPass) {
        for block in pass.finished { self.cache.spent(block) }
    }

    /// Whole batches from one slice, beginning with the first that has a record at or after the offset.
    private func perform(
        _ read: ColdRead, of partition: Partition, budget: FetchBudget, pass: inout ColdPass
    ) throws(ColdDelay) -> Outcome {
        let account = pass.account
        guard let manifest = read.manifest else { throw .waiting(self.cache.refreshing(partition)) }
        let response = ResponseMemory.Start(partition: partition.id, offset: read.offset)
        try self.responses.checkRoom(for: account, at: response)
        let place = self.readers.withLock { $0[partition.id, read.offset] }
        var (index, position) = (manifest.segmentIndex(endingAfter: read.offset), Int?.none)
        if let place {
            let placed = manifest.segmentIndex(endingAfter: place.segmentBaseOffset)
            if manifest.segments[placed...].first?.id == place.segment { (index, position) = (placed, place.position) }
        }
        var window = pass.isShareGroup ? self.shareGroupWindow : (place?.window ?? 0)
        while index < manifest.segments.count {
            let origin = ColdCache.Origin(partition: partition, segment: manifest.segments[index], account: account)
            guard origin.segment.baseOffset < read.endOffset else { return .records(nil, aborted: []) }
            let start =
                if let position { position } else {
                    try self.indexes(of: origin).indexes.position(ofOffset: read.offset)
                }
            guard start < origin.segment.batchBytes else {
                (index, position) = (index + 1, 0)
                continue
            }
            // A read that has to wait continues here, and does not need the earlier slices again.
            self.readers.withLock {
                $0[partition.id, read.offset] = .init(origin.segment, position: start, window: window)
            }
            let slice = try self.slice(of: origin, from: start, with: read.abortSources(after: index))
            let batches = ColdBatches(slice.batches).drop { read.skips($0) }
            guard let first = batches.first(where: { _ in true }) else {
                if slice.endsEarly { throw .failed(.corruptMessage) }
                self.cache.spent(origin.block(slice.range))
                position = slice.range.upperBound
                continue
            }
            guard let last = self.last(of: batches, before: read.endOffset, for: account, budget: budget) else {
                return .records(nil, aborted: [])
            }
            let bytes = slice.batches[first.range.lowerBound..<last.range.upperBound]
            let region = try self.responses.hold(bytes, at: response, for: account).get()
            precondition(
                first.lastOffset >= read.offset && last.lastOffset < read.endOffset,
                "a response has only batches that the consumer may see")
            let end = start + last.range.upperBound
            if end == slice.range.upperBound {
                pass.finished = [origin.block(slice.range)]
                // The indexes of many small segments would fill the cache, and leave no room to read ahead.
                if self.isOneSlice(origin.segment) { pass.finished.append(origin.indexes) }
            }
            if !pass.isShareGroup { self.tookLastReply(of: pass) }
            let hasRoom = self.readAhead(
                window, in: manifest.segments[index...], from: slice.range.upperBound, of: partition, for: account)
            self.readers.withLock { readers in
                window = readers.window(after: window, isMemoryShort: !hasRoom)
                readers[partition.id, last.lastOffset + 1] = .init(origin.segment, position: end, window: window)
            }
            return .records(region, aborted: read.aborted(upTo: last.lastOffset, in: slice.indexes))
        }
        return .continuesLocally(at: manifest.endOffset)
    }

    func indexes(of origin: ColdCache.Origin) throws(ColdDelay) -> (indexes: SegmentIndexes, slices: SegmentSlices) {
        var wanted = [(block: origin.indexes, origin: origin)]
        if self.isOneSlice(origin.segment) { wanted.append((origin.block(0..<origin.segment.batchBytes), origin)) }
        guard case .indexes(let indexes, let slices) = try self.cache.blocks(wanted)[0] else {
            preconditionFailure("the range of the indexes has indexes")
        }
        return (indexes, slices)
    }

    /// - Parameters:
    ///   - position: the start of a batch in the segment.
    ///   - others: later segments whose indexes are needed at the same time.
    func slice(of origin: ColdCache.Origin, from position: Int, with others: [RemoteSegment] = []) throws(ColdDelay)
        -> Slice
    {
        guard let range = try self.indexes(of: origin).slices.slices(from: position).first, range.contains(position)
        else { throw .failed(.corruptMessage) }
        let origins =
            [origin]
            + others.map { ColdCache.Origin(partition: origin.partition, segment: $0, account: origin.account) }
        let blocks = try self.cache.blocks([(origin.block(range), origin)] + origins.map { ($0.indexes, $0) })
        guard case .batches(let valid) = blocks[0] else { preconditionFailure("the range of a slice has batches") }
        return Slice(
            range: range, batches: valid[min(position - range.lowerBound, valid.count)..<valid.count],
            endsEarly: valid.count < range.count,
            indexes: blocks.compactMap { if case .indexes(let indexes, _) = $0 { indexes } else { nil } })
    }

    private func isOneSlice(_ segment: RemoteSegment) -> Bool { segment.batchBytes <= self.cache.sliceBytes }

    /// The last batch of a response that begins with the first of `batches`; nil if none fits.
    private func last(
        of batches: some Sequence<ColdBatches.Batch>, before endOffset: Offset, for account: Account,
        budget: FetchBudget
    ) -> ColdBatches.Batch? {
        let bytesMax = min(budget.bytesMax, self.responses.share(of: account))
        var (last, bytes) = (ColdBatches.Batch?.none, 0)
        for batch in batches {
            bytes += batch.range.count
            let isOwed = last == nil && (budget.minOneBatch || bytes <= budget.bytesMax)
            guard batch.lastOffset < endOffset, bytes <= bytesMax || isOwed else { break }
            last = batch
        }
        return last
    }

    /// Requests about `window` bytes from `position` in the first of `segments` on.
    ///
    /// - Returns: false if memory is short.
    private func readAhead(
        _ window: Int, in segments: ArraySlice<RemoteSegment>, from position: Int, of partition: Partition,
        for account: Account
    ) -> Bool {
        var (left, position) = (window, position)
        for segment in segments.prefix(Self.aheadCountMax) where left > 0 {
            let origin = ColdCache.Origin(partition: partition, segment: segment, account: account)
            defer { position = 0 }
            guard position < segment.batchBytes else { continue }
            guard self.cache.readAhead(origin.indexes, from: origin) else { return false }
            var slices = [0..<segment.batchBytes]
            if !self.isOneSlice(segment) {
                // A later fetch goes on when the indexes are here.
                guard case .indexes(_, let known) = self.cache.peek([origin.indexes])?.first else { return true }
                slices = known.slices(from: position)
            }
            for slice in slices where left > 0 {
                guard self.cache.readAhead(origin.block(slice), from: origin) else { return false }
                left -= slice.count
            }
        }
        return true
    }
}

extension ColdRead {
    /// Some clients stop at a response that has only empty batches, so they get one only at the end of the log.
    fileprivate func skips(_ batch: ColdBatches.Batch) -> Bool {
        batch.lastOffset < self.offset || (batch.isEmpty && batch.lastOffset + 1 < self.endOffset)
    }

    /// The later segments with the abort marker of a transaction that may have records in the segment at `index`.
    fileprivate func abortSources(after index: Int) -> [RemoteSegment] {
        guard self.abortedLocally != nil, let segments = self.manifest?.segments else { return [] }
        return segments[(index + 1)...].filter {
            $0.firstAbortedOffset ?? segments[index].endOffset < segments[index].endOffset
        }
    }

    /// In the order of their markers.
    fileprivate func aborted(upTo lastOffset: Offset, in indexes: [SegmentIndexes]) -> [AbortedTransaction] {
        guard let local = self.abortedLocally else { return [] }
        return (indexes.map(\.abortedTransactions) + [local]).joined().filter {
            $0.lastOffset >= self.offset && $0.firstOffset <= lastOffset
        }
    }
}
