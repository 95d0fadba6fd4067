import ApusCore
import ClusterMetadata
import Configuration
import Controller
import EventLoop
import FileSystem
import KafkaProtocol
import KafkaStoredMessages
import LogStorage
import Networking
import Quotas
import Replicas
import Telemetry

/// Creates the components of a node from its configuration.
struct NodeBuilder {
    let configuration: BrokerConfiguration
    let logs: LogSink
    let metrics: MetricRegistry
    let platform: NodePlatform

    typealias Disks = NodeDirectories

    struct Parts {
        let quorum: QuorumRuntime
        let follower: MetadataFollower
        let channel: ControllerChannel
        /// All connections to the active controller.
        var channels: [ControllerChannel] {
            [self.channel] + (self.broker.map { [$0.services.forwarding.channel] } ?? [])
        }
        let broker: BrokerRuntime?
        let metadata: PublishedMetadata
        let security: ListenerSecurity
        let controllerListeners: [Networking.Listener]
    }

    func openDirectories() throws(StartError) -> Disks {
        do throws(LogError) {
            return try NodeDirectories(self.configuration, platform: self.platform, log: self.logs.logger("storage"))
        } catch {
            throw StartError(.storage, error.message)
        }
    }

    func build(
        _ disks: Disks, ended: @escaping @Sendable (_ clean: Bool) -> Void
    ) throws(StartError) -> Parts {
        try NodeCheck.quorum(self.configuration)
        // The order of the draws determines the course of a simulation. Add new draws at the end.
        var seeds = SeededRandom(seed: self.platform.seed)
        let metadata = PublishedMetadata()
        let follower = MetadataFollower(metadata: metadata, log: self.logs.logger("quorum"))
        let security = try ListenerSecurity(
            configuration: self.configuration, log: self.logs.logger("network"), audit: self.logs.logger("authorizer"))
        let access = AccessControl(
            configuration: self.configuration, metadata: metadata, metrics: self.metrics,
            log: self.logs.logger("authorizer"), clock: self.platform.clock)
        let tokens = DelegationTokens(self.configuration, metadata: metadata, pool: self.platform.pool)
        let controllerName = self.configuration.listeners.controllerNames[0]
        let tls = try security.client(controllerName)
        let login = try security.login(to: controllerName, clock: self.platform.clock)
        var endpoints: [NodeID: OutgoingConfiguration] = [:]
        for voter in self.configuration.quorum.voters {
            var endpoint = OutgoingConfiguration(
                host: voter.endpoint.host, port: voter.endpoint.port, limits: self.configuration.network)
            endpoint.tls = tls
            endpoint.login = login
            endpoints[voter.id] = endpoint
        }
        let quorum = try QuorumRuntime(
            configuration: self.configuration, disks: disks, endpoints: endpoints, platform: self.platform,
            follower: follower, log: self.logs.logger("quorum"), seed: seeds.next())
        do throws(StartError) {
            return try self.build(
                disks, quorum, follower, endpoints: endpoints, metadata, security, access, tokens, seeds: &seeds,
                ended: ended)
        } catch {
            // The components refer to each other, so they must be released explicitly.
            follower.abandon()
            quorum.abandon()
            throw error
        }
    }

