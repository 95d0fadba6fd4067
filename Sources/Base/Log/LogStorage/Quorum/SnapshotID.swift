package import Core

/// Identifies a snapshot of the metadata log: it contains all records below `offset`, the last of them with leader
/// epoch `epoch`.
package struct SnapshotID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var offset: Offset
    package var epoch: LeaderEpoch

    static let suffix = ".checkpoint"
    /// The suffix of incomplete snapshots.
    static let partSuffix = ".part"

    package init(offset: Offset, epoch: LeaderEpoch) {
        self.offset = offset
        self.epoch = epoch
    }

    /// Parses the name of a completed snapshot: 20 digits, `-`, 10 digits and `.checkpoint`. Returns nil for other
    /// names.
    package init?(fileName: String) {
        guard fileName.hasSuffix(Self.suffix) else { return nil }
        let parts = fileName.dropLast(Self.suffix.count).split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 2, parts[0].utf8.count == 20, parts[1].utf8.count == 10,
            let offset = Int64(parts[0]), let epoch = Int32(parts[1]), offset >= 0, epoch >= 0
        else { return nil }
        self.init(offset: Offset(offset), epoch: LeaderEpoch(epoch))
    }

    /// Whether a file is a snapshot that was not completed. Kafka adds random digits to the id in its name.
    static func isIncomplete(fileName: String) -> Bool {
        let ending = Self.suffix + Self.partSuffix
        let stem = fileName.dropLast(ending.count)
        let idCount = SnapshotID(offset: 0, epoch: 0).description.count
        return fileName.hasSuffix(ending) && SnapshotID(fileName: stem.prefix(idCount) + Self.suffix) != nil
            && stem.dropFirst(idCount).allSatisfy(\.isNumber)
    }

    package var fileName: String { self.description + Self.suffix }

    package static func < (lhs: SnapshotID, rhs: SnapshotID) -> Bool {
        (lhs.offset, lhs.epoch) < (rhs.offset, rhs.epoch)
    }

    package var description: String {
        SegmentFileName.digits(self.offset) + "-" + self.epoch.rawValue.padded(to: 10)
    }
}
