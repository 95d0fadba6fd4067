import Core
import Metadata

/// Finds stored names that match no client. Kafka accepts them, so they are not refused.
package enum PrincipalCheck {
    static let name = "principals"
    /// The punctuation that `SignOnName` keeps.
    private static let signOnPunctuation = "_-@"
    private static let shownMax = 5

    /// What to write instead of a principal that matches no client; nil if it can match.
    package static func advice(for text: String, hasSignOn: Bool = true) -> String? {
        let types: [String] = [Principal.userType, Principal.groupType, Principal.roleType]
        guard let principal = Principal(text), types.contains(principal.type) else {
            return "begin it with User:, Group: or Role:, in this spelling"
        }
        let name: String = principal.name
        if principal.type != Principal.userType, name == "*" { return "only User:* is a wildcard" }
        if principal.type == Principal.roleType { return RoleMember.problem(withRole: name) }
        if let inner = Principal(name), types.contains(inner.type) { return "a name must not begin with a type" }
        guard hasSignOn, principal.type == Principal.userType, self.isSignOnUser(name) else { return nil }
        let claim = String(partlyPercentEncoded: name.utf8.dropFirst(Principal.signOnPrefix.utf8.count))
        let escaped: String = Principal.signOnPrefix + claim.percentEncoded(keeping: self.signOnPunctuation)
        return ExactText(escaped) == ExactText(name) ? nil : "for single sign-on, use User:\(escaped)"
    }

    private static func isSignOnUser(_ name: String) -> Bool { name.utf8.starts(with: Principal.signOnPrefix.utf8) }

    /// Nil without roles, groups and sign-on, so that an upgrade alone raises no finding.
    static func observation(in image: MetadataImage) -> Observation? {
        guard RoleFeature.isUsed(in: image) else { return nil }
        let hasSignOn: Bool = image.brokers.values.contains { $0.features[RoleFeature.signOnName] != nil }
        var lines: [String] = []
        func check(_ principal: String, in place: String) {
            guard let advice = Self.advice(for: principal, hasSignOn: hasSignOn) else { return }
            lines.append("\(principal.excerpt) in \(place): \(advice)")
        }
        var named: Set<ExactText> = []
        for (_, entry) in image.accessControl.entries { named.insert(ExactText(entry.principal)) }
        for principal in named { check(principal.text, in: "an ACL") }
        for (member, _) in image.accessControl.members { check(member.member.description, in: "role \(member.role)") }
        var quotaUsers: Set<ExactText> = []
        for (entity, _) in image.clientQuotas {
            for part in entity.parts where part.type == ClientQuotaEntity.userType {
                guard let user = part.name else { continue }
                if Self.advice(for: "User:\(user)", hasSignOn: hasSignOn) != nil { quotaUsers.insert(ExactText(user)) }
            }
        }
        for (key, _) in image.scramCredentials where hasSignOn && self.isSignOnUser(key.user) {
            lines.append("User:\(key.user.excerpt) has a password: single sign-on reserves this name")
        }
        var distinct: [String] = Set(lines).sorted()
        let count: Int = distinct.count + quotaUsers.count
        if count == 0 { return nil }
        // Describe on the cluster shows findings, ACLs, roles and users, but quotas need DescribeConfigs.
        // Their line comes first, so that it is always shown.
        if !quotaUsers.isEmpty {
            distinct.insert("\(Wording.count(quotaUsers.count, "name")) in quotas: see 'apus quotas list'", at: 0)
        }
        var seen = Observation(
            check: self.name, subject: "cluster", severity: .warning,
            value: "\(Wording.count(count, "name")) can match no client",
            cause: "An ACL, membership, quota or password for such a name has no effect, not even a denial.",
            remedy: "Add it with the right name, and remove the wrong one. Quotas apply only to users.")
        seen.consequences = distinct.prefix(self.shownMax).map { Wording.clipped($0, to: Observation.subjectBytesMax) }
        return seen
    }
}
