package import Core

/// The configs of a topic that affect its logs. The owner of the log sets them, and changes take effect immediately.
///
/// `TopicConfigs` takes the types and the defaults of its declarations from these properties.
package struct LogConfiguration: Hashable, Sendable {
    /// `segment.bytes`: the maximum size of a segment.
    package var segmentBytes = 1_073_741_824
    /// `segment.ms`: the maximum age of the first record before a segment is rolled.
    package var segmentMilliseconds: Int64 = 604_800_000
    /// `segment.jitter.ms`: the maximum random reduction of `segmentMilliseconds`.
    package var segmentJitterMilliseconds: Int64 = 0
    /// `segment.index.bytes`: the maximum size of an index before a segment is rolled.
    package var segmentIndexBytes = 10_485_760
    /// `index.interval.bytes`: the number of bytes between index entries.
    package var indexIntervalBytes = 4096
    /// `retention.bytes`: old segments are deleted if the rest has at least this size; negative means no limit.
    package var retentionBytes: Int64 = -1
    /// `retention.ms`: segments are deleted if their newest record is older than this; negative means no limit.
    package var retentionMilliseconds: Int64 = 604_800_000
    /// The entry in the bin for which the segments below the log start offset stay, and the one whose records have come back.
    package var binID: Offset?
    package var restoredBinID: Offset?
    /// Whether a commit makes the log survive a power loss, and not only `kill -9`.
    package var isDurable = false
    /// Whether a durable log may use the journal and `LogStartFile`. Otherwise each commit flushes its segment.
    package var mayJournal = true
    /// `flush.messages`: the number of records after which a flush is due.
    package var flushMessages: Int64 = .max
    /// `flush.ms`: the time after which a flush is due.
    package var flushMilliseconds: Int64 = .max
    /// `cleanup.policy`
    package var cleanupPolicy: CleanupPolicy = .delete
    /// `file.delete.delay.ms`: how long a deleted file keeps its `.deleted` name.
    package var fileDeleteDelay = Interval.milliseconds(60_000)
    /// `min.compaction.lag.ms`
    package var compactionLagMinMilliseconds: Int64 = 0
    /// `max.compaction.lag.ms`
    package var compactionLagMaxMilliseconds: Int64 = .max
    /// `min.cleanable.dirty.ratio`
    package var cleanableDirtyRatioMin = 0.5
    /// `delete.retention.ms`
    package var deleteRetentionMilliseconds: Int64 = 86_400_000
    /// `producer.id.expiration.ms`: how long the state of an idle producer without a transaction is kept.
    package var producerIDExpirationMilliseconds: Int64 = 86_400_000
    /// `unclean.leader.election.enable`
    package var uncleanLeaderElection = false

    /// `remote.storage.enable` and `apus.storage`. Unless it is `local`, or with a `StoreMark`, the log may start before its
    /// first segment.
    package var storage = TopicStorage.local
    /// `local.retention.bytes` and `local.retention.ms` for uploaded segments; negative means no limit.
    package var localRetentionBytes: Int64 = -1
    package var localRetentionMilliseconds: Int64 = -1
    /// `remote.log.copy.disable`
    package var isUploadDisabled = false

    package init() {}

    /// The cleanup policy. Both or (KIP-1161) neither may be set.
    package struct CleanupPolicy: OptionSet, Hashable, Sendable {
        package var rawValue: UInt8

        package init(rawValue: UInt8) {
            self.rawValue = rawValue
        }

        package static let delete = CleanupPolicy(rawValue: 1)
        package static let compact = CleanupPolicy(rawValue: 2)
    }
}
