package import Core
package import Metadata

/// The state of the inspector: findings, rules, silences, unsent notifications, the notes of topics and the histories of connectors.
///
/// It has no timers. Its driver runs the inspections and sends the notifications.
package struct ManagementMachine: CoordinatorMachine {
    package typealias Record = ManagementRecord
    package typealias Failure = Never
    package typealias Outcome<Response> = CommandResult<ManagementRecord, Response>

    /// Tells the caller of a command that its records are committed.
    package struct Effect: CoordinatorEffect {
        private let call: CallID

        package init(_ call: CallID) { self.call = call }

        package var answer: (call: CallID, answer: NoResponse)? { (self.call, NoResponse()) }
    }

    package private(set) var progress = InspectionProgress()
    package private(set) var open: [FindingKey: Finding] = [:]
    /// By id.
    package private(set) var resolved: [String: Finding] = [:]
    /// By receiver, the oldest first.
    package private(set) var queues: [String: [Notification]] = [:]
    package private(set) var rules: [String: AlertRule] = [:]
    package private(set) var silences: [String: Silence] = [:]
    package private(set) var notes: [TopicID: StoredNote] = [:]
    /// By Connect cluster and connector.
    package private(set) var connectors: [String: [String: ConnectorHistory]] = [:]
    /// By id.
    private(set) var locks: [String: ConnectorLock] = [:]
    /// The keys of the open findings, by id.
    private var keys: [String: FindingKey] = [:]

    // What follows is not stored.
    var tracker = FindingTracker()
    /// The transitions of the current inspection that have no records yet.
    var due: ArraySlice<Finding> = []

    /// The limits keep the state in memory, and the work of an inspection short. Operators can go a quarter beyond those of
    /// the cluster, so that other accounts cannot lock them out.
    package static let rulesMax = 2000
    package static let rulesPerAccountMax = 200
    package static let silencesMax = 1000
    package static let silencesPerAccountMax = 100

    package init() {}

    package mutating func apply(_ record: ManagementRecord, at offset: Offset, epoch: LeaderEpoch) {
        func value<Value: StoredValue>() -> Value? { record.value.flatMap { Value(json: $0) } }
        switch record.kind {
        case .progress: self.progress = value() ?? InspectionProgress()
        case .resolvedFinding: self.resolved[record.id] = value()
        case .rule: self.rules[record.id] = value()
        case .silence: self.silences[record.id] = value()
        case .topicNote: if let id = KafkaUUID(record.id) { self.notes[TopicID(id)] = value() }
        case .connectorLock: self.locks[record.id] = value()
        case .connector:
            let cluster = String(decoding: record.id.utf8.prefix { $0 != UInt8(ascii: "/") }, as: UTF8.self)
            let name = String(decoding: record.id.utf8.dropFirst(cluster.utf8.count + 1), as: UTF8.self)
            self.connectors[cluster, default: [:]][name] = value()
            if self.connectors[cluster]?.isEmpty == true { self.connectors[cluster] = nil }
        case .openFinding:
            if let key = self.keys.removeValue(forKey: record.id), self.open[key]?.id == record.id {
                self.open[key] = nil
            }
            guard let finding: Finding = value() else { return }
            (self.open[finding.key], self.keys[record.id]) = (finding, finding.key)
        case .notification:
            if let notification: Notification = value() {
                return self.queues[notification.receiver, default: []].append(notification)
            }
            let receiver = String(record.id.prefix { $0 != "/" })
            guard let index = self.queues[receiver]?.firstIndex(where: { $0.storedID == record.id }) else { return }
            self.queues[receiver]?.remove(at: index)
            if self.queues[receiver]?.isEmpty == true { self.queues[receiver] = nil }
        }
    }

    package var nextDeadline: Instant { .distantFuture }

    package func tick(_ context: MachineContext) -> Outcome<[Effect]> { .answer([]) }

    package func activated(_ context: MachineContext) -> Outcome<[Effect]> { .answer([]) }

    /// The open findings with their latest texts, without those of deleted rules. The most urgent is first.
    package var findings: [Finding] {
        self.open.values.filter { !self.isOrphan($0) }.map(self.tracker.refreshed).sorted(by: Finding.isMoreUrgent)
    }

    func isOrphan(_ finding: Finding) -> Bool { finding.observation.rule.map { self.rules[$0] == nil } ?? false }

    /// Stores the histories of some connectors. An empty history deletes.
    package func set(_ histories: [String: ConnectorHistory], ofCluster cluster: String) -> Outcome<NoResponse> {
        let records = histories.sorted { $0.key < $1.key }.map { name, history -> ManagementRecord in
            let id = "\(cluster)/\(name)"
            return history == ConnectorHistory() ? Record(deleting: .connector, id) : Record(.connector, id, history)
        }
        return Outcome(records: records, response: NoResponse(), isAtomic: false)
    }

    // MARK: - Changes by users

    /// Adding an equal rule again succeeds, so that a call can be repeated.
    ///
    /// - Parameter isOperator: whether the limit for one account does not apply.
    package func add(_ rule: AlertRule, isOperator: Bool) -> Outcome<InspectorError?> {
        if let present = self.rules[rule.name] {
            let conflict = InspectorError(
                .conflict, "a rule with this name exists; choose another name, or remove it if it is yours",
                field: "name")
            return .answer(present == rule ? nil : conflict)
        }
        let limits = isOperator ? (Self.rulesMax / 4 * 5, .max) : (Self.rulesMax, Self.rulesPerAccountMax)
        if let refusal = Self.refusal("rules", of: self.rules.values.map(\.owner), adding: rule.owner, limits) {
            return .answer(refusal)
        }
        return Outcome(records: [Record(.rule, rule.name, rule)], response: nil)
    }

    /// Removes the rule and its silences, unless another rule has taken its name. The next inspection resolves its findings.
    package func remove(_ rule: AlertRule) -> Outcome<NoResponse> {
        guard self.rules[rule.name] == rule else { return .answer(NoResponse()) }
        let silences = self.silences.values.filter { $0.rule == rule.name }.map(\.id).sorted()
        return Outcome(
            records: [Record(deleting: .rule, rule.name)] + silences.map { Record(deleting: .silence, $0) },
            response: NoResponse())
    }

    package func add(_ silence: Silence, isOperator: Bool) -> Outcome<InspectorError?> {
        let limits = isOperator ? (Self.silencesMax / 4 * 5, .max) : (Self.silencesMax, Self.silencesPerAccountMax)
        if let refusal = Self.refusal("silences", of: self.silences.values.map(\.owner), adding: silence.owner, limits)
        {
            return .answer(refusal)
        }
        return Outcome(records: [Record(.silence, silence.id, silence)], response: nil)
    }

    package func removeSilence(_ id: String) -> Outcome<NoResponse> {
        Outcome(records: self.silences[id] == nil ? [] : [Record(deleting: .silence, id)], response: NoResponse())
    }

    /// An empty note deletes.
    package func set(_ note: StoredNote) -> Outcome<NoResponse> {
        let id = note.topic.description
        return Outcome(
            records: [note.note.isEmpty ? Record(deleting: .topicNote, id) : Record(.topicNote, id, note)],
            response: NoResponse())
    }

    /// An account shares its limit with its sub-accounts, which it can create itself.
    private static func refusal(
        _ things: String, of owners: [AlertRule.Owner], adding owner: AlertRule.Owner,
        _ limits: (all: Int, account: Int)
    ) -> InspectorError? {
        guard owners.count < limits.all else {
            return InspectorError(.conflict, "the cluster has its maximum of \(limits.all) \(things); remove one first")
        }
        let account = owner.account
        guard owners.count < limits.account || owners.count(where: { $0.account == account }) < limits.account else {
            return InspectorError(
                .conflict, "your account has its maximum of \(limits.account) \(things); remove one first")
        }
        return nil
    }
}
