import API
import Administration
import Client
import Core
import Metadata

/// Partitions, replicas and reassignments in REST v3.
struct V3PartitionRoutes: Sendable {
    let topicCounts: TopicCountsCache

    typealias Replica = (partition: PartitionPlace, broker: NodeID)
    private typealias Offsets = (name: TopicPartition, range: Range<Offset>)

    private static let path = "/topics/{topic_name}/partitions/{partition_id}"

    private static let partition = V3Resource<PartitionPlace>("KafkaPartition", at: { $0.partition($1.name) }) { o in
        o.field("topic_name", .string) { $0.name.topic }
        o.field("partition_id", .partition) { $0.name.partition }
        o.link("leader") { $1.state.hasLeader ? Self.locate($0, ($1, $1.state.leader)) : nil }
        o.link("replicas", below: "/replicas")
        o.link("reassignment", below: "/reassignment")
    }

    static let replica = V3Resource<Replica>("KafkaReplica", at: Self.locate) { o in
        o.field("topic_name", .string) { $0.partition.name.topic }
        o.field("partition_id", .partition) { $0.partition.name.partition }
        o.field("broker_id", .node) { $0.broker }
        o.field("is_leader", .bool) { $0.partition.state.leader == $0.broker }
        o.field("is_in_sync", .bool) { $0.partition.state.isr.contains($0.broker) }
        o.link("broker") { $0.broker($1.broker) }
    }

    private static let reassignment = V3Resource<PartitionPlace>(
        "KafkaReassignment", at: { $0.partition($1.name).single("reassignment") }
    ) { o in
        o.field("topic_name", .string) { $0.name.topic }
        o.field("partition_id", .partition) { $0.name.partition }
        o.field("adding_replicas", .node.list) { $0.state.addingReplicas }
        o.field("removing_replicas", .node.list) { $0.state.removingReplicas }
        o.link("replicas") { $0.partition($1.name).single("replicas") }
    }

    private static let offsets = V3Resource<Offsets>(
        "KafkaPartitionWithOffsets", at: { $0.partition($1.name).single("offset") }
    ) { o in
        o.field("topic_name", .string) { $0.name.topic }
        o.field("partition_id", .partition) { $0.name.partition }
        o.field("earliest_offset", .number64) { $0.range.lowerBound.rawValue }
        o.field("latest_offset", .number64) { $0.range.upperBound.rawValue }
    }

    private static func locate(_ cluster: V3Location, _ replica: Replica) -> V3Location {
        cluster.partition(replica.partition.name).child("replica", replica.broker.description)
    }

    var all: [Route] {
        [
            Self.list, Self.get, Self.getOffsets, Self.listReplicas, Self.getReplica, self.listAllReassignments,
            Self.listReassignments, Self.getReassignment,
        ]
    }

    private static let list = V3.route(
        .get, "/topics/{topic_name}/partitions", id: "listKafkaPartitions", tag: "Partitions",
        "List a topic's partitions."
    ) { r in
        let topic = r.topicName()
        return r.returnsList(of: Self.partition) { call in try call.topic(named: call[topic]).places }
    }

    private static let get = V3.route(
        .get, Self.path, id: "getKafkaPartition", tag: "Partitions", "Describe a partition."
    ) { r in
        let partition = r.partitionID()
        return r.returns(Self.partition) { try partition($0) }
    }

    private static let getOffsets = V3.route(
        .get, Self.path + "/offset", id: "listKafkaPartitionOffsets", tag: "Partitions",
        "Get the earliest and the latest offset of a partition."
    ) { r in
        let partition = r.partitionID()
        _ = r.query("offset_type", optional: .oneOf(["earliest_and_latest": true]), "REST v3 has only this type.")
        return r.returns(Self.offsets) { call in
            let name = try partition(call).name
            guard let range = try await call.offsetRanges(of: [name])[name] else {
                throw APIError(.unknownTopicOrPartition, "\(name) was deleted")
            }
            return (name, range)
        }
    }

    private static let listReplicas = V3.route(
        .get, Self.path + "/replicas", id: "listKafkaReplicas", tag: "Partitions", "List a partition's replicas."
    ) { r in
        let partition = r.partitionID()
        return r.returnsList(of: Self.replica) { call in
            let found = try partition(call)
            return found.state.replicas.map { (found, $0) }
        }
    }

    private static let getReplica = V3.route(
        .get, Self.path + "/replicas/{broker_id}", id: "getKafkaReplica", tag: "Partitions", "Describe a replica."
    ) { r in
        let (partition, broker) = (r.partitionID(), r.brokerID())
        return r.returns(Self.replica) { call in
            let found = try partition(call)
            guard found.state.replicas.contains(call[broker]) else {
                throw APIError.notFound("\(found.name) has no replica on broker \(call[broker])")
            }
            return (found, call[broker])
        }
    }

    private var listAllReassignments: Route {
        V3.route(
            .get, "/topics/-/partitions/-/reassignment", id: "listKafkaAllReassignments", tag: "Partitions",
            "List all running reassignments."
        ) { r in
            r.returnsList(of: Self.reassignment) { call in
                try call.require(.describe, on: .cluster)
                return self.topicCounts.counts(for: call).topics.flatMap { $0.places.filter(\.state.isReassigning) }
            }
        }
    }

    private static let listReassignments = V3.route(
        .get, "/topics/{topic_name}/partitions/-/reassignment", id: "listKafkaReassignments", tag: "Partitions",
        "List the running reassignments of a topic."
    ) { r in
        let topic = r.topicName()
        return r.returnsList(of: Self.reassignment) { call in
            try call.require(.describe, on: .cluster)
            return try call.topic(named: call[topic]).places.filter(\.state.isReassigning)
        }
    }

    private static let getReassignment = V3.route(
        .get, Self.path + "/reassignment", id: "getKafkaReassignment", tag: "Partitions",
        "Describe the running reassignment of a partition."
    ) { r in
        let partition = r.partitionID()
        return r.returns(Self.reassignment) { call in
            try call.require(.describe, on: .cluster)
            let found = try partition(call)
            guard found.state.isReassigning else { throw APIError.notFound("\(found.name) is not being reassigned") }
            return found
        }
    }
}

extension Call {
    /// The offsets of those partitions that exist. REST v3 cannot mark one as missing, so it waits for leaders.
    func offsetRanges(of partitions: some Sequence<TopicPartition>) async throws -> [TopicPartition: Range<Offset>] {
        let deadline = self.admin.cluster.now + .seconds(10)
        var ranges: [TopicPartition: Range<Offset>] = [:]
        while true {
            let image = self.node.image
            var leaders: [TopicPartition: NodeID] = [:]
            for partition in partitions where ranges[partition] == nil {
                leaders[partition] = image.partition(partition)?.leader
            }
            ranges.merge(await self.impatient.offsetRanges(leaders: leaders)) { $1 }
            guard let missing = leaders.keys.filter({ ranges[$0] == nil }).min() else { return ranges }
            guard self.admin.cluster.now < deadline else {
                throw APIError(.leaderNotAvailable, "the leader of \(missing) does not respond")
            }
            try await self.admin.cluster.sleep(for: .milliseconds(50))
        }
    }
}
