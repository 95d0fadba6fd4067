package import API
import Core
package import Inspection
import Metadata
import Serving

extension InspectorError: APIErrorConvertible {
    package var apiError: APIError {
        switch self.code {
        case .unavailable: .unavailable(self.message)
        case .invalid: .invalid(self.message, field: self.field)
        case .notFound: .notFound(self.message, field: self.field)
        case .conflict: APIError(status: 409, self.message, field: self.field)
        case .denied: .denied(self.message)
        }
    }
}

extension InspectorService? {
    /// The service; 404 if inspection is off.
    var running: InspectorService {
        get throws(APIError) {
            guard let service = self else {
                throw .notFound("inspection is off on this broker; set apus.inspection.enable=true")
            }
            return service
        }
    }
}

extension Call {
    var owner: AlertRule.Owner {
        AlertRule.Owner(principal: self.caller.principal.description, host: self.caller.address.bytes)
    }

    /// The owner of a new rule, which is evaluated with the rights of these groups.
    func ownerWithGroups() throws(APIError) -> AlertRule.Owner {
        let list = self.node.image.accessControl
        var owner = self.owner
        // All rules travel in one response between brokers.
        let bytesMax = 2048
        func fits(_ groups: [String]) -> Bool { groups.joined(separator: ",").utf8.count <= bytesMax }
        // A group without ACLs may get a denial later.
        owner.groups = self.caller.groups
        if !fits(owner.groups) { owner.groups.removeAll { !list.mentions(group: $0) } }
        guard fits(owner.groups) else {
            throw APIError.invalid(
                "a rule stores your groups that have ACLs or roles, and their names exceed \(bytesMax) bytes; "
                    + "create it as a user with fewer groups")
        }
        return owner
    }

    /// - Throws: 403 unless the caller is that owner, the account above it, or an operator.
    func requireOwner(_ owner: AlertRule.Owner, to action: String) throws(APIError) {
        guard owner.belongs(to: self.owner) || self.isOperator else {
            throw .denied("only \(owner.principal.excerpt) or a user with AlterConfigs on the cluster may \(action)")
        }
    }

    /// An account uses the receivers that have its name, or begin with its name and a dot.
    func mayUse(receiver name: String) -> Bool {
        self.isOperator || "\(name).".utf8.starts(with: "\(self.caller.principal.name).".utf8)
    }

    func maySee(_ rule: AlertRule) -> Bool {
        guard rule.measure == .silent || self.allows(.read, on: .group, rule.group) else { return false }
        return rule.topic.map { self.allows(.describe, on: .topic, $0) } ?? true
    }

    var visibility: Visibility {
        Visibility(isOperator: self.isOperator) { self.allows(.describe, on: $0, $1) }
    }

    /// The findings that the caller may see, as they are at `now`.
    func shown(_ findings: [Finding], in state: InspectorState?, at now: Timestamp) -> [ShownFinding] {
        let account = Account(of: self.owner.principal)
        let silences = state?.silences ?? []
        let visibility = self.visibility
        let recovering = Set(state?.recovering ?? [])
        return findings.compactMap { finding in
            let isOpen = finding.resolvedAt == nil
            let isSilenced = isOpen && silences.contains { $0.covers(finding.observation, at: now) }
            let isRecovering = isOpen && recovering.contains(finding.id)
            let isForeign = finding.isOfTenant && finding.observation.tenant.map { Account(of: $0) } != account
            return finding.redacted(visibility).map {
                ShownFinding(
                    finding: $0, isSilenced: isSilenced, isRecovering: isRecovering, isForeign: isForeign, now: now)
            }
        }
    }
}
