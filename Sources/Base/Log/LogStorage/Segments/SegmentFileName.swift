package import Core

/// The names of the files in a partition directory: an offset with 20 digits and a suffix.
package enum SegmentFileName {
    package enum Kind: String, CaseIterable, Sendable {
        case log
        case offsetIndex = "index"
        case timeIndex = "timeindex"
        case transactionIndex = "txnindex"
        case producerSnapshot = "snapshot"
    }

    /// The additional suffix of a file that will be deleted after `file.delete.delay.ms`.
    package static let deletedSuffix = ".deleted"
    /// The additional suffix of a file that compaction is writing.
    package static let cleanedSuffix = ".cleaned"
    /// The additional suffix of a completed file of a compaction that is about to replace others.
    package static let swapSuffix = ".swap"
    /// The additional suffix of a file that recovery has taken out of the log. If that name is taken, `-2`, `-3` and so on
    /// follow.
    package static let setAsideSuffix = ".set-aside"

    package static func name(_ offset: Offset, _ kind: Kind) -> String {
        "\(Self.digits(offset)).\(kind.rawValue)"
    }

    /// `offset` as 20 decimal digits.
    package static func digits(_ offset: Offset) -> String { offset.rawValue.padded(to: 20) }

    /// Parses a file name. Returns nil if the file does not belong to a segment.
    package static func parse(_ name: String) -> (offset: Offset, kind: Kind)? {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, parts[0].utf8.count == 20, parts[0].utf8.allSatisfy({ (48...57).contains($0) }),
            let offset = Int64(parts[0]), let kind = Kind(rawValue: String(parts[1]))
        else { return nil }
        return (Offset(offset), kind)
    }
}
