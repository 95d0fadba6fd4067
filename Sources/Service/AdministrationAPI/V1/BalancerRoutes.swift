package import API
package import Administration
import Client
import Configuration
package import Controller
package import Core

/// The balancer's status, plan and configs.
package enum BalancerRoutes {
    static let all = [Self.get, Self.change, Self.getPlan]

    private static let running = Output<BalancerStatus.Running>.object("RunningMove") { o in
        o.include(V1.partition) { $0.partition }
        o.field("adding", .node.list) { $0.adding }
        o.field("removing", .node.list) { $0.removing }
        o.field("bytes", .int64) { $0.bytes }
        o.field("missing_bytes", .int64) { $0.missingBytes }
        o.field("stalled", .string.orNull, "Why the move cannot end.") { $0.stall }
    }

    /// The status in the API and in `apus balancer status --json`.
    package static let status = Output<BalancerStatus>.object("Balancer") { o in
        o.field("mode", .cases()) { $0.sample.configuration.mode }
        o.field("broker", .node.orNull, "The broker that runs the balancer.") { $0.sample.balancer }
        o.field("bytes_per_second", .int64) { $0.sample.configuration.bytesPerSecond }
        o.field("idle", .bool) { $0.isIdle }
        o.field("decommissioned", .node.list) { $0.sample.decommissioned.sorted() }
        o.field("pending", .node.list, "New brokers that are being filled.") { $0.sample.pending.sorted() }
        o.field("running", Self.running.list) { $0.running }
        o.field("waiting_moves", .int) { $0.waiting.moves.count }
        o.field("waiting_leader_changes", .int) { $0.waiting.leaderChanges.count + $0.waiting.elections.count }
        o.field("remaining_bytes", .int64) { $0.remainingBytes }
        o.field("seconds_left", .duration, "If nothing holds up the moves.") { $0.timeLeft }
        o.field("held_up", .bool, "Whether moves wait for one of the obstacles to go.") { $0.isHeldUp }
        o.field("obstacles", .string.list) { $0.obstacles }
    }

    private static let move = Output<Move>.object("PlannedMove") { o in
        o.include(V1.partition) { $0.partition }
        o.field("from", .node) { $0.from }
        o.field("to", .node) { $0.to }
        o.field("bytes", .int64) { $0.bytes }
        o.field("reason", .string) { $0.reason.name }
    }

    /// A plan in the API and in `apus balancer plan --json`.
    package static let plan = Output<(plan: BalancePlan, duration: Interval)>.object("BalancerPlan") { o in
        o.field("moves", Self.move.list) { $0.plan.moves }
        o.field("leader_changes", Self.move.list) { $0.plan.leaderChanges }
        o.field("elections", .int) { $0.plan.elections.count }
        o.field("bytes", .int64) { $0.plan.bytes }
        o.field("seconds", .duration) { $0.duration }
        o.field("obstacles", .string.list) { $0.plan.obstacles.map(\.description) }
    }

    private static let get = V1.route(
        .get, "/balancer", id: "getBalancer", tag: "Moves", "Show what the balancer is doing."
    ) { r in
        let seconds = r.query("sample_seconds", .int(0...10), default: 0, "How long to watch moves for those that lag.")
        return r.returns(Self.status) { call in
            try await BalancerStatus.take(call.admin, period: .seconds(Int64(call[seconds])))
        }
    }

    private static let change = V1.route(
        .patch, "/balancer", id: "changeBalancer", tag: "Moves", "Configure the balancer."
    ) { r in
        // Each config is a field: apus.balancer.bytes.per.second becomes bytes_per_second.
        let fields = BalancerConfiguration.names.map { config in
            let name = config.split(separator: ".").dropFirst(2).joined(separator: "_")
            let input =
                name == "mode"
                ? Input<BalancerMode>.cases().map { $0.rawValue } : Input<Int64>.int64(0...Int64.max).map { String($0) }
            return (config, r.field(name, optional: input, "Sets \(config)."))
        }
        r.blame("body", for: .invalidConfig, .invalidRequest)
        return r.returnsNothing { call in
            try await call.alter(
                .allBrokers, fields.compactMap { config, field in call[field].map { SettingChange(.set, config, $0) } })
        }
    }

    private static let getPlan = V1.route(
        .get, "/balancer/plan", id: "getBalancerPlan", tag: "Moves", "Show the moves that would balance the cluster."
    ) { r in
        let leaving = r.query(
            "decommission", .node.list(0...1000), default: [], "Plan as if these brokers were leaving.")
        r.blame("decommission", for: .policyViolation)
        return r.returns(Self.plan) { call in
            let sample = try await ScalingSample.take(call.admin)
            try sample.checkKnows(Set(call[leaving]))
            let plan = sample.plan(decommissioning: Set(call[leaving]))
            return (plan, sample.duration(of: plan))
        }
    }
}
