package import Core
package import Wire

/// The committed records of a part of a log, in a form that two clusters can be compared by.
///
/// Each side compacts in its own time, so of a compacted log only the latest value of each key counts.
package struct LogDigest: Sendable {
    private let isCompacted: Bool
    /// By the hash of the key.
    private var latest: [Int: RecordPrint] = [:]
    /// By the first offset of a block.
    private var blocks: [Offset: Int] = [:]

    /// They take about 300 MB.
    package static let keysMax = 5_000_000
    private static let blockCount: Int64 = 4096

    package init(isCompacted: Bool) { self.isCompacted = isCompacted }

    package var isFull: Bool { self.latest.count > Self.keysMax }

    /// - Parameter producer: as our log has it.
    package mutating func add(_ record: Record, producer: ProducerID) {
        let print = RecordPrint(record, producer: producer)
        guard self.isCompacted else {
            var hasher = Hasher()
            hasher.combine(print.offset)
            hasher.combine(print.hash)
            self.blocks[record.offset - record.offset.rawValue % Self.blockCount, default: 0] &+= hasher.finalize()
            return
        }
        if let key = record.key { self.latest[key.hashValue] = record.value == nil ? nil : print }
    }

    /// The first difference from the digest of the source, in words; nil if there is none.
    package func difference(from source: LogDigest) -> String? {
        let blocks = Set(self.blocks.keys).union(source.blocks.keys).filter { self.blocks[$0] != source.blocks[$0] }
        if let first = blocks.min() {
            return "the records differ between offsets \(first) and \(first + (Self.blockCount - 1))"
        }
        let ours = self.latest.lazy.filter { source.latest[$0.key] != $0.value }.map(\.value.offset).min()
        if let ours { return "the key at offset \(ours) has another value at the source, or is deleted there" }
        let theirs = source.latest.lazy.filter { self.latest[$0.key] == nil }.map(\.value.offset).min()
        return theirs.map { "the source's key at offset \($0) is missing here" }
    }
}
