import API
import Administration
import Client
import Core
import Metadata

/// Consumer groups, their members and their lag in REST v3.
enum V3GroupRoutes {
    static let all = [
        Self.list, Self.get, Self.listConsumers, Self.getConsumer, Self.listAssignments, Self.getAssignment,
        Self.getLagSummary, Self.listLags, Self.getLag,
    ]

    private typealias Consumer = (group: String, member: DescribedGroup.Member)
    private typealias Assignment = (consumer: Consumer, partition: TopicPartition)
    private typealias LagSummary = (largest: ConsumerLag, total: Int64)

    private struct ConsumerLag: Sendable {
        var group: String
        var partition: TopicPartition
        var committed: Offset
        var end: Offset
        var member: DescribedGroup.Member?

        var records: Int64 { PartitionLag.records(from: self.committed, to: self.end) }
    }

    private static let path = "/consumer-groups/{consumer_group_id}"
    private static let partitionPath = "/{topic_name}/partitions/{partition_id}"

    private static let group = V3Resource<DescribedGroup>("KafkaConsumerGroup", at: { $0.group($1.id) }) { o in
        o.field("consumer_group_id", .string) { $0.id }
        o.field("is_simple", .bool) { $0.protocolType.isEmpty }
        o.field("partition_assignor", .string) { $0.protocolName }
        // PreparingRebalance becomes PREPARING_REBALANCE.
        o.field("state", .string) {
            String($0.state.map { $0.isUppercase ? "_\($0)" : $0.uppercased() }.joined().dropFirst())
        }
        o.field("type", .string) { $0.kind == .consumer ? "CONSUMER" : "CLASSIC" }
        o.field("is_mixed_consumer_group", .bool) { $0.isMixed }
        o.link("coordinator") { $0.broker($1.coordinator) }
        o.link("consumers", below: "/consumers")
        o.link("lag_summary", below: "/lag-summary")
    }

    private static let consumer = V3Resource<Consumer>("KafkaConsumer", at: Self.locate) { o in
        o.field("consumer_group_id", .string) { $0.group }
        o.field("consumer_id", .string) { $0.member.id }
        o.field("instance_id", .string.orNull) { $0.member.instanceID }
        o.field("client_id", .string) { $0.member.clientID }
        o.link("assignments", below: "/assignments")
    }

    private static let assignment = V3Resource<Assignment>(
        "KafkaConsumerAssignment", at: { Self.locate($0, $1.consumer).child("assignment", $1.partition) }
    ) { o in
        o.field("consumer_group_id", .string) { $0.consumer.group }
        o.field("consumer_id", .string) { $0.consumer.member.id }
        o.field("topic_name", .string) { $0.partition.topic }
        o.field("partition_id", .partition) { $0.partition.partition }
        o.link("partition") { $0.partition($1.partition) }
        o.link("lag") { $0.group($1.consumer.group).child("lag", $1.partition) }
    }

    private static let lag = V3Resource<ConsumerLag>(
        "KafkaConsumerLag", at: { $0.group($1.group).child("lag", $1.partition) }
    ) { o in
        o.field("consumer_group_id", .string) { $0.group }
        o.field("topic_name", .string) { $0.partition.topic }
        o.field("partition_id", .partition) { $0.partition.partition }
        o.field("current_offset", .number64) { $0.committed.rawValue }
        o.field("log_end_offset", .number64) { $0.end.rawValue }
        o.field("lag", .number64) { $0.records }
        o.field("consumer_id", .string) { $0.member?.id ?? "" }
        o.field("instance_id", .string.orNull) { $0.member?.instanceID }
        o.field("client_id", .string) { $0.member?.clientID ?? "" }
    }

    private static let lagSummary = V3Resource<LagSummary>(
        "KafkaConsumerGroupLagSummary", at: { $0.group($1.largest.group).single("lag-summary") }
    ) { o in
        o.field("consumer_group_id", .string) { $0.largest.group }
        o.field("max_lag_consumer_id", .string) { $0.largest.member?.id ?? "" }
        o.field("max_lag_instance_id", .string.orNull) { $0.largest.member?.instanceID }
        o.field("max_lag_client_id", .string) { $0.largest.member?.clientID ?? "" }
        o.field("max_lag_topic_name", .string) { $0.largest.partition.topic }
        o.field("max_lag_partition_id", .partition) { $0.largest.partition.partition }
        o.field("max_lag", .number64) { $0.largest.records }
        o.field("total_lag", .number64) { $0.total }
        o.link("max_lag_consumer") { cluster, lag in
            lag.largest.member.map { Self.locate(cluster, (lag.largest.group, $0)) }
        }
        o.link("max_lag_partition") { $0.partition($1.largest.partition) }
    }

    private static func locate(_ cluster: V3Location, _ consumer: Consumer) -> V3Location {
        cluster.group(consumer.group).child("consumer", consumer.member.id)
    }

    // MARK: Parameters

    private static func declareGroup(_ r: inout RouteDeclaration) -> @Sendable (Call) async throws -> DescribedGroup {
        let id = r.path("consumer_group_id", Inputs.name)
        return { call in
            let group = try await call.group(named: call[id])
            guard group.kind == .classic || group.kind == .consumer else {
                throw APIError(
                    .groupIDNotFound,
                    "'\(group.id.excerpt)' is a \(group.kind.rawValue) group; GET /apus/v1/group describes it")
            }
            return group
        }
    }

