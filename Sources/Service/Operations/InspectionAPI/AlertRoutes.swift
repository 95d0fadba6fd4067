import API
import Configuration
import Core
import Inspection
import Metadata

/// Rules, their findings, and silences. A rule needs Read on its group and Describe on its topic, and only its owner or an
/// operator changes it.
struct AlertRoutes: Sendable {
    let service: InspectorService?

    static let tag = "Alerts"
    static let name = Input<String>.text(1...100)

    private static let rule = Output<(rule: AlertRule, firing: Int)>.object("AlertRule") { o in
        o.field("name", .string) { $0.rule.name }
        o.field("owner", .string, "The rule sees what this principal may see.") { $0.rule.owner.principal }
        o.field("group", .string.orNull) { $0.rule.isPrefix || $0.rule.measure == .silent ? nil : $0.rule.group }
        o.field("group_prefix", .string.orNull) { $0.rule.isPrefix ? $0.rule.group : nil }
        o.field("topic", .string.orNull) { $0.rule.topic }
        o.field("measure", Output<AlertRule.Measure>.cases()) { $0.rule.measure }
        o.field("threshold", .int64.orNull) { $0.rule.threshold }
        o.field("for_seconds", .int) { Int($0.rule.duration.milliseconds / 1000) }
        o.field("severity", Output<Severity>.cases()) { $0.rule.severity }
        o.field("receivers", .string.list) { $0.rule.receivers }
        o.field("default_receivers", .bool, "Whether it notifies the default receivers.") {
            $0.rule.usesDefaultReceivers
        }
        o.field("firing", .int, "The number of groups or topics for which it fires.") { $0.firing }
    }

    private static let silence = Output<Silence>.object("Silence") { o in
        o.field("id", .string) { $0.id }
        o.field("owner", .string) { $0.owner.principal }
        o.field("check", .string.orNull) { $0.rule == nil ? $0.check : nil }
        o.field("rule", .string.orNull) { $0.rule }
        o.field("subject", .string.orNull) { $0.subject }
        o.field("comment", .string) { $0.comment }
        o.field("ends_at", .time) { $0.endsAt }
    }

    var all: [Route] {
        [self.alerts, self.rules, self.addRule, self.removeRule, self.silences, self.addSilence, self.removeSilence]
    }

    /// The inspector's state with only the rules, their findings and the silences that the caller may see.
    private func state(for call: Call) async throws -> InspectorState {
        var state = try await self.service.running.state()
        state.rules.removeAll { !call.maySee($0) }
        let names = Set(state.rules.map(\.name))
        let visibility = call.visibility
        state.findings.removeAll {
            $0.observation.rule.map(names.contains) != true || $0.redacted(visibility) == nil
        }
        state.silences.removeAll { silence in
            if silence.rule == nil, call.isOperator { return false }
            // The subject of a silence can name a group.
            let group = silence.subject.flatMap { $0.hasPrefix("group ") ? String($0.dropFirst("group ".count)) : nil }
            return !(silence.rule.map(names.contains) ?? call.allows(.describe, on: .cluster))
                || group.map { call.allows(.describe, on: .group, $0) } == false
        }
        return state
    }

    private func rule(named name: String, field: String, _ call: Call) async throws -> AlertRule {
        guard let rule = try await self.state(for: call).rules.first(where: { $0.name == name }) else {
            let hint = self.service?.checks.contains(name) == true ? "; a check has that name" : ""
            throw APIError.notFound("there is no rule '\(name.excerpt)' that you may see\(hint)", field: field)
        }
        try call.requireOwner(rule.owner, to: "remove or silence this rule")
        return rule
    }

    private var alerts: Route {
        Route(.get, "/apus/v1/alerts", id: "listAlerts", tag: Self.tag, "List the firing findings of the rules.") { r in
            r.returns(Shapes.finding.data("AlertList")) { call in
                let state = try await self.state(for: call)
                return call.shown(state.findings, in: state, at: try self.service.running.now)
            }
        }
    }

    // MARK: - Rules

    private var rules: Route {
        Route(.get, "/apus/v1/alerts/rules", id: "listAlertRules", tag: Self.tag, "List the rules you may see.") { r in
            r.returns(Self.rule.data("AlertRuleList")) { call in
                let state = try await self.state(for: call)
                let counts = Dictionary(state.findings.map { ($0.observation.rule, 1) }, uniquingKeysWith: +)
                return state.rules.map { (rule: $0, firing: counts[$0.name] ?? 0) }
            }
        }
    }

    private var addRule: Route {
        Route(
            .post, "/apus/v1/alerts/rules", id: "createAlertRule", tag: Self.tag,
            "Add a rule on the progress of groups, or on a silent topic."
        ) { r in
            let name = r.field("name", Self.name)
            let group = r.field("group", optional: .text(1...1000))
            let prefix = r.field(
                "group_prefix", optional: .text(0...1000), "Instead of group: all whose ids begin with it.")
            let topic = r.field(
                "topic", optional: .topic, "Only the offsets in this topic count. silent needs it instead of a group.")
            let measure = r.field("measure", Input<AlertRule.Measure>.cases())
            let threshold = r.field(
                "threshold", optional: .int64(0...Int64.max),
                "The rule fires above it. In seconds for stalled and silent (default: 300), and for expiring (3600).")
            let duration = r.field("for_seconds", .int(0...604_800), default: 0, "How long the condition must hold.")
            let severity = r.field("severity", Input<Severity>.cases(), default: .warning)
            let receivers = r.field(
                "receivers", Self.name.list(0...AlertRule.receiversMax), default: [],
                "Without any, the rule of an operator notifies the default receivers.")
            return r.returns(Self.rule, status: 201) { call in
                let id: String = call[group] ?? call[prefix] ?? ""
                guard (call[group] == nil) != (call[prefix] == nil) || call[measure] == .silent else {
                    throw APIError.invalid("give either group or group_prefix", field: "group")
                }
                var rule = AlertRule(
                    name: call[name], owner: try call.ownerWithGroups(), group: id, measure: call[measure],
                    threshold: call[threshold])
                (rule.isPrefix, rule.topic, rule.duration) = (
                    call[prefix] != nil, call[topic], .seconds(Int64(call[duration]))
                )
                (rule.severity, rule.receivers) = (call[severity], call[receivers])
                rule.usesDefaultReceivers = rule.receivers.isEmpty && call.isOperator
                try await self.add(rule, call)
                return (rule: rule, firing: 0)
            }
        }
    }

