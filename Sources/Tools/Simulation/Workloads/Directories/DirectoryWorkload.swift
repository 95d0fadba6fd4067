import Administration
import Assembly
import Client
package import Core
import Messages
import Metadata
import Replicas
import SimulatedStorage
import System

/// An operator who moves replicas between the log directories of their brokers, redirects and cancels the moves, and asks
/// for the directories of replicas that a broker does not have.
///
/// In the end, no future log is left, and the metadata names the directory of every replica.
package final class DirectoryWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the simulation uses it.

    package let name = "log directories"
    private let context: WorkloadContext
    private let requests: RandomRequests

    package init(_ context: WorkloadContext, pause: Interval) {
        self.context = context
        self.requests = RandomRequests(context, of: "disks", purpose: "log directories", pause: pause)
        context.watch.add(DirectoryCheck(context.cluster))
    }

    package func begin() { self.requests.begin { [weak self] in self?.act($0) } }

    package func windDown() { self.requests.windDown() }

    package var isQuiet: Bool { self.requests.isQuiet && self.unsettled == nil }

    package var unfinished: String { self.unsettled ?? "a request to move replicas has no response" }

    private var unsettled: String? {
        for node in self.context.cluster.running where node.shape.isBroker {
            let files = node.shape.logDirectories.flatMap { node.disk.files(under: $0 + "/") }
            if let path = files.first(where: { $0.split(separator: "/").contains { $0.hasSuffix("-future") } }) {
                return "node \(node.id) still has \(path)"
            }
            for partition in node.node?.replicas ?? [] {
                let named = self.context.watch.memory.metadata.partition(partition.id)?.directory(of: node.id)
                guard named == node.directoryID(ofFolder: partition.folder) else {
                    return "the metadata does not name the directory of \(partition.folder) on node \(node.id)"
                }
            }
        }
        return nil
    }

    private func act(_ admin: AdminClient) {
        let metadata = self.context.watch.memory.metadata
        // The topics of coordinators and of other workloads move too.
        let names = metadata.topicIDs.sortedKeys().flatMap { topic in
            (metadata.topic(named: topic)?.partitionIndexes.map { $0 } ?? []).map {
                TopicPartition(topic: topic, partition: $0)
            }
        }
        guard let broker = self.context.cluster.shape.brokers.randomElement(using: &self.requests.random) else {
            return
        }
        let moves = names.shuffled(using: &self.requests.random).prefix(3).map { name in
            (name: name, path: broker.logDirectories.randomElement(using: &self.requests.random) ?? "")
        }
        let completion = self.requests.start("moving \(moves.map { "\($0.name) to \($0.path)" }) on node \(broker.id)")
        admin.cluster.ask(
            AlterReplicaLogDirsRequest(moves), of: .broker(broker.id), deadline: admin.cluster.loop.now + .seconds(1)
        ) { result in
            switch result {
            case .success(let response): completion(response.results.first?.partitions.first?.errorCode ?? .noError)
            case .failure: completion(.networkException)
            }
        }
    }
}
