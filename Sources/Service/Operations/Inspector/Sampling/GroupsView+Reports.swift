import Broker
import Core
package import Inspection
package import Metadata

extension GroupsView {
    /// Asks all brokers for their reports.
    init(collecting reports: ReportKeeper, image: MetadataImage) async {
        let figures = await reports.collect()
        let coordinators = Set((image.topic(named: InternalTopic.offsets)?.partitions ?? []).map(\.leader))
        let isComplete = !coordinators.contains(.none) && coordinators.isDisjoint(with: figures.report.missingBrokers)
        self.init(figures.groups.map(GroupsView.Group.init), isComplete: isComplete)
        self.logs = { name in
            guard let topic = image.topic(named: name) else { return [] }
            let logs: [PartitionReport] = topic.partitionIndexes.compactMap {
                figures.partition(TopicIDPartition(topicID: topic.id, partition: $0))
            }
            return logs.count == topic.partitions.count ? logs : nil
        }
    }
}

extension GroupsView.Group {
    package init(_ summary: GroupSummary) {
        self.init(id: summary.id, positions: summary.positions.map { GroupsView.Position($0) })
        self.isQueue = summary.isQueue
        self.isConnect = summary.protocolType == "connect"
        self.isReady = summary.state != "NotReady"
        (self.members, self.rebalances) = (summary.members, summary.rebalances)
        self.lastRebalance = summary.lastRebalance.map { $0.reason.isEmpty ? $0.cause : "\($0.cause) (\($0.reason))" }
        self.hasAllPositions = summary.hasAllPositions
        self.leftTopics = Set(summary.leftTopics)
        self.settledFrom = summary.settledFrom
    }
}

extension GroupsView.Position {
    fileprivate init(_ position: GroupPositionLag) {
        self.init(partition: position.partition, committed: position.committed, unread: GroupsView.Unread(position))
        self.delivery = position.delivery
    }
}

extension GroupsView.Unread {
    fileprivate init?(_ position: GroupPositionLag) {
        guard let log = position.log, let records = position.lag.records else { return nil }
        self.init(records: records, bytes: position.lag.bytes, milliseconds: position.lag.milliseconds)
        (self.logStart, self.end) = (log.start, log.end)
        self.openTransaction = log.stableEnd < log.end ? log.stableEnd : nil
        self.retainedFrom = log.retainedFrom
        self.bytesAfterSegment = log.bytesAfterSegment
        if case .data(let time) = log.first, time >= 0 { self.firstAt = time }
    }
}
