package import Core
package import Messages
package import Networking

/// The broker's state for a client connection, stored in its `userState`.
package final class ServedConnection: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the connection's loop only.

    private(set) var times = RequestTimes()
    var hasHadRequest = false
    private var writesToStore = false
    private var keysAtCeiling: [APIKey] = []
    /// On a controller's listener, the broker that uses the connection.
    package var broker: NodeID?
    /// The identity of the peer at the last request, with its cached authorization results.
    private var identity: CallerIdentity?
    /// Whether the current request comes from a follower, whose request time is not counted.
    package var isServingFollower = false
    /// When the last produce request was received.
    package var producedAt: Instant?
    /// The last round of `ClientSteering` in which the peer was nudged.
    package var nudgeRound = 0
    package var refusedBatches = RefusedBatches()
    package var producerWindow = ProducerWindow()
    /// The latest fetch that had to wait.
    var fetch: ConnectionFetch?
    /// Ends the share sessions that the connection has opened.
    var endSessions: (@Sendable () -> Void)?
    /// Tells the coordinator that the sender of the latest ShareGroupHeartbeat has lost its connection.
    var reportShareMember: (@Sendable () -> Void)?
    /// The client id of the latest request that was the first of its API and version.
    package private(set) var clientID: String?
    /// The version of the last request by API key; -1 for APIs that the peer has not used.
    package private(set) var versions: [Int8] = []

    /// Notes which API the peer uses. Private APIs are left out.
    func received(_ key: APIKey, version: Int16, clientID: String?) {
        let (index, version) = (Int(key.rawValue), Int8(clamping: version))
        guard key != .nodeCall, index >= self.versions.count || self.versions[index] != version else { return }
        self.versions += repeatElement(-1, count: max(0, index + 1 - self.versions.count))
        self.versions[index] = version
        self.clientID = clientID
    }

    /// The identity of the peer of `connection`, which owns this object. It may change when the client
    /// re-authenticates.
    func caller(of connection: Connection, access: AccessControl) -> CallerIdentity {
        if let identity = self.identity, identity.isOf(connection) { return identity }
        let identity = CallerIdentity(connection, access: access)
        self.identity = identity
        return identity
    }

    /// The requests in flight for a producer of cloud topics. Each waits for the linger and the store, and librdkafka sends
    /// one for each partition every few milliseconds.
    private static let storePipelineMax = 1024

    /// The peer of `connection`, which owns this object, has appended to a cloud partition.
    package func wroteToStore(on connection: Connection) {
        guard !self.writesToStore else { return }
        self.writesToStore = true
        self.times = RequestTimes(capacity: Self.storePipelineMax, after: self.times)
        connection.deepenPipeline(to: Self.storePipelineMax)
    }

    // MARK: - Quotas

    /// Returns true once for each API: for the first request that is checked against the ceiling of the cluster.
    package func isFirstAtCeiling(_ key: APIKey) -> Bool {
        guard !self.keysAtCeiling.contains(key) else { return false }
        self.keysAtCeiling.append(key)
        return true
    }

    /// Adds the execution time of a handler.
    func worked(for time: Interval, until now: Instant, on request: Request) {
        defer { self.isServingFollower = false }
        if !self.isServingFollower { request.worked(for: time, until: now) }
    }
}

extension Connection {
    /// The broker's state for the connection; nil until it is authenticated. Only on the loop.
    package var served: ServedConnection? {
        // Only `RequestDispatcher` sets the state. A checked cast would cost as much as decoding a small request.
        self.userState.map { unsafeDowncast($0, to: ServedConnection.self) }
    }
}
