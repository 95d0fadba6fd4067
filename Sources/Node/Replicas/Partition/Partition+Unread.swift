package import Core
import Log
package import Metadata
import Replication
import Wire

extension Partition {
    /// A scan reads this many bytes at a time.
    private static let unreadBytesMax = 4096

    /// The offsets and the size of the log; nil unless this replica is a leader that knows its high watermark. Reads no
    /// files.
    package var leaderLog: UnreadLog? {
        self.withState { state in
            let decision = state.replica.listOffsets(
                currentLeaderEpoch: nil, isolation: .highWatermark, leaderOnly: true,
                lastStableOffset: state.lastStableOffset)
            guard case .answer(let limit) = decision, !limit.isAwaitingHighWatermark else { return nil }
            return UnreadLog(
                start: state.log.logStartOffset, end: limit.lastFetchableOffset, stableEnd: state.lastStableOffset,
                logBytes: state.log.size + state.remoteBytes(from: state.log.logStartOffset))
        }
    }

    /// The size of the replica on the local disk.
    package var localLogBytes: Int64 { self.withState { $0.log.size } }

    /// What the log contains from `committed` on; nil like `leaderLog`. Size and age are estimates if the offset
    /// is only in the object store. May block on the disk.
    package func unreadLog(from committed: Offset) -> UnreadLog? {
        guard var log = self.leaderLog else { return nil }
        let offset = max(committed, log.start)
        guard offset < log.end else {
            (log.first, log.bytes) = (.nothing, 0)
            return log
        }
        log.retainedFrom = self.withState { $0.newestTime(throughSegmentOf: offset) }
        log.bytesAfterSegment = self.withState { $0.bytes(afterSegmentOf: offset) }
        do throws(LogError) {
            guard let read = try self.headers(from: offset, to: log.end) else {
                return self.withState { [log] in $0.estimate(log, from: offset) }
            }
            let end = try self.headers(from: log.end, to: Offset(.max))
            log.bytes = self.withState { state in
                max(0, state.log.bytes(after: read.position) - (end.map { state.log.bytes(after: $0.position) } ?? 0))
            }
            return try self.scan(UnreadScan(log, from: offset), beginningWith: read)
        } catch {
            // Retention or a truncation has removed the offset meanwhile, or the disk fails. The measures stay unknown.
            return log
        }
    }

    private func scan(_ begun: UnreadScan, beginningWith first: LogRead) throws(LogError) -> UnreadLog {
        var scan = begun
        var next: LogRead? = first
        while let read = next.take() {
            let aborted = read.abortedTransactions.map {
                UnreadScan.Aborted(producerID: $0.producerID, firstOffset: $0.firstOffset, lastOffset: $0.lastOffset)
            }
            scan.take(try read.region?.contents() ?? .empty, aborted: aborted)
            if let offset = scan.next { next = try self.headers(from: offset, to: scan.log.end) }
        }
        return scan.log
    }

    /// The first bytes from the batch at `offset` on; nil if that is not on the local disk.
    private func headers(from offset: Offset, to end: Offset) throws(LogError) -> LogRead? {
        let plan = try self.withState { (state) throws(LogError) -> ReadPlan? in
            guard offset >= state.log.firstSegmentOffset else { return nil }
            return try state.log.planRead(
                from: offset, maxBytes: Self.unreadBytesMax, minOneBatch: false, endOffset: end, listsAborted: true)
        }
        return try plan?.perform()
    }
}

extension Partition.State {
    /// Of the segments on the disk and in the object store.
    fileprivate func newestTime(throughSegmentOf offset: Offset) -> Timestamp? {
        let stored = self.agreement.manifest?.segments.lazy.prefix { $0.baseOffset <= offset }.map(\.recordTime).max()
        let newest = max(stored ?? Timestamp.none, self.log.newestTime(throughSegmentOf: offset) ?? Timestamp.none)
        return newest >= 0 ? newest : nil
    }

    /// Retention deletes by the segments of the object store if that has `offset`. A local segment that is stored in part
    /// counts whole, so the result is never too small.
    fileprivate func bytes(afterSegmentOf offset: Offset) -> Int64 {
        guard let remote = self.agreement.manifest, offset < remote.endOffset else {
            return self.log.bytes(afterSegmentOf: offset)
        }
        let later = remote.segments[remote.segmentIndex(endingAfter: offset)...].dropFirst()
        return later.reduce(self.log.bytes(fromSegmentOf: remote.endOffset)) { $0 + Int64($1.batchBytes) }
    }

    /// The bytes from `offset` on that are only in the object store. The offsets of a segment count as equally large.
    fileprivate func remoteBytes(from offset: Offset) -> Int64 {
        let localStart = self.log.firstSegmentOffset
        guard let remote = self.agreement.manifest, offset < localStart else { return 0 }
        return remote.segments[remote.segmentIndex(endingAfter: offset)...].reduce(0) { sum, segment in
            let count = min(segment.endOffset, localStart) - max(segment.baseOffset, offset)
            guard count > 0 else { return sum }
            return sum
                + Int64(Double(segment.batchBytes) * Double(count) / Double(segment.endOffset - segment.baseOffset))
        }
    }

    /// Adds what the manifest tells about an offset that is only in the object store. The age is never too great.
    fileprivate func estimate(_ log: UnreadLog, from offset: Offset) -> UnreadLog {
        guard let remote = self.agreement.manifest,
            let segment = remote.segments[remote.segmentIndex(endingAfter: offset)...].first
        else { return log }
        var log = log
        log.bytes = self.remoteBytes(from: offset) + self.log.size
        // A single offset may be a transaction marker.
        if log.end - offset > 1 {
            log.first = .data(offset <= segment.baseOffset ? segment.firstTimestamp : segment.maxTimestamp)
        }
        return log
    }
}
