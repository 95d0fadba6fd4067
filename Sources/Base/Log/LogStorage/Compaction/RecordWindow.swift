import CSystem
import Wire

/// Several consecutive records with the hashes of their keys.
///
/// Compaction spends most of its time on cache misses in the `KeyOffsetMap`. The slots of a window are loaded in
/// parallel to hide the latency.
struct RecordWindow {
    private(set) var records: [ScannedRecord] = []
    /// One hash per record, if they were requested. Undefined for records without a key.
    private(set) var hashes: [KeyHash.Value] = []

    /// Enough to use all parallel loads of the CPU, and small enough for its first-level cache.
    private static let capacity = 128
    /// How far records are loaded in advance. Their positions are guessed from the size of the current one.
    private static let recordsAhead = 8

    /// Replaces the records by the next ones, at most `limit`. Returns false if there are none.
    ///
    /// - Parameter newest: nil if no hashes are needed.
    mutating func fill(
        from scanner: inout RecordScanner, of bytes: UnsafeRawBufferPointer, limit: Int32, for newest: KeyOffsetMap?
    ) -> Bool {
        self.records.removeAll(keepingCapacity: true)
        self.hashes.removeAll(keepingCapacity: true)
        while self.records.count < min(Int(limit), Self.capacity), let record = scanner.next() {
            self.records.append(record)
            let ahead = record.range.lowerBound + Self.recordsAhead * record.range.count
            let address = UInt(bitPattern: bytes.baseAddress) &+ UInt(ahead)
            apus_prefetch(address)
            apus_prefetch(address &+ 32)
        }
        if let newest {
            for record in self.records {
                self.hashes.append(newest.hash(of: UnsafeRawBufferPointer(rebasing: bytes[record.key])))
            }
            newest.prefetch(self.hashes)
        }
        return !self.records.isEmpty
    }
}
