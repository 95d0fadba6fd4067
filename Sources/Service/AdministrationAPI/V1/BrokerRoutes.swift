package import API
package import Administration
import Client
import Core

/// Taking brokers and zones out of service.
package enum BrokerRoutes {
    static let all = [
        Self.decommission, Self.getDrain, Self.recommission, Self.unregister, Self.listZones, Self.drainZone,
        Self.restoreZone,
    ]

    /// The progress in the API and in `apus brokers decommission --json`.
    package static let drain = Output<DrainProgress>.object("Decommission") { o in
        o.field("brokers", .node.list) { $0.brokers.sorted() }
        o.field("empty", .bool, "Whether the brokers can be stopped.") { $0.isDone }
        o.field("replicas_left", .int) { $0.replicasLeft }
        o.field("bytes_left", .int64) { $0.bytesLeft }
        o.field("seconds_left", .duration.orNull) { $0.timeLeft }
        o.field("problems", .string.list, "Why replicas do not move.") { $0.problems }
    }

    /// A zone in the API and in `apus zones list --json`.
    package static let zone = Output<ZoneSurvey.Zone>.object("Zone") { o in
        o.field("zone", .string.orNull, "Null for the brokers without a broker.rack.") { $0.name }
        o.field("state", .oneOf(["leads", "draining", "drained"])) { $0.state }
        o.field("brokers", .node.list) { $0.brokers }
        o.field("fenced", .node.list) { $0.fenced }
        o.field("leaders", .int) { $0.leaders }
        o.field("replicas", .int) { $0.replicas }
        o.field("partitions_at_risk", .int, "Partitions that would refuse acks=all without the zone.") { $0.endangered }
        o.field("stuck_partitions", .int, "Partitions whose leader cannot leave the drained zone.") { $0.stuck.count }
    }

    private static let decommission = V1.route(
        .post, "/brokers/decommission", id: "decommissionBrokers", tag: "Brokers",
        "Begin to move all replicas off brokers."
    ) { r in
        let brokers = r.field("brokers", Inputs.replicas)
        let isForced = r.field("force", .bool, default: false, "Also if partitions would be in fewer zones.")
        r.blame("brokers", for: .policyViolation)
        return r.returns(Self.drain) { call in
            try await BrokerRetirement(call.admin).decommission(Set(call[brokers]), force: call[isForced])
        }
    }

    private static let getDrain = V1.route(
        .get, "/brokers/{broker}/decommission", id: "getDecommission", tag: "Brokers",
        "Show how far a broker is emptied."
    ) { r in
        let broker = r.path("broker", .node)
        return r.returns(Self.drain) { call in
            let sample = try await ScalingSample.take(call.admin, includesLeaderZones: false)
            guard sample.decommissioned.contains(call[broker]) else {
                throw APIError.notFound("broker \(call[broker]) is not decommissioned")
            }
            // Without all topics, a broker could look empty.
            try sample.checkKnows([])
            var progress = DrainProgress(brokers: [call[broker]])
            progress.update(sample, elapsed: .zero)
            return progress
        }
    }

    private static let recommission = V1.route(
        .delete, "/brokers/{broker}/decommission", id: "recommissionBroker", tag: "Brokers",
        "Let a broker have replicas again."
    ) { r in
        let broker = r.path("broker", .node)
        r.blame("broker", for: .policyViolation)
        return r.returnsNothing { call in _ = try await BrokerRetirement(call.admin).recommission(call[broker]) }
    }

    private static let unregister = V1.route(
        .delete, "/brokers/{broker}", id: "unregisterBroker", tag: "Brokers",
        "Remove a stopped broker without replicas."
    ) { r in
        let broker = r.path("broker", .node)
        r.blame("broker", for: .policyViolation)
        return r.returnsNothing { call in try await BrokerRetirement(call.admin).unregister(call[broker]) }
    }

    private static let listZones = V1.route(.get, "/zones", id: "listZones", tag: "Brokers", "List the zones.") { r in
        r.returns(Self.zone.data("ZoneList")) { call in try await ZoneSurvey.take(call.admin).zones }
    }

    private static let drainZone = V1.route(
        .post, "/zones/drain", id: "drainZone", tag: "Brokers",
        "Begin to move all leaders out of a zone, and keep them out."
    ) { r in
        let zone = r.field("zone", Inputs.name)
        r.blameArguments(on: "zone")
        return r.returnsNothing { call in _ = try await call.admin.drainZone(call[zone]) }
    }

    private static let restoreZone = V1.route(
        .post, "/zones/restore", id: "restoreZone", tag: "Brokers", "Let a drained zone lead again."
    ) { r in
        let zone = r.field("zone", Inputs.name)
        r.blameArguments(on: "zone")
        return r.returnsNothing { call in _ = try await call.admin.restoreZone(call[zone]) }
    }
}
