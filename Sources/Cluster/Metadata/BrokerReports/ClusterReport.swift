package import Core

/// The sums over the partitions of a topic.
package struct TopicFigures: Hashable, Sendable {
    /// The size of the leaders' logs.
    package var bytes: Int64 = 0
    /// Nil for a local topic.
    package var remote: RemoteFigures?
    /// The number of offsets. Compaction and transaction markers make the number of records smaller.
    package var records: Int64 = 0
    package var rates: Rates?
}

/// A committed offset, or the start offset of a share group, with its lag.
package struct GroupPositionLag: Hashable, Sendable {
    package var partition: TopicPartition
    package var committed: Offset
    /// Negative for a share group, and for a partition with neither an owner nor a commit.
    package var committedAt: Timestamp
    /// Nil if the leader or the coordinator did not respond.
    package var log: UnreadLog?
    package var lag: PartitionLag
    /// When the group was last seen without lag in this partition.
    var caughtUpAt: Timestamp?
    /// Only for a share group; nil if the leader did not respond.
    package var delivery: QueueDelivery?
}

/// A group with its lag.
package struct GroupSummary: Hashable, Sendable {
    package var id: String
    package var type: String
    package var state: String
    package var protocolType: String
    package var coordinator: NodeID
    package var members: Int
    /// In the last ten minutes.
    package var rebalances: Int
    package var lastRebalance: Rebalance?
    /// In ascending order of partition.
    package var positions: [GroupPositionLag]
    /// The total of `positions`.
    package var lag: PartitionLag
    /// False if a coordinator has omitted positions because the group has too many, or a share coordinator is missing.
    package var hasAllPositions = true
    /// The topics of `positions` to which none of its members subscribes.
    package var leftTopics: [String] = []
    /// As in `CoordinatedGroup`.
    package var settledFrom: [LogPlace] = []

    /// Whether it is a share group.
    package var isQueue: Bool { self.type == "share" }

    /// Sums up `positions`.
    mutating func updateLag() {
        self.lag = self.hasAllPositions ? PartitionLag(total: self.positions.lazy.map(\.lag)) : .unknown
    }

    /// The topics of `positions`, in ascending order.
    package var topics: [String] {
        self.positions.reduce(into: []) { if $0.last != $1.partition.topic { $0.append($1.partition.topic) } }
    }
}

