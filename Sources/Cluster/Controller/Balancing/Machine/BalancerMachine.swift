package import Configuration
package import Core
package import Metadata

/// Decides when the balancer plans, which goals it pursues, and which moves start. Every broker has one. The active
/// broker with the lowest id acts, while the balancer is on, a broker is decommissioned or a topic grows; the others only
/// watch.
///
/// No plan is stored. What must outlast the acting broker is in the metadata: the running reassignments, and the
/// brokers in `apus.brokers.decommissioned` and `apus.balancer.pending.brokers`.
///
/// | From | To | Cause |
/// |---|---|---|
/// | idle | measuring | the interval has passed, brokers or configs have changed, or the plan is finished |
/// | measuring | idle | `sizesArrived`: a new plan replaces the queue |
/// | idle | changing | moves can start, leaders can be elected, or the pending brokers have changed |
/// | changing | confirming | `changeEnded` with `done` |
/// | changing | idle | `changeEnded` with `failed`; the next plan follows a pause |
/// | confirming | idle | the metadata shows the reassignments, or not in time |
package struct BalancerMachine: Sendable {
    package enum Effect: Equatable, Sendable {
        /// Replaces the timer.
        case setTimer(Instant)
        /// Asks the brokers for their sizes, and then calls `sizesArrived`.
        case measure([NodeID])
        /// Each of these three is followed by `changeEnded`.
        case reassign([Reassignment])
        case electPreferred([TopicPartition])
        case setPending([NodeID])
        case report(Notice)
    }

    /// The result of a change.
    package enum Outcome: Equatable, Sendable {
        /// It was committed, except for these partitions.
        case done(refused: [TopicPartition])
        /// It has failed as a whole, or its result is unknown.
        case failed
    }

    /// Something for the log.
    package enum Notice: Hashable, Sendable {
        case moving(Move)
        /// The plan has no more moves, and none is running.
        case finished
        case blocked(Obstacle)
        case stalled(TopicPartition)
        /// A reassignment is cancelled, because it adds a replica to a broker that will not return, or to one that is down
        /// while another could take the replica of a broker that leaves.
        case cancelling(TopicPartition)
    }

    /// The figures of the acting broker. They are zero on the others.
    package struct Figures: Equatable, Sendable {
        package var isActing = false
        package var runningMoves = 0
        package var waitingMoves = 0
        package var stalledMoves = 0
        /// What the waiting moves will copy, and what the running ones lacked at the last plan.
        package var remainingBytes = 0.0
        package var obstacles = 0

        package init() {}
    }

    private enum State {
        case idle
        case measuring
        /// The partitions that the request changes, with their epochs before it.
        case changing([TopicIDPartition: PartitionEpoch])
        case confirming([TopicIDPartition: PartitionEpoch], until: Instant)
    }

    private let localID: NodeID
    private var layers: ConfigLayers
    private var configuration: BalancerConfiguration
    private var image = MetadataImage()
    private var state = State.idle
    private var membership = Membership()
    private var running = RunningMoves()
    private var queue = MoveQueue()
    private var growing: GrowingTopics
    /// Whether topics grow, or have grown since the last plan, so that their last elections may be due.
    private var isGrowing = false
    private var isActing = false
    /// The value of `apus.balancer.pending.brokers`, or the one that is being set.
    private var pending: Set<NodeID> = []
    /// Brokers that are not yet in it.
    private var unrecorded: Set<NodeID> = []
    /// Changes that the last plan asks for, besides its moves.
    private var isSettled = false
    private var cancellations: [TopicPartition] = []
    private var elections: Set<TopicIDPartition> = []
    /// Whether something was changed since the last plan, so that another one must check the result.
    private var hasChanged = false
    private var isMoving = false
    private var planAt = Instant(nanoseconds: 0)
    private var pausedUntil = Instant(nanoseconds: 0)
    private var timer: Instant?
    private var review = RunningMoves.Review()
    /// The problems that the last plan found. Each is reported when it appears.
    private var problems: [Notice] = []

    /// The longest pause after a failed request, and the longest wait for the metadata of a successful one.
    private static let retryPause = Interval.seconds(2)
    private static let confirmationMax = Interval.seconds(15)

    /// - Parameter layers: the configs of this broker at its start.
    package init(localID: NodeID, layers: ConfigLayers) {
        self.localID = localID
        self.layers = layers
        self.configuration = BalancerConfiguration(layers)
        self.growing = GrowingTopics(properties: layers.properties)
    }

    package var figures: Figures {
        var figures = Figures()
        guard self.isActing else { return figures }
        figures.isActing = true
        figures.runningMoves = self.running.count
        figures.waitingMoves = self.queue.count
        figures.stalledMoves = self.review.stalled.count
        figures.remainingBytes = max(0, self.queue.bytes) + Double(self.review.missingBytes)
        figures.obstacles = self.problems.count - self.review.stalled.count
        return figures
    }

    // MARK: - Events

    /// The first publication must contain all metadata in its delta.
    package mutating func metadataChanged(_ publication: MetadataPublication, now: Instant) -> [Effect] {
        self.image = publication.image
        let known = self.growing.ids
        self.growing.follow(publication)
        let hasNewGrowth = !self.growing.ids.isSubset(of: known)
        if hasNewGrowth {
            self.isGrowing = true
            self.dropPlan(now: now)
        }
        if hasNewGrowth || GrowingTopics.concernsAll(publication.delta) { self.followCluster(now: now) }
        let ended = self.running.follow(publication, rest: self.configuration.restAfterMove, now: now)
        guard self.isActing else { return [] }
        self.elections.formUnion(ended)
        self.queue.follow(publication)
        return self.advance(now: now)
    }

    package mutating func timerFired(now: Instant) -> [Effect] {
        self.timer = nil
        return self.advance(now: now)
    }

    /// - Parameter reports: of the brokers that have responded.
    package mutating func sizesArrived(_ reports: [NodeID: DiskReport], now: Instant) -> [Effect] {
        guard case .measuring = self.state else { preconditionFailure("no sizes were requested") }
        self.state = .idle
        // Brokers or configs have changed meanwhile if the next plan is already due.
        guard self.isActing, self.planAt == .distantFuture else { return self.advance(now: now) }
        let notices = self.plan(reports, now: now)
        if self.isGrowing, self.growing.ids.isEmpty, self.elections.isEmpty {
            self.isGrowing = false
            self.followCluster(now: now)
        }
        return notices.map(Effect.report) + self.advance(now: now)
    }

    package mutating func changeEnded(_ outcome: Outcome, now: Instant) -> [Effect] {
        guard case .changing(var epochs) = self.state else { preconditionFailure("no change was requested") }
        if outcome != .done(refused: []) {
            self.pausedUntil = now + min(self.configuration.planInterval, Self.retryPause)
        }
        switch outcome {
        case .done(let refused):
            // The rest of the plan continues, so that one partition cannot hold up all others.
            for name in refused {
                guard let topic = self.image.topicIDs[name.topic] else { continue }
                epochs[TopicIDPartition(topicID: topic, partition: name.partition)] = nil
            }
            self.state = .confirming(epochs, until: now + Self.confirmationMax)
        case .failed:
            self.state = .idle
            self.pending = self.image.brokers(in: .pending)
            self.dropPlan(now: now)
        }
        return self.advance(now: now)
    }

    // MARK: - Following the cluster

    private mutating func followCluster(now: Instant) {
        let before = (self.configuration, self.membership.decommissioned, self.isActing)
        self.layers.dynamicDefault = self.image.configuration(of: .defaultBroker)
        self.configuration = BalancerConfiguration(self.layers)
        let joined = self.membership.follow(self.image, now: now)
        let isOn = self.configuration.mode != .off
        self.pending = self.image.brokers(in: .pending)
        if !self.image.topics.isEmpty { self.unrecorded.formUnion(joined ?? []) }
        self.unrecorded = isOn ? self.unrecorded.subtracting(self.pending) : []
        self.isActing =
            (isOn || !self.membership.decommissioned.isEmpty || self.isGrowing)
            && self.image.brokerIDs.first(where: self.image.isActive) == self.localID
        guard joined != nil || before != (self.configuration, self.membership.decommissioned, self.isActing) else {
            return
        }
        self.dropPlan(now: now)
        guard !self.isActing else { return }
        self.elections = []
        self.problems = []
        self.review = RunningMoves.Review()
        self.isMoving = false
    }

    private mutating func dropPlan(now: Instant) {
        self.queue = MoveQueue()
        self.cancellations = []
        self.isSettled = false
        self.planAt = now
    }

    // MARK: - Planning

    private mutating func plan(_ reports: [NodeID: DiskReport], now: Instant) -> [Notice] {
        let configuration = self.configuration
        var load = ClusterLoad(self.image)
        for index in load.topics.indices {
            load.topics[index].isGrowing = self.growing.ids.contains(load.topics[index].id)
        }
        let isMeasured = load.brokers.allSatisfy { !$0.isUp || reports[$0.id] != nil }
        load.measure(reports)
        let nextDeath = self.membership.markDead(in: &load, after: configuration.deadAfter, now: now)
        let gone = load.brokers.filter {
            !self.image.isActive($0.id) && ($0.isDecommissioned || $0.isDead && configuration.mode != .off)
        }
        self.review = self.running.review(
            &load, gone: Set(gone.map(\.id)), rest: configuration.restAfterMove, patience: configuration.stalledAfter,
            now: now)
        let stableAt = self.membership.changedAt + configuration.stableAfter
        let plan = self.plan(for: load, isStable: stableAt <= now)
        self.queue = MoveQueue(plan, self.image)
        self.elections.formUnion(plan.elections)
        self.cancellations = self.redirections(in: load, isStable: stableAt <= now).union(self.review.hopeless).sorted()
        self.isSettled = plan.isComplete && plan.isEmpty
        self.hasChanged = false
        self.planAt = min(
            now + (isMeasured ? configuration.planInterval : min(configuration.planInterval, Self.retryPause)),
            nextDeath, stableAt > now ? stableAt : .distantFuture)

        let known = Set(self.problems)
        self.problems = plan.obstacles.map(Notice.blocked) + self.review.stalled.map(Notice.stalled)
        var notices = self.problems.filter { !known.contains($0) }
        if self.isMoving, plan.moves.isEmpty, self.running.count == 0 {
            self.isMoving = false
            notices.append(.finished)
        }
        return notices
    }

    /// The reassignments that take a replica off a leaving broker and wait for one that is down, if a plan has another
    /// place for them. A broker that only restarts is waited for, because a cancellation discards what it has copied.
    private func redirections(in load: ClusterLoad, isStable: Bool) -> Set<TopicPartition> {
        let isOn = self.configuration.mode != .off
        let down = Set(load.brokers.filter { !self.image.isActive($0.id) && (isStable || $0.isDead) }.map(\.id))
        guard !down.isEmpty, self.running.count > 0 else { return [] }
        let leaving = Set(load.brokers.filter { $0.isDecommissioned || isOn && $0.isDead }.map(\.id))
        var load = load
        let waiting = load.revertReassignments {
            !leaving.isDisjoint(with: $0.removing) && !down.isDisjoint(with: $0.awaited)
        }
        guard !waiting.isEmpty else { return [] }
        let plan = BalancePlan(
            for: load, scope: isOn ? .departures : .decommissions, diskPercentMax: self.configuration.diskPercentMax)
        return waiting.intersection(plan.moves.map(\.partition))
    }

    /// Chooses the goals by the mode, and notes the brokers that make a membership new.
    private mutating func plan(for load: ClusterLoad, isStable: Bool) -> BalancePlan {
        let percent = self.configuration.diskPercentMax
        func plan(_ scope: BalancePlan.Scope) -> BalancePlan {
            BalancePlan(for: load, scope: scope, diskPercentMax: percent)
        }
        guard self.configuration.mode != .off else { return plan(.decommissions) }
        if isStable, !self.pending.isEmpty || !self.unrecorded.isEmpty { return plan(.newMembership) }
        if isStable {
            // A broker may have joined before the balancer was on, or returned after its replicas were rebuilt.
            var local = load
            local.topics.removeAll(where: \.isCloud)
            let holdings = local.holdings
            let empty = Set(load.brokers.filter { $0.isUp && !$0.isDecommissioned && holdings[$0.id] == nil }.map(\.id))
            if !empty.isEmpty {
                let filling = plan(.newMembership)
                self.unrecorded = empty.intersection(filling.moves.map(\.to))
                if !self.unrecorded.isEmpty { return filling }
            }
        }
        let chosen = plan(isStable && self.configuration.mode == .continuous ? .imbalance : .departures)
        self.unrecorded.formUnion(Set(chosen.moves.filter(\.reason.isDeparture).map(\.from)).subtracting(self.pending))
        return chosen
    }

    // MARK: - Acting

    private mutating func advance(now: Instant) -> [Effect] {
        switch self.state {
        case .idle: break
        case .measuring, .changing: return []
        case .confirming(let epochs, let until):
            let unseen = epochs.filter { self.image.partition($0.key)?.partitionEpoch == $0.value }
            if !unseen.isEmpty, now < until {
                self.state = .confirming(unseen, until: until)
                return self.wake(at: until)
            }
            self.state = .idle
            if !unseen.isEmpty { self.dropPlan(now: now) }
        }
        guard self.isActing else { return [] }
        guard self.pausedUntil <= now else { return self.wake(at: self.pausedUntil) }
        if let effects = self.change(now: now) { return effects }
        if self.hasChanged, self.running.count == 0 { self.planAt = now }
        guard self.planAt <= now else { return self.wake(at: self.planAt) }
        self.state = .measuring
        self.planAt = .distantFuture
        return [.measure(self.image.brokerIDs.filter(self.image.isActive))]
    }

    /// Starts the next change; nil if there is none.
    private mutating func change(now: Instant) -> [Effect]? {
        if !self.unrecorded.isSubset(of: self.pending) {
            return self.setPending(self.pending.union(self.unrecorded))
        }
        if self.isSettled, !self.pending.isEmpty {
            self.isSettled = false
            self.unrecorded = []
            return self.setPending([])
        }
        if !self.cancellations.isEmpty {
            let batch = Array(self.cancellations.suffix(MoveQueue.batchMax))
            self.cancellations.removeLast(batch.count)
            let starts = batch.compactMap { MoveQueue.Start(cancelling: $0, in: self.image) }
            if !starts.isEmpty {
                return starts.map { .report(.cancelling($0.reassignment.partition)) } + self.begin(starts)
            }
        }
        let elected = self.takeElections()
        if !elected.isEmpty {
            self.state = .changing([:])
            return [.electPreferred(elected)]
        }
        let starts = self.queue.take(self.image, running: self.running)
        guard !starts.isEmpty else { return nil }
        // A small replica may be added and in sync within one publication, so that its move is never seen running.
        self.elections.formUnion(starts.map(\.id))
        let moves = starts.compactMap(\.move)
        for move in moves { self.running.arrived(move.id, on: move.to, now) }
        if !moves.isEmpty { self.isMoving = true }
        return moves.map { .report(.moving($0)) } + self.begin(starts)
    }

    private mutating func begin(_ starts: [MoveQueue.Start]) -> [Effect] {
        self.state = .changing(Dictionary(uniqueKeysWithValues: starts.map { ($0.id, $0.epoch) }))
        self.hasChanged = true
        return [.reassign(starts.map(\.reassignment))]
    }

    private mutating func setPending(_ brokers: Set<NodeID>) -> [Effect] {
        self.pending = brokers
        self.state = .changing([:])
        return [.setPending(brokers.sorted())]
    }

    /// Removes the next partitions that wait for an election, and returns those whose preferred leader can lead.
    private mutating func takeElections() -> [TopicPartition] {
        var elected: [TopicPartition] = []
        let suspected = self.image.suspectedBrokers
        for id in self.elections.sorted() where elected.count < MoveQueue.batchMax {
            self.elections.remove(id)
            guard let topic = self.image.topic(id: id.topicID), let state = topic[id.partition], !state.isReassigning
            else { continue }
            let preferred = self.image.preferredLeader(of: state, topic: topic.name)
            guard state.leader != preferred, state.isr.contains(preferred), self.image.isActive(preferred),
                !self.membership.decommissioned.contains(preferred), !suspected.contains(preferred)
            else { continue }
            elected.append(TopicPartition(topic: topic.name, partition: id.partition))
        }
        return elected
    }

    private mutating func wake(at instant: Instant) -> [Effect] {
        guard self.timer != instant else { return [] }
        self.timer = instant
        return [.setTimer(instant)]
    }
}
