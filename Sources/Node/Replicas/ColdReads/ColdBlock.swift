import Core
import Log
import Replication
import Wire

/// Why a read from the store has no result now.
enum ColdDelay: Error {
    case waiting(ColdSignal)
    /// The client gets this error.
    case failed(ErrorCode)
}

/// A downloaded and checked block of a remote segment.
enum ColdBlock: Sendable {
    case indexes(SegmentIndexes, SegmentSlices)
    /// Whole and valid batches. If they are fewer than the slice has, the next one is damaged.
    case batches(ByteSlice)
    case unusable(ErrorCode)

    /// Checks what the store has returned for `block`. This reads every byte, so it must not run on a data loop.
    static func checking(
        _ bytes: ByteSlice, as block: SegmentBlock, of segment: RemoteSegment, sliceBytes: Int
    ) -> (block: ColdBlock, damage: DamagedObject?) {
        guard block.range != segment.indexRange else {
            do throws(DamagedObject) {
                let indexes = try SegmentIndexes(bytes, of: segment, key: block.key)
                let slices = SegmentSlices(
                    batchBytes: segment.batchBytes, sliceBytes: sliceBytes, batchStarts: Self.positions(in: indexes))
                return (.indexes(indexes, slices), nil)
            } catch {
                return (.unusable(.corruptMessage), error)
            }
        }
        let valid = Self.validByteCount(of: bytes, in: segment)
        let reason = "the batch at byte \(block.range.lowerBound + valid) is cut off or invalid"
        return (
            .batches(bytes[0..<valid]), valid < block.range.count ? DamagedObject(key: block.key, reason: reason) : nil
        )
    }

    /// An entry of an offset index is a relative offset and a position, with 4 bytes each.
    private static func positions(in indexes: SegmentIndexes) -> [Int] {
        indexes.offsetIndex.withUnsafeBytes { index in
            (0..<index.count / 8).map {
                Int(Int32(bigEndian: index.loadUnaligned(fromByteOffset: $0 * 8 + 4, as: Int32.self)))
            }
        }
    }

    /// The checksum of a batch does not cover its offset, so offsets must ascend within the segment.
    private static func validByteCount(of bytes: ByteSlice, in segment: RemoteSegment) -> Int {
        var (count, nextOffset) = (0, segment.baseOffset)
        for batch in ColdBatches(bytes) {
            guard batch.baseOffset >= nextOffset, batch.lastOffset >= batch.baseOffset,
                batch.lastOffset < segment.endOffset, batch.hasValidChecksum
            else { break }
            (count, nextOffset) = (batch.range.upperBound, batch.lastOffset + 1)
        }
        return count
    }
}

/// The whole entries at the start of some bytes, of any format.
struct ColdBatches: Sequence, IteratorProtocol {
    struct Batch {
        let entry: LogEntry
        /// In the bytes.
        let range: Range<Int>
        /// A compressed message of an old format has its last offset here too.
        let baseOffset: Offset
        let lastOffset: Offset
        let maxTimestamp: Timestamp
        /// Compaction has removed all its records.
        let isEmpty: Bool

        var hasValidChecksum: Bool {
            switch self.entry {
            case .batch(let batch): batch.hasValidChecksum
            case .legacy(let message): message.hasValidChecksum
            }
        }
    }

    private var scanner: LogEntryScanner

    init(_ bytes: ByteSlice) { self.scanner = LogEntryScanner(bytes) }

    mutating func next() -> Batch? {
        let start = self.scanner.position
        do {
            guard let entry = try self.scanner.next() else { return nil }
            let range = start..<self.scanner.position
            switch entry {
            case .batch(let batch):
                let header = batch.header
                return Batch(
                    entry: entry, range: range, baseOffset: header.baseOffset, lastOffset: header.lastOffset,
                    maxTimestamp: header.maxTimestamp, isEmpty: header.recordCount == 0)
            case .legacy(let message):
                return Batch(
                    entry: entry, range: range, baseOffset: message.offset, lastOffset: message.offset,
                    maxTimestamp: message.timestamp, isEmpty: false)
            }
        } catch {
            // The caller notices that the entries end early.
            return nil
        }
    }
}
