package import Core

/// Decides the offsets of one of our groups before its topics follow the new source.
///
/// An offset beyond a cut would skip the records that the new source has there.
package struct TurnedGroup: Equatable, Sendable {
    /// The new source's offsets, which replace ours.
    package private(set) var copied: [TopicPartition: GroupPosition] = [:]
    /// The offsets that only we have, where they must be set again.
    package private(set) var own: [TopicPartition: Offset] = [:]
    /// The offsets that only we have, where they must be deleted.
    package private(set) var dropped: Set<TopicPartition> = []

    /// - Parameters:
    ///   - ends: those of our logs after the cuts. Other partitions are left alone.
    ///   - mayHaveLaterState: whether it is a share group that may have finished records beyond a cut. Setting its start
    ///     makes it forget them.
    ///   - mayHaveLostJobs: whether it is the progress of redrives, whose letters or jobs a cut may have removed.
    package init(
        ours: [TopicPartition: Offset], source: [TopicPartition: GroupPosition], ends: [TopicPartition: Offset],
        mayHaveLaterState: Bool, mayHaveLostJobs: Bool = false
    ) {
        for (partition, offset) in ours where offset >= 0 {
            guard let end = ends[partition] else { continue }
            if let position = source[partition], position.offset >= 0 {
                self.copied[partition] = position.offset <= end ? position : GroupPosition(end)
            } else if mayHaveLostJobs {
                self.dropped.insert(partition)
            } else if offset > end || mayHaveLaterState {
                self.own[partition] = min(offset, end)
            }
        }
    }
}
