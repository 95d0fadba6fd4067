package import Core

/// Evaluates ACLs like Kafka's `StandardAuthorizer`.
///
/// Super users can do everything. Otherwise deny ACLs take precedence over allow ACLs. If the resource has no ACLs for
/// any principal, `allowsWithoutEntries` decides. Everything else is denied.
///
/// The ACLs of a client's groups and roles count like its own.
package struct Authorizer: Sendable {
    /// `super.users`, as `Type:name`.
    private let superUsers: Set<ExactText>
    /// `allow.everyone.if.no.acl.found`.
    private let allowsWithoutEntries: Bool

    package static let allowsEveryoneKey = "allow.everyone.if.no.acl.found"

    package init(superUsers: [Principal], allowsWithoutEntries: Bool) {
        self.superUsers = Set(superUsers.map { ExactText($0.description) })
        self.allowsWithoutEntries = allowsWithoutEntries
    }

    package func isSuperUser(_ principal: Principal) -> Bool {
        !self.superUsers.isEmpty && self.superUsers.contains(ExactText(principal.description))
    }

    /// All operations that `subject` is allowed on a resource.
    package func operations(
        allowedTo subject: Subject, on type: ResourceType, _ name: String, in list: AccessControlList
    ) -> OperationSet {
        if self.isSuperUser(subject.principal) { return .every }
        var allowed: OperationSet = []
        var denied: OperationSet = []
        var isFound = false
        self.forEachRule(for: subject, on: type, name, in: list, found: &isFound) { rule in
            switch rule.permission {
            case .allow: allowed.formUnion(rule.operations)
            case .deny: denied.formUnion(rule.operations)
            default: break
            }
        }
        if !isFound { return self.allowsWithoutEntries ? .every : [] }
        return allowed.subtracting(denied)
    }

    package func isWriter(_ account: Account, of topic: String, in list: AccessControlList) -> Bool {
        self.grants(.write, to: account, on: topic, in: list)
    }

    /// Whether an ACL grants the operation on a topic to a user of the account or to such a user's role, or the topic is
    /// open to the account anyway.
    package func grants(_ operation: AccessOperation, to account: Account, on topic: String, in list: AccessControlList)
        -> Bool
    {
        let principal = Principal(type: Principal.userType, name: account.name.text)
        // An account has no address, so the ACLs for all hosts decide.
        if let host = HostAddress("0.0.0.0"),
            self.operations(allowedTo: Subject(principal: principal, host: host), on: .topic, topic, in: list)
                .allows(operation)
        {
            return true
        }
        let wanted = Account(of: principal.description)
        for granted in list.principals(granted: operation, on: .topic, topic) {
            if Account(of: granted) == wanted { return true }
            guard let role = Principal(granted), role.type == Principal.roleType,
                let members = list.membersByRole[ExactText(role.name)]
            else { continue }
            if members.contains(where: { Account(of: $0.key.description) == wanted }) { return true }
        }
        return false
    }

    /// Whether every writer of a topic may describe the topic `other`. If no ACL names a writer, everyone counts as one.
    package func writers(of topic: String, mayDescribe other: String, in list: AccessControlList) -> Bool {
        // The groups and addresses of the writers are unknown, so any denial may apply to one of them.
        let denied: [String] = list.principals(with: .deny, .describe, on: .topic, Self.topic(other))
        guard denied.isEmpty, let host = HostAddress("0.0.0.0") else { return false }
        var writers = list.principals(granted: .write, on: .topic, topic)
        if writers.isEmpty { writers = [AccessControlEntry.everyPrincipal] }
        return writers.allSatisfy { name in
            guard let principal = Principal(name) else { return false }
            let subject = Subject(principal: principal, host: host)
            return self.operations(allowedTo: subject, on: .topic, other, in: list).allows(.describe)
        }
    }

    private func forEachRule(
        for subject: Subject, on type: ResourceType, _ name: String, in list: AccessControlList, found: inout Bool,
        _ body: (AccessControlList.Rule) -> Void
    ) {
        let principal = ExactText(subject.principal.description)
        let everyone = ExactText(AccessControlEntry.everyPrincipal)
        let memberships = subject.memberships(in: list)
        list.forEachPattern(covering: type, type == .topic ? Self.topic(name) : name) { entries in
            found = true
            Self.forEachRule(of: principal, from: subject.host, in: entries, body)
            if principal != everyone { Self.forEachRule(of: everyone, from: subject.host, in: entries, body) }
            Self.forEachRule(ofAny: memberships, from: subject.host, in: entries, body)
            guard subject.hasUnknownGroups else { return }
            for (other, _) in entries where list.standsForGroup(other) {
                Self.forEachRule(of: other, from: subject.host, in: entries) { if $0.permission == .deny { body($0) } }
            }
        }
    }

    /// Walks the smaller side: a client may have hundreds of groups, and a resource thousands of principals.
    private static func forEachRule(
        ofAny principals: Set<ExactText>, from host: HostAddress, in entries: AccessControlList.ResourceEntries,
        _ body: (AccessControlList.Rule) -> Void
    ) {
        if principals.count <= entries.count {
            for principal in principals { Self.forEachRule(of: principal, from: host, in: entries, body) }
            return
        }
        for (principal, _) in entries where principals.contains(principal) {
            Self.forEachRule(of: principal, from: host, in: entries, body)
        }
    }

    private static func forEachRule(
        of principal: ExactText, from host: HostAddress, in entries: AccessControlList.ResourceEntries,
        _ body: (AccessControlList.Rule) -> Void
    ) {
        guard let hosts = entries[principal] else { return }
        for (_, rules) in hosts {
            for rule in rules where rule.host.matches(host) { body(rule) }
        }
    }

    /// Swift strings take the Kelvin sign for a K, the only such character in the names of topics. A name with it must get
    /// the ACLs of the topic that a dictionary would find.
    private static func topic(_ name: String) -> String {
        guard name.unicodeScalars.contains("\u{212A}") else { return name }
        return String(String.UnicodeScalarView(name.unicodeScalars.map { $0 == "\u{212A}" ? "K" : $0 }))
    }

    // MARK: - The reason

    /// The reason for a decision.
    package enum Reason: Equatable, Sendable, CustomStringConvertible {
        case superUser
        case entry(AccessControlEntry)
        /// The resource has no ACLs. `allow.everyone.if.no.acl.found` decides.
        case noEntryForResource
        /// The resource has ACLs, but none allows the operation.
        case noEntryAllows

        package var description: String {
            switch self {
            case .superUser: "super user"
            case .entry(let entry): "ACL: \(entry)"
            case .noEntryForResource: "no ACL for the resource"
            case .noEntryAllows: "no ACL allows it"
            }
        }
    }

    package struct Decision: Equatable, Sendable {
        package var isAllowed: Bool
        package var reason: Reason

        /// The principal of the deciding ACL, such as `Role:ops`; nil if no ACL decides.
        package var principal: String? {
            guard case .entry(let entry) = self.reason else { return nil }
            return entry.principal
        }
    }

    /// Evaluates one operation and returns the reason. If several ACLs apply, returns the first in their order.
    package func explain(
        _ operation: AccessOperation, by subject: Subject, on type: ResourceType, _ name: String,
        in list: AccessControlList
    ) -> Decision {
        if self.isSuperUser(subject.principal) { return Decision(isAllowed: true, reason: .superUser) }
        var deciding: [AccessPermission: [AccessControlEntry]] = [:]
        var isFound = false
        self.forEachRule(for: subject, on: type, name, in: list, found: &isFound) { rule in
            guard rule.operations.allows(operation), let entry = list.entries[rule.id] else { return }
            deciding[rule.permission, default: []].append(entry)
        }
        if let entry = deciding[.deny]?.min() { return Decision(isAllowed: false, reason: .entry(entry)) }
        if let entry = deciding[.allow]?.min() { return Decision(isAllowed: true, reason: .entry(entry)) }
        return isFound
            ? Decision(isAllowed: false, reason: .noEntryAllows)
            : Decision(isAllowed: self.allowsWithoutEntries, reason: .noEntryForResource)
    }
}

