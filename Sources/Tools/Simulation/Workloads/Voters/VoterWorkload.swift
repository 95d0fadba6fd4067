import Assembly
import ControllerNode
import Core
import Raft

/// An operator who upgrades a static quorum, adds and removes voters, and replaces their metadata disks.
///
/// Requests overlap, some have wrong arguments, and some would leave no live majority. The leader must refuse those, or the cluster does not
/// recover.
package final class VoterWorkload: Workload {
    package let name = "voters"
    private let context: WorkloadContext
    private let requests: RandomRequests
    private var isWinding = false

    package init(_ context: WorkloadContext, plan: VoterPlan) {
        self.context = context
        self.requests = RandomRequests(context, of: "quorum-operator", purpose: "voters", pause: plan.pause)
        context.watch.add(VoterCheck())
        context.watch.add(NewVoterCheck(context.cluster))
    }

    private var changes: VoterRequests { VoterRequests(cluster: self.context.cluster, requests: self.requests) }

    package func begin() { self.requests.begin { [weak self] in self?.act($0) } }

    package func windDown() {
        self.isWinding = true
        self.requests.windDown()
    }

    package var isQuiet: Bool { self.requests.isQuiet }

    private func act(_ admin: AdminClient) {
        let running = self.context.cluster.running.filter(\.shape.isController)
        // The operator asks any controller for the voters, so its knowledge may be out of date.
        guard let node = running.randomElement(using: &self.requests.random), let own = node.node?.quorum,
            let seen = running.randomElement(using: &self.requests.random)?.node?.quorum
        else { return }
        if seen.voterSets.isEmpty { return self.changes.upgrade(admin) }
        if Int.random(in: 0..<8, using: &self.requests.random) == 0 {
            // A node cannot be killed within an iteration of a loop.
            self.context.world.schedule(after: .zero, .fault, label: "the disk of a voter may fail") { [weak self] in
                self?.replaceDisk(of: node)
            }
        } else if Int.random(in: 0..<12, using: &self.requests.random) == 0 {
            self.changes.addWrongly(admin)
        } else if let listed = seen.voters[node.id] {
            // Small quorums would be too frequent if every voter were removed as soon as it is drawn.
            if listed.key != own.replica || Bool.random(using: &self.requests.random) {
                self.changes.remove(listed.key, admin)
            }
        } else {
            self.changes.add(own.replica, admin)
        }
    }

    /// A quorum survives the loss of a disk only if it has at least three voters with disks, and all agree on them.
    /// `isQuiet` is not enough: the leader continues a removal whose request has lost its connection.
    private func replaceDisk(of node: SimulatedNode) {
        let controllers = self.context.cluster.nodes.filter(\.shape.isController)
        let states = controllers.compactMap { $0.host?.isHalted == false ? $0.node?.quorum : nil }
        guard !self.isWinding, self.requests.isQuiet, node.shape.hasMetadataDirectory,
            states.count == controllers.count, let voters = states.first?.voters, voters.voters.count >= 3,
            voters.voters.allSatisfy(states.map(\.replica).contains),
            states.allSatisfy({ $0.voters == voters && $0.areVotersCommitted && !$0.isChangingVoters })
        else { return }
        node.kill()
        // With the static voters in its configuration, an empty node would take part in their elections.
        node.overrides.merge(self.context.cluster.bootstrapProperties) { $1 }
        node.replaceMetadataDisk()
    }
}