    private func build(
        _ disks: Disks, _ quorum: QuorumRuntime, _ follower: MetadataFollower,
        endpoints: [NodeID: OutgoingConfiguration], _ metadata: PublishedMetadata, _ security: ListenerSecurity,
        _ access: AccessControl, _ tokens: DelegationTokens?, seeds: inout SeededRandom,
        ended: @escaping @Sendable (_ clean: Bool) -> Void
    ) throws(StartError) -> Parts {
        let channel = ControllerChannel(
            loop: self.platform.control, network: self.platform.controlNetwork, localID: self.configuration.nodeID,
            endpoints: endpoints, log: self.logs.logger("broker"))
        let isOnlyVoter = self.configuration.quorum.voters.map(\.id) == [self.configuration.nodeID]
        let broker = try self.broker(
            disks, hasNoMetadata: isOnlyVoter && quorum.metadataLog.log.logEndOffset == 0, channel, metadata, security,
            access, tokens, seed: seeds.next(), ended: ended)
        follower.broker = broker
        let (pool, control) = (self.platform.pool, self.platform.control)
        let lookups = self.platform.dataNetwork.lookups
        follower.security = { publication in
            if security.connections.isAffected(by: publication.delta) {
                security.connections.follow(publication.image, on: control, threads: lookups)
                security.addresses.follow(publication.image)
            }
            guard security.isAffected(by: publication.delta) else { return }
            if !pool.submit({ security.take(publication.image) }) { security.refuseReload() }
        }
        var controllerListeners: [Networking.Listener] = []
        if self.configuration.roles.contains(.controller) {
            let service = self.controllerService(disks, quorum, seed: seeds.next())
            follower.controller = service
            follower.registrar = self.controllerRegistrar(channel, seed: seeds.next())
            controllerListeners = try self.controllerListeners(
                disks, quorum, service, metadata, security, access, tokens)
        }
        let parts = Parts(
            quorum: quorum, follower: follower, channel: channel, broker: broker, metadata: metadata,
            security: security, controllerListeners: controllerListeners)
        follower.channels = parts.channels
        return parts
    }

    private func broker(
        _ disks: Disks, hasNoMetadata: Bool, _ channel: ControllerChannel, _ metadata: PublishedMetadata,
        _ security: ListenerSecurity,
        _ access: AccessControl, _ tokens: DelegationTokens?, seed: UInt64,
        ended: @escaping @Sendable (_ clean: Bool) -> Void
    ) throws(StartError) -> BrokerRuntime? {
        guard self.configuration.roles.contains(.broker) else { return nil }
        let store: LogStore
        do throws(LogError) {
            store = try LogStore(
                directories: disks.logDirectories, offlinePaths: disks.offlinePaths, clusterID: disks.clusterID,
                nodeID: self.configuration.nodeID, hasNoMetadata: hasNoMetadata,
                log: self.logs.logger("storage"))
        } catch {
            throw StartError(.storage, error.message)
        }
        return try BrokerRuntime(
            BrokerParts(
                configuration: self.configuration, clusterID: disks.clusterID, platform: self.platform,
                metadata: metadata, controllerChannel: channel, forwardingChannel: channel.another(for: "forwarding"),
                security: security, access: access,
                tokens: tokens, metrics: self.metrics, logs: self.logs, seed: seed),
            store: store, ended: ended)
    }

    private func controllerService(_ disks: Disks, _ quorum: QuorumRuntime, seed: UInt64) -> ControllerService {
        ControllerService(
            configuration: self.controllerConfiguration(disks),
            rules: ConfigurationTableRules(layers: self.configuration.layers), quorum: quorum,
            probe: BrokerProbe(
                network: self.platform.controlNetwork, loop: self.platform.control,
                listener: self.configuration.listeners.interBrokerName ?? ""),
            log: self.logs.logger("controller"), seed: seed)
    }

    private func controllerRegistrar(_ channel: ControllerChannel, seed: UInt64) -> ControllerRegistrar {
        var random = SeededRandom(seed: seed)
        return ControllerRegistrar(
            registration: ControllerRegistration(of: self.configuration, incarnationID: .random(using: &random)),
            channel: channel, log: self.logs.logger("controller"))
    }

    private func controllerConfiguration(_ disks: Disks) -> ControllerConfiguration {
        let topics = self.configuration.topicCreation
        var controller = ControllerConfiguration(nodeID: self.configuration.nodeID, clusterID: disks.clusterID)
        controller.defaultPartitionCount = topics.partitionCount
        controller.defaultReplicationFactor = topics.replicationFactor
        controller.isTopicDeletionEnabled = topics.deleteEnable
        controller.minInsyncReplicas = self.configuration.topicDefaults.minInsyncReplicas
        controller.isUncleanLeaderElectionEnabled = self.configuration.topicDefaults.uncleanLeaderElectionEnable
        controller.sessionTimeout = self.configuration.liveness.sessionTimeout
        controller.leaderDiscoveryTime =
            self.configuration.quorum.fetchTimeout + self.configuration.quorum.requestTimeout
        controller.disconnectGrace = self.configuration.liveness.disconnectFencing
        controller.idleIntervalMax = self.configuration.metadataLog.idleIntervalMax ?? .zero
        controller.isLeaderBalancingEnabled = topics.autoLeaderRebalanceEnable
        controller.leaderImbalanceCheckInterval = topics.leaderImbalanceCheckInterval
        controller.uncleanElectionInterval = topics.uncleanElectionInterval
        controller.quotaWindows = .ofMutations(self.configuration.settings)
        controller.delegationTokens = DelegationTokenLimits(self.configuration.settings)
        return controller
    }

