package import Core
package import Messages
package import Metadata
package import Networking
import System

/// Connections to brokers, which are opened on demand. Runs on one data loop; its functions may be called on any thread.
package final class BrokerLinks: RequestChannelObserver, @unchecked Sendable {
    // Unchecked: the mutable state is accessed on the loop only; every entry point schedules its work there.

    private struct Link {
        let endpoint: Endpoint
        let channel: RequestChannel
        /// Requests that wait for the connection. Their senders limit their number.
        var waiting: [(Result<RequestChannel, ChannelError>) -> Void] = []
    }

    private let loop: EventLoop
    private let access: PeerAccess
    private let clientID: String
    private let sender: EnvelopeSender?
    private var links: [NodeID: Link] = [:]

    /// - Parameter sender: the client on whose behalf the requests are sent; nil for this broker's own.
    package init(access: PeerAccess, clientID: String, sender: EnvelopeSender? = nil) {
        self.sender = sender
        self.loop = access.network.loops.loops[0]
        self.access = access
        self.clientID = clientID
    }

    /// Sends a request once. `completion` is called once, on any thread.
    package func send<Message: KafkaRequest>(
        _ message: Message, to broker: BrokerRegistration?, timeout: Interval,
        completion: @escaping @Sendable (Result<Message.Response, ChannelError>) -> Void
    ) {
        self.send(
            message, to: broker?.id ?? .none, at: broker?.endpoints ?? [], timeout: timeout, completion: completion)
    }

    /// The same for a node that is known by its endpoints.
    func send<Message: KafkaRequest>(
        _ message: Message, to id: NodeID, at endpoints: [Endpoint], timeout: Interval,
        completion: @escaping @Sendable (Result<Message.Response, ChannelError>) -> Void
    ) {
        guard let endpoint = endpoints.first(where: { $0.name == self.access.listener }) else {
            return completion(.failure(.disconnected(.requested("the broker has no listener \(self.access.listener)"))))
        }
        self.loop.execute {
            self.connect(to: id, endpoint) { result in
                switch result {
                case .success(let channel): channel.send(message, timeout: timeout, completion: completion)
                case .failure(let error): completion(.failure(error))
                }
            }
        }
    }

    /// Closes the connections to all other brokers.
    package func keep(only brokers: Set<NodeID>) {
        self.loop.execute {
            for id in self.links.keys.sorted() where !brokers.contains(id) { self.close(id) }
        }
    }

    /// The loops of the node were stopped.
    package func abandon() { self.links = [:] }

    private func connect(
        to id: NodeID, _ endpoint: Endpoint, then use: @escaping (Result<RequestChannel, ChannelError>) -> Void
    ) {
        if self.links[id]?.endpoint != endpoint { self.close(id) }
        if let link = self.links[id] {
            if link.channel.isOpen { use(.success(link.channel)) } else { self.links[id]?.waiting.append(use) }
            return
        }
        var configuration = OutgoingConfiguration(host: endpoint.host, port: endpoint.port)
        configuration.tls = self.access.tls
        configuration.login = self.access.login
        let channel = RequestChannel(
            to: id, configuration, network: self.access.network, loop: self.loop, clientID: self.clientID,
            sender: self.sender, backoff: ReconnectBackoff(initial: .milliseconds(100), maximum: .seconds(1)),
            seed: UInt64(bitPattern: Int64(id.rawValue)), observer: self)
        self.links[id] = Link(endpoint: endpoint, channel: channel, waiting: [use])
        channel.open()
    }

    private func close(_ id: NodeID, reason: CloseReason = .requested("the broker is no longer used")) {
        guard let link = self.links.removeValue(forKey: id) else { return }
        link.channel.close()
        for use in link.waiting { use(.failure(.disconnected(reason))) }
    }

    package func channelOpened(_ channel: RequestChannel) {
        guard let link = self.links[channel.peer], link.channel === channel else { return }
        self.links[channel.peer]?.waiting = []
        for use in link.waiting { use(.success(channel)) }
    }

    /// The channel does not reconnect. The next request opens a new one.
    package func channelClosed(_ channel: RequestChannel, reason: CloseReason) {
        self.loop.execute {
            if self.links[channel.peer]?.channel === channel { self.close(channel.peer, reason: reason) }
        }
    }
}
