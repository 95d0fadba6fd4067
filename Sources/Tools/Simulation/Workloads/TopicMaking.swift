import Client
import Core
import System

/// Creates the topics one after the other, and retries until they exist.
final class TopicMaking: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let client: SimulatedClient
    private(set) var left: [WorkloadTopic]
    private var cluster: ClusterClient?

    init(_ client: SimulatedClient, topics: [WorkloadTopic]) {
        self.client = client
        self.left = topics
    }

    func begin() {
        self.client.run {
            self.cluster = self.client.makeCluster()
            self.next()
        }
    }

    private func next() {
        guard let topic = self.left.first, let cluster = self.cluster else { return }
        AdminClient(cluster: cluster).create(topic) { code in
            if code == .noError || code == .topicAlreadyExists {
                self.left.removeFirst()
                self.next()
            } else {
                _ = self.client.loop.schedule(after: .milliseconds(50)) { self.next() }
            }
        }
    }
}
