package import ApusCore
package import ClusterMetadata

/// What replicas need from the object store. `RemoteTier` implements it. Any thread may call it.
package protocol ReplicaTier: AnyObject, Sendable {
    /// The replicas have applied a publication. The calls must be in order.
    func replicasUpdated(_ publication: MetadataPublication)

    /// Brings the manifest of a replica up to date, and calls `completion` after one attempt.
    func refresh(_ partition: Partition, completion: @escaping @Sendable () -> Void)

    /// Completes with the end of the current manifest, which is 0 without a readable one; with nil if the store does
    /// not answer in time.
    func findEnd(of id: TopicIDPartition, completion: @escaping @Sendable (Offset?) -> Void)
}