    private static func declareConsumer(_ r: inout RouteDeclaration) -> @Sendable (Call) async throws -> Consumer {
        let (findGroup, id) = (Self.declareGroup(&r), r.path("consumer_id", Inputs.name))
        return { call in
            let group = try await findGroup(call)
            guard let member = group.members.first(where: { ExactText($0.id) == ExactText(call[id]) }) else {
                throw APIError.notFound("the group has no such member", field: "consumer_id")
            }
            return (group.id, member)
        }
    }

    /// The lag in each partition with a committed offset, sorted. The coordinator omits topics that the caller may not
    /// describe.
    private static func lags(of group: DescribedGroup, in only: TopicPartition? = nil, _ call: Call) async throws
        -> [ConsumerLag]
    {
        let committed = try await call.admin.committedOffsets(of: group.id)
            .filter { $0.value >= 0 && (only == nil || $0.key == only) }
        let ranges = try await call.offsetRanges(of: committed.keys)
        let owners = Dictionary(
            group.members.flatMap { member in member.partitions.map { ($0, member) } }, uniquingKeysWith: { $1 })
        return committed.sorted { $0.key < $1.key }.compactMap { partition, offset in
            ranges[partition].map {
                ConsumerLag(
                    group: group.id, partition: partition, committed: offset, end: $0.upperBound,
                    member: owners[partition])
            }
        }
    }

    // MARK: Routes

    private static let list = V3.route(
        .get, "/consumer-groups", id: "listKafkaConsumerGroups", tag: "Groups", "List the consumer groups."
    ) { r in
        r.returnsList(of: Self.group) { call in
            try await call.admin.describeGroups().filter { $0.protocolType.isEmpty || $0.protocolType == "consumer" }
        }
    }

    private static let get = V3.route(.get, Self.path, id: "getKafkaConsumerGroup", tag: "Groups", "Describe a group.")
    { r in
        let group = Self.declareGroup(&r)
        return r.returns(Self.group, group)
    }

    private static let listConsumers = V3.route(
        .get, Self.path + "/consumers", id: "listKafkaConsumers", tag: "Groups", "List a group's members."
    ) { r in
        let findGroup = Self.declareGroup(&r)
        return r.returnsList(of: Self.consumer) { call in
            let group = try await findGroup(call)
            return group.members.map { (group.id, $0) }
        }
    }

    private static let getConsumer = V3.route(
        .get, Self.path + "/consumers/{consumer_id}", id: "getKafkaConsumer", tag: "Groups", "Describe a member."
    ) { r in
        let consumer = Self.declareConsumer(&r)
        return r.returns(Self.consumer, consumer)
    }

    private static let listAssignments = V3.route(
        .get, Self.path + "/consumers/{consumer_id}/assignments", id: "listKafkaConsumerAssignment", tag: "Groups",
        "List a member's partitions."
    ) { r in
        let findConsumer = Self.declareConsumer(&r)
        return r.returnsList(of: Self.assignment) { call in
            let consumer = try await findConsumer(call)
            return consumer.member.partitions.filter { call.mayDescribe($0.topic) }.map { (consumer, $0) }
        }
    }

    private static let getAssignment = V3.route(
        .get, Self.path + "/consumers/{consumer_id}/assignments" + Self.partitionPath, id: "getKafkaConsumerAssignment",
        tag: "Groups", "Describe one of a member's partitions."
    ) { r in
        let (findConsumer, partition) = (Self.declareConsumer(&r), r.partitionID())
        return r.returns(Self.assignment) { call in
            let (consumer, name) = (try await findConsumer(call), try partition(call).name)
            guard consumer.member.partitions.contains(name) else {
                throw APIError.notFound("\(name) is not assigned to this member")
            }
            return (consumer, name)
        }
    }

    private static let getLagSummary = V3.route(
        .get, Self.path + "/lag-summary", id: "getKafkaConsumerGroupLagSummary", tag: "Groups",
        "Get the largest and the total lag of a group."
    ) { r in
        let group = Self.declareGroup(&r)
        return r.returns(Self.lagSummary) { call in
            let lags = try await Self.lags(of: try await group(call), call)
            guard let largest = lags.max(by: { $0.records < $1.records }) else {
                throw APIError.notFound("the group has no committed offsets")
            }
            return (largest, lags.reduce(0) { $0.addingClamped($1.records) })
        }
    }

    private static let listLags = V3.route(
        .get, Self.path + "/lags", id: "listKafkaConsumerLags", tag: "Groups",
        "List the lag of a group in each partition."
    ) { r in
        let group = Self.declareGroup(&r)
        return r.returnsList(of: Self.lag) { call in try await Self.lags(of: try await group(call), call) }
    }

    private static let getLag = V3.route(
        .get, Self.path + "/lags" + Self.partitionPath, id: "getKafkaConsumerLag", tag: "Groups",
        "Get the lag of a group in one partition."
    ) { r in
        let (group, partition) = (Self.declareGroup(&r), r.partitionID())
        return r.returns(Self.lag) { call in
            let name = try partition(call).name
            guard let lag = try await Self.lags(of: try await group(call), in: name, call).first else {
                throw APIError.notFound("the group has no committed offset in \(name)")
            }
            return lag
        }
    }
}
