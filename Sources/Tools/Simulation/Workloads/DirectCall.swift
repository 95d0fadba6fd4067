import Client
import Core
import Messages
import Networking
import System
import Wire

/// One request to one node, on a connection of its own. It is never repeated, and waits for no other request.
final class DirectCall<Message: KafkaRequest>: RequestChannelObserver, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let client: SimulatedClient
    private let message: Message
    private let newest: Int16
    private let copies: Int
    private let prelude: Message?
    private var completion: ((Message.Response?) -> Void)?
    private var channel: RequestChannel?
    private var timer: TimerID?

    private static var timeout: Interval { .seconds(15) }
    private static var pauseAfterPrelude: Interval { .milliseconds(100) }

    /// - Parameter copies: how often the request is in flight at once. The first response counts.
    /// - Parameter prelude: a request that the connection sends 100 ms earlier. Its response is ignored.
    /// - Parameter completion: called once; with nil if there is no response.
    init(
        _ message: Message, newest: Int16 = Message.validVersions.upperBound, copies: Int = 1,
        prelude: Message? = nil, from client: SimulatedClient,
        completion: @escaping (Message.Response?) -> Void
    ) {
        self.client = client
        self.message = message
        self.newest = newest
        self.copies = copies
        self.prelude = prelude
        self.completion = completion
    }

    func send(to node: NodeID, port: UInt16 = ClusterShape.clientPort) {
        self.client.run {
            self.timer = self.client.loop.schedule(after: Self.timeout) {
                self.timer = nil
                self.end(nil)
            }
            self.channel = self.client.makeChannel(to: node, port: port, observer: self)
            self.channel?.open()
        }
    }

    func channelOpened(_ channel: RequestChannel) {
        guard let prelude = self.prelude else { return self.sendCopies(on: channel) }
        channel.send(prelude, newest: self.newest) { _ in }
        _ = self.client.loop.schedule(after: Self.pauseAfterPrelude) {
            if let current = self.channel, current.isOpen { self.sendCopies(on: current) }
        }
    }

    private func sendCopies(on channel: RequestChannel) {
        for _ in 0..<self.copies {
            channel.send(self.message, newest: self.newest) { [weak self] result in
                if case .success(let response) = result { self?.end(response) } else { self?.end(nil) }
            }
        }
    }

    func channelClosed(_ channel: RequestChannel, reason: CloseReason) { self.end(nil) }

    private func end(_ response: Message.Response?) {
        guard let completion = self.completion else { return }
        self.completion = nil
        self.client.run {
            self.channel?.close()
            self.channel = nil
        }
        if let timer = self.timer { self.client.loop.cancel(timer) }
        completion(response)
    }
}

extension SimulatedClient {
    /// Creates a channel to a node, which it uses whether the node is fenced or not.
    func makeChannel(
        to node: NodeID, port: UInt16 = ClusterShape.clientPort, observer: any RequestChannelObserver
    ) -> RequestChannel {
        var outgoing = OutgoingConfiguration(host: self.context.cluster.node(node).machine.address, port: port)
        if let user = self.user {
            outgoing.port = ClusterShape.internalPort
            outgoing.login = ClientLogin(.plain, user: user, password: "simulated")
        } else if port == ClusterShape.controllerPort, self.context.cluster.shape.isSecured {
            // It stands for the broker that passes an operator's request on.
            outgoing.login = ClientLogin(.plain, user: "node", password: "simulated")
        }
        return RequestChannel(
            to: node, outgoing, network: self.runtime.network, loop: self.loop, clientID: self.machine.name,
            backoff: ReconnectBackoff(maximum: .milliseconds(500)), seed: self.host.nextSeed(), observer: observer)
    }
}
