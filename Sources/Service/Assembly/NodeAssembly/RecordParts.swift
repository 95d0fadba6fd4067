import Broker
import Configuration
import Core
import Log
import Networking
import Replicas
import Serving
import System

/// Creates the parts of a broker through which records pass. Only this module sees them together.
struct RecordParts: Sendable {
    let node: SharedParts
    let loops: ServingLoops
    let threads: RequestThreads
    let replication: ReplicaServices
    /// The work with the object store; nil without `apus.cloud.store`.
    let tier: RemoteTier?
    /// Reads from the object store for consumers.
    let coldReads: ColdReads?
    let meters: TrafficMeters
    let steering: ClientSteering
    let source: FetchSource

    init(_ node: SharedParts, channel: ControllerChannel, random: inout SeededRandom) {
        let configuration = node.configuration
        let platform = node.platform
        let loops = ServingLoops(
            group: platform.dataNetwork.loops, largeRequests: platform.largeRequests,
            fetchSessionsMax: configuration.network.fetchSessionSlots, linger: configuration.replication.linger,
            seed: random.next())
        let storageWork = Self.storageWork(
            on: platform, for: configuration, log: node.logs.logger("storage"))
        self.threads = RequestThreads(storage: storageWork, computing: platform.computing, clock: platform.clock)
        let replication = ReplicaServices(
            configuration: configuration, controller: channel, dataLoops: loops.loops.map(\.loop),
            delayedRequests: loops, storageWork: storageWork, log: node.logs.logger("replica"), clock: platform.clock,
            seed: random.next())
        let tier = platform.objectStore.map { store in
            RemoteTier(
                store: store, loop: loops.loops[loops.loops.count - 1].loop, clusterID: node.clusterID,
                services: replication)
        }
        if let tier, let cloud = configuration.cloud {
            self.coldReads = ColdReads(cloud, store: tier.store, loop: tier.loop, services: replication, tier: tier)
        } else {
            self.coldReads = nil
        }
        self.node = node
        self.loops = loops
        self.replication = replication
        self.tier = tier
        self.meters = TrafficMeters(loopCount: loops.all.count)
        self.steering = ClientSteering(metadata: node.metadata)
        self.source = FetchSource(
            replication: replication, metadata: node.metadata, loops: loops, coldReads: self.coldReads,
            steering: self.steering, meters: self.meters)
    }

    /// The components that serve producers, consumers and followers.
    func handlers(
        store: LogStore, mover: ReplicaMover, schemas: SchemaGate, transactions: TransactionGate,
        topicCreation: AutoTopicCreation
    ) -> [any NodeComponent] {
        [
            ProduceHandler(
                replication: self.replication, metadata: self.node.metadata, loops: self.loops, threads: self.threads,
                steering: self.steering, schemas: schemas, transactions: transactions, meters: self.meters,
                coldReads: self.coldReads),
            BrokerAPIs.ofLogs(source: self.source, store: store, mover: mover, tier: self.tier, threads: self.threads),
            BrokerAPIs.ofMetadata(
                self.node.metadata, clusterID: self.node.clusterID, replication: self.replication,
                steering: self.steering, topicCreation: topicCreation),
        ]
    }

    private static func storageWork(on platform: NodePlatform, for configuration: BrokerConfiguration, log: Logger)
        -> StorageWork
    {
        let diskCount = configuration.log.directories.count
        let memoryBytes = configuration.memory[.unwrittenRecords] / diskCount
        let clock = platform.clock
        let pools =
            platform.diskPools ?? (0..<diskCount).map { _ in DiskPools(host: clock.host, shared: platform.pool) }
        let disks = pools.map {
            Disk(pools: $0, memoryBytes: memoryBytes, clock: clock, dataLoops: platform.dataNetwork.loops.loops)
        }
        return StorageWork(pool: platform.pool, disks: disks, log: log, clock: clock)
    }
}
