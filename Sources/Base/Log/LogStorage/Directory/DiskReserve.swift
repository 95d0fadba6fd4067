/// The space on a volume that records must leave free, so that the metadata log, checkpoints, retention and deletion go on.
///
/// | Free space | What stops below it |
/// |---|---|
/// | 5/4 of the reserve | records of clients and mirrors, and retrievals from the object store |
/// | the reserve | followers, moves, compaction, and takeovers of cloud partitions |
/// | 3/4 of the reserve | records of coordinators, and transaction markers |
/// | 1/2 of the reserve | followers, moves and compaction of internal topics |
///
/// Leaders stop first, so that followers with equal disks can copy all that was accepted, and compaction has room to work.
/// Coordinators stop later, because consumers commit offsets while they read.
package struct DiskReserve: Equatable, Sendable {
    package enum Use: CaseIterable, Sendable {
        case records, copies, internalRecords, internalCopies
    }

    package let byteCount: Int64

    /// Has room for a journal of 64 MiB, a segment and a snapshot of the metadata log, and records that are still in memory.
    private static let bytesMin: Int64 = 256 << 20
    private static let bytesMax: Int64 = 1 << 30

    /// A hundredth of the volume within the limits, but at most a quarter of it.
    package init(volumeBytes: Int64) {
        self.byteCount = min(max(volumeBytes / 100, Self.bytesMin), Self.bytesMax, volumeBytes / 4)
    }

    /// The free bytes below which `use` stops.
    package func floor(for use: Use) -> Int64 {
        switch use {
        case .records: self.byteCount / 4 * 5
        case .copies: self.byteCount
        case .internalRecords: self.byteCount / 4 * 3
        case .internalCopies: self.byteCount / 2
        }
    }
}
