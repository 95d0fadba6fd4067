package import Core
package import Metadata

/// All that the inspector has gathered for one inspection.
package struct ClusterView: Sendable {
    /// The answer of a node to the inspector.
    package enum Answer: Sendable {
        /// With the inspector's clock before the question and after the answer.
        case health(BrokerHealth, asked: Timestamp, answered: Timestamp)
        case silent(reason: String)
        /// A broker of Apache Kafka, or one without inspection.
        case notInspected
    }

    /// A voter of the metadata quorum.
    package struct Voter: Sendable {
        package var id: NodeID
        /// How long it has not had the leader's whole log; nil if it never had it in this epoch.
        package var behindMilliseconds: Int64?

        package init(id: NodeID, behindMilliseconds: Int64?) {
            self.id = id
            self.behindMilliseconds = behindMilliseconds
        }
    }

    package var image: MetadataImage
    package var events: MetadataEvents
    package var time: Timestamp
    /// Of the brokers that are not fenced.
    package var answers: [NodeID: Answer] = [:]
    /// Of the voters that are only controllers.
    package var controllers: [NodeID: Answer] = [:]
    /// Nil if no active controller has answered.
    package var voters: [Voter]?
    /// When inspections went on after the last outage in which they could not be committed.
    package var resumedAt: Timestamp?
    /// `min.insync.replicas` of the inspector's file.
    package var minInsyncReplicas: Int

    package init(image: MetadataImage, events: MetadataEvents, time: Timestamp, minInsyncReplicas: Int) {
        self.image = image
        self.events = events
        self.time = time
        self.minInsyncReplicas = minInsyncReplicas
    }

    /// The brokers that have answered, by id.
    package var healths: [(broker: NodeID, health: BrokerHealth)] {
        self.answers.sorted { $0.key < $1.key }.compactMap { id, answer in
            if case .health(let health, _, _) = answer { (id, health) } else { nil }
        }
    }

    package var notInspected: [NodeID] {
        self.answers.compactMap { id, answer in if case .notInspected = answer { id } else { nil } }.sorted()
    }
}

/// The groups of the cluster, and the offsets of its topics.
package struct GroupsView: Sendable {
    package struct Group: Sendable {
        package var id: String
        /// Whether it is a share group.
        package var isQueue = false
        /// Whether its members are workers of Kafka Connect, which rebalance for each change of a connector.
        package var isConnect = false
        /// False for a streams group whose topics are missing or do not fit.
        package var isReady = true
        package var members = 0
        /// Within the last ten minutes.
        package var rebalances = 0
        /// The cause of the last rebalance, with its member.
        package var lastRebalance: String?
        package var positions: [Position]
        /// False if a coordinator has omitted positions, or a share coordinator has not answered.
        package var hasAllPositions = true
        /// The topics of `positions` to which none of its members subscribes.
        package var leftTopics: Set<String> = []
        /// As in `CoordinatedGroup`.
        package var settledFrom: [LogPlace] = []

        package init(id: String, positions: [Position] = []) {
            self.id = id
            self.positions = positions
        }
    }

    /// A committed offset, or the start offset of a share group.
    package struct Position: Sendable {
        package var partition: TopicPartition
        package var committed: Offset
        /// Nil if the leader has not answered.
        package var unread: Unread?
        /// Only for a share group; nil if the leader has not answered.
        package var delivery: QueueDelivery?

        package init(partition: TopicPartition, committed: Offset, unread: Unread?) {
            self.partition = partition
            self.committed = committed
            self.unread = unread
        }
    }

    /// What follows a committed offset. The lags are zero if that is only markers and aborted batches.
    package struct Unread: Sendable {
        package var records: Int64
        package var bytes: Int64?
        package var milliseconds: Int64?
        /// The timestamp of the first unread batch.
        package var firstAt: Timestamp?
        /// The timestamp from which `retention.ms` counts for that batch; nil if the leader does not tell.
        package var retainedFrom: Timestamp?
        /// The size that counts against `retention.bytes` for that batch; nil if the leader does not tell.
        package var bytesAfterSegment: Int64?
        package var logStart: Offset = 0
        /// The high watermark.
        package var end: Offset = 0
        /// The first offset of an open transaction, if there is one.
        package var openTransaction: Offset?

        package init(records: Int64, bytes: Int64? = nil, milliseconds: Int64? = nil) {
            self.records = records
            self.bytes = bytes
            self.milliseconds = milliseconds
        }
    }

    /// In the order of the bytes of their ids.
    package let groups: [Group]
    /// Whether all coordinators have answered, so that a missing group does not exist.
    package let isComplete: Bool
    /// The partitions of a topic by index: none if it does not exist, and nil if a leader has not reported.
    package var logs: @Sendable (_ topic: String) -> [PartitionReport]? = { _ in nil }

    package init(_ groups: [Group], isComplete: Bool) {
        self.groups = groups.sorted { $0.id.utf8.lexicographicallyPrecedes($1.id.utf8) }
        self.isComplete = isComplete
    }

    /// The groups whose ids begin with `prefix`.
    package func groups(withPrefix prefix: String) -> some Sequence<Group> {
        let first = self.groups.partitioningIndex { !$0.id.utf8.lexicographicallyPrecedes(prefix.utf8) }
        return self.groups[first...].lazy.prefix { $0.id.utf8.starts(with: prefix.utf8) }
    }

    func group(_ id: String?) -> Group? { id.flatMap { id in self.groups(withPrefix: id).first { $0.id == id } } }

    /// The sum of a topic's end offsets; nil if a leader has not reported.
    package func endOffsets(of topic: String) -> Int64? {
        self.logs(topic)?.reduce(Int64(0)) { $0 &+ $1.end.rawValue }
    }

    /// What a check sees in the share groups. Without an observation, a group is unknown until all its leaders answer.
    func resultsOfQueues(check: String, observe: (Group) -> Observation?) -> CheckResults {
        var results = CheckResults()
        for group in self.groups where group.isQueue {
            if let seen = observe(group) {
                results.observations.append(seen)
            } else if !group.hasAllPositions || group.positions.contains(where: { $0.delivery == nil }) {
                results.unknownKeys.insert(FindingKey(check: check, subject: "group \(group.id)"))
            }
        }
        if !self.isComplete { results.unknownChecks = [check] }
        return results
    }
}
