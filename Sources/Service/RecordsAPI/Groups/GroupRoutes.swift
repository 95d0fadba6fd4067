import API
import Administration
import Broker
import Client
import Core
import Metadata
import Serving

/// Lists, describes and deletes groups. Ids are in the query, because browsers remove `..` from paths.
struct GroupRoutes: Sendable {
    let reports: ReportKeeper

    var reads: [Route] { [self.list, self.show] }
    var all: [Route] { self.reads + [self.delete] }

    /// A list names this many topics of a group.
    private static let topicsMax = 20
    /// Another broker replaces a coordinator that hangs after the default session timeout of 9 s.
    private static let coordinatorTimeout = Interval.seconds(12)

    private struct Listing: Sendable {
        var page: Page<GroupSummary>
        var age: Int64
        var missingBrokers: [NodeID]
    }

    private struct Details: Sendable {
        var group: DescribedGroup
        var offsets: [Position]
        var rebalances: [Rebalance]?
        var obstacle: String?
    }

    private struct Position: Sendable {
        var partition: TopicPartition
        var committed: Offset?
        var measured: MeasuredLag?
        var member: String?
        var delivery: QueueDelivery?
        var problem: String?
        /// Whether it is subscribed, and has neither an owner nor a committed offset.
        var isUnread = false
    }

    private var list: Route {
        Route(.get, "/apus/v1/groups", id: "listGroupSummaries", tag: "Groups", "List groups with their lag.") { r in
            let search = r.query("search", .text(0...255), default: "", "Only ids that contain this text, in any case.")
            let topic = r.query("topic", optional: .topic, "Only groups with offsets in this topic, and only that lag.")
            let sort = r.query("sort", Input<GroupQuery.Order>.cases(), default: .id)
            let isDescending = r.query("order", .oneOf(["asc": false, "desc": true]), default: false)
            let paging = r.paging()
            return r.returns(Self.listing) { call in
                var query = GroupQuery()
                (query.search, query.order, query.isDescending) = (call[search], call[sort], call[isDescending])
                if let name = call[topic] { query.topic = try call.topic(named: name).name }
                let viewer = Viewer(call.subject) {
                    call.allows(.describe, on: $0, $1)
                }
                let (groups, figures) = await self.reports.groups(query, for: viewer)
                return Listing(
                    page: paging.page(of: groups, call), age: max(0, call.time - figures.time),
                    missingBrokers: figures.report.missingBrokers)
            }
        }
    }

    private var show: Route {
        Route(.get, "/apus/v1/group", id: "describeGroup", tag: "Groups", "Show members, lag and rebalances.") { r in
            let id = r.groupID()
            return r.returns(Self.details) { try await self.describe(group: $0[id], $0) }
        }
    }

    private var delete: Route {
        Route(.delete, "/apus/v1/group", id: "deleteGroup", tag: "Groups", "Delete a group without members.") { r in
            let id = r.groupID()
            return r.returnsNothing { call in
                try call.requireOffsetsTopic(to: .delete, group: call[id])
                try await call.admin.deleteGroup(call[id])
                self.reports.invalidate()
            }
        }
    }

    private func describe(group id: String, _ call: Call) async throws -> Details {
        let admin = Admin(call.admin.cluster, timeout: Self.coordinatorTimeout)
        var group = try await call.group(named: id, timeout: admin.timeout)
        // The assignments of classic groups are bytes that the coordinator does not filter.
        let image = call.node.image
        let topics = Set(group.members.flatMap { $0.partitions.map(\.topic) })
        let visible = topics.filter { image.topicIDs[$0] != nil && call.allows(.describe, on: .topic, $0) }
        var owners: [TopicPartition: String] = [:]
        for index in group.members.indices {
            group.members[index].partitions.removeAll { !visible.contains($0.topic) || image.partition($0) == nil }
            for partition in group.members[index].partitions { owners[partition] = group.members[index].id }
        }
        let coordinator = group.coordinator
        async let rebalances = self.reports.rebalances(of: id, coordinator: coordinator)
        let positions =
            group.kind == .share
            ? await self.positions(
                ofQueue: id, try await admin.shareOffsets(of: id, mayBePartial: true), owners: owners)
            : try await self.positions(of: group, owners: owners, admin)
        // The coordinator has described the group, so the caller may describe all topics that this text names.
        let obstacle =
            group.isNotReady ? await self.reports.obstacle(ofStreamsGroup: id, coordinator: coordinator) : nil
        return Details(group: group, offsets: positions, rebalances: await rebalances?.reversed(), obstacle: obstacle)
    }