    private func controllerListeners(
        _ disks: Disks, _ quorum: QuorumRuntime, _ service: ControllerService,
        _ metadata: PublishedMetadata, _ security: ListenerSecurity, _ access: AccessControl,
        _ tokens: DelegationTokens?
    ) throws(StartError) -> [Networking.Listener] {
        let handlers = ControllerHandlers(service: service, metadata: metadata)
        let tokenHandlers = ControllerTokenHandlers(handlers: handlers, tokens: tokens)
        let forwardable = handlers.forwardable + [quorum.describeQuorum] + tokenHandlers.apis
        let envelope = EnvelopeHandler(forwardable: forwardable, access: access, metadata: metadata)
        let controllers = DescribeControllersHandler(metadata: metadata, clusterID: disks.clusterID)
        let acls = DescribeAclsHandler(metadata: metadata)
        let configs = DescribeConfigsHandler(configuration: self.configuration, metadata: metadata)
        let table = ServedAPITable(
            forwardable + handlers.internalAPIs + quorum.apis + LateLoginHandlers.apis + [
                ServedAPI(.describeConfigs, DescribeConfigsRequest.validVersions) { try configs.handle($0) },
                ServedAPI(.describeCluster, DescribeClusterRequest.validVersions) { try controllers.handle($0) },
                ServedAPI(.describeAcls, DescribeAclsRequest.validVersions) { try acls.handle($0) },
                DescribeScramCredentialsHandler(metadata: metadata).api,
                DescribeTokensHandler(metadata: metadata, tokens: tokens).api,
                // Handled by the dispatcher, which owns the table.
                ServedAPI(.apiVersions, ApiVersionsHandler.versions) { _ in },
                ServedAPI(.envelope, EnvelopeRequest.validVersions) { try envelope.handle($0) },
            ])
        let asksForLogin = self.configuration.listeners.listeners.contains {
            self.configuration.listeners.isController($0) && $0.securityProtocol.usesSASL
        }
        let credentials = ScramCredentials(
            metadata: metadata, stored: try asksForLogin ? quorum.storedCredentials() : ScramCredentials.Stored(),
            tokens: tokens)
        var listeners: [Networking.Listener] = []
        for listener in self.configuration.listeners.listeners
        where self.configuration.listeners.isController(listener) {
            let dispatcher = RequestDispatcher(
                table: table, gate: .ofControllers, access: access,
                apiVersions: ApiVersionsHandler(
                    metadata: metadata, supportedFeatures: SupportedFeatures.ranges, clusterID: disks.clusterID,
                    nodeID: self.configuration.nodeID),
                metrics: RequestMetrics(
                    registry: self.metrics, listener: listener.name, keys: table.apis.map(\.key)),
                log: self.logs.logger("network"),
                closed: ControllerConnections(service: service).closed)
            listeners.append(
                try security.listen(
                    listener, on: self.platform.controlNetwork, credentials: credentials,
                    metrics: self.metrics,
                    handler: dispatcher))
        }
        return listeners
    }
}

/// Reports closed connections to the controller.
private final class ControllerConnections: @unchecked Sendable {
    // Unchecked: the controller's listener calls this on the quorum's loop, which also runs the service; the service
    // asserts that.
    private let service: ControllerService

    init(service: ControllerService) {
        self.service = service
    }

    func closed(_ connection: Connection) {
        self.service.connectionClosed(connection)
    }
}
