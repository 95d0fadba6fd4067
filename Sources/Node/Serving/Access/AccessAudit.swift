import Core
import Messages
import Metadata
import System

/// Logs changes of the cluster and authorization decisions for audits: changes and denied operations at INFO, allowed
/// operations at DEBUG, and resources omitted from a response at TRACE.
///
/// Clients can send any number of such requests, so the number of lines logged per second is limited. The next line
/// contains the number of omitted ones.
final class AccessAudit: Sendable {
    private let log: Logger
    private let clock: NodeClock
    private let denials = AccountLineLimits()
    private let changes = AccountLineLimits()
    /// Failures need no permission, so they must not use up the lines of successful changes.
    private let failedChanges = AccountLineLimits()

    init(log: Logger, clock: NodeClock) {
        self.log = log
        self.clock = clock
    }

    private static func level(isAllowed: Bool, _ audit: AccessControl.Audit) -> LogLevel {
        switch audit {
        case .probe: .trace
        case .request: isAllowed ? .debug : .info
        }
    }

    private static func principal(of caller: CallerIdentity) -> LogValue {
        LogValue(AuditText.shortened("\(caller.subject.principal)", to: AuditText.principalBytesMax))
    }

    private static func value(rules: String) -> LogValue {
        LogValue(AuditText.shortened(rules, to: AuditText.rulesBytesMax))
    }

    /// Logs a decision if its level is enabled and the limit is not exceeded.
    ///
    /// - Parameter reason: returns the ACL that determined the decision. It is called only if a line is logged.
    func note(
        _ question: AccessControl.Question, _ caller: CallerIdentity, isAllowed: Bool, _ audit: AccessControl.Audit,
        reason: () -> Authorizer.Reason
    ) {
        let level = Self.level(isAllowed: isAllowed, audit)
        guard self.log.isEnabled(level) else { return }
        var suppressed = 0
        if level == .info {
            guard let count = self.denials.admit(caller.account, now: self.clock.monotonic) else { return }
            suppressed = count
        }
        var fields: LogFields = [
            "principal": Self.principal(of: caller), "address": LogValue(caller.subject.host),
            "api": LogValue(question.api), "operation": LogValue(question.operation),
            "resource": LogValue(
                AuditText.shortened("\(question.type):\(question.name)", to: AuditText.resourcesBytesMax)),
            "outcome": isAllowed ? "allowed" : "denied", "rule": Self.value(rules: "\(reason())"),
        ]
        fields.add(omitted: suppressed, as: "denials_left_out")
        self.log.log(level, "access", fields)
    }

    /// Logs that a request to change the cluster succeeded or failed.
    func note(_ outcome: ChangeOutcome, rules: String, by caller: CallerIdentity, api: APIKey) {
        guard let suppressed = self.admitChange(by: caller, hasSuccess: outcome.hasSuccess) else { return }
        let lines = ClusterChangeSummary.lines(of: outcome.subjects, isComplete: outcome.hasSuccess)
        for (index, subjects) in lines.enumerated() {
            var fields: LogFields = [
                "principal": Self.principal(of: caller), "address": LogValue(caller.subject.host),
                "api": LogValue(api), "resources": LogValue(subjects),
                "outcome": LogValue(outcome.text), "rule": Self.value(rules: rules),
            ]
            if index == 0 { fields.add(omitted: suppressed, as: "changes_left_out") }
            self.log.log(.info, "change", fields)
        }
    }

    /// Logs a change that is not a Kafka request.
    func note(_ resource: String, through operation: String, failure: String?, by caller: CallerIdentity) {
        guard let suppressed = self.admitChange(by: caller, hasSuccess: failure == nil) else { return }
        var fields: LogFields = [
            "principal": Self.principal(of: caller), "address": LogValue(caller.subject.host),
            "api": LogValue(operation), "resources": LogValue(resource), "outcome": LogValue(failure ?? "succeeded"),
        ]
        fields.add(omitted: suppressed, as: "changes_left_out")
        self.log.log(.info, "change", fields)
    }

    /// The number of lines omitted before this one; nil if it is omitted too.
    private func admitChange(by caller: CallerIdentity, hasSuccess: Bool) -> Int? {
        guard self.log.isEnabled(.info) else { return nil }
        return (hasSuccess ? self.changes : self.failedChanges).admit(caller.account, now: self.clock.monotonic)
    }
}
