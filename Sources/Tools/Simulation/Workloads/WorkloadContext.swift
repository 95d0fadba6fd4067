package import Chaos
package import Core
import Metadata

/// Shared by the workloads of a simulation: the cluster, the topics, the clients' machines and the history.
package final class WorkloadContext {
    package unowned let world: World
    package let cluster: SimulatedCluster
    package let watch: ClusterWatch
    package private(set) var history = ClientHistory()
    package var topics: [WorkloadTopic]
    /// The partitions that may have been added to these topics.
    var addedPartitions: Set<TopicPartition> = []
    /// Topics whose deletion was requested. Their remaining records are not checked.
    package private(set) var doomed: Set<String> = []
    package private(set) var clients: [SimulatedClient] = []
    /// The number of batches that consumers have fetched from followers.
    package private(set) var nearbyReads = 0
    let lostBatches: LostBatches
    /// The other clusters of the world. They are observed and ended with this one.
    var standbys: [(name: String, watch: ClusterWatch)] = []
    private let random: RandomTree
    private var generator: SeededRandom
    private var processCount: Int32 = 0
    private var valueCount: Int64 = 0

    package init(_ cluster: SimulatedCluster, watch: ClusterWatch, topics: [WorkloadTopic]) {
        self.world = cluster.world
        self.cluster = cluster
        self.watch = watch
        self.topics = topics
        self.random = cluster.world.random.branch("stage")
        self.generator = self.random.generator
        self.lostBatches = LostBatches(watch)
        watch.add(self.lostBatches)
    }

    /// A random number generator for one purpose.
    package func random(_ purpose: String, _ index: Int = 0) -> SeededRandom {
        self.random.branch(purpose, UInt64(index)).generator
    }

    /// Creates a client on a new machine in one of the cluster's zones.
    package func makeClient(_ purpose: String) -> SimulatedClient {
        let zones = self.cluster.shape.zones
        let zone = zones[Int(self.generator.next() % UInt64(zones.count))]
        let machine = self.world.network.addMachine("client-\(self.clients.count + 1)-\(purpose)", zone: zone)
        let client = SimulatedClient(context: self, machine: machine)
        self.clients.append(client)
        return client
    }

    package func makeProcess() -> ProcessID {
        self.processCount += 1
        return ProcessID(self.processCount)
    }

    package func makeValue() -> WrittenValue {
        self.valueCount += 1
        return WrittenValue(self.valueCount)
    }

    package func record(
        _ process: ProcessID, from began: Instant, to ended: Instant? = nil, _ outcome: OperationOutcome,
        _ action: ClientAction
    ) {
        self.history.append(
            ClientOperation(
                process: process, began: began, ended: ended ?? self.world.now, outcome: outcome, action: action))
    }

    /// Tells the history which offsets of a partition are given up.
    func noteLoss(of offsets: Range<Offset>, in id: TopicIDPartition) {
        guard let name = self.watch.memory.topicNames[id.topicID] else { return }
        self.history.noteLoss(of: offsets, in: TopicPartition(topic: name, partition: id.partition))
    }

    /// Inspects the other clusters after an event, and reports their violations.
    func lookAtStandbys() {
        for (name, watch) in self.standbys {
            watch.lookAfterEvent()
            guard let violation = watch.violation else { continue }
            self.watch.report(Violation(violation.invariant, "in the \(name), \(violation.detail)"))
        }
    }

    func noteNearbyRead() { self.nearbyReads += 1 }

    package func doom(_ topic: String) { self.doomed.insert(topic) }

    /// The topic with this name, with its current number of partitions.
    package func topic(_ name: String) -> WorkloadTopic? { self.topics.first { $0.name == name } }

    /// Ends all clients.
    package func close() {
        for client in self.clients { client.end() }
    }
}