    private func positions(of group: DescribedGroup, owners: [TopicPartition: String], _ admin: Admin) async throws
        -> [Position]
    {
        var offsets = try await admin.committedOffsets(of: group.id)
        let unread = try await admin.unreadPartitions(of: group, committed: offsets)
        for partition in unread { offsets[partition] = 0 }
        return await self.positions(of: group.id, offsets, owners: owners).map { position in
            guard unread.contains(position.partition) else { return position }
            return Position(partition: position.partition, measured: position.measured, isUnread: true)
        }
    }

    private func positions(of id: String, _ committed: [TopicPartition: Offset], owners: [TopicPartition: String]) async
        -> [Position]
    {
        let offsets = committed.merging(owners.mapValues { _ in .unknown }) { committed, _ in committed }
        let lags = await self.reports.lags(of: offsets, group: id)
        return offsets.sorted { $0.key < $1.key }.map {
            Position(partition: $0, committed: $1 >= 0 ? $1 : nil, measured: lags[$0], member: owners[$0])
        }
    }

    private func positions(
        ofQueue id: String, _ stored: [TopicPartition: ShareOffset], owners: [TopicPartition: String]
    )
        async -> [Position]
    {
        async let pending = self.reports.deliveries(to: id, of: Array(Set(stored.keys).union(owners.keys)))
        let positions = await self.positions(of: id, stored.mapValues(\.start), owners: owners)
        let deliveries = await pending
        return positions.map { position in
            var measured = position.measured
            measured?.lag = (position.measured?.lag ?? .unknown).ofQueue(unfinished: stored[position.partition]?.lag)
            return Position(
                partition: position.partition, committed: position.committed, measured: measured, member: nil,
                delivery: deliveries[position.partition], problem: stored[position.partition]?.problem)
        }
    }
}

// MARK: - JSON

extension GroupRoutes {
    private static let lag = Output<PartitionLag>.object("GroupLag") { o in
        o.field("records", .int64.orNull, "Null if it is unknown.") { $0.records }
        o.field("bytes", .int64.orNull) { $0.bytes }
        o.field("seconds", .double.orNull, "The age of the first unread record.") {
            $0.milliseconds.map { Double($0) / 1000 }
        }
    }

    private static let summary = Output<GroupSummary>.object("GroupSummary") { o in
        o.field("id", .string) { $0.id }
        o.field("type", .string) { $0.type }
        o.field("state", .string) { $0.state }
        o.field("protocol_type", .string) { $0.protocolType }
        o.field("coordinator", .node) { $0.coordinator }
        o.field("members", .int) { $0.members }
        o.field("topics", .string.list, "The first 20.") { Array($0.topics.prefix(Self.topicsMax)) }
        o.field("topic_count", .int) { $0.topics.count }
        o.field("lag", Self.lag) { $0.lag }
        o.field("uncounted", .int64, "The offsets that the lag omits: markers, deleted, aborted and finished records.")
        {
            $0.positions.reduce(0) { sum, position in
                guard let end = position.log?.end, let records = position.lag.records else { return sum }
                return sum.addingClamped(PartitionLag.records(from: position.committed, to: end) - records)
            }
        }
        o.field("rebalances", .int, "In the last ten minutes.") { $0.rebalances }
    }

    private static let listing = Output<Listing>.object("GroupSummaryPage") { o in
        o.include(Self.summary.page("GroupSummaries")) { $0.page }
        o.field("age_ms", .int, "The age of the brokers' reports.") { Int($0.age) }
        o.field("missing_brokers", .node.list, "Brokers that have not reported.") { $0.missingBrokers }
    }

    private static let member = Output<DescribedGroup.Member>.object("GroupMember") { o in
        o.field("id", .string) { $0.id }
        o.field("instance_id", .string.orNull) { $0.instanceID }
        o.field("client_id", .string) { $0.clientID }
        o.field("host", .string) { $0.host }
        o.field("assignment", Output.groupPartition.list) { $0.partitions }
        o.field("tasks", Self.tasks.orNull, "Only in a streams group.") { $0.tasks }
    }

    private static let tasks = Output<DescribedGroup.Tasks>.object("StreamsTasks") { o in
        let task = Output<DescribedGroup.StreamsTask>.object("StreamsTask") { o in
            o.field("subtopology", .string) { $0.subtopology }
            o.field("partition", .partition) { $0.partition }
        }
        o.field("process_id", .string, "The instance of the application.") { $0.processID }
        o.field("active", task.list) { $0.active }
        o.field("standby", task.list) { $0.standby }
    }

    private static let subtopology = Output<DescribedGroup.Subtopology>.object("Subtopology") { o in
        o.field("id", .string) { $0.id }
        o.field("source_topics", .string.list) { $0.sourceTopics }
        o.field("repartition_sources", .string.list, "The repartition topics that it reads.") { $0.repartitionSources }
        o.field("repartition_sinks", .string.list, "Those that it writes.") { $0.repartitionSinks }
        o.field("changelogs", .string.list) { $0.changelogs }
    }

