package import Core
package import Metadata
package import Wire

/// What replicas need from the object store. `RemoteTier` implements it. Any thread may call it.
package protocol ReplicaTier: AnyObject, Sendable {
    /// The replicas have applied a publication. The calls must be in order.
    func replicasUpdated(_ publication: MetadataPublication)

    /// Brings the manifest of a replica up to date, and calls `completion` after one attempt.
    func refresh(_ partition: Partition, completion: @escaping @Sendable () -> Void)

    /// Completes with the end of the current manifest, which is 0 without a readable one; with nil if the store does
    /// not answer in time.
    func findEnd(of id: TopicIDPartition, completion: @escaping @Sendable (Offset?) -> Void)

    /// Fails the health check while the range stays unreadable and the partition needs its segment.
    func watch(_ range: UnreadableRange)
}

/// A part of a segment object that a reader has found missing or damaged.
package struct UnreadableRange: Sendable {
    package let partition: Partition
    package let segment: RemoteSegment
    package let positions: Range<Int>
    /// Checks the bytes at the positions. It reads every byte, so it must not run on a loop.
    package let damage: @Sendable (ByteSlice) -> DamagedObject?

    package init(
        _ positions: Range<Int>, of segment: RemoteSegment, in partition: Partition,
        damage: @escaping @Sendable (ByteSlice) -> DamagedObject?
    ) {
        self.partition = partition
        self.segment = segment
        self.positions = positions
        self.damage = damage
    }
}
