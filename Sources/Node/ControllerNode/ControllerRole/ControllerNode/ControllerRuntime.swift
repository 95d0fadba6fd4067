package import Configuration
import Controller
package import Core
package import Metadata
package import Networking
import Raft
package import Replicas
package import Serving
package import System
import Wire

/// The controller role of a node: the controller, its registration, and the APIs of controller and quorum.
package final class ControllerRuntime: NodeComponent, @unchecked Sendable {
    // Unchecked: the service runs on the control loop, like the controller's listeners and the components; it asserts that.

    /// The id of this process in its registration.
    package let incarnationID: KafkaUUID
    private let service: ControllerService
    private let quorum: QuorumRuntime
    private let registrar: ControllerRegistrar
    private let handlers: ControllerHandlers
    private let tokens: DelegationTokens?
    private let layers: ConfigLayers

    /// Creates the controller and makes it the one of `follower`.
    package init(
        configuration: BrokerConfiguration, clusterID: String, platform: NodePlatform, quorum: QuorumRuntime,
        follower: MetadataFollower, channel: ControllerChannel, metadata: PublishedMetadata, tokens: DelegationTokens?,
        configs: ConfigChangeCheck, log: Logger, metrics: MetricRegistry, seeds: inout SeededRandom
    ) {
        self.service = ControllerService(
            configuration: ControllerConfiguration(configuration, clusterID: clusterID),
            rules: ConfigurationTableRules(layers: configuration.layers), quorum: quorum,
            probe: BrokerProbe(
                network: platform.controlNetwork, loop: platform.control,
                listener: configuration.listeners.interBrokerName ?? ""),
            log: log, metrics: metrics, seed: seeds.next())
        var random = SeededRandom(seed: seeds.next())
        self.incarnationID = .random(using: &random)
        self.registrar = ControllerRegistrar(
            registration: ControllerRegistration(
                of: configuration, endpoints: quorum.driver.state.advertisedEndpoints,
                incarnationID: self.incarnationID),
            channel: channel, log: log)
        self.handlers = ControllerHandlers(service: self.service, metadata: metadata, configs: configs)
        self.quorum = quorum
        self.tokens = tokens
        self.layers = configuration.layers
        follower.controller = self.service
    }

    /// Serves the calls of brokers to the controller. Called once, before the start.
    package func connect(_ calls: NodeCalls) {
        for kind in [NodeCallKind.replicaLogs, .replicaReturns] {
            self.serve(kind, on: calls) { $0.receive($1, reply: $2) }
        }
        self.serve(.uncleanRecovery, on: calls) { $0.recover($1, reply: $2) }
        self.serve(.mirrorChange, on: calls) { (service, change: MirrorChange, reply) in
            service.run(apiVersion: 0) { controller, context in
                controller.change(change, context: context)
            } reply: {
                reply(.success($0.payload))
            } refuse: {
                reply(.failure(.refused($0)))
            }
        }
        self.serve(.registryMark, on: calls) { (service, mark: RegistryMark, reply) in
            service.run(apiVersion: 0) { controller, context in
                controller.note(mark, context: context)
            } reply: {
                reply(.success($0.payload))
            } refuse: {
                reply(.failure(.refused($0)))
            }
        }
        self.serve(.livenessReport, on: calls) { (service, report: LivenessReport, reply) in
            reply(service.receive(report).map { .success($0.payload) } ?? .failure(.refused(.notController)))
        }
    }

    /// Decodes on the thread of the call, and calls `handler` on the quorum's loop.
    private func serve<Message: ReportPart>(
        _ kind: NodeCallKind, on calls: NodeCalls,
        _ handler: @escaping @Sendable (ControllerService, Message, @escaping NodeCalls.Reply) -> Void
    ) {
        calls.serve(kind) { [weak self, loop = self.service.loop] payload, reply in
            let message: Message
            do {
                message = try Message(payload: payload)
            } catch {
                // It is from a release with another layout.
                return reply(.failure(.unsupported))
            }
            guard let self, loop.execute({ handler(self.service, message, reply) }) else {
                return reply(.failure(.stopping))
            }
        }
    }

    package func apis(at place: APIPlace) -> [ServedAPI] {
        switch place {
        case .broker: []
        case .controller: self.handlers.internalAPIs + self.quorum.apis
        case .forwarded:
            self.handlers.forwardable + [self.quorum.describeQuorum] + self.quorum.voterAPIs
                + ControllerTokenHandlers(handlers: self.handlers, tokens: self.tokens).apis
        }
    }

    package func committed(_ publication: MetadataPublication, controller: NodeID) {
        if publication.image.term == nil, !publication.delta.isEmpty { self.service.beginFirstTerm() }
        self.registrar.metadataApplied(publication.image)
        guard publication.delta.changedConfigurations.contains(.defaultBroker) else { return }
        let failover = FailoverConfiguration(self.layers, cluster: publication.image.configuration(of: .defaultBroker))
        self.service.failoverConfigured(failover.brokerSilence.map(Threshold.init))
    }

    /// A connection to a listener of the controller was closed.
    package func connectionClosed(_ connection: Connection) { self.service.connectionClosed(connection) }
}
