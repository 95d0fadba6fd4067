package import Core

/// A cluster in the names, labels and values of kafka_exporter. As there, a value that is unknown has no series.
package struct ExporterSeries: Sendable {
    package typealias Labels = [(String, String)]

    package struct Family: Sendable {
        package let help: String
        package var samples: [(labels: Labels, value: Int64)] = []
    }

    /// By name. All are gauges.
    package private(set) var families: [String: Family] = [:]

    /// - Parameters:
    ///   - addresses: those of the brokers that are not fenced.
    ///   - seriesMax: the limit for topics, and again for groups. Each is shown whole or not at all.
    package init(_ report: ClusterReport, image: MetadataImage, addresses: [NodeID: String], seriesMax: Int) {
        self.add("kafka_brokers", "Brokers that are not fenced.", [], addresses.count)
        for (id, address) in addresses.sorted(by: { $0.key < $1.key }) {
            self.add("kafka_broker_info", "1 for each broker.", [("address", address), ("id", "\(id)")], 1)
        }
        let topics = image.firstTopics(limitedTo: seriesMax) { 1 + 7 * $0.partitions.count }
        for topic in topics { self.addTopic(topic, report, image) }

        // The report keeps old offsets for a silent coordinator. Another broker may have shown newer ones already.
        let groups = report.groups.filter { !$0.isQueue && !report.missingBrokers.contains($0.coordinator) }
        let shown = groups.filter(\.hasAllPositions).fairlyLimited(
            to: seriesMax, size: { Self.size(of: $0, image) }, owner: { image.owners(ofGroup: $0.id) })
        for group in shown {
            self.add("kafka_consumergroup_members", "Members of a group.", [("consumergroup", group.id)], group.members)
            let committed = group.positions.filter { $0.committed >= 0 && $0.committedAt != .none }
            let byTopic = Dictionary(grouping: committed) { $0.partition.topic }
            for (name, positions) in byTopic.sorted(by: { $0.key < $1.key }) {
                if let topic = image.topic(named: name) { self.addOffsets(positions, of: group.id, in: topic, report) }
            }
        }
        self.add(
            "apus_exporter_omitted", "Topics and groups beyond the limits of /metrics/kafka-exporter.", [],
            (image.topics.count - topics.count) + (groups.count - shown.count))
        self.add(
            "apus_exporter_brokers_missing", "Brokers whose offsets or groups are missing in /metrics/kafka-exporter.",
            [], report.missingBrokers.count)
    }

    /// The number of series. An id may have 32 KiB, so a long one counts several times.
    private static func size(of group: GroupSummary, _ image: MetadataImage) -> Int {
        var count = 1
        for name in group.topics {
            let partitions: Int = image.topic(named: name)?.partitions.count ?? 0
            count += 2 + 2 * partitions
        }
        return count * (1 + group.id.utf8.count / 256)
    }

    private mutating func addTopic(_ topic: TopicImage, _ report: ClusterReport, _ image: MetadataImage) {
        self.add("kafka_topic_partitions", "Partitions of a topic.", [("topic", topic.name)], topic.partitions.count)
        let preference = image.leaderPreference(ofTopic: topic.name)
        for (index, state) in zip(topic.partitionIndexes, topic.partitions) {
            let labels: Labels = [("partition", "\(index)"), ("topic", topic.name)]
            let preferred = preference.preferredLeader(of: state.replicas, brokers: image.brokers)
            self.add("kafka_topic_partition_replicas", "Replicas of a partition.", labels, state.replicas.count)
            self.add("kafka_topic_partition_in_sync_replica", "Replicas in the ISR.", labels, state.isr.count)
            self.add(
                "kafka_topic_partition_under_replicated_partition", "1 if a replica is outside the ISR.", labels,
                state.isr.count < state.replicas.count ? 1 : 0)
            self.add(
                "kafka_topic_partition_leader_is_preferred", "1 if the preferred replica leads.", labels,
                state.leader == preferred ? 1 : 0)
            guard state.hasLeader else { continue }
            self.add("kafka_topic_partition_leader", "The id of the leader.", labels, state.leader.rawValue)
            guard let log = report.partition(TopicIDPartition(topicID: topic.id, partition: index)) else { continue }
            self.add("kafka_topic_partition_current_offset", "The high watermark.", labels, log.end.rawValue)
            self.add("kafka_topic_partition_oldest_offset", "The log start offset.", labels, log.start.rawValue)
        }
    }

    /// A partition without a commit has the offset -1, which counts in its sum, and the lag -1, which does not.
    private mutating func addOffsets(
        _ positions: [GroupPositionLag], of group: String, in topic: TopicImage, _ report: ClusterReport
    ) {
        let byIndex = Dictionary(positions.map { ($0.partition.partition, $0) }) { $1 }
        var offsetSum: Int64 = 0
        var lagSum: Int64 = 0
        for index in topic.partitionIndexes {
            let labels: Labels = [("consumergroup", group), ("partition", "\(index)"), ("topic", topic.name)]
            let committed: Int64 = byIndex[index]?.committed.rawValue ?? -1
            offsetSum = offsetSum.addingClamped(committed)
            self.add("kafka_consumergroup_current_offset", "The committed offset, or -1.", labels, committed)
            guard let log = report.partition(TopicIDPartition(topicID: topic.id, partition: index)) else { continue }
            // The position's log was measured after the commit was read. The partition's report may be older.
            let end: Int64 = byIndex[index]?.log?.end.rawValue ?? max(log.end.rawValue, committed)
            let lag: Int64 = committed < 0 ? -1 : end.subtractingClamped(committed)
            if committed >= 0 { lagSum = lagSum.addingClamped(lag) }
            self.add("kafka_consumergroup_lag", "The high watermark minus the committed offset, or -1.", labels, lag)
        }
        let labels: Labels = [("consumergroup", group), ("topic", topic.name)]
        self.add("kafka_consumergroup_current_offset_sum", "The sum of the offsets in a topic.", labels, offsetSum)
        self.add("kafka_consumergroup_lag_sum", "The sum of the lags in a topic.", labels, lagSum)
    }

    private mutating func add(_ name: String, _ help: String, _ labels: Labels, _ value: some BinaryInteger) {
        self.families[name, default: Family(help: help)].samples.append((labels: labels, value: Int64(value)))
    }
}
