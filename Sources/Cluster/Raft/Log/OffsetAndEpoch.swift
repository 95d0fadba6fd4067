package import Core

/// A log end offset with the epoch of the last record (0 if there is none).
///
/// It is also the id of a snapshot, which contains all records below `offset`. `epoch` is the epoch of the last of
/// them.
package struct OffsetAndEpoch: Hashable, Sendable, CustomStringConvertible {
    package var offset: Offset
    package var epoch: LeaderEpoch

    package init(offset: Offset, epoch: LeaderEpoch) {
        self.offset = offset
        self.epoch = epoch
    }

    /// The end of a log that has never contained records.
    package static var zero: OffsetAndEpoch { OffsetAndEpoch(offset: 0, epoch: 0) }

    /// Whether a log that ends here contains all records that may be committed in a log that ends at `other`.
    package func isAtLeastAsUpToDate(as other: OffsetAndEpoch) -> Bool {
        (self.epoch, self.offset) >= (other.epoch, other.offset)
    }

    package var description: String { "\(self.offset)(epoch \(self.epoch))" }
}
