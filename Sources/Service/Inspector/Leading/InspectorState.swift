package import Alerts
package import ApusCore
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

extension InspectorState: StoredValue {
    package var json: JSONValue {
        .object([
            "inspector": Stored.node(self.inspector), "progress": self.progress.json, "findings": self.findings.json,
            "resolved": self.resolved.json, "rules": self.rules.json, "silences": self.silences.json,
            "queues": self.queues.json, "recovering": Stored.texts(self.recovering), "pending": self.pending.json,
        ])
    }

    package init?(json: JSONValue) {
        guard let inspector = json.node("inspector"), let progress: InspectionProgress = json.value("progress") else {
            return nil
        }
        self.init(
            inspector: inspector, progress: progress, findings: json.values("findings"),
            recovering: json.texts("recovering"), pending: json.values("pending"), resolved: json.values("resolved"),
            rules: json.values("rules"), silences: json.values("silences"), queues: json.values("queues"))
    }
}

extension InspectorState.Queue: StoredValue {
    package var json: JSONValue {
        .object([
            "receiver": .string(self.receiver), "length": Stored.count(self.length),
            "error": Stored.text(self.lastError),
        ])
    }

    package init?(json: JSONValue) {
        guard let receiver = json.text("receiver"), let length = json.count("length") else { return nil }
        self.init(receiver: receiver, length: length, lastError: json.text("error"))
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
}

extension InspectorCall: StoredValue {
    package var json: JSONValue {
        func call(_ name: String, _ value: JSONValue = .null, isOperator: Bool = false) -> JSONValue {
            .object(["call": .string(name), "value": value, "operator": .boolean(isOperator)])
        }
        return switch self {
        case .state: call("state")
        case .notes(let ids): call("notes", ids.map { Stored.texts($0.map(\.description)) } ?? .null)
        case .setNote(let note): call("set-note", note.json)
        case .addRule(let rule, let isOperator): call("add-rule", rule.json, isOperator: isOperator)
        case .removeRule(let rule): call("remove-rule", rule.json)
        case .addSilence(let silence, let isOperator): call("add-silence", silence.json, isOperator: isOperator)
        case .removeSilence(let id): call("remove-silence", .string(id))
        }
    }

    package init?(json: JSONValue) {
        let isOperator = json.flag("operator")
        let call: InspectorCall? =
            switch json.text("call") {
            case "state": .state
            case "notes": .notes(json["value"]?.strings?.compactMap { KafkaUUID($0).map(TopicID.init) })
            case "set-note": json.value("value").map { .setNote($0) }
            case "add-rule": json.value("value").map { .addRule($0, isOperator: isOperator) }
            case "remove-rule": json.value("value").map { .removeRule($0) }
            case "add-silence": json.value("value").map { .addSilence($0, isOperator: isOperator) }
            case "remove-silence": json.text("value").map { .removeSilence(id: $0) }
            default: nil
            }
        guard let call else { return nil }
        self = call
    }
}
