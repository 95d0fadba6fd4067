/// The consumer group whose offsets record which dead letters of a share group were sent back.
///
/// Its offsets never expire, because a dead-letter topic may keep its letters for longer than a group keeps its offsets.
package enum RedriveGroup {
    private static let suffix = ".apus-redrive"

    /// The id of that group, and the transactional id of its commits. ACLs for a prefix of the share group cover it.
    package static func id(for shareGroup: String) -> String { shareGroup + self.suffix }

    /// Whether `id` is the id of such a group.
    package static func matches(_ id: String) -> Bool { id.utf8.reversed().starts(with: self.suffix.utf8.reversed()) }
}
