import API
import Administration
import Broker
import Client
import Core
import Metadata

/// The partitions of a topic, and deleting their records.
struct PartitionRoutes: Sendable {
    let reports: ReportKeeper

    private struct Partition: Sendable {
        var place: PartitionPlace
        var offsets: Range<Offset>?
        var report: PartitionReport?
        var isAtZoneRisk: Bool?
    }

    private static let partition = Output<Partition>.object("Partition") { o in
        o.field("partition", .partition) { $0.place.name.partition }
        o.field("leader", .node.orNull) { $0.place.state.leader.known }
        o.field("leader_epoch", .int32) { $0.place.state.leaderEpoch.rawValue }
        o.field("replicas", .node.list) { $0.place.state.replicas }
        o.field("isr", .node.list) { $0.place.state.isr }
        o.field("eligible", .node.list, "Replicas outside of the ISR that may lead.") { $0.place.state.eligibleLeaders }
        o.field("adding", .node.list) { $0.place.state.addingReplicas }
        o.field("removing", .node.list) { $0.place.state.removingReplicas }
        o.field("at_zone_risk", .bool.orNull, "Whether losing a zone stops acks=all. Needs DescribeConfigs.") {
            $0.isAtZoneRisk
        }
        o.field("start_offset", .offset.orNull) { $0.offsets?.lowerBound }
        o.field("end_offset", .offset.orNull, "The high watermark.") { $0.offsets?.upperBound }
        o.field("bytes", .int64.orNull, "From the leader's last report.") { $0.report?.bytes }
        o.include(V1.remote) { $0.report?.remote }
    }

    private static let deletion = Output<AdminOutcome<TopicPartition, RecordDeletion>>.object("RecordDeletion") { o in
        o.include(V1.partition) { $0.subject }
        o.field("start_offset_before", .offset.orNull) { $0.value?.before }
        o.field("start_offset", .offset.orNull) { $0.value?.after }
        o.field("error", .string.orNull, "Why this partition has failed.") { $0.error?.message }
    }

    var all: [Route] { [self.list, Self.deleteRecords] }

    private var list: Route {
        V1.route(.get, "/topics/{topic}/partitions", id: "listPartitions", tag: "Topics", "List a topic's partitions.")
        { r in
            let (name, paging) = (r.path("topic", .topic), r.paging())
            return r.returns(Self.partition.page("PartitionPage")) { call in
                let topic = try call.topic(named: call[name])
                let page = paging.page(of: topic.places, call)
                let figures = await self.reports.figures()
                var leaders: [TopicPartition: NodeID] = [:]
                for place in page.items {
                    if case .silent = figures.brokers[place.state.leader]?.status { continue }
                    leaders[place.name] = place.state.leader
                }
                let offsets = await call.impatient.offsetRanges(leaders: leaders)
                let isAtRisk = try await Self.zoneRisk(of: topic.name, call)
                return page.map { place in
                    let id = TopicIDPartition(topicID: topic.id, partition: place.name.partition)
                    return Partition(
                        place: place, offsets: offsets[place.name], report: figures.partition(id),
                        isAtZoneRisk: isAtRisk(place.state))
                }
            }
        }
    }

    private static func zoneRisk(of topic: String, _ call: Call) async throws -> @Sendable (PartitionState) -> Bool? {
        let brokers = call.node.image.brokers
        guard ZoneRisk.isMeaningful(brokers.values.map(\.rack)) else { return { _ in false } }
        guard call.allows(.describeConfigs, on: .topic, topic) else { return { _ in nil } }
        // A broker in any zone can take over a partition of a cloud topic.
        guard !call.node.image.isCloudTopic(topic) else { return { _ in false } }
        guard let minimum = try await call.admin.setting("min.insync.replicas", of: [topic])[topic].flatMap({ Int($0) })
        else { return { _ in nil } }
        return {
            ZoneRisk.isAtRisk(isr: $0.isr, minInsyncReplicas: min(minimum, $0.replicas.count)) { brokers[$0]?.rack }
        }
    }

    private static let deleteRecords = V1.route(
        .post, "/topics/{topic}/delete-records", id: "deleteRecords", tag: "Topics",
        "Delete the oldest records of a topic."
    ) { r in
        let name = r.path("topic", .topic)
        let indexes = r.field("partitions", optional: .partition.list(1...Inputs.countMax), "Default: all.")
        let (offset, time) = (r.field("before_offset", optional: .offset), r.field("before_time", optional: .time))
        let isAll = r.field("all", .bool, default: false, "Deletes all records.")
        let isDryRun = r.field("dry_run", .bool, default: false, "Only shows the new start offsets.")
        r.discussion = """
            Exactly one of before_offset, before_time and all is required. The status is an error only if all partitions \
            fail, so check the error of each.
            """
        r.blame("before_offset", for: .offsetOutOfRange)
        r.authorize { call in try call.require(.delete, on: .topic, call[name]) }
        return r.returns(Self.deletion.data("RecordDeletionList")) { call in
            try V1.requireOne(of: [
                "before_offset": call[offset] != nil, "before_time": call[time] != nil, "all": call[isAll],
            ])
            let cutoff: RecordCutoff = call[offset].map { .offset($0) } ?? call[time].map { .time($0) } ?? .all
            let partitions =
                try call[indexes]?.map { try call.partition($0, of: call[name]).name }
                ?? call.partitions(of: [call[name]])
            let cutoffs = Dictionary(partitions.map { ($0, cutoff) }, uniquingKeysWith: { $1 })
            if call[isDryRun], call.allows(.describeConfigs, on: .topic, call[name]),
                let policy = try await call.admin.setting("cleanup.policy", of: [call[name]])[call[name]],
                !policy.split(separator: ",").contains(where: { $0.trimmed == "delete" })
            {
                throw APIError(
                    .policyViolation, "records can be deleted only if the topic's cleanup.policy includes delete")
            }
            let outcomes = try await call.admin.deleteRecords(cutoffs, isDryRun: call[isDryRun])
            if let error = outcomes.first?.error, outcomes.allSatisfy({ $0.error != nil }) { throw error }
            return outcomes
        }
    }
}
