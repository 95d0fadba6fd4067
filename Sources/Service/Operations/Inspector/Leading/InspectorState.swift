package import Core
package import Inspection

/// What the inspector knows, as other brokers get it. It is not filtered by ACLs.
package struct InspectorState: Sendable {
    /// The queue of a receiver.
    package struct Queue: Sendable {
        package var receiver: String
        package var length: Int
        package var lastError: String?
    }

    package var inspector: NodeID
    package var progress: InspectionProgress
    /// The open findings, the most urgent first.
    package var findings: [Finding]
    /// The ids of those whose problem has ended.
    package var recovering: [String]
    /// The cluster's own problems that have not lasted long enough to fire.
    package var pending: [Finding]
    /// Resolved findings that may not be in the history yet.
    package var resolved: [Finding]
    /// By name.
    package var rules: [AlertRule]
    /// Those that end first come first.
    package var silences: [Silence]
    package var queues: [Queue]
}

extension InspectorState {
    init(
        _ machine: ManagementMachine, on inspector: NodeID, receivers: [String], scheduler: NotificationScheduler,
        at now: Timestamp
    ) {
        self.init(
            inspector: inspector, progress: machine.progress, findings: machine.findings,
            recovering: machine.recovering, pending: machine.pending,
            resolved: machine.resolved.values.sorted(by: Finding.isMoreUrgent),
            rules: machine.rules.values.sorted { $0.name < $1.name },
            silences: machine.silences.values.filter { $0.endsAt > now }.sorted {
                ($0.endsAt, $0.id) < ($1.endsAt, $1.id)
            },
            queues: receivers.map {
                Queue(receiver: $0, length: machine.queues[$0]?.count ?? 0, lastError: scheduler.lastError(of: $0))
            })
    }
}

/// A call of any broker to the inspector. Each can be repeated.
package enum InspectorCall: Sendable {
    /// Answered with an `InspectorState`.
    case state
    /// Answered with the `StoredNote`s of these topics, or of all.
    case notes([TopicID]?)
    case setNote(StoredNote)
    case addRule(AlertRule, isOperator: Bool)
    case removeRule(AlertRule)
    case addSilence(Silence, isOperator: Bool)
    case removeSilence(id: String)
    /// Answered with the `ConnectorHistory` of each connector that has one, by name.
    case connectors(cluster: String)
    /// Answered with whether the step has succeeded.
    case lockConnector(ConnectorLock, step: ConnectorLock.Step)
}
