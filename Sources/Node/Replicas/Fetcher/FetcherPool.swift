import Configuration
package import Core
package import Metadata
package import Networking
import Synchronization

/// The replica fetchers of this broker: `num.replica.fetchers` for each leader.
package final class FetcherPool: Sendable {
    /// One of the fetchers for a leader.
    private struct Seat: Hashable, Comparable {
        let leader: NodeID
        let index: Int

        static func < (lhs: Seat, rhs: Seat) -> Bool { (lhs.leader, lhs.index) < (rhs.leader, rhs.index) }
    }

    private struct State {
        var fetchers: [Seat: Fetcher] = [:]
        /// The fetcher of each partition.
        var seats: [TopicIDPartition: Seat] = [:]
        /// The other brokers that have owned a cloud partition.
        var watched: Set<NodeID> = []
        var fetcherCount: Int
        var isStopped = false

        /// A partition is always assigned to the same fetcher as long as the number of fetchers is unchanged.
        func seat(of id: TopicIDPartition, leader: NodeID) -> Seat {
            let hash = id.topicID.uuid.high ^ id.topicID.uuid.low &+ UInt64(truncatingIfNeeded: id.partition.rawValue)
            return Seat(leader: leader, index: Int(hash % UInt64(self.fetcherCount)))
        }
    }

    private struct Fetcher {
        let fetcher: ReplicaFetcher
        let endpoint: Endpoint
    }

    private let state: Mutex<State>
    private let services: ReplicaServices
    private let tier: (any ReplicaTier)?
    let network: Network
    private let listener: String
    private let tls: TLSContextSource?
    private let login: ClientLogin?

    /// - Parameters:
    ///   - tier: nil without an object store.
    ///   - listener: `inter.broker.listener.name`.
    ///   - tls: the TLS configuration, if the listener uses TLS.
    ///   - login: the credentials, if the listener uses SASL.
    package init(
        services: ReplicaServices, tier: (any ReplicaTier)?, network: Network, listener: String, tls: TLSContextSource?,
        login: ClientLogin?
    ) {
        self.state = Mutex(State(fetcherCount: services.dynamic.withLock { $0.fetcherCount }))
        self.services = services
        self.tier = tier
        self.network = network
        self.listener = listener
        self.tls = tls
        self.login = login
    }

    /// Fetches a partition from its leader in a new epoch, and stops fetching it from any other broker.
    package func fetch(_ partition: Partition, from leader: NodeID, leaderEpoch: LeaderEpoch, image: MetadataImage) {
        let (seat, previous) = self.state.withLock { state -> (Seat, ReplicaFetcher?) in
            let seat = state.seat(of: partition.id, leader: leader)
            let previous = state.seats.updateValue(seat, forKey: partition.id)
            guard let previous, previous != seat else { return (seat, nil) }
            return (seat, state.fetchers[previous]?.fetcher)
        }
        previous?.remove(partition.id)
        let standing = image.partition(partition.id).map { ReplicaStanding(of: partition.localID, in: $0) }
        self.fetcher(seat, image: image)?.add(partition, leaderEpoch: leaderEpoch, standing: standing ?? .eligible)
    }

    /// Keeps a connection to the owner of a cloud partition. It has no followers, and `PeerSuspicions` needs a connection to
    /// notice its death.
    func watch(_ owner: NodeID, image: MetadataImage) {
        if self.state.withLock({ $0.watched.insert(owner).inserted }) { self.resumeWatches(image: image) }
    }

    private func resumeWatches(image: MetadataImage) {
        for owner in self.state.withLock({ $0.watched.sorted() }) {
            self.fetcher(Seat(leader: owner, index: 0), image: image)?.watch()
        }
    }

    /// Changes the number of fetchers per leader. Creates new fetchers, which continue from the current log end
    /// offsets.
    func setFetcherCount(_ count: Int, image: MetadataImage) {
        let (stopped, followed) = self.state.withLock { state -> ([ReplicaFetcher], [TopicIDPartition: Seat]) in
            guard count != state.fetcherCount, count > 0 else { return ([], [:]) }
            let stopped = state.fetchers.sorted { $0.key < $1.key }.map(\.value.fetcher)
            state.fetcherCount = count
            state.fetchers = [:]
            return (stopped, state.seats)
        }
        for fetcher in stopped { fetcher.stop() }
        self.resume(followed, image: image)
        self.resumeWatches(image: image)
    }

    /// Continues to fetch partitions whose fetchers were stopped.
    private func resume(_ followed: [TopicIDPartition: Seat], image: MetadataImage) {
        for (id, seat) in followed.sorted(by: { $0.key < $1.key }) {
            guard let partition = self.services.replicas[id] else { continue }
            self.fetch(partition, from: seat.leader, leaderEpoch: partition.leaderEpoch, image: image)
        }
    }

    func stopFetching(_ id: TopicIDPartition) {
        let fetcher = self.state.withLock { state in
            state.seats.removeValue(forKey: id).flatMap { state.fetchers[$0]?.fetcher }
        }
        fetcher?.remove(id)
    }

    /// Brokers have registered again. If the address of a leader has changed, its fetchers are replaced.
    func brokersChanged(_ changed: Set<NodeID>, image: MetadataImage) {
        for leader in changed.sorted() {
            let endpoint = image.brokers[leader]?.endpoint(listener: self.listener)
            let moved = self.state.withLock { state -> [Seat: Fetcher] in
                guard let endpoint else { return [:] }
                let moved = state.fetchers.filter { $0.key.leader == leader && $0.value.endpoint != endpoint }
                for seat in moved.keys { state.fetchers[seat] = nil }
                return moved
            }
            for (_, fetcher) in moved.sorted(by: { $0.key < $1.key }) { fetcher.fetcher.stop() }
            self.resume(self.state.withLock { $0.seats.filter { moved[$0.value] != nil } }, image: image)
        }
        if !changed.isEmpty { self.resumeWatches(image: image) }
    }

    package func stop() {
        let fetchers = self.state.withLock { state in
            state.isStopped = true
            return state.fetchers.sorted { $0.key < $1.key }.map(\.value.fetcher)
        }
        for fetcher in fetchers { fetcher.stop() }
    }

    private func fetcher(_ seat: Seat, image: MetadataImage) -> ReplicaFetcher? {
        guard let endpoint = image.brokers[seat.leader]?.endpoint(listener: self.listener) else { return nil }
        return self.state.withLock { state in
            if state.isStopped { return nil }
            if let fetcher = state.fetchers[seat] { return fetcher.fetcher }
            let loops = self.services.dataLoops
            // The fetchers of consecutive leaders get different loops, as long as there are enough loops.
            let place = seat.leader.place(among: loops.count) * state.fetcherCount + seat.index
            let fetcher = ReplicaFetcher(
                leader: seat.leader, index: seat.index, endpoint: self.outgoing(endpoint),
                loop: loops[place % loops.count],
                network: self.network, services: self.services, tier: self.tier)
            state.fetchers[seat] = Fetcher(fetcher: fetcher, endpoint: endpoint)
            return fetcher
        }
    }

    /// How to connect to another broker; nil if it is not registered.
    func endpoint(of broker: NodeID, image: MetadataImage) -> OutgoingConfiguration? {
        image.brokers[broker]?.endpoint(listener: self.listener).map { self.outgoing($0) }
    }

    private func outgoing(_ endpoint: Endpoint) -> OutgoingConfiguration {
        let configuration = self.services.configuration
        var outgoing = OutgoingConfiguration(host: endpoint.host, port: endpoint.port, limits: configuration.network)
        outgoing.receiveBufferBytes = configuration.replication.receiveBufferBytes.map { Int32(clamping: $0) }
        outgoing.tls = self.tls
        outgoing.login = self.login
        return outgoing
    }
}
