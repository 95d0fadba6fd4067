import Administration
import Client
package import Core
import System

/// An operator who moves replicas to other brokers, and sometimes cancels it.
package final class ReassignmentWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the simulation uses it.

    package let name = "reassignments"
    private let context: WorkloadContext
    private let requests: RandomRequests
    private let brokers: [NodeID]

    package init(_ context: WorkloadContext, pause: Interval) {
        self.context = context
        self.brokers = context.cluster.shape.brokers.map(\.id)
        self.requests = RandomRequests(context, of: "operator", purpose: "reassignments", pause: pause)
    }

    package func begin() { self.requests.begin { [weak self] in self?.act($0) } }

    package func windDown() { self.requests.windDown() }

    package var isQuiet: Bool { self.requests.isQuiet }

    private func act(_ admin: AdminClient) {
        guard let topic = self.context.topics.randomElement(using: &self.requests.random),
            let partition = topic.partitions.randomElement(using: &self.requests.random)
        else { return }
        // The replication factor stays, so that the fault model still knows how many copies may be lost.
        let replicas = Array(
            self.brokers.shuffled(using: &self.requests.random).prefix(topic.isCloud ? 1 : Int(topic.replicationFactor))
        )
        if Int.random(in: 0..<5, using: &self.requests.random) == 0 {
            admin.reassign(partition, to: nil, self.requests.start("cancelling the reassignment of \(partition)"))
        } else {
            admin.reassign(partition, to: replicas, self.requests.start("moving \(partition) to \(replicas)"))
        }
    }
}