    private static let jobs = Output<QueueDelivery>.object("QueueJobs") { o in
        o.field("accepted", .int64) { $0.jobs?.acceptedCount ?? 0 }
        o.field("released", .int64, "Includes expired locks and ended sessions.") { $0.jobs?.releasedCount ?? 0 }
        o.field("rejected", .int64) { $0.jobs?.rejectedCount ?? 0 }
        o.field("dead", .int64, "The dead letters that were written.") { $0.jobs?.deadCount ?? 0 }
        o.field("delayed", .int64, "The jobs that wait for a retry now.") { $0.jobs?.delayedCount ?? 0 }
        o.field("awaiting_letter", .int64, "The jobs that wait for their dead letter now.") {
            $0.jobs?.awaitingLetterCount ?? 0
        }
        o.field("letter_problem", .string.orNull, "Why the letters cannot be written.") { $0.jobs?.letterProblem }
    }

    private static let position = Output<Position>.object("GroupOffset") { o in
        o.include(.groupPartition) { $0.partition }
        o.field("committed", .offset.orNull, "For a share group, its start offset.") { $0.committed }
        o.field("start", .offset.orNull) { $0.measured?.log?.start }
        o.field("end", .offset.orNull) { $0.measured?.log?.end }
        o.field("stable_end", .offset.orNull, "Where the oldest open transaction begins, or else the end.") {
            $0.measured?.log?.stableEnd
        }
        o.field("lag", Self.lag) { $0.measured?.lag ?? .unknown }
        o.field("member", .string.orNull, "The id of the member that reads the partition; null in a share group.") {
            $0.member
        }
        o.field("in_flight", .int64.orNull, "The records that the members of a share group hold.") {
            $0.delivery?.inFlightCount
        }
        o.field("redelivered", .int64.orNull, "Since the leader has loaded the share group's state.") {
            $0.delivery?.redeliveredCount
        }
        o.field("given_up", .int64.orNull, "The records that are kept at the limit of deliveries.") {
            $0.delivery.map { $0.givenUp?.count ?? 0 }
        }
        o.field("last_given_up", .offset.orNull, "The offset of the last of them.") {
            $0.delivery?.givenUp?.last.offset
        }
        o.field("stalled_seconds", .double.orNull, "For how long new records have waited for the first unfinished one.")
        {
            $0.delivery?.stalledFor.map { Double($0) / 1000 }
        }
        o.field("jobs", Self.jobs.orNull, "Of a share group, since the brokers started.") { $0.delivery }
        o.field("problem", .string.orNull, "Why the state of a share group is unknown here.") { $0.problem }
    }

    private static let rebalance = Output<Rebalance>.object("GroupRebalance") { o in
        o.field("time", .time) { $0.time }
        o.field("epoch", .int32) { $0.epoch }
        o.field("cause", .string) { $0.cause }
        o.field("reason", .string) { $0.reason }
        o.field("duration_ms", .int.orNull) { $0.duration.map { Int($0) } }
    }

    private static let details = Output<Details>.object("GroupDetails") { o in
        o.field("id", .string) { $0.group.id }
        o.field("type", .string, "classic, consumer, share or streams.") { $0.group.kind.rawValue }
        o.field("state", .string) { $0.group.state }
        o.field("protocol_type", .string) { $0.group.protocolType }
        o.field("assignor", .string) { $0.group.protocolName }
        o.field("coordinator", .node) { $0.group.coordinator }
        o.field("lag", Self.lag, "Of the partitions with a committed offset or without an owner.") {
            let counted = $0.offsets.filter { $0.committed != nil || $0.problem != nil || $0.isUnread }
            return PartitionLag(total: counted.map { $0.measured?.lag ?? .unknown })
        }
        o.field("members", Self.member.list) { $0.group.members }
        o.field("offsets", Self.position.list) { $0.offsets }
        o.field("rebalances", Self.rebalance.list.orNull, "The last 20, the newest first.") { $0.rebalances }
        o.field("topology", Self.subtopology.list.orNull, "Only in a streams group.") { $0.group.topology }
        o.field("not_ready", .string.orNull, "Why a streams group is NotReady, and the remedy.") { $0.obstacle }
    }
}

extension Output where Value == TopicPartition {
    static var groupPartition: Self {
        .object("GroupPartition") { o in
            o.field("topic", .string) { $0.topic }
            o.field("partition", .partition) { $0.partition }
        }
    }
}

extension RouteDeclaration {
    mutating func groupID() -> Parameter<String> { self.query("id", .string, "The id of the group.") }
}
