package import Configuration
import Core
import Messages
package import Metadata
package import Networking
import Serving
package import System
import Wire

/// Asks the controller at an address for its `QuorumStanding`, once and on a connection of its own. Runs on one loop.
final class StandingCall: RequestChannelObserver {
    /// What the calls of one node share.
    struct Origin: Sendable {
        /// Its address is not used.
        let access: OutgoingConfiguration
        let network: Network
        let loop: EventLoop
        let clusterID: String
        let lineage: QuorumLineage
    }

    private let origin: Origin
    private var endpoint: OutgoingConfiguration
    private let own: QuorumStanding?
    private var channel: RequestChannel?
    private var completion: ((QuorumStanding?) -> Void)?
    /// Whether the TLS handshake or the login has failed.
    private(set) var isRefused = false

    /// A silent address delays the start of a recovered voter by this time.
    static let timeout = Interval.seconds(2)

    /// - Parameter own: what to tell the other node; nil only asks.
    init(to address: HostPort, from origin: Origin, telling own: QuorumStanding?) {
        self.origin = origin
        self.own = own
        self.endpoint = origin.access
        self.endpoint.host = address.host
        self.endpoint.port = address.port
    }

    /// Calls all addresses at once, and then `completion` with the answers.
    static func survey(
        _ addresses: [HostPort], from origin: Origin, telling own: QuorumStanding?,
        completion: @escaping ([QuorumStanding]) -> Void
    ) {
        guard !addresses.isEmpty else { return completion([]) }
        var answers: [QuorumStanding?] = []
        for address in addresses {
            StandingCall(to: address, from: origin, telling: own).run { answer in
                answers.append(answer)
                if answers.count == addresses.count { completion(answers.compactMap(\.self)) }
            }
        }
    }

    /// Calls `completion` once; with nil if there is no answer.
    func run(completion: @escaping (QuorumStanding?) -> Void) {
        self.completion = completion
        self.channel = RequestChannel(
            to: .none, self.endpoint, network: self.origin.network, loop: self.origin.loop, clientID: "apus-standing",
            backoff: ReconnectBackoff(initial: Self.timeout, maximum: Self.timeout), seed: 0, observer: self)
        // The timer keeps the call alive.
        _ = self.origin.loop.schedule(after: Self.timeout) { self.end(nil) }
        self.channel?.open()
    }

    func channelOpened(_ channel: RequestChannel) {
        channel.send(NodeCallRequest(.quorumStanding, payload: self.own?.payload ?? .empty)) { result in
            switch result {
            case .success(let response) where response.errorCode == .noError:
                self.end(QuorumStanding(received: response.payload))
            case .success, .failure(.unsupported): self.probe()
            case .failure: self.end(nil)
            }
        }
    }

    func channelClosed(_ channel: RequestChannel, reason: CloseReason) {
        self.isRefused = reason.isRefusal
        self.end(nil)
    }

    /// A controller of Kafka or of an earlier release shows by its epoch whether it is in the old quorum.
    private func probe() {
        let origin = self.origin
        let probe = ControllerProbe(self.endpoint, clusterID: origin.clusterID, listener: "")
        probe.run(on: origin.network, loop: origin.loop) { finding in
            guard case .controller(let answer) = finding, answer.leader != .none else { return self.end(nil) }
            let isOld = answer.epoch.rawValue < max(origin.lineage.startEpoch.rawValue, MetadataLeap.epochs)
            let plans = isOld ? [] : origin.lineage.plans
            self.end(
                QuorumStanding(
                    clusterID: origin.clusterID, node: answer.leader, plans: plans, phase: .serving,
                    endOffset: isOld ? QuorumStanding.unknownEnd : 0))
        }
    }

    private func end(_ answer: QuorumStanding?) {
        let completion = self.completion.take()
        self.channel.take()?.close()
        completion?(answer)
    }
}

extension NodeCallKind {
    /// The request has the caller's `QuorumStanding` or nothing, and the response that of the other node.
    static let quorumStanding = NodeCallKind(79, "quorum-standing")
}

extension QuorumStanding {
    /// Nil if the payload is empty or cannot be read.
    init?(received payload: ByteSlice) {
        do {
            try self.init(payload: payload)
        } catch {
            return nil
        }
    }
}

extension QuorumLineage {
    /// Where the controllers of other quorums may listen.
    func addresses(with configuration: BrokerConfiguration) -> [HostPort] {
        (self.formerControllers.compactMap { HostPort($0) } + configuration.quorum.bootstrapServers).withoutRepetitions
    }

    /// Asks the former controllers and the bootstrap servers with the credentials of a stopped node, and changes nothing.
    /// Calls `completion` on `loop` within two seconds.
    ///
    /// - Throws: if keys or credentials cannot be read.
    package func survey(
        _ configuration: BrokerConfiguration, clusterID: String, on network: Network, loop: EventLoop,
        completion: @escaping @Sendable ([QuorumStanding]) -> Void
    ) throws(StartError) {
        let origin = StandingCall.Origin(
            access: try OutgoingConfiguration(toControllersOf: configuration, clock: loop.clock), network: network,
            loop: loop, clusterID: clusterID, lineage: self)
        let addresses = self.addresses(with: configuration)
        loop.execute { StandingCall.survey(addresses, from: origin, telling: nil, completion: completion) }
    }
}
