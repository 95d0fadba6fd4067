import Core

extension Authorizer {
    /// The principal, groups and host of a client. Equal subjects have equal rights.
    package struct Subject: Hashable, Sendable {
        package let principal: Principal
        package let host: HostAddress
        /// The names from its token, without `Group:`.
        package let groups: [String]
        /// Whether it acts for a user who may be in any group. The denials of all groups then apply, but not their rights.
        package let hasUnknownGroups: Bool
        private var resolved: (stamp: AccessControlList.Stamp, memberships: Set<ExactText>)?

        package init(principal: Principal, host: HostAddress, groups: [String] = [], hasUnknownGroups: Bool = false) {
            self.principal = principal
            self.host = host
            self.groups = groups
            self.hasUnknownGroups = hasUnknownGroups
        }

        /// Looks up the groups and roles once. Until `list` changes, decisions do not repeat that.
        package mutating func resolve(in list: AccessControlList) {
            self.resolved = (list.stamp, self.memberships(in: list))
        }

        /// The principals of its groups and roles, as far as they have ACLs.
        func memberships(in list: AccessControlList) -> Set<ExactText> {
            if self.groups.isEmpty, list.members.isEmpty { return [] }
            if let resolved = self.resolved, resolved.stamp === list.stamp { return resolved.memberships }
            let groups: [ExactText] = self.groups.map { AccessControlList.principal(ofGroup: $0) }
            let roles: [ExactText] = list.roles(of: self.principal, or: groups).map {
                ExactText("\(Principal.roleType):\($0)")
            }
            return Set((groups + roles).filter { list.holdings[$0] != nil })
        }

        package static func == (lhs: Subject, rhs: Subject) -> Bool {
            lhs.principal == rhs.principal && lhs.host == rhs.host && lhs.hasUnknownGroups == rhs.hasUnknownGroups
                && lhs.groups.elementsEqual(rhs.groups) { ExactText($0) == ExactText($1) }
        }

        package func hash(into hasher: inout Hasher) {
            hasher.combine(self.principal)
            hasher.combine(self.host)
        }
    }
}

extension AccessControlList {
    /// The roles of a subject and of its groups, sorted.
    package func roles(of subject: Authorizer.Subject) -> [String] {
        self.roles(of: subject.principal, or: subject.groups.map { Self.principal(ofGroup: $0) }).sorted()
    }

    /// The members of a role, sorted.
    package func members(ofRole role: String) -> [Principal] {
        let members: [Principal] = self.membersByRole[ExactText(role)]?.keys ?? []
        return members.sorted { ExactText($0.description) < ExactText($1.description) }
    }

    /// Whether a group has an ACL or a role.
    package func mentions(group: String) -> Bool {
        let principal = Self.principal(ofGroup: group)
        return self.holdings[principal] != nil || self.rolesByMember[principal] != nil
    }

    /// Whether ACLs grant Write on both names to one group or its role. Those that may write all topics do not count.
    package func hasGroupWriter(_ topic: String, and other: String) -> Bool {
        !self.writingGroups(of: topic).isDisjoint(with: self.writingGroups(of: other))
    }

    private func writingGroups(of topic: String) -> Set<ExactText> {
        var groups: Set<ExactText> = []
        let ofAll: [String] = self.principals(granted: .write, on: .topic, AccessControlEntry.wildcard)
        for text in self.principals(granted: .write, on: .topic, topic) where !ofAll.contains(text) {
            guard let granted = Principal(text) else { continue }
            let isRole: Bool = granted.type == Principal.roleType
            let writers: [Principal] = isRole ? self.members(ofRole: granted.name) : [granted]
            for writer in writers where writer.type == Principal.groupType { groups.insert(ExactText(writer.name)) }
        }
        return groups
    }

    /// A group or role with a denial that would not apply to the subject without its groups; nil if there is none.
    package func denier(amongGroupsOf subject: Authorizer.Subject) -> String? {
        let alone = Authorizer.Subject(principal: subject.principal, host: subject.host)
        for principal in subject.memberships(in: self).subtracting(alone.memberships(in: self)).sorted() {
            let grants: [Grant] = self.holdings[principal]?.keys ?? []
            if grants.contains(where: { $0.permission == .deny }) { return principal.text }
        }
        return nil
    }

    /// Whether the principal of an ACL is a group, or a role with a group among its members.
    func standsForGroup(_ text: ExactText) -> Bool {
        guard let principal = Principal(text.text) else { return false }
        guard principal.type == Principal.roleType else { return principal.type == Principal.groupType }
        return self.membersByRole[ExactText(principal.name)]?.contains { $0.key.type == Principal.groupType } ?? false
    }

    fileprivate func roles(of principal: Principal, or groups: [ExactText]) -> Set<String> {
        guard !self.members.isEmpty else { return [] }
        var roles: Set<String> = []
        for member in groups + [ExactText(principal.description)] {
            if let held = self.rolesByMember[member] { roles.formUnion(held.keys) }
        }
        return roles
    }

    fileprivate static func principal(ofGroup name: String) -> ExactText { ExactText("\(Principal.groupType):\(name)") }
}
