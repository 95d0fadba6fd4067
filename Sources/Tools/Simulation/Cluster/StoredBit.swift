package import Core
import Wire

/// A bit of a stored batch that is covered by its checksum. As in Kafka's format, changes of the base offset and the
/// leader epoch cannot be detected.
package struct StoredBit: Hashable, Sendable {
    package var offset: Int
    package var mask: UInt8

    package init(offset: Int, mask: UInt8) {
        self.offset = offset
        self.mask = mask
    }

    /// The size of the fields before the checksum: base offset, length, leader epoch and magic.
    private static let unprotected = 17
    /// The size of the base offset and the length, which the length does not include.
    private static let lengthEnd = 12

    /// Selects a bit in the batches of a segment; nil if there are no batches.
    package static func choose(in segment: [UInt8], _ random: inout SeededRandom) -> StoredBit? {
        guard let batch = self.batches(of: segment).randomElement(using: &random) else { return nil }
        return self.choose(from: batch.lowerBound + Self.unprotected..<batch.upperBound, &random)
    }

    /// Selects a bit in the records of batches within `range`; nil if there are none. Bits of batch headers are
    /// excluded, because searches read only headers and cannot verify the checksum.
    package static func choose(
        in segment: [UInt8], within range: Range<Int>, _ random: inout SeededRandom
    ) -> StoredBit? {
        let records = self.batches(of: segment).map { $0.dropFirst(RecordBatchHeader.size).clamped(to: range) }
        return records.filter { !$0.isEmpty }.randomElement(using: &random).map { self.choose(from: $0, &random) }
    }

    private static func choose(from range: Range<Int>, _ random: inout SeededRandom) -> StoredBit {
        StoredBit(
            offset: Int.random(in: range, using: &random), mask: 1 << UInt8.random(in: 0...7, using: &random))
    }

    /// The positions of the complete batches.
    static func batches(of segment: [UInt8]) -> [Range<Int>] {
        var batches: [Range<Int>] = []
        var position = 0
        while position + Self.unprotected < segment.count {
            let length = segment[position + 8..<position + Self.lengthEnd].reduce(0) { $0 << 8 | Int($1) }
            let end = position + Self.lengthEnd + length
            guard end > position + Self.unprotected, end <= segment.count else { break }
            batches.append(position..<end)
            position = end
        }
        return batches
    }
}

/// A stored batch in which a bit has changed.
struct RottenBatch {
    let path: String
    let positions: Range<Int>
    let original: [UInt8]
    let damaged: [UInt8]
}
