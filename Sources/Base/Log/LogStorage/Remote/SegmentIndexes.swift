package import Core
package import Wire

/// The three indexes of a segment in the object store. Positions count from its first batch.
package struct SegmentIndexes: Sendable {
    /// The contents of Kafka's `.index`, `.timeindex` and `.txnindex` files.
    package let offsetIndex: ByteSlice
    package let timeIndex: ByteSlice
    package let transactionIndex: ByteSlice
    /// The aborted transactions whose markers are in the segment, in the order of the markers.
    package let abortedTransactions: [AbortedTransaction]
    private let baseOffset: Offset

    /// Throws unless `bytes` are what the segment has at its `indexRange`.
    package init(_ bytes: ByteSlice, of segment: RemoteSegment, key: String) throws(DamagedObject) {
        guard bytes.count == segment.indexRange.count, ObjectEnvelope.checksum(of: [bytes]) == segment.indexChecksum
        else { throw DamagedObject(key: key, reason: "the size or the checksum of its indexes is wrong") }
        let timesEnd = segment.offsetIndexBytes + segment.timeIndexBytes
        self.offsetIndex = bytes[0..<segment.offsetIndexBytes]
        self.timeIndex = bytes[segment.offsetIndexBytes..<timesEnd]
        self.transactionIndex = bytes[timesEnd..<bytes.count]
        self.baseOffset = segment.baseOffset
        guard let aborted = Self.aborted(in: self.transactionIndex),
            Self.ascends(self.offsetIndex, while: { (entry: OffsetIndexEntry) in entry.position < segment.batchBytes }),
            Self.ascends(self.timeIndex, while: { (_: TimeIndexEntry) in true })
        else { throw DamagedObject(key: key, reason: "its indexes are out of order") }
        self.abortedTransactions = aborted
    }

    /// The position of a batch at or before the first one that does not end before `offset`.
    package func position(ofOffset offset: Offset) -> Int {
        let relative = offset - self.baseOffset
        let entry: OffsetIndexEntry? = Self.last(in: self.offsetIndex) { Int64($0.relativeOffset) <= relative }
        return Int(entry?.position ?? 0)
    }

    /// The position of a batch before which all records are older than `timestamp`.
    package func position(ofTimestamp timestamp: Timestamp) -> Int {
        let entry: TimeIndexEntry? = Self.last(in: self.timeIndex) { $0.timestamp < timestamp }
        return entry.map { self.position(ofOffset: self.baseOffset + Int64($0.relativeOffset)) } ?? 0
    }

    private static func last<Entry: IndexEntry>(in index: ByteSlice, where isNotAfter: (Entry) -> Bool) -> Entry? {
        defer { withExtendedLifetime(index) {} }
        func entry(_ number: Int) -> Entry { Entry(reading: index.pointer + number * Entry.size) }
        let next = (0..<index.count / Entry.size).partitioningIndex { !isNotAfter(entry($0)) }
        return next > 0 ? entry(next - 1) : nil
    }

    private static func ascends<Entry: IndexEntry>(_ index: ByteSlice, while isValid: (Entry) -> Bool) -> Bool {
        guard index.count % Entry.size == 0 else { return false }
        defer { withExtendedLifetime(index) {} }
        var last: Entry?
        for position in stride(from: 0, to: index.count, by: Entry.size) {
            let entry = Entry(reading: index.pointer + position)
            guard isValid(entry), last.map({ entry.follows($0) }) ?? entry.mayBeFirst else { return false }
            last = entry
        }
        return true
    }

    private static func aborted(in index: ByteSlice) -> [AbortedTransaction]? {
        var found: [AbortedTransaction] = []
        var reader = ByteReader(index)
        do throws(DecodeError) {
            while reader.remaining > 0 {
                guard let entry = try AbortedTransaction(reading: &reader),
                    entry.lastOffset > found.last?.lastOffset ?? .unknown
                else { return nil }
                found.append(entry)
            }
        } catch {
            return nil
        }
        return found
    }
}
