package import Core
package import Raft

/// The configuration of the metadata quorum for a node.
package struct QuorumConfiguration: Sendable {
    package var raft: RaftConfiguration
    /// The cluster id.
    package var clusterID: String
    /// A snapshot is created after this number of committed record bytes:
    /// `metadata.log.max.record.bytes.between.snapshots`.
    package var snapshotBytes: Int64 = 20 << 20
    /// A snapshot is created if there are new committed records and the last one is this old; zero disables it:
    /// `metadata.log.max.snapshot.interval.ms`.
    package var snapshotInterval: Interval = .seconds(3600)
    /// The maximum size of the log and its snapshots: `metadata.max.retention.bytes`. Records are deleted only if a
    /// snapshot contains them.
    package var retentionBytes: Int64 = 100 << 20
    /// The maximum age of the records in a snapshot: `metadata.max.retention.ms`. The latest snapshot is always kept.
    package var retentionMilliseconds: Int64 = 604_800_000

    /// The maximum size of a fetch response: `controller.quorum.fetch.max.bytes`.
    package var fetchBytesMax = QuorumTranslator.bytesMax
    /// The maximum size of a snapshot part: `controller.quorum.fetch.snapshot.max.bytes`.
    package var fetchSnapshotBytesMax = QuorumTranslator.bytesMax
}
