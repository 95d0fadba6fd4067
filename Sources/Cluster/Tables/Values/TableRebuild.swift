import Core
import Metadata

/// The state of a new table until it replaces the former one. Both have the same folder and id.
///
/// It is part of each commit, so a rebuild survives the loss of its coordinator. The former table gets no more commits.
package struct TableRebuild: Equatable, Sendable {
    /// The metadata file that readers get meanwhile. All files that it names are of its generation or an earlier one.
    var former: TableKey
    /// The offsets that the new table has yet to reach.
    var ends: [PartitionIndex: TablePosition]
    /// Whether the user has confirmed that rows of the former table may be lost.
    var acceptsLoss: Bool

    /// Returns nil when the new table has caught up with these ranges.
    ///
    /// - Throws: `unavailable` for a loss without a confirmation. A log can lose records after the user's request.
    func advanced(by ranges: [TableRange], of topic: TopicImage) throws(TableRefusal) -> TableRebuild? {
        var next = self
        for range in ranges {
            guard self.acceptsLoss || !range.lacksRecords else {
                throw TableRefusal.unavailable(
                    "the rebuild would lose rows or values, because partition \(range.partition) lacks records; "
                        + "confirm that with 'apus tables rebuild --yes'")
            }
            // A truncated log may never reach its former end.
            let end: Offset = self.ends[range.partition]?.offset ?? 0
            if range.end.offset >= end || range.isAtLogEnd { next.ends[range.partition] = nil }
        }
        return next.ends.keys.contains(where: { topic[$0] != nil }) ? next : nil
    }
}
