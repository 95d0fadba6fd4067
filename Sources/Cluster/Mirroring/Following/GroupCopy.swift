package import Core

/// A committed offset. Its leader epoch is not copied, because it means nothing in our log.
package struct GroupPosition: Equatable, Sendable {
    package var offset: Offset
    package var metadata: String

    package init(_ offset: Offset, metadata: String = "") { (self.offset, self.metadata) = (offset, metadata) }
}

/// Decides which offsets of a group are committed here. None is beyond what our log has.
package struct GroupCopy: Equatable, Sendable {
    /// Those that move no offset back.
    package private(set) var commits: [TopicPartition: GroupPosition] = [:]
    /// Whether a commit changes an offset, and not only its metadata.
    package private(set) var advances = false
    /// The first partition in which the source's offset is beyond our log.
    package private(set) var clamped: TopicPartition?
    /// The source's positions where ours are further.
    package private(set) var rewinds: [TopicPartition: GroupPosition] = [:]

    /// - Parameter ends: our high watermarks. Other partitions are left alone.
    package init(
        source: [TopicPartition: GroupPosition], ours: [TopicPartition: GroupPosition], ends: [TopicPartition: Offset]
    ) {
        for (partition, position) in source.sorted(by: { $0.key < $1.key }) where position.offset >= 0 {
            guard let end = ends[partition] else { continue }
            let current = ours[partition]?.offset ?? .unknown
            // The metadata describes the source's offset, not the end of our log.
            let wanted = position.offset <= end ? position : GroupPosition(end)
            if position.offset > max(end, current) { self.clamped = self.clamped ?? partition }
            if current > position.offset { self.rewinds[partition] = position }
            if wanted.offset > current { self.advances = true }
            if wanted.offset > current || position.offset == current && ours[partition] != position {
                let commit = position.offset == current ? position : wanted
                precondition(commit.offset >= current, "a commit moves a group back")
                precondition(commit.offset <= max(end, current), "a commit moves a group beyond our log")
                self.commits[partition] = commit
            }
        }
    }

    /// Keeps the rewinds that a later read of the source shows too. Its other offsets may belong to staged commits.
    package mutating func confirmRewinds(by later: GroupCopy) {
        self.rewinds = later.rewinds.filter { self.rewinds[$0.key] != nil }
    }
}
