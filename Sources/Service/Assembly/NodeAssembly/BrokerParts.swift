package import Broker
import Configuration
import ControllerNode
import Core
import Log
import Metadata
import Networking
import Replicas
import Serving
import System
package import TableService

/// Creates the components of the broker role.
package struct BrokerParts: Sendable {
    let runtime: BrokerRuntime
    package let coordinators: BrokerCoordinators
    let records: RecordParts
    let schemaGate: SchemaGate
    let topicCreation: AutoTopicCreation
    let shares: ShareLeader
    let store: LogStore
    let disks: DiskWatch
    let incarnationID: KafkaUUID
    /// The components in the order of their start.
    let components: [any NodeComponent]
    let listeners: NodeListeners
    let throttle: ClientThrottle
    let calls: NodeCalls
    let peers: PeerAccess
    let reporter: BrokerReporter
    let reports: ReportKeeper
    let recoveries: RecoveryCaller
    /// Nil without an object store.
    let storeMonitor: StoreMonitor?
    /// Nil without an object store.
    package let tables: TableService?

    init(
        _ node: SharedParts, store: LogStore, quorum: QuorumRuntime, channel: ControllerChannel,
        controllers: PeerAccess, seed: UInt64, ended: @escaping @Sendable (_ clean: Bool) -> Void
    ) throws(StartError) {
        let (configuration, platform, metadata, logs) = (node.configuration, node.platform, node.metadata, node.logs)
        var random = SeededRandom(seed: seed)
        let incarnationID = KafkaUUID.random(using: &random)
        let access = try Self.accessToBrokers(of: node)
        let records = RecordParts(node, channel: channel, random: &random)
        let (replication, threads) = (records.replication, records.threads)
        let producerIDs = ProducerIDBlocks(
            controller: channel, brokerID: configuration.nodeID, brokerEpoch: replication.brokerEpoch)
        // A second connection to the controller, for the requests of clients.
        let forwarding = ForwardingQueue(channel: channel.another(for: "forwarding"))
        let forwarded = ForwardedHandler(
            queue: forwarding, metadata: metadata, requestBytesMax: configuration.network.requestBytesMax)
        self.topicCreation = AutoTopicCreation(queue: forwarding, configuration: configuration, metadata: metadata)
        (self.store, self.incarnationID, self.peers) = (store, incarnationID, access)
        self.calls = NodeCalls(
            localID: configuration.nodeID, metadata: metadata, brokers: access, controllers: controllers)
        self.records = records
        self.coordinators = BrokerCoordinators(
            CoordinatorServices(
                configuration: configuration, metadata: metadata, loops: records.loops,
                storageWork: replication.storageWork, log: replication.log, clock: platform.clock, controller: channel,
                access: access),
            replicas: LocalReplicas(replicas: replication.replicas, metadata: metadata), producerIDs: producerIDs,
            topicCreation: self.topicCreation, threads: threads, access: access, calls: self.calls,
            storage: platform.storage, seeds: replication.seeds, log: logs.logger("groups"), metrics: node.metrics)
        self.schemaGate = SchemaGate(
            registry: self.coordinators.schemas, access: node.access, threads: threads, memory: configuration.memory)
        self.shares = ShareLeader(
            source: records.source, coordinators: self.coordinators.shareState, calls: self.calls,
            access: access, topicCreation: self.topicCreation, log: logs.logger("groups"), registry: node.metrics)
        self.runtime = BrokerRuntime(
            replication: replication, metadata: metadata, clusterID: node.clusterID, tier: records.tier, store: store,
            platform: platform, access: access, calls: self.calls, observers: self.coordinators.observers,
            components: node.components, incarnationID: incarnationID, log: logs.logger("broker"), seed: random.next(),
            isMetadataHung: { quorum.isHung }, ended: ended)
        self.throttle = ClientThrottle(windows: .ofClients(configuration.settings))
        self.listeners = NodeListeners(.broker, of: node)
        self.reporter = BrokerReporter(
            replication: replication, metadata: metadata, traffic: records.meters.traffic,
            coordinators: self.coordinators, shares: self.shares, platform: platform, calls: self.calls
        ) { [listeners] in listeners.requestMetrics }
        self.reports = ReportKeeper(metadata: metadata, calls: self.calls, loop: platform.largeRequests)
        self.recoveries = RecoveryCaller(calls: self.calls)
        self.storeMonitor = StoreMonitor(records.tier, coldReads: records.coldReads, metrics: node.metrics)
        self.disks = Self.diskWatch(node, replication, store)
        self.tables = Self.tableService(records, self.coordinators, self.calls, self.topicCreation, seed: seed)
        var components: [any NodeComponent] = [
            Self.queueRetention(records, self.calls), ControllerLink(forwarding.channel), forwarding, producerIDs,
            records.source, self.runtime, records.loops, self.throttle, self.coordinators, self.coordinators.schemas,
            self.shares, self.calls, self.reporter, self.reports, self.recoveries,
            BrokerAPIs.ofProducerIDs(producerIDs, transactions: self.coordinators.transactions),
            BrokerAPIs.ofAdministration(
                configuration: configuration, metadata: metadata, forwarded: forwarded, loggers: node.loggers,
                configs: node.configChanges, threads: threads),
            ServedAPIs.credentials(metadata: metadata, tokens: node.tokens, forwarded: forwarded, threads: threads),
        ]
        components += records.handlers(
            store: store, mover: self.runtime.assigner.mover, schemas: self.schemaGate,
            transactions: self.coordinators.transactions.gate, topicCreation: self.topicCreation)
        components += Self.ofUpkeep(node, records, store, access)
        components += Self.ofStore(self.storeMonitor, records.tier, self.coordinators, self.reporter)
        components += Self.ofTables(self.tables, records, self.coordinators.schemas, self.schemaGate, seed: seed)
        components += Self.statementSenders(replication, store, self.calls, on: platform.largeRequests)
        components += Self.ofFailover(node, records, store, self.disks, access, self.calls, channel, quorum)
        self.components = components + [Self.telemetry(node, threads, self.calls, seed: random.next()), self.listeners]
    }

    /// It comes before the runtime, so that a replica waits for share groups as soon as it is open.
    private static func queueRetention(_ records: RecordParts, _ calls: NodeCalls) -> any NodeComponent {
        QueueRetention(
            replication: records.replication, metadata: records.node.metadata, calls: calls,
            loop: records.node.platform.largeRequests)
    }

    private static func tableService(
        _ records: RecordParts, _ coordinators: BrokerCoordinators, _ calls: NodeCalls, _ creation: AutoTopicCreation,
        seed: UInt64
    ) -> TableService? {
        guard let tier = records.tier else { return nil }
        return TableService(
            tier: tier, coordinators: coordinators, metadata: records.node.metadata, calls: calls, creation: creation,
            pool: records.node.platform.tableCommits, memoryBytes: records.node.configuration.memory[.tableFiles],
            seed: seed ^ 0x7461_626c_6573)
    }

    private static func ofTables(
        _ tables: TableService?, _ records: RecordParts, _ registry: RegistryService, _ gate: SchemaGate, seed: UInt64
    ) -> [any NodeComponent] {
        guard let tables, let tier = records.tier, let coldReads = records.coldReads else { return [] }
        let node = records.node
        let writer = TableWriter(
            tables, tier: tier, coldReads: coldReads, registry: registry, catalog: gate.catalog, access: node.access,
            platform: node.platform, metrics: node.metrics, seed: seed ^ 0x7772_6974_6572)
        return [tables, writer]
    }

    private static func ofUpkeep(
        _ node: SharedParts, _ records: RecordParts, _ store: LogStore, _ peers: PeerAccess
    ) -> [any NodeComponent] {
        [
            BrokerMetrics(
                registry: node.metrics, replication: records.replication, metadata: node.metadata,
                traffic: records.meters.traffic, store: store),
            ZoneRiskMonitor(
                configuration: node.configuration, metadata: node.metadata, storage: node.platform.storage,
                log: node.logs.logger("zones")),
            BalancerDriver(
                configuration: node.configuration, loop: node.platform.largeRequests, access: peers,
                log: node.logs.logger("balancer"), metrics: node.metrics),
        ]
    }

    private static func telemetry(
        _ node: SharedParts, _ threads: RequestThreads, _ calls: NodeCalls, seed: UInt64
    ) -> any NodeComponent {
        TelemetryReceiver(
            TelemetryConfiguration(node.configuration.settings), platform: node.platform, threads: threads,
            calls: calls, metrics: node.metrics, log: node.logs.logger("broker"), seed: seed)
    }

    private static func diskWatch(_ node: SharedParts, _ replication: ReplicaServices, _ store: LogStore) -> DiskWatch {
        DiskWatch(
            store: store, disks: replication.storageWork.disks, control: node.platform.control, metrics: node.metrics,
            log: node.logs.logger("storage"))
    }

    private static func ofFailover(
        _ node: SharedParts, _ records: RecordParts, _ store: LogStore, _ disks: DiskWatch, _ peers: PeerAccess,
        _ calls: NodeCalls, _ controller: ControllerChannel, _ quorum: QuorumRuntime
    ) -> [any NodeComponent] {
        let channel = controller.another(for: "liveness")
        return [
            disks, ControllerLink(channel),
            ClientNudger(
                configuration: node.configuration, metadata: node.metadata, steering: records.steering,
                storage: node.platform.storage),
            LivenessReporter(
                replication: records.replication, steering: records.steering, store: store, disks: disks,
                platform: node.platform, peers: peers, calls: calls, metadata: node.metadata, controller: channel,
                log: node.logs.logger("broker"), onBeat: quorum.noteBrokerBeat),
        ]
    }

    private static func accessToBrokers(of node: SharedParts) throws(StartError) -> PeerAccess {
        let listener = node.configuration.listeners.interBrokerName ?? ""
        return PeerAccess(
            network: node.platform.dataNetwork, listener: listener, tls: try node.security.client(listener),
            login: try node.security.login(to: listener, clock: node.platform.clock))
    }

    private static func statementSenders(
        _ replication: ReplicaServices, _ store: LogStore, _ calls: NodeCalls, on loop: EventLoop
    )
        -> [any NodeComponent]
    {
        [StatementQueue.Subject.logs, .returns].map {
            StatementSender($0, replication: replication, store: store, calls: calls, loop: loop)
        }
    }

    /// The components for the object store; none without one.
    private static func ofStore(
        _ monitor: StoreMonitor?, _ tier: RemoteTier?, _ coordinators: BrokerCoordinators,
        _ reporter: BrokerReporter
    ) -> [any NodeComponent] {
        guard let monitor, let tier else { return [] }
        reporter.add { monitor.figures }
        return [monitor] + (BackupWriter(tier, coordinators: coordinators).map { [$0] } ?? [])
    }
}