/// One round of the brokers' reports. It never changes, and lookups cost the same in any cluster.
package final class ClusterReport: Sendable {
    /// What the brokers have answered. Those that have not are missing in each dictionary.
    package struct Answers: Sendable {
        package var reports: [NodeID: BrokerReport] = [:]
        package var groups: [NodeID: [CoordinatedGroup]] = [:]
        package var queues: [NodeID: QueueReport] = [:]
        package var logs: [LogPlace: UnreadLog] = [:]

        package init() {}

        /// Where the groups stand. `logs` needs an entry for each.
        package var places: Set<LogPlace> {
            let commits = self.groups.values.joined().flatMap { $0.commits ?? [] }
            let positions = self.queues.values.flatMap(\.positions).flatMap { $0.entries ?? [] }
            return Set(commits.map(\.position) + positions.map(\.start))
        }
    }

    package let time: Timestamp
    /// The last report of each registered broker, also if it is from an earlier round, with the time of its round.
    package let reports: [NodeID: (report: BrokerReport, time: Timestamp)]
    /// Brokers that are not fenced and did not report in this round, in ascending order.
    package let missingBrokers: [NodeID]
    /// In ascending order of id.
    package let groups: [GroupSummary]
    private let groupIndexes: [ExactText: Int]
    private let partitions: [TopicIDPartition: PartitionReport]
    private let topics: [TopicID: TopicFigures]

    /// - Parameter previous: gives the rates, the times without lag, and the groups of coordinators that did not respond.
    package init(_ answers: Answers, image: MetadataImage, time: Timestamp, previous: ClusterReport?) {
        self.time = time
        self.missingBrokers = image.brokerIDs.filter {
            image.brokers[$0]?.isFenced == false && (answers.reports[$0] == nil || answers.groups[$0] == nil)
        }
        self.reports = (previous?.reports ?? [:]).filter { image.brokers[$0.key] != nil }
            .merging(answers.reports.mapValues { ($0, time) }) { $1 }
        self.partitions = Self.partitions(answers.reports, image, previous)
        self.topics = Self.topics(self.partitions, image)
        self.groups = Self.groups(answers, image, time, previous)
        self.groupIndexes = Dictionary(self.groups.enumerated().map { (ExactText($1.id), $0) }) { $1 }
    }

    /// Nil if the leader did not report.
    package func partition(_ id: TopicIDPartition) -> PartitionReport? { self.partitions[id] }

    /// Nil unless the leaders of all partitions have reported.
    package func topic(_ id: TopicID) -> TopicFigures? { self.topics[id] }

    package func group(_ id: String) -> GroupSummary? { self.groupIndexes[ExactText(id)].map { self.groups[$0] } }

    /// When a group was last seen without lag, by partition.
    package func caughtUpTimes(of group: String) -> [TopicPartition: Timestamp] {
        var times: [TopicPartition: Timestamp] = [:]
        for position in self.group(group)?.positions ?? [] { times[position.partition] = position.caughtUpAt }
        return times
    }

    /// The time until the next round. It grows with the work of a round, which thereby takes about 1 % of a core.
    package var pause: Interval {
        let positions = self.groups.lazy.flatMap(\.positions).reduce(0) { $0 + ($1.lag.records == 0 ? 2 : 10) }
        let work = Int64(self.partitions.count + self.groups.count + positions)
        return min(.seconds(1) + .microseconds(300 * work), .seconds(30))
    }

    private static func partitions(
        _ reports: [NodeID: BrokerReport], _ image: MetadataImage, _ previous: ClusterReport?
    ) -> [TopicIDPartition: PartitionReport] {
        var found: [TopicIDPartition: PartitionReport] = [:]
        for (broker, report) in reports {
            let before = previous?.reports[broker]?.report
            let earlier = Dictionary((before?.partitions ?? []).lazy.map { ($0.id, $0.traffic) }) { $1 }
            let elapsed = report.time.rawValue.subtractingClamped(before?.time.rawValue ?? .max)
            for var partition in report.partitions where image.partition(partition.id)?.leader == broker {
                partition.rates = earlier[partition.id].flatMap {
                    Rates(from: $0, to: partition.traffic, milliseconds: elapsed)
                }
                found[partition.id] = partition
            }
        }
        return found
    }

    private static func topics(
        _ partitions: [TopicIDPartition: PartitionReport], _ image: MetadataImage
    ) -> [TopicID: TopicFigures] {
        var sums: [TopicID: (figures: TopicFigures, count: Int)] = [:]
        // Rates are rounded when they are added, so the order must not depend on hashing.
        for partition in partitions.values.sorted(by: { $0.id.partition < $1.id.partition }) {
            var (sum, count) = sums[partition.id.topicID] ?? (TopicFigures(rates: Rates()), 0)
            sum.bytes = sum.bytes.addingClamped(partition.bytes)
            sum.remote = partition.remote?.adding(sum.remote) ?? sum.remote
            sum.records = sum.records.addingClamped(partition.end.rawValue.subtractingClamped(partition.start.rawValue))
            sum.rates = sum.rates.flatMap { rates in partition.rates.map { rates + $0 } }
            sums[partition.id.topicID] = (sum, count + 1)
        }
        return sums.filter { image.topic(id: $0.key)?.partitions.count == $0.value.count }.mapValues(\.figures)
    }

    private static func groups(
        _ answers: Answers, _ image: MetadataImage, _ time: Timestamp, _ previous: ClusterReport?
    ) -> [GroupSummary] {
        var found: [ExactText: GroupSummary] = [:]
        for var group in previous?.groups ?? [] where answers.groups[group.coordinator] == nil {
            for index in group.positions.indices {
                (group.positions[index].log, group.positions[index].lag) = (nil, .unknown)
                group.positions[index].delivery = nil
            }
            group.lag = .unknown
            // The groups of a fenced broker have another coordinator.
            if image.brokers[group.coordinator]?.isFenced == false { found[ExactText(group.id)] = group }
        }
        let queues = QueueTable(answers.queues, image)
        for (broker, groups) in answers.groups.sorted(by: { $0.key < $1.key }) {
            for group in groups {
                let id = ExactText(group.id)
                let caughtUp = previous?.caughtUpTimes(of: group.id) ?? [:]
                var summary = GroupSummary(
                    id: group.id, type: group.type, state: group.state, protocolType: group.protocolType,
                    coordinator: broker, members: group.members, rebalances: group.rebalances,
                    lastRebalance: group.lastRebalance, positions: [], lag: .unknown)
                summary.leftTopics = group.leftTopics
                summary.settledFrom = group.settledFrom
                if summary.isQueue {
                    summary.hasAllPositions = queues.hasAllPositions(of: id)
                    summary.positions = queues.positions(of: id).compactMap { stored in
                        var position = Self.position(
                            ReportedCommit(position: stored.start, time: .none), finishedCount: stored.finishedCount,
                            answers.logs[stored.start], image, time, caughtUp)
                        position?.delivery = queues.delivery(to: id, of: stored.start.partition, image)
                        return position
                    }
                } else {
                    summary.hasAllPositions = group.commits != nil
                    summary.positions = (group.commits ?? []).compactMap {
                        Self.position($0, finishedCount: nil, answers.logs[$0.position], image, time, caughtUp)
                    }
                }
                summary.positions.sort { $0.partition < $1.partition }
                summary.updateLag()
                found[id] = summary
            }
        }
        return found.sorted { $0.key < $1.key }.map(\.value)
    }

    /// - Parameter finishedCount: nil unless the position is that of a share group.
    private static func position(
        _ commit: ReportedCommit, finishedCount: Int32?, _ log: UnreadLog?, _ image: MetadataImage, _ time: Timestamp,
        _ caughtUp: [TopicPartition: Timestamp]
    ) -> GroupPositionLag? {
        let place = commit.position
        guard let topic = image.topic(id: place.partition.topicID) else { return nil }
        let partition = TopicPartition(topic: topic.name, partition: place.partition.partition)
        var lag = PartitionLag(committed: place.offset, log: log, now: time, caughtUpAt: caughtUp[partition])
        if let finishedCount, let log {
            lag = lag.ofQueue(
                unfinished: ShareLag.records(
                    from: place.offset, finishedCount: finishedCount, logStart: log.start, end: log.end))
        }
        // A group that has never committed has lost no records to retention.
        let committed = finishedCount == nil && commit.time == .none ? log?.start ?? 0 : place.offset
        return GroupPositionLag(
            partition: partition, committed: committed, committedAt: commit.time, log: log, lag: lag,
            caughtUpAt: lag.records == 0 ? time : caughtUp[partition])
    }
}
