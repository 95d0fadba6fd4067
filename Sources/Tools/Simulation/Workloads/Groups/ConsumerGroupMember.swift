import Core

/// A member of a consumer group (KIP-848) or of a streams group. It commits offsets, also of partitions that it is about
/// to give up. Sometimes it leaves the group or pauses for longer than its session timeout.
///
/// Transitions: finding the coordinator -> heartbeat -> giving up partitions -> fetching the offsets of new ones ->
/// working -> heartbeat ...
final class ConsumerGroupMember: GroupMember, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private struct Holding {
        /// The member epoch in which the partition was assigned.
        let epoch: Int32
        var position: Offset
    }

    private let link: CoordinatorLink
    private let group: ConsumingGroup
    private let behavior: MemberBehavior
    private let heartbeats: any HeartbeatProtocol
    private var random: SeededRandom
    private var joinCount = 0
    private var epoch: Int32 = 0
    private var holdings: [TopicPartition: Holding] = [:]
    /// What was given up in this epoch. A deposed coordinator may not know that and assign it again.
    private var released: [TopicPartition: Holding] = [:]
    private var isWinding = false
    private var isAway = false
    /// Whether the coordinator has confirmed its assignment since `windDown`.
    private var isSettled = false

    init(_ client: SimulatedClient, of group: ConsumingGroup, behavior: MemberBehavior, random: SeededRandom) {
        self.link = CoordinatorLink(client, of: group)
        self.group = group
        self.behavior = behavior
        self.random = random
        let choice = Bool.random(using: &self.random)
        if let application = group.application {
            self.heartbeats = StreamsHeartbeats(self.link, of: group, application, behavior, sharesProcess: choice)
        } else {
            self.heartbeats = ConsumerHeartbeats(
                link: self.link, group: group, behavior: behavior, assignor: choice ? "uniform" : "range")
        }
    }

    /// In the end, every partition must have an owner.
    var isQuiet: Bool { self.isWinding && (self.isAway || self.isSettled && self.group.isFullyAssigned) }

    func start() {
        self.forget()
        self.isAway = false
        self.link.start { self.find() }
    }

    func windDown() {
        self.isWinding = true
        self.isSettled = false
    }

    // MARK: - Membership

    private var memberID: String { "\(self.link.name)-\(self.joinCount)" }

    private func find() { self.link.find { self.sendHeartbeat() } }

    /// Drops all partitions. The next heartbeat joins with a new id.
    private func forget() {
        (self.epoch, self.holdings, self.released, self.isSettled) = (0, [:], [:], false)
        self.group.assignments[self.link.name] = nil
        self.group.application?.members[self.link.name] = nil
    }

    private func recover(from error: ErrorCode?) {
        // After an unclean election, the whole group may be unknown.
        if error == .unknownMemberID || error == .fencedMemberEpoch || error == .groupIDNotFound { self.forget() }
        self.link.later { self.find() }
    }

    private func sendHeartbeat() {
        if self.epoch == 0 { self.joinCount += 1 }
        self.heartbeats.send(as: self.memberID, epoch: self.epoch, owned: self.holdings.keys.sorted()) { reply in
            switch reply {
            case .failed(let error): self.recover(from: error)
            case .done(let (epoch, assigned)):
                if epoch != self.epoch { self.released = [:] }
                self.epoch = epoch
                self.reconcile(assigned.sorted())
            }
        }
    }

    private func reconcile(_ assigned: [TopicPartition]) {
        self.group.assignments[self.link.name] = assigned
        let revoked = self.holdings.keys.filter { !assigned.contains($0) }.sorted()
        guard revoked.isEmpty else {
            return self.commit(revoked) {
                for key in revoked { self.released[key] = self.holdings.removeValue(forKey: key) }
                self.sendHeartbeat()
            }
        }
        for key in assigned where self.holdings[key] == nil { self.holdings[key] = self.released[key] }
        let added = assigned.filter { self.holdings[$0] == nil }
        self.isSettled = added.isEmpty
        guard !added.isEmpty else { return self.work() }
        self.group.note { ledger throws(Violation) in try ledger.assigned(added, to: self.memberID, in: self.epoch) }
        self.link.readCommits(of: added, in: self.epoch) { reply in
            switch reply {
            case .failed(let error): self.recover(from: error)
            case .done(let positions):
                for (key, position) in positions { self.holdings[key] = Holding(epoch: self.epoch, position: position) }
                self.work()
            }
        }
    }

    // MARK: - Working

    private func work() {
        self.link.later(self.behavior.nextPause(&self.random)) {
            switch Int.random(in: (self.isWinding ? 4 : 0)..<100, using: &self.random) {
            case 0..<2: self.leave()
            case 2..<4: self.link.later(self.behavior.sessionTimeout + self.behavior.sessionTimeout) { self.work() }
            default:
                let some = self.holdings.keys.sorted().filter { _ in Bool.random(using: &self.random) }
                self.commit(some) { self.sendHeartbeat() }
            }
        }
    }

    private func leave() {
        self.isAway = true
        self.forget()
        self.heartbeats.leave(as: self.memberID) {
            self.link.later(self.behavior.sessionTimeout) {
                self.isAway = self.isWinding
                if !self.isAway { self.find() }
            }
        }
    }

    private func commit(_ partitions: [TopicPartition], then next: @escaping () -> Void) {
        guard !partitions.isEmpty else { return next() }
        let commits = partitions.compactMap { key in
            let position = self.group.position(
                after: self.holdings[key]?.position ?? 0, in: key, catchesUp: self.isWinding, using: &self.random)
            self.holdings[key]?.position = position
            return self.holdings[key].map { self.group.commit($0.position, of: key, in: $0.epoch) }
        }
        self.link.commit(commits, as: self.memberID, in: self.epoch) { reply in
            guard case .failed(let error) = reply else { return next() }
            // The protocol accepts a delayed commit as long as the member has its epoch, even for partitions that it has
            // given up. So a member with an unanswered commit gives nothing up and lets its session expire.
            if error == nil { self.forget() }
            self.recover(from: error)
        }
    }
}
