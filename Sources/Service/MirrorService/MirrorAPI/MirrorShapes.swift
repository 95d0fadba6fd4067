import API
import Core
import Metadata
import Mirroring

/// The JSON of mirrors.
enum MirrorShapes {
    /// Keeps a response small. Its count tells how many there are.
    private static let differencesMax = 1000

    private static let cause = Output<MirrorCause>.cases().orNull

    private static let link = Output<MirrorLink>.object("MirrorSettings") { o in
        o.field("name", .string) { $0.name }
        o.field("source", .string, "The client file in apus.mirror.credentials.dir.") { $0.file }
        o.field("source_cluster_id", .string.orNull) { $0.sourceClusterID }
        o.field("topic_patterns", .string.list) { $0.topics }
        o.field("exclude_patterns", .string.list) { $0.excludedTopics }
        o.field("group_patterns", .string.list) { $0.groups }
        o.field("acls", .bool) { $0.copiesACLs }
        o.field("schemas", .bool) { $0.copiesSchemas }
        o.field("throttle", .int64.orNull, "Bytes per second for each broker.") { $0.throttle }
        o.field("storage", Output<MirrorLink.Storage>.cases().orNull) { $0.storage }
        o.field("replication_factor", .int32.orNull) { $0.replicationFactor }
        o.field("start", .string, "beginning, end, or milliseconds since 1970.") { Self.text(of: $0.start) }
        o.field("reserved_topics", .string.list, "Patterns for names that begin with __.") { $0.reservedTopics }
        o.field("queues", .bool) { $0.copiesQueues }
    }

    private static func text(of start: MirrorLink.Start) -> String {
        switch start {
        case .beginning: "beginning"
        case .end: "end"
        case .time(let time): String(time.rawValue)
        }
    }

    private static let lag = Output<MirrorLag>.object("MirrorLag") { o in
        o.field("lag_records", .int64.orNull, "Null while the source or a leader is silent.") { $0.records }
        o.field("last_known_lag_records", .int64, "As of the source's last answers.") { $0.lastKnownRecords }
        o.field("unknown_partitions", .int, "Those that last_known_lag_records lacks.") { $0.unknownCount }
        o.field("lag_seconds", .duration, "The age of the newest state of the source that is here in full.") {
            $0.behind
        }
        o.field("silent_seconds", .duration, "Since the source has answered for all partitions.") {
            .milliseconds($0.silentMilliseconds)
        }
        o.field("copied_records", .int64, "The offsets that both sides have.") { $0.copiedRecords }
        o.field("skipped_records", .int64, "The source has deleted them before they were copied.") { $0.skippedRecords }
        o.field("progress", .double.orNull, "From 0 to 1.") { $0.progress }
    }

    private static let topic = Output<MirrorStatus.Topic>.object("MirrorTopic") { o in
        o.field("topic", .string) { $0.name }
        o.field("state", .cases()) { $0.condition }
        o.field("since", .time) { $0.mirror.changedAt }
        o.field("partitions", .int) { $0.partitions.count }
        o.include(Self.lag) { $0.lag }
        o.field("upstream_skipped_records", .int64, "Earlier mirrors of a chain have skipped up to this many.") {
            $0.mirror.gaps.upstreamSkippedCount
        }
        o.field("uncompared_at", .time.orNull, "When it last followed a deletion without comparing the records.") {
            $0.mirror.gaps.uncomparedAt
        }
        o.field("open_transactions", .int, "The partitions that have one. A failover aborts them.") { topic in
            topic.partitions.count { $0?.openTransaction != nil }
        }
        o.field("problem", .string.orNull) { $0.problem }
        o.field("cause", Self.cause, "Of a failure, if it has a remedy of its own.") { $0.mirror.cause }
    }

    private static let omission = Output<Omission>.object("MirrorOmission") { o in
        o.field("kind", .cases()) { $0.kind }
        o.field("name", .string) { $0.name }
        o.field("reason", .string) { $0.reason }
        o.field("fault", .bool, "Whether it should have been copied, which stops a promotion.") { $0.isFault }
    }

    static let round = Output<RoundReport>.object("MirrorRound") { o in
        o.field("equal_groups", .int, "The groups whose offsets here are the source's.") { $0.equalGroupCount }
        o.field("omissions", Self.omission.list, "What is not copied; at most 1,000.") { $0.omissions }
        o.field("late_topics", .string.list, "Their source was written after their promotion.") { $0.lateTopics }
    }

    static let summary = Output<MirrorStatus>.object("MirrorSummary") { o in
        o.include(Self.link) { $0.link }
        o.field("state", .cases(), "Failed or promoting if one of its topics is.") { $0.condition }
        o.field("paused", .bool) { $0.link.state == .paused }
        o.field("reversal", Output<MirrorLink.Reversal.Phase>.cases().orNull) { $0.link.reversal?.phase }
        o.field("topic_count", .int) { $0.topics.count }
        o.include(Self.lag) { $0.lag }
        o.field("bytes_per_second", .int64) { $0.bytesPerSecond }
        o.field("seconds_left", .duration.orNull, "Null unless the lag is known and shrinks.") { $0.timeLeft }
        o.field("problems", .string.list) { $0.problems.map(\.text) }
    }

