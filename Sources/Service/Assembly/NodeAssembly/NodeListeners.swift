import Broker
import Configuration
import Controller
import ControllerNode
import Coordination
import Core
import Messages
import Metadata
import Networking
import Serving
import Synchronization
import System

/// The listeners of one role of a node.
///
/// Those of the broker start when it serves. Those of the controller start with the node, or with its first metadata if
/// `early.start.listeners` omits them.
final class NodeListeners: NodeComponent {
    private let node: SharedParts
    private let place: APIPlace
    private let network: Network
    private let metrics = Mutex<[RequestMetrics]>([])
    private let bound = Mutex<[(name: String, listener: Networking.Listener)]>([])

    /// - Parameter place: `.broker` or `.controller`.
    init(_ place: APIPlace, of node: SharedParts) {
        self.node = node
        self.place = place
        self.network = place == .broker ? node.platform.dataNetwork : node.platform.controlNetwork
    }

    var endpoints: [ListenerEndpoint] {
        let plan = self.node.configuration.listeners
        return plan.listeners.filter { plan.isController($0) == (self.place == .controller) }
    }

    /// The request metrics of each listener of the broker role.
    var requestMetrics: [RequestMetrics] { self.metrics.withLock { $0 } }

    /// Binds the listeners of the broker role. They serve the APIs of all components.
    func bind(throttle: ClientThrottle) throws(StartError) {
        let node = self.node
        try self.bind(credentials: ScramCredentials(metadata: node.metadata, tokens: node.tokens)) { name in
            let isForNodes = name == node.configuration.listeners.interBrokerName
            let hasRegistry = node.configuration.settings.boolean("apus.schema.registry.enable")
            let takesCalls =
                isForNodes || node.configuration.inspection.isEnabled || hasRegistry
                || node.configuration.mirrorDirectory != nil
            let apis = node.components.apis(at: .broker).map { takesCalls ? $0 : $0.withEssentialCallsOnly }
            // The dispatcher opens envelopes.
            let table = Self.table(apis + (isForNodes ? [ServedAPI(.envelope, 0...0) { _ in }] : []))
            let metrics = RequestMetrics(registry: node.metrics, listener: name, keys: table.apis.map(\.key))
            self.metrics.withLock { $0.append(metrics) }
            return RequestDispatcher(
                table: table, gate: .ofBrokers, access: node.access, apiVersions: self.apiVersions,
                envelopes: EnvelopeOpener(apis: apis, access: node.access, addresses: node.security.addresses),
                throttle: throttle, largeRequests: node.platform.largeRequests,
                metrics: metrics,
                log: node.logs.logger("network"))
        }
    }

    /// Binds the listeners of the controller role. They serve the APIs of all components.
    func bind(_ controller: ControllerRuntime, quorum: QuorumRuntime) throws(StartError) {
        let node = self.node
        let forwardable = node.components.apis(at: .forwarded)
        let envelope = EnvelopeHandler(forwardable: forwardable, access: node.access, metadata: node.metadata)
        let table = Self.table(
            forwardable.map(node.loggers.added) + node.components.apis(at: .controller) + [
                ServedAPI(.envelope, EnvelopeRequest.validVersions) { try envelope.handle($0) }
            ])
        let asksForLogin = self.endpoints.contains(where: \.securityProtocol.usesSASL)
        let credentials = ScramCredentials(
            metadata: node.metadata, stored: try asksForLogin ? quorum.storedCredentials() : ScramCredentials.Stored(),
            tokens: node.tokens)
        try self.bind(credentials: credentials) { name in
            RequestDispatcher(
                table: table, gate: .ofControllers, access: node.access, apiVersions: self.apiVersions,
                metrics: RequestMetrics(registry: node.metrics, listener: name, keys: table.apis.map(\.key)),
                log: node.logs.logger("network"), closed: { controller.connectionClosed($0) })
        }
    }

    private func bind(
        credentials: ScramCredentials, dispatcher: (_ listener: String) -> RequestDispatcher
    ) throws(StartError) {
        for endpoint in self.endpoints {
            let listener = try self.node.security.listen(
                endpoint, on: self.network, credentials: credentials, metrics: self.node.metrics,
                handler: dispatcher(endpoint.name))
            self.bound.withLock { $0.append((endpoint.name, listener)) }
        }
    }

    private static func table(_ apis: [ServedAPI]) -> ServedAPITable {
        // Handled by the dispatcher, which owns the table.
        ServedAPITable(apis + [ServedAPI(.apiVersions, ApiVersionsHandler.versions) { _ in }])
    }

    private var apiVersions: ApiVersionsHandler {
        ApiVersionsHandler(
            metadata: self.node.metadata, supportedFeatures: SupportedFeatures.ranges, clusterID: self.node.clusterID,
            nodeID: self.node.configuration.nodeID)
    }

    private var listeners: [Networking.Listener] { self.bound.withLock { $0.map(\.listener) } }

    func start() {
        guard self.place == .controller else { return }
        let early = self.node.configuration.authorizer?.earlyStartListeners
        for (name, listener) in self.bound.withLock({ $0 }) where early?.contains(name) ?? true { listener.start() }
    }

    /// A listener that has started or stopped ignores another start.
    func committed(_ publication: MetadataPublication, controller: NodeID) {
        if self.place == .controller { for listener in self.listeners { listener.start() } }
        self.node.security.endLogins(
            revokedBy: publication, on: self.network, metadata: self.node.metadata, loop: self.node.platform.control)
    }

    func brokerServes() {
        if self.place == .broker { for listener in self.listeners { listener.start() } }
    }

    func stop(completion: @escaping @Sendable () -> Void) {
        for listener in self.listeners { listener.stop() }
        self.network.closeAll()
        completion()
    }

    func abandon() {
        for listener in self.listeners { listener.abandon() }
    }
}

extension ServedAPI {
    /// This API for a client listener that takes no other private calls. On any cluster, kept jobs can stall a queue, and
    /// setting a password again without a comparison ends the user's tokens.
    fileprivate var withEssentialCallsOnly: ServedAPI {
        guard self.key == .nodeCall else { return self }
        return ServedAPI(self.key, self.versions) { request in
            guard try request.decode(NodeCallRequest.self).kind == CommandRequest.kind,
                [FailedJobs.commandPath, ScramKeys.comparisonPath].contains(
                    try request.decode(CommandRequest.self).path)
            else { return request.respond(NodeCallResponse(errorCode: .unsupportedVersion)) }
            try self.handle(request)
        }
    }
}