    private func add(_ rule: AlertRule, _ call: Call) async throws {
        try rule.check()
        if rule.measure != .silent { try call.require(.read, on: .group, rule.group) }
        if let topic = rule.topic { try call.require(.describe, on: .topic, topic) }
        let service = try self.service.running
        let usable = service.destinations.map(\.configuration.name).filter(call.mayUse)
        if let unknown = rule.receivers.first(where: { !usable.contains($0) }) {
            throw APIError.invalid("there is no receiver '\(unknown.excerpt)' that you may use", field: "receivers")
        }
        try await call.audit("alert-rule:\(rule.name)") {
            try await service.call(.addRule(rule, isOperator: call.isOperator))
        }
    }

    private var removeRule: Route {
        Route(
            .delete, "/apus/v1/alerts/rules", id: "deleteAlertRule", tag: Self.tag,
            "Remove a rule, and resolve its findings."
        ) { r in
            let name = r.query("name", Self.name)
            return r.returnsNothing { call in
                try await call.audit("alert-rule:\(call[name])") {
                    let rule = try await self.rule(named: call[name], field: "name", call)
                    try await self.service.running.call(.removeRule(rule))
                }
            }
        }
    }

    // MARK: - Silences

    private var silences: Route {
        Route(
            .get, "/apus/v1/alerts/silences", id: "listSilences", tag: Self.tag,
            "List the silences that have not ended."
        ) { r in
            r.returns(Self.silence.data("SilenceList")) { call in try await self.state(for: call).silences }
        }
    }

    private var addSilence: Route {
        Route(
            .post, "/apus/v1/alerts/silences", id: "createSilence", tag: Self.tag,
            "Hold back notifications for some time."
        ) { r in
            let check = r.field(
                "check", optional: Self.name, "A check of the cluster. It needs AlterConfigs on the cluster.")
            let rule = r.field("rule", optional: Self.name, "Instead of check.")
            let subject = r.field(
                "subject", optional: .text(1...400), "Only the finding with this subject, such as 'broker 2'.")
            let duration = r.field("duration_seconds", .int(1...Int(Silence.durationMax.milliseconds / 1000)))
            let comment = r.field("comment", .text(0...1000), default: "")
            return r.returns(Self.silence, status: 201) { call in
                let service = try self.service.running
                switch (call[check], call[rule]) {
                case (let name?, nil):
                    try call.require(.alterConfigs, on: .cluster)
                    guard service.checks.contains(name) else {
                        throw APIError.invalid(
                            "must be one of \(service.checks.joined(separator: ", "))", field: "check")
                    }
                case (nil, _?): break
                case (nil, nil), (_?, _?): throw APIError.invalid("give either check or rule", field: "check")
                }
                var silence = Silence(
                    id: Wording.digest(["\(UInt64.random(in: 0...UInt64.max))"]), owner: call.owner,
                    check: call[check] ?? AlertRule.check,
                    rule: call[rule], subject: call[subject], endsAt: service.now + Int64(call[duration]) * 1000)
                silence.comment = call[comment]
                try Self.checkSubject(of: silence)
                try await call.audit(silence.resource) {
                    if let name = silence.rule { _ = try await self.rule(named: name, field: "rule", call) }
                    try await service.call(.addSilence(silence, isOperator: call.isOperator))
                }
                return silence
            }
        }
    }

    /// Refuses a bare id, which would match no finding and so hold nothing back.
    private static func checkSubject(of silence: Silence) throws(APIError) {
        let kinds = [
            AlertRule.check: "group", "group": "group", "queue": "group", "given-up": "group", "broker": "broker",
            "dead-letters": "group",
        ]
        let isOfTopic = silence.rule != nil && silence.subject?.hasPrefix("topic '") == true
        guard !isOfTopic, let subject = silence.subject, let kind = kinds[silence.check],
            !subject.utf8.starts(with: "\(kind) ".utf8)
        else { return }
        throw .invalid("must be as findings show it, such as '\(kind) \(subject.excerpt)'", field: "subject")
    }

    private var removeSilence: Route {
        Route(.delete, "/apus/v1/alerts/silences", id: "deleteSilence", tag: Self.tag, "End a silence now.") { r in
            let id = r.query("id", Self.name)
            return r.returnsNothing { call in
                guard let silence = try await self.state(for: call).silences.first(where: { $0.id == call[id] }) else {
                    throw APIError.notFound("there is no such silence, or it has ended", field: "id")
                }
                try await call.audit(silence.resource) {
                    if silence.rule == nil { try call.require(.alterConfigs, on: .cluster) }
                    try call.requireOwner(silence.owner, to: "end this silence")
                    try await self.service.running.call(.removeSilence(id: silence.id))
                }
            }
        }
    }
}

extension Silence {
    /// Its name in the audit log.
    fileprivate var resource: String {
        "silence:\(self.id)," + (self.rule.map { "alert-rule:\($0)" } ?? "check:\(self.check)")
    }
}