    static let status = Output<MirrorStatus>.object("Mirror") { o in
        o.include(Self.summary) { $0 }
        o.field("topics", Self.topic.list) { $0.topics }
        o.include(Self.round) { $0.round ?? RoundReport() }
    }

    static let list = Output<(isEnabled: Bool, links: [MirrorStatus])>.object("MirrorList") { o in
        o.field("enabled", .bool, "Whether this broker has apus.mirror.credentials.dir.") { $0.isEnabled }
        o.field("data", Self.summary.list) { $0.links }
    }

    static let preview = Output<(preview: MirrorPreview, isCreated: Bool)>.object("MirrorPreview") { o in
        let topic = Output<SourceTopic>.object("MirrorSourceTopic") { o in
            o.field("topic", .string) { $0.name }
            o.field("partitions", .int) { $0.partitionCount }
        }
        o.include(Self.link) { $0.preview.link }
        o.field("created", .bool, "False in a dry run.") { $0.isCreated }
        o.field("topics", topic.list, "Those that are copied.") { $0.preview.topics }
        o.field("groups", .string.list, "Those that have offsets for them.") { $0.preview.groups }
        o.field("omissions", Self.omission.list) { $0.preview.omissions }
    }

    private static let difference = Output<Difference>.object("MirrorDifference") { o in
        o.field("topic", .string.orNull) { $0.topic }
        o.field("partition", .partition.orNull) { $0.partition }
        o.field("reason", .string) { $0.reason }
        o.field("cause", Self.cause, "Null unless it has a remedy of its own.") { $0.cause }
    }

    static let promotion = Output<Promotion.Progress>.object("MirrorPromotion") { o in
        o.field("step", .cases(), "Repeat the request while it is waiting or verifying.") { $0.step }
        o.field("topics", .string.list) { $0.topics }
        o.field("differences", Self.difference.list, "At most 1,000.") {
            Array($0.differences.prefix(Self.differencesMax))
        }
        o.field("difference_count", .int) { $0.differences.count }
        o.field("verified_partitions", .int) { $0.verifiedCount }
        o.field("partitions_to_verify", .int) { $0.partitionCount }
        o.include(Self.round) { $0.round }
    }

    static let failover = Output<(topics: [MirrorStatus.Topic], omissions: [Omission], isDone: Bool)>.object(
        "MirrorFailover"
    ) { o in
        o.field("failed_over", .bool, "False in a dry run.") { $0.isDone }
        o.field("topics", Self.topic.list, "As they were just before, with what may be missing.") { $0.topics }
        o.field("omissions", Self.omission.list, "What else is not as at the source.") { $0.omissions }
    }

    private static let parting = Output<Parting>.object("MirrorDivergence") { o in
        o.field("partition", .partition) { $0.partition }
        o.field("diverged_at", .offset, "The logs are equal below this offset.") { $0.divergence }
        o.field("own_end", .offset, "At the site that becomes the mirror.") { $0.ownEnd }
        o.field("source_end", .offset) { $0.sourceEnd }
    }

    private static let turnedTopic = Output<TurnedTopic>.object("MirrorTurnedTopic") { o in
        o.field("topic", .string) { $0.name }
        o.field("action", Output<TurnedTopic.Action>.cases()) { $0.action }
        o.field("reason", .string.orNull) { $0.reason }
        o.field("aside_topic", .string.orNull, "It keeps the records that the other site lacks.") { $0.asideTopic }
        o.field("partitions", Self.parting.list) { $0.partitions }
    }

    static let turn = Output<TurnProgress>.object("MirrorTurn") { o in
        o.field("step", Output<TurnProgress.Step>.cases()) { $0.step }
        o.field("topics", Self.turnedTopic.list) { $0.topics }
        o.field("differences", Self.difference.list, "What it waits for, or why it is refused; at most 1,000.") {
            Array($0.differences.prefix(Self.differencesMax))
        }
        o.field("omissions", Self.omission.list) { $0.omissions }
    }

    static let payload = Output<String>.object("MirrorPayload") { o in
        o.field("payload", .string, "Hexadecimal digits, which only brokers read.") { $0 }
    }

    static let readOnlyTopic = Output<(name: String, mirror: String?)>.object("ReadOnlyTopic") { o in
        o.field("topic", .string) { $0.name }
        o.field("mirror", .string.orNull, "The mirror that writes it. Null without Describe on the cluster.") {
            $0.mirror
        }
    }

    static let upstream = Output<UpstreamTopic>.object("MirroredTopic") { o in
        o.field("topic", .string) { $0.name }
        o.field("state", .cases()) { $0.condition }
        o.field("lag_records", .int64.orNull, "Null while the source or a leader is silent.") { $0.lag }
        o.field("incomplete", .bool, "Whether it may lack more, as when its source is a mirror that is behind.") {
            $0.isIncomplete
        }
        o.field("skipped_records", .int64, "It and the mirrors before it have skipped up to this many.") {
            $0.skippedCount
        }
    }
}
