package import Core

/// What the copy of a topic lacks. The metadata keeps it, so that it outlives the leaders that have noticed it.
///
/// A leader passes a gap only once it is committed here. After a crash before that, the next leader finds the gap again.
package struct CopyGaps: Hashable, Sendable {
    /// The offsets of a partition that the source has deleted before they were copied.
    package struct Skip: Hashable, Sendable {
        package var partition: PartitionIndex
        package var count: Int64
        /// All of them are below it.
        package var endOffset: Offset

        package init(partition: PartitionIndex, count: Int64, endOffset: Offset) {
            self.partition = partition
            self.count = count
            self.endOffset = endOffset
        }
    }

    package var skips: [Skip] = []
    /// The first id or GUID in a record that the source's registry has not shown.
    package var unknownSchema: String?
    /// The offsets that the earlier mirrors of a chain have skipped. Here they can look like gaps from compaction.
    package var upstreamSkippedCount: Int64 = 0
    /// When a leader has last deleted records that it could not prove to be copies. If older metadata has undone a failover,
    /// clients may have written them here.
    package var uncomparedAt: Timestamp?
    /// When a leader has last skipped offsets, also in a partition for which `skips` has no room.
    package var skippedAt: Timestamp?
    /// When the leader of an empty copy has last found deletions at the source that may or may not be older than the mirror.
    package var lateStartAt: Timestamp?

    /// They must fit into the value of a config, beside the reason of a failure.
    private static let skipsMax = 500

    package init() {}

    /// Adds what a leader has noticed. Repeating that changes nothing.
    package func merging(_ other: CopyGaps) -> CopyGaps {
        var merged = self
        merged.unknownSchema = self.unknownSchema ?? other.unknownSchema
        merged.upstreamSkippedCount = max(self.upstreamSkippedCount, other.upstreamSkippedCount)
        if let time = other.uncomparedAt { merged.uncomparedAt = max(self.uncomparedAt ?? time, time) }
        if let time = other.skippedAt { merged.skippedAt = max(self.skippedAt ?? time, time) }
        if let time = other.lateStartAt { merged.lateStartAt = max(self.lateStartAt ?? time, time) }
        for skip in other.skips {
            if let index = merged.skips.firstIndex(where: { $0.partition == skip.partition }) {
                if skip.count > merged.skips[index].count { merged.skips[index] = skip }
            } else if merged.skips.count < Self.skipsMax {
                merged.skips.append(skip)
            }
        }
        return merged
    }
}
