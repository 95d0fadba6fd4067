import Coordination
import Core
import Log
import Networking
import Replicas
import Wire

/// The batches that a share fetch has read for an offer.
///
/// A read of the log ends with its segment. A worker fetches again only when it has done its jobs, and that fetch waits until
/// the acknowledgements are stored. So the reads of small segments are joined into one response.
struct ShareRead: Sendable {
    private(set) var offer: ShareOffer
    private(set) var reply: FetchReply
    /// For each batch of the offer, its position in the records of the reply, and then the end of the last one.
    private var positions = [0]
    /// Where the next segment begins, if the offer wants more and its records can be joined to these.
    private(set) var nextOffset: Offset?

    init(_ offer: ShareOffer, _ reply: FetchReply) {
        self.offer = offer
        self.reply = reply
    }

    var byteCount: Int { self.positions[self.positions.count - 1] }

    var takesWholeReply: Bool { self.byteCount == self.reply.byteCount }

    /// The stored bytes for each offset, rounded up, and of the largest batch; nil without batches.
    var density: (offsetBytes: Int, batchBytes: Int)? {
        guard let first = self.offer.batches.first, let last = self.offer.batches.last else { return nil }
        let offsetCount = Int(last.lastOffset - first.firstOffset) + 1
        let largest = zip(self.positions, self.positions.dropFirst()).lazy.map { $1 - $0 }.max() ?? 0
        return (self.byteCount / offsetCount + 1, largest)
    }

    /// Scans records that are not in memory, on a thread of `queue`.
    mutating func scan(on queue: ReadQueue, share: SendMemory.Share) {
        self.reply.locateRecords()
        // Only records in memory can be joined to earlier ones.
        if self.reply.byteCount < FileRegion.sendfileBytesMin || !self.offer.batches.isEmpty {
            self.reply.copyRecords(within: share)
        }
        self.reply.findRecords()
        self.scan()
        if case .file(let region) = self.reply.records { self.reply.records = .file(queue.adopt(region, share: share)) }
    }

    /// Reads the headers of the batches. A failure becomes the error of the reply.
    mutating func scan() {
        guard case .file(let region) = self.reply.records else { return }
        let aborted = Dictionary(grouping: self.reply.abortedTransactions ?? [], by: \.producerID)
        var offer = self.offer
        var positions = self.positions
        var isDamaged = false
        var wantsMore = false
        do throws(LogError) {
            try region.forEachBatch { [endOffset = self.reply.endOffset] batch in
                let next = offer.batches.last.map { $0.lastOffset + 1 } ?? offer.firstOffset
                // No checksum covers the base offset. One beyond the end would move the group past all records.
                isDamaged = batch.lastOffset < next || batch.lastOffset >= endOffset
                guard !isDamaged else { return false }
                positions.append(batch.positions.upperBound)
                let isDeliverable = batch.header.map { Self.isDeliverable($0, aborted) } ?? true
                let first = max(batch.header?.baseOffset ?? next, next)
                wantsMore = offer.add(ShareBatch(first, batch.lastOffset, isDeliverable: isDeliverable))
                return wantsMore
            }
            if isDamaged, offer.batches.isEmpty { self.reply.error = .corruptMessage }
        } catch {
            if offer.batches.isEmpty {
                self.reply.error = error.code == .corruptBatch ? .corruptMessage : .kafkaStorageError
            }
        }
        self.offer = offer
        self.positions = positions
        guard wantsMore, self.reply.endsWithSegment, region.owner.isInMemory, self.takesWholeReply,
            let last = offer.batches.last, last.lastOffset + 1 < self.reply.endOffset
        else { return }
        self.nextOffset = last.lastOffset + 1
    }

    /// Adds the scanned read of the same offer from `nextOffset`. Returns false, and changes nothing, unless it has batches
    /// in memory.
    mutating func join(_ next: ShareRead) -> Bool {
        precondition(self.nextOffset != nil && self.takesWholeReply, "the earlier records end with a whole batch")
        guard next.byteCount > 0, case .file(let front) = self.reply.records,
            case .file(let back) = next.reply.records, back.owner.isInMemory
        else { return false }
        self.reply.records = .file(
            FileRegion(owner: JoinedRecords(front, back), descriptor: -1, offset: 0, count: front.count + back.count))
        for position in next.positions.dropFirst() { self.positions.append(front.count + position) }
        self.offer = next.offer
        self.nextOffset = next.nextOffset
        precondition(self.positions.count == self.offer.batches.count + 1, "each batch has a position")
        return true
    }

    private static func isDeliverable(_ header: RecordBatchHeader, _ aborted: [ProducerID: [AbortedTransaction]])
        -> Bool
    {
        guard !header.isControl, header.recordCount > 0 else { return false }
        guard header.isTransactional, let own = aborted[header.producerID] else { return true }
        let index = own.partitioningIndex { $0.lastOffset >= header.baseOffset }
        return index == own.count || own[index].firstOffset > header.baseOffset
    }

    /// Counts the batches from a log's memory. Returns false if they have no room; the offer must then not be acquired.
    mutating func countHeldRecords(allowance: inout Int, share: SendMemory.Share) -> Bool {
        guard !self.offer.batches.isEmpty else { return true }
        self.reply.countHeldRecords(allowance: &allowance, share: share)
        return self.reply.byteCount > 0
    }

    /// Drops the batches before the first acquired offset and after the last one.
    mutating func keep(_ acquired: [AcquiredRange]) {
        guard let first = acquired.first, let last = acquired.last else { return self.reply.keepRecords(at: 0..<0) }
        let from = self.offer.batches.partitioningIndex { $0.lastOffset >= first.firstOffset }
        let through = self.offer.batches.partitioningIndex { $0.lastOffset >= last.lastOffset }
        self.reply.keepRecords(at: self.positions[from]..<self.positions[through + 1])
    }
}

/// Two regions in memory as one, without a copy. Their memory stays counted as long as this object lives.
private final class JoinedRecords: RegionFile {
    private let regions: [FileRegion]

    init(_ front: FileRegion, _ back: FileRegion) { self.regions = [front, back] }

    var isInMemory: Bool { true }

    func forEachSlice(at offset: Int64, count: Int, _ body: (ByteSlice) -> Void) {
        var first = Int(offset)
        for region in self.regions {
            let range = (first..<first + count).clamped(to: 0..<region.count)
            if !range.isEmpty {
                region.owner.forEachSlice(at: region.offset + Int64(range.lowerBound), count: range.count, body)
            }
            first -= region.count
        }
    }

    func readRegion(into room: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int {
        var done = 0
        self.forEachSlice(at: offset, count: room.count) { slice in
            slice.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: room[done...]).copyMemory(from: $0) }
            done += slice.count
        }
        return done
    }
}
