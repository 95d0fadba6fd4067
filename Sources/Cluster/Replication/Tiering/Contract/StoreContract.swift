package import Core

/// Decides whether the store keeps the promise on which the `Fence` rests: what one broker has put, another reads and lists
/// at once. A *trial* tests that in both directions with one peer, which may be this broker itself.
///
/// | From | To | Cause |
/// |---|---|---|
/// | any but broken | checking | a process of this broker or of one of the next `neighboursMax` is new |
/// | checking | kept | their first trials have passed or got no answer, or these brokers were fenced |
/// | any | broken | a trial has failed, also in an earlier process |
/// | broken | kept | several trials in a row have passed with each such peer, or it is no longer registered |
///
/// A peer that dies does not end its breach: its partitions are those that this broker could not take over whole.
package struct StoreContract: Sendable {
    package enum State: Equatable, Sendable {
        /// No new leader reads the store yet.
        case checking
        case kept
        /// No new leader reads the store, and no write is confirmed.
        case broken(ContractBreach)
    }

    package enum Outcome: Equatable, Sendable {
        case passed
        case failed(ContractBreach)
        /// The peer is down, cannot use the store, or is of a release without trials.
        case unanswered
    }

    /// Run a trial, and call `trialEnded`.
    package struct Trial: Equatable, Sendable {
        package var peer: NodeID
        /// Whether new leaders wait for it.
        package var isAwaited: Bool
    }

    private let localID: NodeID
    /// The brokers that answer calls: this one, those with higher ids, and then the others.
    private var ring: [NodeID] = []
    /// The processes whose first trial has begun.
    private var tried: [NodeID: BrokerEpoch] = [:]
    /// The neighbours whose process has answered no trial yet.
    private var unproven: Set<NodeID> = []
    private var running: [NodeID: Trial] = [:]
    private var breaches: [NodeID: (breach: ContractBreach, passesLeft: Int)] = [:]
    private var passesNeeded = Self.passes.lowerBound
    private var turn = 0

    /// The requests at the start of a cluster must not grow with the square of its size.
    private static let neighboursMax = 8
    /// A trial can pass by chance, as when a cache expires. Each relapse doubles the passes that end a breach.
    private static let passes = 3...24

    package init(localID: NodeID) {
        self.localID = localID
    }

    package var state: State {
        if let first = self.breaches.min(by: { $0.key < $1.key }) { return .broken(first.value.breach) }
        return self.ring.isEmpty || self.ring.contains { self.running[$0]?.isAwaited == true } ? .checking : .kept
    }

    /// The serving neighbours whose process has answered no trial yet. Writes do not wait for them.
    package var untestedPeers: [NodeID] { self.ring.dropFirst().filter { self.unproven.contains($0) } }

    /// What the next process of this broker must know. It could not repeat a trial with a peer that has died.
    package var saved: SavedBreaches {
        var saved = SavedBreaches()
        saved.byPeer = self.breaches.mapValues { $0.breach }
        return saved
    }

    /// Adds the breaches of an earlier process.
    package mutating func restore(_ saved: SavedBreaches) {
        for (peer, breach) in saved.byPeer { self.breaches[peer] = (breach, self.passesNeeded) }
    }

    /// - Parameters:
    ///   - registered: the brokers with a store.
    ///   - fenced: those of them that answer no calls.
    package mutating func brokersChanged(registered: [NodeID: BrokerEpoch], fenced: Set<NodeID>) -> [Trial] {
        let localID = self.localID
        let serving = registered.keys.filter { !fenced.contains($0) }.sorted()
        self.ring = [localID] + serving.filter { $0 > localID } + serving.filter { $0 < localID }
        self.breaches = self.breaches.filter { registered[$0.key] != nil }
        self.tried = self.tried.filter { registered[$0.key] != nil }
        let new = self.ring.prefix(1 + Self.neighboursMax).filter { self.tried[$0] != registered[$0] }
        self.unproven = self.unproven.union(new).filter { registered[$0] != nil }
        for peer in new where self.running[peer] == nil { self.tried[peer] = registered[peer] }
        return self.begin(new, isAwaited: true)
    }

    /// The peers take turns. Those with a breach or without a first result are tried each time.
    package mutating func timerFired() -> [Trial] {
        let peers = self.ring.count > 1 ? Array(self.ring.dropFirst()) : self.ring
        guard !peers.isEmpty else { return [] }
        self.turn = (self.turn + 1) % peers.count
        let due = self.unproven.union(self.breaches.keys).union([peers[self.turn]])
        return self.begin(self.ring.filter { due.contains($0) }, isAwaited: false)
    }

    package mutating func trialEnded(with peer: NodeID, _ outcome: Outcome) {
        precondition(self.running[peer] != nil, "a trial ends once")
        self.running[peer] = nil
        if outcome != .unanswered { self.unproven.remove(peer) }
        switch outcome {
        case .unanswered:
            break
        case .failed(let breach):
            self.breaches[peer] = (self.breaches[peer]?.breach ?? breach, self.passesNeeded)
        case .passed:
            self.breaches[peer]?.passesLeft -= 1
            guard self.breaches[peer]?.passesLeft == 0 else { return }
            self.breaches[peer] = nil
            if self.breaches.isEmpty { self.passesNeeded = min(2 * self.passesNeeded, Self.passes.upperBound) }
        }
    }

    private mutating func begin(_ peers: [NodeID], isAwaited: Bool) -> [Trial] {
        let trials = peers.filter { self.running[$0] == nil }.map { Trial(peer: $0, isAwaited: isAwaited) }
        for trial in trials { self.running[trial.peer] = trial }
        return trials
    }
}
