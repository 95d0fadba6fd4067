package import Core
package import Messages
package import Networking
package import System

/// Notified on the loop when leaders or connections have changed.
package protocol ClusterObserver: AnyObject {
    func clusterChanged()
}

/// The connections of one producer or consumer to a cluster: one to each broker it uses, and one to any broker for
/// metadata and similar requests, so that these do not wait for records.
///
/// It runs on one loop. Only `request` and `close` may be called on other threads.
package final class ClusterClient: @unchecked Sendable {
    // Unchecked: all state is accessed on the loop; functions for other threads switch to it.
    package let configuration: ClientConfiguration
    package let loop: EventLoop
    private let network: Network
    let notices: TroubleNotices
    package internal(set) var metadata = ClientMetadata()
    private var tracked: Set<String> = []
    private weak var observer: (any ClusterObserver)?
    private var channels: [NodeID: BrokerChannel] = [:]
    private var anyBrokerChannel: AnyBrokerChannel?
    private var refresh = RefreshState()
    private var seed: UInt64
    package private(set) var isClosed = false

    private struct BrokerChannel {
        var endpoint: BrokerEndpoint
        var channel: RequestChannel
    }

    private struct RefreshState {
        var isUnderWay = false
        var isWantedAgain = false
        var timer: TimerID?
        var ageTimer: TimerID?
        var last: Instant?
        var since: Instant?
    }

    /// Metadata requests are sent at the fast interval for this time, then at the slow one.
    private static let fastRefreshMax = Interval.seconds(5)
    private static let slowRefresh = Interval.milliseconds(100)
    /// If a broker does not respond to a metadata request within this time, the next broker is used.
    private static let metadataTimeout = Interval.milliseconds(1000)

    package init(_ configuration: ClientConfiguration, runtime: ClientRuntime) {
        self.configuration = configuration
        self.network = runtime.network
        self.loop = runtime.loop
        self.notices = TroubleNotices(configuration.notice, loop: runtime.loop)
        self.seed = runtime.nextSeed()
    }

    package func observe(_ observer: any ClusterObserver) {
        self.loop.assertInEventLoop()
        self.observer = observer
    }

    /// Keeps the metadata of `topic` up to date from now on.
    package func track(_ topic: String) {
        self.loop.assertInEventLoop()
        if self.tracked.insert(topic).inserted { self.requestRefresh() }
    }

    /// Like `track`, and calls `proceed` when the metadata is known or its request has failed. It asks at once, and only
    /// for the new topics: a refresh would wait for its backoff, and ask for all.
    package func track(_ topics: Set<String>, then proceed: @escaping () -> Void) {
        self.loop.assertInEventLoop()
        let new = topics.filter { self.tracked.insert($0).inserted }.sorted()
        guard !new.isEmpty, !self.isClosed else { return proceed() }
        if self.refresh.ageTimer == nil { self.refreshAtRest(after: self.configuration.metadataMaxAge) }
        self.anyBroker.ask(
            MetadataRequest(describing: new), deadline: self.loop.now + Self.metadataTimeout,
            attemptTimeout: Self.metadataTimeout
        ) { [weak self] result in
            if case .success(let response) = result { self?.learn(response) }
            proceed()
        }
    }

    /// Stops tracking all other topics, and drops their metadata.
    func forgetTopics(except kept: Set<String>) {
        self.loop.assertInEventLoop()
        self.tracked.formIntersection(kept)
        self.metadata.forgetTopics(except: kept)
    }

    /// Closes all connections. Requests in flight fail. May be called on any thread.
    package func close() {
        self.loop.execute {
            guard !self.isClosed else { return }
            self.isClosed = true
            for timer in [self.refresh.timer, self.refresh.ageTimer].compactMap(\.self) { self.loop.cancel(timer) }
            for node in self.channels.keys.sorted() { self.channels[node]?.channel.close() }
            self.channels = [:]
            self.anyBrokerChannel?.close()
        }
    }

    // MARK: Connections

    /// The open connection to a broker, or nil if there is none. Connects if the address of the broker is known.
    package func channel(to node: NodeID) -> RequestChannel? {
        self.loop.assertInEventLoop()
        if let entry = self.channels[node] { return entry.channel.isOpen ? entry.channel : nil }
        guard !self.isClosed, let endpoint = self.metadata.brokers[node] else { return nil }
        let channel = self.makeChannel(
            to: node, host: endpoint.host, port: endpoint.port, backoff: self.configuration.reconnectBackoff,
            observer: self)
        guard let channel else { return nil }
        self.channels[node] = BrokerChannel(endpoint: endpoint, channel: channel)
        channel.open()
        return nil
    }

    /// The number of request bytes that were not written to the sockets of brokers yet.
    var unsentBytes: Int { self.channels.values.reduce(0) { $0 + $1.channel.unsentBytes } }

    /// The number of topics that each refresh of the metadata asks for. Only on the loop.
    package var trackedCount: Int { self.tracked.count }

    /// Whether the client is open, no request waits for its response, and it does not try to reach a broker.
    package var isAtRest: Bool {
        !self.isClosed && self.anyBrokerChannel?.isAtRest != false
            && self.channels.values.allSatisfy { $0.channel.isOpen && $0.channel.pendingCount == 0 }
    }

    /// A seed that is unique in this client.
    func nextSeed() -> UInt64 {
        self.seed &+= 1
        return self.seed
    }

    /// - Parameter patience: the least time for the connection.
    func makeChannel(
        to node: NodeID, host: String, port: Int32, backoff: ReconnectBackoff, observer: any RequestChannelObserver,
        patience: Interval = .zero
    ) -> RequestChannel? {
        guard let port = UInt16(exactly: port), port > 0 else { return nil }
        var outgoing = OutgoingConfiguration(host: host, port: port)
        outgoing.tls = self.configuration.tls
        outgoing.login = self.configuration.login
        outgoing.connectMax = max(outgoing.connectMax, patience)
        return RequestChannel(
            to: node, outgoing, network: self.network, loop: self.loop, clientID: self.configuration.clientID,
            sender: self.configuration.sender, backoff: backoff, seed: self.nextSeed(), observer: observer)
    }

    private func dropMovedBrokers() {
        for (node, entry) in self.channels.sorted(by: { $0.key < $1.key }) {
            let current = self.metadata.brokers[node]
            let hasMoved = current.map { !$0.hasAddress(of: entry.endpoint) }
            if hasMoved ?? !entry.channel.isOpen {
                self.channels[node] = nil
                entry.channel.close()
                self.notices.resolved(self.name(of: entry.channel))
            }
        }
    }

    /// The connection to any broker. Created on first use.
    var anyBroker: AnyBrokerChannel {
        if let channel = self.anyBrokerChannel { return channel }
        let channel = AnyBrokerChannel(cluster: self)
        self.anyBrokerChannel = channel
        return channel
    }

    // MARK: Metadata

    /// Updates broker addresses from an error response, and notifies the observer.
    package func learn(_ endpoints: [BrokerEndpoint]) {
        for endpoint in endpoints { self.metadata.learn(endpoint) }
    }

    /// Updates the leader of a partition from an error response. Returns whether it has changed.
    package func learn(
        leader: NodeID, epoch: LeaderEpoch, of topic: String, _ partition: PartitionIndex
    ) -> Bool {
        self.metadata.learn(leader: leader, epoch: epoch, of: topic, partition)
    }

    /// Requests the metadata of the tracked topics, immediately or after the backoff.
    package func requestRefresh() {
        self.loop.assertInEventLoop()
        guard !self.isClosed, self.refresh.timer == nil else { return }
        if self.refresh.isUnderWay {
            self.refresh.isWantedAgain = true
            return
        }
        let now = self.loop.now
        let last = self.refresh.last
        if self.refresh.since == nil || last.map({ now - $0 > .seconds(1) }) ?? true { self.refresh.since = now }
        let isSlow = self.refresh.since.map { now - $0 > Self.fastRefreshMax } ?? false
        let due = last.map { $0 + (max(isSlow ? Self.slowRefresh : .zero, self.configuration.refreshBackoff)) } ?? now
        if due <= now {
            self.refreshNow()
        } else {
            self.refresh.timer = self.loop.schedule(at: due) { [weak self] in
                self?.refresh.timer = nil
                self?.refreshNow()
            }
        }
    }

    private func refreshNow() {
        guard !self.isClosed else { return }
        self.refresh.isUnderWay = true
        self.refresh.isWantedAgain = false
        let request = MetadataRequest(describing: self.tracked.sorted())
        self.anyBroker.ask(request, deadline: .distantFuture, attemptTimeout: Self.metadataTimeout) {
            [weak self] result in
            self?.refreshed(result)
        }
    }

    /// Behind a slow request the refresh would time out, and that request would be sent again, to another broker.
    private func refreshAtRest(after interval: Interval) {
        self.refresh.ageTimer = self.loop.schedule(after: interval) { [weak self] in
            guard let self else { return }
            self.refresh.ageTimer = nil
            if self.anyBroker.isAtRest { self.requestRefresh() } else { self.refreshAtRest(after: .seconds(1)) }
        }
    }

    /// Updates the metadata. On the loop.
    package func learn(_ response: MetadataResponse) {
        self.metadata.apply(response)
        self.dropMovedBrokers()
    }

    private func refreshed(_ result: Result<MetadataResponse, ClientError>) {
        guard !self.isClosed else { return }
        self.refresh.isUnderWay = false
        self.refresh.last = self.loop.now
        if let timer = self.refresh.ageTimer { self.loop.cancel(timer) }
        self.refreshAtRest(after: self.configuration.metadataMaxAge)
        switch result {
        case .success(let response): self.learn(response)
        case .failure: self.refresh.isWantedAgain = true
        }
        let isWantedAgain = self.refresh.isWantedAgain
        self.observer?.clusterChanged()
        if isWantedAgain { self.requestRefresh() }
    }
}

extension ClusterClient: RequestChannelObserver {
    package func channelOpened(_ channel: RequestChannel) {
        self.notices.resolved(self.name(of: channel))
        self.observer?.clusterChanged()
    }

    package func channelClosed(_ channel: RequestChannel, reason: CloseReason) {
        guard !self.isClosed else { return }
        if self.channels[channel.peer]?.channel === channel {
            self.notices.failed(
                self.name(of: channel),
                "\(reason); check that the broker runs, and that this address in its advertised.listeners is right")
        }
        self.requestRefresh()
        self.observer?.clusterChanged()
    }

    private func name(of channel: RequestChannel) -> String {
        "broker \(channel.peer) at \(channel.configuration.host):\(channel.configuration.port)"
    }
}