extension Authorizer {
    /// Whether `subject` is allowed `operation` on any resource of `type`. Used for idempotent producers, whose topics
    /// are not known yet.
    ///
    /// Considers names that an ACL allows and no ACL denies; a denied `*` ends the search. Resources without ACLs count
    /// if `allow.everyone.if.no.acl.found` is set.
    package func allowsAny(
        _ operation: AccessOperation, by subject: Subject, on type: ResourceType, in list: AccessControlList
    ) -> Bool {
        // Kafka checks a resource with this name first, which covers super users and permissive defaults.
        if self.operations(allowedTo: subject, on: type, "hardcode", in: list).allows(operation) { return true }
        let own = [ExactText(subject.principal.description), ExactText(AccessControlEntry.everyPrincipal)]
        let principals = subject.memberships(in: list).union(own)
        // Implied operations do not count here.
        let operations = [operation, .all]
        func isDenied(_ pattern: AccessControlList.ResourceKey) -> Bool {
            guard let entries = list.resources[pattern] else { return false }
            var isFound = false
            Self.forEachRule(ofAny: principals, from: subject.host, in: entries) { rule in
                if rule.permission == .deny, operations.contains(rule.operation) { isFound = true }
            }
            return isFound
        }
        func isEffective(_ entry: AccessControlEntry) -> Bool {
            guard HostPattern(entry.host).matches(subject.host) else { return false }
            let name = entry.resourceName
            switch entry.patternType {
            case .literal where name == AccessControlEntry.wildcard: return true
            case .literal: if isDenied(.literal(type, name)) { return false }
            case .prefixed: break
            default: return false
            }
            return !list.prefixes(of: name, type).contains(where: isDenied)
        }
        if isDenied(.literal(type, AccessControlEntry.wildcard)) { return false }
        return principals.contains { principal in
            operations.contains { operation in
                list.hasEntry(
                    of: principal, .init(type: type, operation: operation, permission: .allow), where: isEffective)
            }
        }
    }
}
