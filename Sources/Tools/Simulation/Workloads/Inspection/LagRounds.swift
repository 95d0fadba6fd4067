import Client
import Core
import Inspection
import Messages
import Metadata
import Operations

/// A group that alert rules watch, and that leaves one of its two topics in each round. The records have odd timestamps.
///
/// Transitions: catching up (until inspections see no lag and all findings have ended) -> moving (to one topic, or to none)
/// -> lagging (until all rules fire) -> catching up -> done (after `windDown` and at least one round) -> catching up
/// (if a write that had timed out is committed after all).
final class LagRounds: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    enum Stage { case catchingUp, moving, lagging, done }

    private enum Stamps: CaseIterable { case past, missing, future, unordered }

    private struct Round {
        let began: Instant
        /// The group had committed these offsets, which were the ends of the logs.
        let offsets: [Offset]
        /// The sum of the leader epochs.
        let epochs: Int
        let stamps: Stamps
        /// The index of the partition that the group leaves.
        let left: Int
        let hasMember: Bool
    }

    private(set) var stage = Stage.catchingUp {
        didSet { self.steps = 0 }
    }
    private let context: WorkloadContext
    private let writer: SimulatedClient
    private let making: TopicMaking
    private let consumer: MovingConsumer
    private var random: SeededRandom
    private var rounds: [Round] = []
    /// Within this stage.
    private var steps = 0
    private var addedRules: Set<String> = []
    private var firingRules: Set<String> = []
    private var writing: Set<TopicPartition> = []
    /// The inspections in a row that have seen the group at the true ends, and the leader epoch of their inspector.
    private var clean: (count: Int, epoch: LeaderEpoch?) = (0, nil)
    /// Since when that inspector knows that all unread records are new.
    private var witnessedAt: Instant?
    /// The offsets that the group had committed at the last inspection that saw no lag.
    private var cleanEnds: [Offset] = []
    private var isWinding = false

    private static let group = "moving"
    private static let partitions = ["lag-1", "lag-2"].map { TopicPartition(topic: $0, partition: 0) }
    private static let management = TopicPartition(topic: InternalTopic.management, partition: 0)
    /// The records of a round in the topic that the group leaves. Its rule fires only if it counts them all.
    private static let backlog: Int64 = 4
    private static let rules = [(AlertRule.Measure.records, backlog - 1), (.seconds, 1), (.stalled, 1)].map {
        let owner = AlertRule.Owner(principal: "User:node", host: [10, 0, 0, 1])
        var rule = AlertRule(name: $0.rawValue, owner: owner, group: group, measure: $0, threshold: $1)
        rule.usesDefaultReceivers = true
        return rule
    }
    /// The first one may have begun without the rules, and the last one may not be evaluated yet.
    private static let cleanInspections = 3

    init(_ context: WorkloadContext) {
        let topics = Self.partitions.map {
            WorkloadTopic(
                name: $0.topic, partitionCount: 1,
                replicationFactor: Int16(min(3, context.cluster.shape.brokers.count)),
                settings: ["retention.ms": "-1"], discipline: .plain(.all))
        }
        self.context = context
        self.writer = context.makeClient("backlog")
        self.making = TopicMaking(self.writer, topics: topics)
        self.consumer = MovingConsumer(context.makeClient("mover"), group: Self.group)
        self.random = context.random("lag")
    }

    var count: Int { self.rounds.count }

    var unfinished: String { "the moving group is \(self.stage), and the rules \(self.firingRules.sorted()) fire" }

    func begin() {
        self.context.cluster.environment.collected = { [weak self] in self?.inspected($0, $1) }
        self.making.begin()
        self.proceedLater()
    }

    func windDown() { self.isWinding = true }

    /// Takes a finding of a rule that has fired or ended at `time`. Returns why it is false, if it is.
    ///
    /// - Parameter isDisturbed: whether faults may have delayed commits and reports.
    func take(_ finding: Finding, at time: Instant, isDisturbed: Bool) -> String? {
        let seen = finding.observation
        guard let rule = Self.rules.first(where: { $0.name == seen.rule }) else { return "there is no such rule" }
        guard finding.resolvedAt == nil else {
            self.firingRules.remove(rule.name)
            return nil
        }
        self.firingRules.insert(rule.name)
        guard let round = self.rounds.last(where: { $0.began <= time }) ?? self.rounds.first else {
            return "no record was written"
        }
        let isCalm = !isDisturbed && round.epochs == self.epochs && self.stage == .lagging
        let base = isCalm ? round : self.rounds[0]
        let truth = TrueLag(
            records: Dictionary(
                uniqueKeysWithValues: zip(Self.partitions, zip(self.ends, base.offsets).map { $0 - $1 })),
            age: time - base.began,
            isWitnessed: self.clean.epoch == self.metadata.partition(Self.management)?.leaderEpoch
                && self.witnessedAt.map { $0 < time } == true,
            move: isCalm ? (Self.partitions[round.left], round.hasMember) : nil)
        return truth.objection(to: seen, of: rule.measure)
    }

    private var metadata: MetadataImage { self.context.watch.memory.metadata }

    private var ends: [Offset] { Self.partitions.map(self.context.watch.memory.highWatermark(of:)) }

    private var epochs: Int {
        let topics = Self.partitions.map(\.topic) + [InternalTopic.offsets, InternalTopic.management]
        return topics.compactMap { self.metadata.topic(named: $0) }.flatMap(\.partitions)
            .reduce(0) { $0 + Int($1.leaderEpoch.rawValue) }
    }

    private func inspected(_ view: GroupsView, _ image: MetadataImage) {
        let positions = view.groups.first { $0.id == Self.group }?.positions ?? []
        let epoch = image.partition(Self.management)?.leaderEpoch
        if epoch != self.clean.epoch || view.isComplete && positions.count < Self.partitions.count {
            self.clean = (0, epoch)
            self.witnessedAt = nil
        }
        let isClean =
            self.addedRules.count == Self.rules.count && positions.map(\.committed) == self.ends
            && positions.allSatisfy { $0.unread?.records == 0 }
        self.clean.count = isClean ? self.clean.count + 1 : 0
        if isClean { self.cleanEnds = self.ends }
        if self.clean.count >= Self.cleanInspections { self.witnessedAt = self.witnessedAt ?? self.context.world.now }
    }

    private func proceedLater() {
        self.context.world.schedule(after: .milliseconds(100), .client, label: "the moving group goes on") {
            [weak self] in
            guard let self else { return }
            self.proceedLater()
            if self.stage == .done, self.ends != self.cleanEnds { (self.stage, self.clean.count) = (.catchingUp, 0) }
            if self.stage != .done, self.making.left.isEmpty { self.proceed() }
        }
    }

    private func proceed() {
        self.steps += 1
        // A new member mends an assignment from old metadata, and a commit that a late one has replaced.
        if self.steps % 150 == 0, self.stage != .lagging { self.consumer.leave() }
        guard let round = self.rounds.last, self.stage != .catchingUp else { return self.catchUp() }
        let kept = 1 - round.left
        if self.stage == .moving {
            if self.consumer.move(to: round.hasMember ? [Self.partitions[kept].topic] : []) { self.stage = .lagging }
            return
        }
        self.write(to: round.left, upTo: round.offsets[round.left] + Self.backlog, round.stamps)
        if round.hasMember { self.write(to: kept, upTo: round.offsets[kept] + 1, round.stamps) }
        if self.firingRules.count == Self.rules.count { self.stage = .catchingUp }
    }

    private func catchUp() {
        if self.steps % 5 == 1 { self.addRules() }
        guard self.consumer.move(to: Self.partitions.map(\.topic)), self.clean.count >= Self.cleanInspections,
            self.firingRules.isEmpty, self.writing.isEmpty
        else { return }
        guard !self.isWinding || self.rounds.isEmpty else {
            self.stage = .done
            return self.consumer.leave()
        }
        let turn = Int(self.context.world.seed % 24) + self.rounds.count
        self.rounds.append(
            Round(
                began: self.context.world.now, offsets: self.ends, epochs: self.epochs,
                stamps: Stamps.allCases[turn % 4],
                left: Int.random(in: 0...1, using: &self.random), hasMember: turn % 3 != 0))
        self.stage = .moving
    }

    private func addRules() {
        let inspector = self.context.cluster.serving.compactMap(\.inspection).first(where: \.isInspector)
        for rule in Self.rules where !self.addedRules.contains(rule.name) {
            inspector?.call(.addRule(rule, isOperator: true), patience: .zero) { [weak self] result in
                if case .success = result { self?.addedRules.insert(rule.name) }
            }
        }
    }

    private func write(to index: Int, upTo end: Offset, _ stamps: Stamps) {
        let partition = Self.partitions[index]
        guard self.ends[index] < end, let state = self.metadata.partition(partition), state.hasLeader,
            self.writing.insert(partition).inserted
        else { return }
        let now = self.writer.machine.clock.wall(at: self.context.world.now)
        let time: Timestamp =
            switch stamps {
            case .past: now - Interval.seconds(400 * 86_400).milliseconds
            case .missing: .none
            case .future: now + Interval.seconds(3000).milliseconds
            case .unordered: now - Int64.random(in: -5000...TrueLag.disorder.milliseconds, using: &self.random)
            }
        let request = ProduceRequest(self.context.makeValue(), padding: 0, to: partition, at: time)
        DirectCall(request, newest: ProduceRequest.versionWithNames, from: self.writer) { [weak self] _ in
            self?.writing.remove(partition)
        }.send(to: state.leader)
    }
}
