package import API
package import Administration
import Client
import Core
import Metadata

/// Moving replicas and leaders.
package enum ReassignmentRoutes {
    static let all = [Self.list, Self.propose, Self.start, Self.verify, Self.cancel, Self.elect]

    private typealias Proposal = (current: ReassignmentPlan, proposed: ReassignmentPlan)
    private typealias Verification = (rows: [ReassignmentProgress.Row], areThrottlesRemoved: Bool)

    private static let anyDirectory = "any"

    private static let plan = Output<ReassignmentPlan.Entry>.object("Assignment") { o in
        o.include(V1.partition) { $0.partition }
        o.field("replicas", .node.list) { $0.replicas }
    }.list.from { (plan: ReassignmentPlan) in plan.entries }

    /// The progress of a partition in the API, and in the JSON of `apus reassign` and `apus top`.
    package static let row = Output<ReassignmentProgress.Row>.object("Reassignment") { o in
        o.include(V1.partition) { $0.partition }
        o.field("state", .oneOf(["moving", "complete", "different", "missing"])) { $0.state.rawValue }
        o.field("replicas", .node.list) { $0.replicas }
        o.field("target", .node.list) { $0.target }
        o.field("adding", .node.list) { $0.move?.adding ?? [] }
        o.field("removing", .node.list) { $0.move?.removing ?? [] }
        o.field("copied_bytes", .int64.orNull) { $0.move?.bytes?.copied }
        o.field("total_bytes", .int64.orNull) { $0.move?.bytes?.total }
        o.field("obstacle", .string.orNull, "Why the move cannot end.") { $0.move?.obstacle?.description }
    }

    private static let proposal = Output<Proposal>.object("ReassignmentProposal") { o in
        o.field("current", Self.plan) { $0.current }
        o.field("proposed", Self.plan) { $0.proposed }
    }

    private static let started = Output<StartedReassignment>.object("StartedReassignment") { o in
        o.field("data", V1.outcome.list) { $0.outcomes }
        o.field("rollback", Self.plan, "The plan that restores the previous replicas.") { $0.rollback }
    }

    private static let verification = Output<Verification>.object("ReassignmentVerification") { o in
        o.field("data", Self.row.list) { $0.rows }
        o.field("throttles_removed", .bool) { $0.areThrottlesRemoved }
    }

    private static let entry = Input<ReassignmentPlan.Entry>.object("WantedAssignment") { o in
        let (topic, index) = (o.field("topic", .topic), o.field("partition", .partition))
        let replicas = o.field("replicas", Inputs.replicas, "The first is the preferred leader.")
        let paths = o.field("log_dirs", optional: Inputs.name.list(1...1000), "A path or \"any\" for each replica.")
        return { v throws(APIError) in
            var entry = ReassignmentPlan.Entry(TopicPartition(topic: v[topic], partition: v[index]), v[replicas])
            guard let paths = v[paths] else { return entry }
            guard paths.count == entry.replicas.count else {
                throw .invalid("must have \"any\" or a path for each replica", field: "log_dirs")
            }
            for (node, path) in zip(entry.replicas, paths) where path != Self.anyDirectory {
                entry.directories[node] = path
            }
            return entry
        }
    }

    private static let wantedPlan = Self.entry.list(1...Inputs.countMax).map { entries throws(APIError) in
        guard Set(entries.map(\.partition)).count == entries.count else { throw .invalid("names a partition twice") }
        return ReassignmentPlan(entries)
    }

    private static let rate = Input<Int64>.int64(1...Int64.max)

    /// Declares the fields that choose partitions. The result is nil for all partitions.
    private static func declareChoice(_ r: inout RouteDeclaration) -> @Sendable (Call) throws -> Set<TopicPartition>? {
        let topics = r.field("topics", optional: .topic.list(1...Inputs.countMax))
        let partitions = r.field("partitions", optional: Inputs.partition.list(1...Inputs.countMax))
        let isAll = r.field("all", .bool, default: false)
        r.discussion = "Exactly one of topics, partitions and all is required."
        return { call in
            try V1.requireOne(of: [
                "topics": call[topics] != nil, "partitions": call[partitions] != nil, "all": call[isAll],
            ])
            if let topics = call[topics] { return Set(try call.partitions(of: topics)) }
            return try call[partitions].map { Set(try $0.map { try call.partition($0.partition, of: $0.topic).name }) }
        }
    }

    private static let list = V1.route(
        .get, "/reassignments", id: "listReassignments", tag: "Moves",
        "List the running reassignments with their progress."
    ) { r in
        let paging = r.paging()
        return r.returns(Self.row.page("ReassignmentPage")) { call in
            // Kafka's response names all topics.
            let rows = try await call.impatient.progress(of: nil).rows.filter { call.mayDescribe($0.partition.topic) }
            return paging.page(of: rows, call)
        }
    }

    private static let propose = V1.route(
        .post, "/reassignments/plan", id: "planReassignment", tag: "Moves",
        "Propose replicas for topics. Nothing changes."
    ) { r in
        let topics = r.field("topics", .topic.list(1...Inputs.countMax))
        let brokers = r.field("brokers", optional: Inputs.replicas, "The brokers to spread the replicas over.")
        let factor = r.field("replication_factor", optional: Inputs.replicationFactor)
        let usesZones = r.field("use_zones", .bool, default: true)
        r.blameArguments(on: "body")
        return r.returns(Self.proposal) { call in
            guard call[brokers] != nil || call[factor] != nil else {
                throw APIError.invalid("brokers or replication_factor is required", field: "body")
            }
            for broker in call[brokers] ?? [] { _ = try call.broker(broker, field: "brokers") }
            return try await call.admin.proposeReassignment(
                of: try call.partitions(of: call[topics]), brokers: call[brokers],
                replicationFactor: call[factor].map(Int.init), usesZones: call[usesZones])
        }
    }

    private static let start = V1.route(
        .post, "/reassignments", id: "startReassignment", tag: "Moves", "Begin to move replicas."
    ) { r in
        let plan = r.field("partitions", Self.wantedPlan)
        let throttle = r.field("throttle", optional: Self.rate, "Bytes per second for each broker, until verified.")
        let directoryThrottle = r.field("log_dir_throttle", optional: Self.rate, "The same between log directories.")
        let isAdditional = r.field("additional", .bool, default: false, "Also if other reassignments are running.")
        let mayChange = r.field("allow_replication_factor_change", .bool, default: true)
        r.blame("partitions", for: .unknownTopicOrPartition, .invalidReplicationFactor)
        r.authorizeLargeBodies { call in try call.require(.alter, on: .cluster) }
        return r.returns(Self.started) { call in
            for broker in Set(call[plan].entries.flatMap(\.replicas)) {
                _ = try call.broker(broker, field: "partitions")
            }
            var options = ReassignmentOptions()
            (options.throttle, options.directoryThrottle) = (call[throttle], call[directoryThrottle])
            (options.isAdditional, options.mayChangeReplicationFactor) = (call[isAdditional], call[mayChange])
            return try await call.admin.execute(call[plan], options)
        }
    }

    private static let verify = V1.route(
        .post, "/reassignments/verify", id: "verifyReassignment", tag: "Moves",
        "Compare the cluster with a plan, and remove the throttles if nothing moves."
    ) { r in
        let plan = r.field("partitions", optional: Self.wantedPlan, "Default: the running reassignments.")
        let preserves = r.field("preserve_throttles", .bool, default: false)
        r.authorizeLargeBodies { call in try call.require(.describe, on: .cluster) }
        return r.returns(Self.verification) { call in
            let rows = try await call.admin.progress(of: call[plan]).rows.filter {
                call.mayDescribe($0.partition.topic)
            }
            guard !call[preserves] else { return (rows, false) }
            return (rows, try await call.admin.removeIdleThrottles(of: call[plan]) != nil)
        }
    }

    private static let cancel = V1.route(
        .post, "/reassignments/cancel", id: "cancelReassignments", tag: "Moves", "Cancel running reassignments."
    ) { r in
        let (choice, preserves) = (Self.declareChoice(&r), r.field("preserve_throttles", .bool, default: false))
        r.authorizeLargeBodies { call in try call.require(.alter, on: .cluster) }
        return r.returns(V1.outcomes) { call in
            let outcomes = try await call.admin.cancelMoves(of: try choice(call))
            if !call[preserves] { _ = try await call.admin.removeIdleThrottles(of: nil) }
            return outcomes.filter { call.mayDescribe($0.subject.topic) }.map {
                AdminOutcome($0.subject, $0.result.map { true })
            }
        }
    }

    private static let elect = V1.route(.post, "/elections", id: "electLeaders", tag: "Moves", "Elect leaders.") { r in
        let types = Input<LeaderElection>.oneOf(["preferred": .preferred, "unclean": .unclean])
        let type = r.field("type", types, default: .preferred, "An unclean election may lose acknowledged records.")
        let choice = Self.declareChoice(&r)
        r.authorize { call in try call.require(.alter, on: .cluster) }
        return r.returns(V1.outcomes) { call in
            let chosen = try choice(call)
            let partitions =
                try chosen ?? Set(call.partitions(of: call.node.image.topicIDs.keys.filter(call.mayDescribe)))
            return try await call.admin.elect(call[type], in: partitions)
        }
    }
}
