package import Core
package import Wire

/// Which brokers have served the cloud partitions last, as their closed logs showed when they started.
///
/// While no broker runs, the store may be replaced by an older copy, and only those logs can tell. So a process takes no
/// partition over until it is *informed*: by all other brokers, by one that is informed, or by the end of its wait. If a
/// `StoreStamp` shows that the store is older, the wait does not end, and each partition needs a claim. If only absent
/// brokers have stamps, it is repeated up to `waitsMax` times in all.
package struct FormerOwners: Sendable {
    /// The latest closed log of a partition.
    package struct Claim: Equatable, Sendable {
        package var broker: NodeID
        package var log: CacheClaim
        /// The identity of the store with which it was served.
        package var store: KafkaUUID

        package init(broker: NodeID, log: CacheClaim, store: KafkaUUID) {
            self.broker = broker
            self.log = log
            self.store = store
        }
    }

    /// What the `StoreStamp` of a broker shows.
    package enum StoreAge: Sendable {
        case current
        case older
        case unexamined
        /// It has become older since the broker was informed. The logs that it serves make claims only after a restart.
        case rolledBack
        /// The store has stamps, but the disks of this broker have none.
        case unstamped
    }

    /// What one broker tells another.
    package struct Report: Equatable, Sendable {
        package var isInformed = false
        package var claims: [TopicIDPartition: Claim] = [:]
        package var storeAge = StoreAge.current

        package init() {}
    }

    package private(set) var report = Report()
    private let localID: NodeID
    /// The brokers that have not answered.
    package private(set) var awaited: Set<NodeID>
    private var returnCounts: [TopicIDPartition: Int] = [:]
    /// The other brokers whose stamps the store lacks.
    private var witnesses: Set<NodeID> = []
    /// The cloud partitions whose topics allow no unclean election.
    private var guarded: [TopicIDPartition] = []
    private var waitCount = 0
    /// The brokers that have stamps in the store, while this one has none.
    private var stamped: Set<NodeID> = []
    /// Whether a peer has found its stamp in the store.
    private var hasCurrentPeer = false
    /// What the stamps of the informed peers have shown.
    private var informants: Set<StoreAge> = []

    /// The controller may move a partition again before its former owner has uploaded it.
    package static let returnsMax = 8
    /// The brokers with stamps may be gone for good, and their successors must serve without an operator.
    private static let waitsMax = 3

    /// - Parameters:
    ///   - own: the closed logs that this broker has found at its start.
    ///   - brokers: those that may have served a cloud partition.
    package init(localID: NodeID, own: [(id: TopicIDPartition, claim: Claim)], brokers: Set<NodeID>) {
        self.localID = localID
        self.awaited = brokers.subtracting([localID])
        self.report.storeAge = .unexamined
        for (id, claim) in own { self.add(claim, of: id) }
    }

    package var isInformed: Bool { self.report.isInformed }

    /// Whether a stamp shows that the store is an older copy.
    package var isStoreOlder: Bool { self.report.storeAge == .older || self.isRolledBack || !self.witnesses.isEmpty }

    /// Whether the store has lost this broker's stamp since it was informed. That ends when the stamp is back.
    package var isRolledBack: Bool { self.report.storeAge == .rolledBack }

    /// Whether closed logs may be reviewed. Until then, a stamp may still show that they must all be kept.
    package var knowsStoreAge: Bool { self.isInformed || self.isStoreOlder }

    package var hasInformedPeer: Bool { !self.informants.isEmpty }

    /// A new stamp would hide an older store from the next start, so it waits until the store has the claimed records again.
    package var mayStamp: Bool {
        self.report.storeAge == .current || !self.isRolledBack && self.isInformed && self.report.claims.isEmpty
    }

    /// The partitions of which an older store may lack records that no known log shows.
    package var doubted: [TopicIDPartition] {
        guard self.isStoreOlder, !self.isInformed else { return [] }
        return self.guarded.filter { !self.awaited.isEmpty || self.report.claims[$0] == nil }
    }

    /// The absent brokers for which the wait is repeated, because no broker that has answered could notice an older store.
    package var awaitedForStamps: Set<NodeID> {
        guard self.waitCount < Self.waitsMax, !self.isInformed, !self.hasInformedPeer, !self.hasCurrentPeer,
            !self.guarded.isEmpty
        else { return [] }
        return self.awaited.intersection(self.stamped)
    }

    package mutating func received(_ report: Report, from broker: NodeID) {
        for (id, claim) in report.claims { self.add(claim, of: id) }
        guard report.storeAge != .rolledBack else {
            self.awaited.insert(broker)
            self.witnesses.insert(broker)
            return
        }
        if report.storeAge != .unexamined { self.awaited.remove(broker) }
        if report.storeAge == .older { self.witnesses.insert(broker) }
        if report.storeAge == .current || report.storeAge == .unstamped { self.witnesses.remove(broker) }
        if report.storeAge == .current { self.hasCurrentPeer = true }
        if report.isInformed { self.informants.insert(report.storeAge) }
        self.conclude()
    }

    /// - Parameters:
    ///   - isOlder: whether the store lacks the stamp of this broker.
    ///   - guarded: the cloud partitions whose topics allow no unclean election.
    ///   - brokers: those that are still registered.
    ///   - stamped: those with stamps in the store, if the disks of this broker have none.
    package mutating func storeExamined(
        isOlder: Bool, guarded: [TopicIDPartition], brokers: Set<NodeID>, stamped: Set<NodeID> = []
    ) {
        // The newer objects were copied back, or uploaded again.
        if !isOlder, self.report.storeAge == .older || self.isInformed && self.report.claims.isEmpty {
            self.witnesses = []
        }
        let older: StoreAge = self.isInformed && self.report.storeAge != .older ? .rolledBack : .older
        let current: StoreAge = stamped.isEmpty || self.isInformed ? .current : .unstamped
        self.report.storeAge = isOlder ? older : current
        self.stamped = stamped
        self.guarded = guarded
        self.awaited.formIntersection(brokers)
        self.conclude()
    }

    package mutating func waitEnded() {
        self.waitCount += 1
        self.conclude()
    }

    /// The claim on a partition that no later owner has answered with a manifest.
    package func claim(of id: TopicIDPartition, after manifest: Manifest?) -> Claim? {
        self.report.claims[id].flatMap { $0.log.epoch >= manifest?.id.epoch ?? .unknown ? $0 : nil }
    }

    /// The broker that should take a partition over instead, because its log may have more than the store; nil if there is none.
    ///
    /// A partition goes back at most `returnsMax` times, so that it can leave a former owner that cannot serve it.
    ///
    /// - Parameter log: what the takeover has rebuilt; nil before that. Only a crash leaves the end of a closed log unknown.
    package func broker(toGet id: TopicIDPartition, after manifest: Manifest?, log: LocalLog?) -> NodeID? {
        guard let claim = self.claim(of: id, after: manifest), claim.broker != self.localID,
            self.returnCounts[id, default: 0] < Self.returnsMax
        else { return nil }
        let missing = log.flatMap { claim.log.missing(from: $0.epochs, endOffset: $0.endOffset) }
        return missing != nil || !claim.log.isFinal ? claim.broker : nil
    }

    /// Says which records another broker has served with this store that the log of a takeover lacks; nil if there are none.
    package func loss(
        of id: TopicIDPartition, topic: String, after manifest: Manifest?, log: LocalLog, store: KafkaUUID
    ) -> String? {
        guard let claim = self.claim(of: id, after: manifest), claim.broker != self.localID, claim.store == store
        else { return nil }
        let move = "apus reassign execute --additional --topic \(topic):\(id.partition) --replicas \(claim.broker)"
        let remedy = "If its disk still has them, start it and run '\(move)'"
        if let missing = claim.log.missing(from: log.epochs, endOffset: log.endOffset) {
            return
                "the object store lacks the acknowledged records \(missing.lowerBound) to \(missing.upperBound - 1), "
                + "which broker \(claim.broker) has served. \(remedy)"
        }
        guard !claim.log.isFinal, self.isStoreOlder else { return nil }
        return "the object store is an older copy, and may lack records from offset \(log.endOffset) on, which broker "
            + "\(claim.broker) has served before a crash. \(remedy)"
    }

    /// The controller has given a partition to its former owner.
    package mutating func gaveBack(_ id: TopicIDPartition) { self.returnCounts[id, default: 0] += 1 }

    /// Forgets a claim that a trusted manifest has answered, or, for nil, that on a deleted topic.
    package mutating func settle(_ id: TopicIDPartition, by manifest: Manifest?) {
        guard manifest == nil || self.claim(of: id, after: manifest) == nil else { return }
        self.report.claims[id] = nil
        self.returnCounts[id] = nil
    }

    private mutating func conclude() {
        guard self.report.storeAge != .unexamined, self.awaitedForStamps.isEmpty else { return }
        // A peer that misses no stamp may only have waited. It cannot speak for absent brokers, but it may have settled claims.
        let isVouchedFor = self.informants.contains(.older) || self.hasInformedPeer && self.awaited.isEmpty
        guard isVouchedFor || self.doubted.isEmpty else { return }
        if self.hasInformedPeer || self.waitCount > 0 || self.awaited.isEmpty { self.report.isInformed = true }
    }

    private mutating func add(_ claim: Claim, of id: TopicIDPartition) {
        let known = self.report.claims[id].map { ($0.log.epoch, $0.log.endOffset) } ?? (.unknown, Offset(0))
        if (claim.log.epoch, claim.log.endOffset) > known { self.report.claims[id] = claim }
    }
}
