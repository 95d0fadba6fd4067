package import API
package import Administration
import Client
import Configuration
import Core
import Log
import Metadata

/// The metadata quorum and the cluster's features.
package enum QuorumRoutes {
    static let all = [
        Self.get, Self.addVoter, Self.removeVoter, Self.unregisterController, Self.listFeatures, Self.changeFeatures,
    ]

    private typealias Replica = (replica: DescribedQuorum.Replica, highWatermark: Offset)

    private static let replica = Output<Replica>.object("QuorumReplica") { o in
        o.field("id", .node) { $0.replica.id }
        o.field("directory_id", .string) { $0.replica.directoryID.description }
        o.field("log_end_offset", .offset.orNull) { $0.replica.logEndOffset < 0 ? nil : $0.replica.logEndOffset }
        o.field("lag", .int64.orNull, "The committed records that it lacks.") { value in
            let end = value.replica.logEndOffset.rawValue
            return end < 0 ? nil : max(0, value.highWatermark.rawValue.subtractingClamped(end))
        }
        o.field("silence_seconds", .duration.orNull, "The time since its last fetch.") { $0.replica.silence }
        o.field("endpoints", .string.list) { $0.replica.endpoints.map(\.description) }
    }

    /// The quorum in the API and in `apus quorum --json`.
    package static let quorum = Output<DescribedQuorum>.object("Quorum") { o in
        o.field("leader", .node) { $0.leader }
        o.field("epoch", .int32) { $0.epoch.rawValue }
        o.field("high_watermark", .offset) { $0.highWatermark }
        o.field("dynamic", .bool, "Whether voters can be added and removed.") { $0.isDynamic }
        o.field("voters", Self.replica.list) { quorum in quorum.voters.map { ($0, quorum.highWatermark) } }
        o.field("observers", Self.replica.list) { quorum in quorum.observers.map { ($0, quorum.highWatermark) } }
    }

    private static let feature = Output<DescribedFeatures.Feature>.object("Feature") { o in
        o.field("name", .string) { $0.name }
        o.field("level", .int, "0 if the feature is disabled.") { Int($0.level) }
        o.field("min_level", .int) { Int($0.supported.lowerBound) }
        o.field("max_level", .int) { Int($0.supported.upperBound) }
    }

    private static let update = Output<FeatureUpdate>.object("FeatureUpdate") { o in
        o.field("name", .string) { $0.name }
        o.field("from", .int) { Int($0.from) }
        o.field("to", .int) { Int($0.to) }
    }

    private static let get = V1.route(.get, "/quorum", id: "getQuorum", tag: "Cluster", "Describe the metadata quorum.")
    { r in
        r.returns(Self.quorum) { call in try await Admin(call.admin.cluster, timeout: .seconds(5)).describeQuorum() }
    }

    private static let addVoter = V1.route(
        .post, "/quorum/voters", id: "addVoter", tag: "Cluster", "Make a running controller a voter."
    ) { r in
        let id = r.field("id", .node)
        let input = Input<String>.text(3...300).map { text throws(APIError) in
            guard let address = HostPort(text) else { throw .invalid("must be HOST:PORT") }
            return address
        }
        let address = r.field("endpoint", optional: input, "HOST:PORT; default: the address that it has registered.")
        r.blameArguments(on: "id")
        return r.returnsNothing { call in
            try await call.admin.addVoter(call[id], address: call[address].map { ($0.host, $0.port) })
        }
    }

    private static let removeVoter = V1.route(
        .delete, "/quorum/voters/{id}", id: "removeVoter", tag: "Cluster", "Make a voter an observer."
    ) { r in
        let id = r.path("id", .node)
        let directory = r.query("directory_id", optional: .text(1...64), "The voter must have this directory id.")
        r.blameArguments(on: "id")
        return r.returnsNothing { call in try await call.admin.removeVoter(call[id], directoryID: call[directory]) }
    }

    private static let unregisterController = V1.route(
        .delete, "/quorum/controllers/{id}", id: "unregisterController", tag: "Cluster",
        "Forget a stopped controller that has left the quorum."
    ) { r in
        let id = r.path("id", .node)
        r.blame("id", for: .invalidRequest)
        return r.returnsNothing { call in try await call.admin.unregisterController(call[id]) }
    }

    private static let listFeatures = V1.route(
        .get, "/features", id: "listFeatures", tag: "Cluster", "List the features."
    ) { r in
        r.returns(Self.feature.data("FeatureList")) { call in try await call.admin.describeFeatures().features }
    }

    private static let changeFeatures = V1.route(
        .patch, "/features", id: "changeFeatures", tag: "Cluster", "Upgrade, downgrade or disable features."
    ) { r in
        let levels = r.field(
            "levels", .int(0...Int(Int16.max)).map { Int16($0) }.dictionary(max: 100), default: [:],
            "0 disables a feature.")
        let releases = Input<String>.text(1...32).map { name throws(APIError) in
            guard let release = KafkaRelease.named(name) else {
                throw .invalid("must be a release from 3.3 to \(KafkaRelease.newest.name)")
            }
            return release
        }
        let release = r.field("release", optional: releases, "Takes the levels of a release of Kafka, such as 4.3.")
        let directions = Input<FeatureUpdate.Direction>.oneOf([
            "upgrade": .upgrade, "downgrade": .downgrade, "unsafe_downgrade": .unsafeDowngrade,
        ])
        let direction = r.field("direction", directions, default: .upgrade)
        let isDryRun = r.field("dry_run", .bool, default: false)
        r.blameArguments(on: "levels")
        r.blame("levels", for: .invalidUpdateVersion, .featureUpdateFailed)
        return r.returns(Self.update.data("FeatureUpdateList")) { call in
            var levels = call[levels]
            levels[MetadataVersion.featureName] = levels[MetadataVersion.featureName] ?? call[release]?.level
            guard !levels.isEmpty else { throw APIError.invalid("levels or release is required", field: "body") }
            let updates = try await call.admin.describeFeatures()
                .updates(to: levels, defaults: call[release]?.impliedLevels ?? [:], call[direction])
            try await call.admin.apply(updates, call[direction], validateOnly: call[isDryRun])
            return updates
        }
    }
}
