package import Core

/// What the random operator of a scenario may do. Every change is one that the manual allows while clients work. One
/// that holds clients or the cluster back has a command that undoes it, also if the change has failed.
package struct OperatorCommands: Sendable {
    /// Arguments of `apus`, separated by spaces.
    package struct Change: Equatable, Sendable {
        package var command: String
        /// Nil if there is nothing to undo.
        package var undo: String?

        init(_ command: String, undo: String? = nil) {
            self.command = command
            self.undo = undo
        }
    }

    private let scenario: Scenario

    private static let ownTopic = "passing"

    package init(_ scenario: Scenario) { self.scenario = scenario }

    /// Whether a topic or zone of this name would be taken for an option, or for the operator's own topic.
    static func refuses(_ name: String) -> Bool { name.hasPrefix("-") || name == Self.ownTopic }

    /// One change of each kind, with random arguments. A kind always has the same index.
    package func changes(using random: inout SeededRandom) -> [Change] {
        self.placements(&random) + self.topicChanges(&random) + self.limits + self.accessChanges + self.mirrorChanges
    }

    private func placements(_ random: inout SeededRandom) -> [Change] {
        let cluster = self.scenario.cluster
        var changes = [
            Change("leaders elect"),
            Change("balancer set --mode continuous", undo: "configs delete --broker-defaults apus.balancer.mode"),
        ]
        if cluster.zones.count > 1, let zone = cluster.brokers.randomElement(using: &random)?.zone {
            changes.append(Change("zones drain \(zone) --no-wait", undo: "zones restore \(zone)"))
        }
        // Without such a broker, all zones and enough brokers remain.
        let replicas = max(3, self.scenario.topics.map(\.replicationFactor).max() ?? 0)
        let dispensable = cluster.brokers.filter { broker in cluster.brokers.count { $0.zone == broker.zone } > 1 }
        guard cluster.brokers.count > replicas, let broker = dispensable.randomElement(using: &random)?.id,
            let topic = self.scenario.topics.randomElement(using: &random)?.name
        else { return changes }
        let others = cluster.brokers.filter { $0.id != broker }.map { "\($0.id)" }.joined(separator: ",")
        return changes + [
            Change("brokers decommission \(broker) --no-wait", undo: "brokers recommission \(broker)"),
            Change("reassign execute --additional --topic \(topic) --broker-list \(others)"),
        ]
    }

    private func topicChanges(_ random: inout SeededRandom) -> [Change] {
        let cluster = self.scenario.cluster
        let storage = cluster.hasStore ? ClusterPlan.Storage.allCases.randomElement(using: &random) : nil
        let configs = (storage?.topicSettings ?? []).map { " --config \($0.name)=\($0.value)" }.joined()
        var changes = [
            Change(
                "topics create --topic \(Self.ownTopic) --partitions 3 --if-not-exists" + configs,
                undo: "topics delete --topic \(Self.ownTopic) --if-exists")
        ]
        let local = self.scenario.topics.filter { $0.storage ?? cluster.storage == .local && !$0.isMirrored }
        if cluster.hasStore, let topic = local.randomElement(using: &random)?.name {
            changes.append(
                Change(
                    "configs set --topic \(topic) remote.storage.enable=true segment.ms=500",
                    undo: "configs set --topic \(topic) remote.storage.enable=false remote.log.delete.on.disable=true"))
        }
        return changes
    }

    /// A ceiling below the rate of the producers, and a quota above it.
    private var limits: [Change] {
        let producers = self.scenario.workload.producers
        let rate = producers.rate * producers.recordSize
        return [
            Change(
                "throughput set --produce-ceiling \(max(1, rate / 2))", undo: "throughput set --unset produce-ceiling"),
            Change(
                "quotas set --client chaos consumer_byte_rate=\(4 * rate)",
                undo: "quotas remove --client chaos consumer_byte_rate"),
        ]
    }

    private var accessChanges: [Change] {
        guard self.scenario.cluster.isSecured else { return [] }
        let entry = "--allow-principal User:guest --producer --topic \(Self.ownTopic)"
        return [
            // Its ACLs may exist already.
            Change("users set guest --password guest-password --inherit", undo: "users delete guest --if-exists"),
            Change("acls add \(entry)", undo: "acls remove \(entry)"),
        ]
    }

    private var mirrorChanges: [Change] {
        self.scenario.topics.filter(\.isMirrored).flatMap { topic in
            [
                Change("mirror pause \(topic.name)", undo: "mirror resume \(topic.name)"),
                Change("mirror alter \(topic.name) --throttle 10kB", undo: "mirror alter \(topic.name) --no-throttle"),
            ]
        }
    }
}
