import API
import Core
package import Messages
package import Wire

/// The state of a read in one partition: it names the next fetch, and takes the records from its response.
///
/// Fetches only go forward. To go backward, it fetches a window of offsets that ends at its position. A window counts
/// only if one response covers it, so its size adapts to the size of the records and to the gaps of compaction.
package struct PartitionReader: Sendable {
    let partition: PartitionIndex
    /// The border between what was scanned and what was not; negative until the start is known.
    var position: Offset
    private(set) var epoch: LeaderEpoch
    /// The read wants the offsets from `floor` on and before `ceiling`.
    var floor: Offset = 0
    var ceiling = Offset(.max)
    /// The start and the readable end of the log in the last response.
    private(set) var start: Offset?
    private(set) var end: Offset?
    /// Matches that were not returned yet, in the order of the read.
    package var queue: ArraySlice<FoundRecord> = []
    var failure: APIError?
    /// Whether the last response had no complete batch, although the log has more.
    private(set) var isStarved = false
    private(set) var fetchBytes: Int
    private let isBackward: Bool
    /// The number of offsets in the next window.
    private var span: Int64 = 16

    /// A window is given up if its batches expand to more than this.
    private static let windowBytesMax = 16 << 20
    static let fetchBytesMax = 4 << 20

    package init(_ position: ReadCursor.Position, isBackward: Bool, fetchBytes: Int) {
        (self.partition, self.position, self.epoch) = (position.partition, position.offset, position.epoch)
        self.isBackward = isBackward
        self.fetchBytes = fetchBytes
    }

    /// Where the next read continues.
    package var cursor: ReadCursor.Position {
        self.queue.first?.position(isBackward: self.isBackward)
            ?? ReadCursor.Position(partition: self.partition, offset: self.position, epoch: self.epoch)
    }

    /// Whether everything that the read wants was scanned, so that waiting is useless.
    var isFinished: Bool {
        self.position >= 0 && (self.isBackward ? self.position <= self.lowest : self.position >= self.ceiling)
    }

    /// Whether there is nothing more to scan now.
    package var isExhausted: Bool {
        self.isFinished || (!self.isBackward && self.end.map { self.position >= $0 } ?? false)
    }

    /// Whether the position is within an open transaction. The leader does not delay a fetch from there.
    var isBeyondEnd: Bool { self.end.map { self.position > $0 } ?? false }

    /// A fetch has failed. Unless the reader has failed too, it fetches again, also if it was at the end of the log.
    mutating func forgetEnd() {
        if self.failure == nil { self.end = nil }
    }

    private var lowest: Offset { max(self.floor, self.start ?? 0) }

    package var fetch: FetchRequest.FetchPartition {
        var fetch = FetchRequest.FetchPartition()
        fetch.partition = self.partition
        fetch.fetchOffset = self.isBackward ? max(self.lowest, self.position - self.span) : self.position
        fetch.lastFetchedEpoch = self.isBackward ? .unknown : self.epoch
        fetch.partitionMaxBytes = Int32(self.fetchBytes)
        return fetch
    }

    /// Takes the response to `fetch`, which has no error or OFFSET_OUT_OF_RANGE. The queue must be empty.
    package mutating func take(
        _ answer: FetchResponse.PartitionData, _ scan: inout BatchScan, _ scratch: CompressionScratch
    ) {
        let (from, before) = (self.fetch.fetchOffset, self.position)
        let end = scan.readsCommitted ? answer.lastStableOffset : answer.highWatermark
        guard answer.logStartOffset >= 0, end >= 0 else { return }
        (self.start, self.end) = (answer.logStartOffset, end)
        if answer.errorCode == .offsetOutOfRange {
            // Retention has removed the position, or it was never in the log.
            self.position = max(min(self.position, end), answer.logStartOffset)
            self.epoch = .unknown
        } else if answer.divergingEpoch.endOffset >= 0 {
            self.position = min(self.position, answer.divergingEpoch.endOffset)
            self.epoch = .unknown
        } else if self.isBackward, from >= end {
            self.position = end
        } else if scan.mayScanPartition {
            self.read(answer, from: from, &scan, scratch)
            self.keepMatches(count: scan.charge(for: self.queue))
        }
        if self.position != before { scan.hasProgressed = true }
    }

    /// Drops all but the first matches, and moves the position back to the first dropped match.
    private mutating func keepMatches(count: Int) {
        guard let next = self.queue.dropFirst(count).first?.position(isBackward: self.isBackward) else { return }
        self.position = next.offset
        self.epoch = next.epoch
        // A slice would keep the dropped matches alive.
        self.queue = Array(self.queue.prefix(count))[...]
    }

    private mutating func read(
        _ answer: FetchResponse.PartitionData, from: Offset, _ scan: inout BatchScan, _ scratch: CompressionScratch
    ) {
        do {
            let batches = try scan.batches(in: answer, scratch)
            self.isStarved = batches.isEmpty && !self.isExhausted
            if self.isBackward {
                try self.readWindow(batches, from: from, &scan, scratch)
            } else {
                try self.readForward(batches, &scan, scratch)
            }
            if !self.isExhausted { self.fetchBytes = min(2 * self.fetchBytes, Self.fetchBytesMax) }
        } catch {
            self.failure = error as? APIError ?? APIError(status: 422, "the log is damaged at offset \(from): \(error)")
        }
    }

    private mutating func readForward(
        _ batches: [BatchScan.Batch], _ scan: inout BatchScan, _ scratch: CompressionScratch
    ) throws(APIError) {
        var matches = Matches(scan, self.partition)
        defer { self.queue = matches.records }
        for batch in batches where batch.view.header.nextOffset > self.position {
            guard self.position < self.ceiling, !matches.isFull, !scan.isSpent else { return }
            let header = batch.view.header
            self.position = try scan.scan(batch, of: self.partition, self.position..<self.ceiling, scratch) {
                matches.append($0, of: header)
                return !matches.isFull
            }
            self.epoch = header.leaderEpoch
            scan.hasProgressed = true
            guard self.position == header.nextOffset else { return }
        }
    }

    private mutating func readWindow(
        _ batches: [BatchScan.Batch], from: Offset, _ scan: inout BatchScan, _ scratch: CompressionScratch
    ) throws(APIError) {
        guard let first = batches.first?.view.header, let last = batches.last?.view.header, let end = self.end else {
            return
        }
        let top = min(self.position, end)
        guard last.nextOffset >= top else { return self.narrow(from: from, covered: last.nextOffset, top: top) }
        // The first batch is decompressed anyway, so the window begins with it, unless each record may take long.
        let bottom = scan.filter.mayBeSlow ? from : max(self.lowest, min(from, first.baseOffset))
        let window = min(top, bottom)..<top
        let bytesBefore = scan.bytes
        var (matches, size) = (Matches(scan, self.partition), 0)
        for batch in batches where batch.view.header.baseOffset < top {
            let header = batch.view.header
            if header.baseOffset > from, scan.bytes - bytesBefore > Self.windowBytesMax || scan.isLate() {
                return self.narrow(from: from, covered: header.baseOffset, top: top)
            }
            let reached = try scan.scan(batch, of: self.partition, window, scratch) {
                matches.append($0, of: header)
                matches.dropOldestIfFull()
                return true
            }
            guard reached == min(header.nextOffset, top) else {
                return self.narrow(from: from, covered: reached, top: top)
            }
            size += batch.view.sizeInBytes
        }
        self.queue = matches.records.reversed()[...]
        self.position = matches.hasDropped ? matches.records.first?.offset ?? top : window.lowerBound
        // The next window should fill three quarters of a fetch, which doubles.
        let offsets = Double(top - window.lowerBound)
        let fitting = offsets * 0.75 * Double(min(2 * self.fetchBytes, Self.fetchBytesMax)) / Double(max(size, 1))
        self.span = Int64(max(1, min(fitting, 1024 * offsets, 1e18)))
    }

    /// The window was too large. The next one is at most as large as the part that was covered, and begins after it.
    private mutating func narrow(from: Offset, covered: Offset, top: Offset) {
        self.position = top
        self.span = max(1, min(covered - from, top - covered))
    }
}

/// The matches of one response, up to what one read can return.
private struct Matches {
    private(set) var records: ArraySlice<FoundRecord> = []
    private(set) var hasDropped = false
    private var size = 0
    private let (partition, form, limit): (PartitionIndex, FoundRecord.Form, Int)

    init(_ scan: BatchScan, _ partition: PartitionIndex) {
        (self.partition, self.form, self.limit) = (partition, scan.form, scan.limit)
    }

    var isFull: Bool { self.records.count >= self.limit || self.size >= FoundRecord.responseBytesMax }

    mutating func append(_ record: Record, of batch: RecordBatchHeader) {
        let found = FoundRecord(record, partition: self.partition, epoch: batch.leaderEpoch, form: self.form)
        self.size += found.size
        self.records.append(found)
    }

    mutating func dropOldestIfFull() {
        while self.records.count > 1, self.records.count > self.limit || self.size > FoundRecord.responseBytesMax {
            self.size -= self.records.removeFirst().size
            self.hasDropped = true
        }
    }
}
