import Administration
import Client
package import Core
import Metadata
import System

/// An operator who decommissions and recommissions one broker at a time, and changes the mode of the balancer. It is
/// quiet when the balancer has done what the last settings ask for.
package final class BalancingWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    package let name = "balancing"
    private let context: WorkloadContext
    private let requests: RandomRequests

    static let modeKey = "apus.balancer.mode"
    static let modes = ["off", "membership", "continuous", "continuous"]

    package init(_ context: WorkloadContext, pause: Interval) {
        self.context = context
        self.requests = RandomRequests(context, of: "operator", purpose: "balancing", pause: pause)
        context.watch.add(BalancingCheck())
    }

    package func begin() { self.requests.begin { [weak self] in self?.act($0) } }

    package func windDown() { self.requests.windDown() }

    package var isQuiet: Bool { self.requests.isQuiet && self.complaint == nil }

    package var unfinished: String { self.complaint ?? "requests for the balancer are in flight" }

    private func act(_ admin: AdminClient) {
        guard let broker = self.context.cluster.shape.brokers.randomElement(using: &self.requests.random),
            let mode = Self.modes.randomElement(using: &self.requests.random)
        else { return }
        let key = BrokerListConfig.decommissioned.rawValue
        let change =
            switch Int.random(in: 0..<4, using: &self.requests.random) {
            case 0, 1: SettingChange(.set, key, "\(broker.id)")
            case 2: SettingChange(.delete, key, nil)
            default: SettingChange(.set, Self.modeKey, mode)
            }
        admin.change(change, of: .allBrokers, self.requests.start("\(change.name)=\(change.value ?? "")"))
    }

    /// What the balancer still has to do; nil if nothing. It is independent of the planner.
    private var complaint: String? {
        let (image, cluster) = (self.context.watch.memory.metadata, self.context.cluster)
        let mode = image.configurations[.defaultBroker]?[Self.modeKey] ?? cluster.shape.properties[Self.modeKey]
        let decommissioned = image.brokers(in: .decommissioned)
        let members = cluster.shape.brokers.filter { !decommissioned.contains($0.id) }
        let living = members.filter { cluster.node($0.id).isRunning }
        let registered = members.filter { image.brokers[$0.id] != nil }
        let isOutage =
            (registered.count - living.count) * 3 > registered.count
            || Set(registered.map(\.zone)) != Set(living.map(\.zone))
        // Otherwise replicas may have to wait for a broker that stays down.
        guard living.count == members.count || (mode != "off" && !isOutage) else { return nil }
        let isWhole = cluster.shape.brokers.allSatisfy { cluster.node($0.id).isRunning }
        for id in image.topics.sortedKeys() {
            guard let topic = image.topics[id], topic.partitions.allSatisfy(\.hasLeader) else { continue }
            for (index, state) in topic.partitions.enumerated() {
                let name = "\(topic.name)-\(index) with replicas \(state.replicas)"
                if state.replicas.count - state.addingReplicas.count > living.count { continue }
                if state.isMoveInterrupted(absent: state.replicas.filter { !cluster.node($0).isRunning }) { continue }
                if state.isReassigning { return "\(name) is still being reassigned" }
                if let left = state.replicas.first(where: { replica in !living.contains { $0.id == replica } }) {
                    return "\(name) is still on broker \(left), which is decommissioned or dead"
                }
                guard mode == "continuous", isWhole else { continue }
                if state.leader != image.preferredLeader(of: state, topic: topic.name) {
                    return "\(name) is led by \(state.leader), not by its preferred leader"
                }
            }
            // The controller places cloud partitions, also by their zone preference.
            guard !image.isCloudTopic(topic.name) else { continue }
            if mode == "continuous", isWhole, let complaint = Self.unevenness(of: topic, on: living) {
                return complaint
            }
        }
        return nil
    }

    private static func unevenness(of topic: TopicImage, on brokers: [NodeShape]) -> String? {
        let zones = Set(brokers.map(\.zone)).sorted()
        for state in topic.partitions {
            let used = Set(brokers.filter { state.replicas.contains($0.id) }.map(\.zone))
            if used.count < min(zones.count, state.replicas.count) {
                return "a partition of \(topic.name) has its replicas \(state.replicas) in too few zones"
            }
        }
        for zone in zones {
            let counts = brokers.filter { $0.zone == zone }
                .map { broker in topic.partitions.count { $0.replicas.contains(broker.id) } }
            if (counts.max() ?? 0) > (counts.min() ?? 0) + 1 {
                return "the brokers of \(zone) have \(counts) replicas of \(topic.name)"
            }
        }
        return nil
    }
}

/// Moves keep the replication factor, and new partitions avoid decommissioned brokers.
final class BalancingCheck: Check {
    private var replicationFactors: [TopicIDPartition: Int] = [:]

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        guard case .partition(let id, let state) = observation else { return }
        let factor = state.replicas.count - state.addingReplicas.count
        if let known = self.replicationFactors[id] {
            guard factor != known || state.addingReplicas.count != state.removingReplicas.count else { return }
            throw Violation(
                .safeMoves,
                "\(memory.name(id)) had \(known) replicas, and now has \(state.replicas), adding "
                    + "\(state.addingReplicas) and removing \(state.removingReplicas)")
        }
        self.replicationFactors[id] = factor
        // A cloud partition goes to a decommissioned broker if no other one is active.
        if state.partitionEpoch == 0, !memory.isCloud(id),
            !memory.metadata.brokers(in: .decommissioned).isDisjoint(with: state.replicas)
        {
            throw Violation(.safeMoves, "\(memory.name(id)) was placed on \(state.replicas); one is decommissioned")
        }
    }
}
