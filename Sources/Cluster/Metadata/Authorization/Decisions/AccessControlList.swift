package import Core

/// All ACLs, indexed by id as in the metadata log, and by resource and principal for decisions, and the members of
/// all roles.
///
/// Copies share their storage, also after a change; the metadata image contains one. The cost of a decision depends on
/// the number of different lengths of prefixed names and on the number of ACLs of a principal for a resource, but not on
/// the total number of ACLs.
package struct AccessControlList: Sendable {
    package private(set) var entries = PersistentDictionary<KafkaUUID, AccessControlEntry>()
    /// Each membership with its origin, which is empty unless a mirror has copied it.
    package private(set) var members = PersistentDictionary<RoleMember, String>()
    private(set) var rolesByMember = PersistentDictionary<ExactText, PersistentDictionary<String, Void>>()
    private(set) var membersByRole = PersistentDictionary<ExactText, PersistentDictionary<Principal, Void>>()
    /// A new object after every change. Results derived from the list are valid while it is the same.
    package private(set) var stamp = Stamp()
    private(set) var resources = PersistentDictionary<ResourceKey, ResourceEntries>()
    /// The ids of the ACLs of each principal.
    private(set) var holdings = PersistentDictionary<ExactText, PersistentDictionary<Grant, IDs>>()
    /// The kinds of resource patterns that have or had ACLs.
    private(set) var kinds: Set<PatternKind> = []
    /// The number of prefixed resources for each length of their names, by type.
    private var prefixLengths: [ResourceType: PersistentDictionary<Int, Int>] = [:]

    package final class Stamp: Sendable {
        package init() {}
    }

    struct PatternKind: Hashable {
        let type: ResourceType
        let pattern: PatternType
    }

    struct ResourceKey: Hashable {
        let type: ResourceType
        let pattern: PatternType
        let name: ExactText

        static func literal(_ type: ResourceType, _ name: String) -> ResourceKey {
            ResourceKey(type: type, pattern: .literal, name: ExactText(name))
        }
    }

    /// What an ACL allows or denies, on which type of resources.
    struct Grant: Hashable {
        let type: ResourceType
        let operation: AccessOperation
        let permission: AccessPermission
    }

    typealias IDs = PersistentDictionary<KafkaUUID, Void>
    /// The ACLs of a resource pattern, by principal and then by host.
    typealias ResourceEntries = PersistentDictionary<ExactText, PersistentDictionary<ExactText, [Rule]>>

    /// The part of an ACL that depends on neither its resource nor its principal.
    struct Rule {
        let id: KafkaUUID
        let host: HostPattern
        let permission: AccessPermission
        let operation: AccessOperation
        /// With the operations that `operation` implies.
        let operations: OperationSet
    }

    package init() {}

    /// Creates a list of ACLs with arbitrary ids.
    package init(_ entries: some Sequence<AccessControlEntry>) {
        for (index, entry) in entries.enumerated() {
            self.insert(entry, id: KafkaUUID(high: 0, low: UInt64(index)))
        }
    }

    // MARK: - Changes

    /// Adds an ACL, or replaces the one with the same id.
    package mutating func insert(_ entry: AccessControlEntry, id: KafkaUUID) {
        self.remove(id)
        self.stamp = Stamp()
        self.entries[id] = entry
        let kind = PatternKind(type: entry.resourceType, pattern: entry.patternType)
        if !self.kinds.contains(kind) { self.kinds.insert(kind) }
        let rule = Rule(
            id: id, host: HostPattern(entry.host), permission: entry.permission, operation: entry.operation,
            operations: OperationSet(coveredBy: entry.operation, entry.permission))
        self.changeHolding(of: entry) { $0[id] = () }
        self.changeRules(of: entry) { $0.append(rule) }
    }

    /// Removes the ACL with this id. Returns nil if it does not exist.
    @discardableResult
    package mutating func remove(_ id: KafkaUUID) -> AccessControlEntry? {
        guard let entry = self.entries.removeValue(forKey: id) else { return nil }
        self.stamp = Stamp()
        self.changeHolding(of: entry) { $0[id] = nil }
        self.changeRules(of: entry) { rules in rules.removeAll { $0.id == id } }
        return entry
    }

    /// Adds a member to a role, or removes it if `origin` is nil.
    package mutating func set(_ member: RoleMember, origin: String?) {
        self.members[member] = origin
        self.stamp = Stamp()
        let presence: Void? = origin == nil ? nil : ()
        self.rolesByMember.updateNested(ExactText(member.member.description)) { $0[member.role] = presence }
        self.membersByRole.updateNested(ExactText(member.role)) { $0[member.member] = presence }
    }

    private mutating func changeHolding(of entry: AccessControlEntry, _ change: (inout IDs) -> Void) {
        let grant = Grant(type: entry.resourceType, operation: entry.operation, permission: entry.permission)
        self.holdings.updateNested(ExactText(entry.principal)) { $0.updateNested(grant, change) }
    }

    /// Changes the rules with the resource, principal and host of `entry`.
    private mutating func changeRules(of entry: AccessControlEntry, _ change: (inout [Rule]) -> Void) {
        let before = self.resources.count
        self.resources.updateNested(Self.key(of: entry)) { principals in
            principals.updateNested(ExactText(entry.principal)) { hosts in
                hosts.update(ExactText(entry.host)) { stored in
                    var rules = stored.take() ?? []
                    change(&rules)
                    if !rules.isEmpty { stored = rules }
                }
            }
        }
        let growth = self.resources.count - before
        guard growth != 0, entry.patternType == .prefixed else { return }
        self.prefixLengths[entry.resourceType, default: [:]].update(entry.resourceName.utf8.count) { stored in
            let count = (stored ?? 0) + growth
            precondition(count >= 0, "a prefixed ACL is missing in the index of lengths")
            stored = count == 0 ? nil : count
        }
    }

    private static func key(of entry: AccessControlEntry) -> ResourceKey {
        ResourceKey(type: entry.resourceType, pattern: entry.patternType, name: ExactText(entry.resourceName))
    }

    // MARK: - Look-ups

    /// Whether the list has an equal ACL.
    package func contains(_ entry: AccessControlEntry) -> Bool {
        let rules = self.resources[Self.key(of: entry)]?[ExactText(entry.principal)]?[ExactText(entry.host)] ?? []
        return rules.contains { $0.operation == entry.operation && $0.permission == entry.permission }
    }

    /// The accounts with an ACL that allows `operation` on a resource, from any host and whatever denies it.
    package func accounts(granted operation: AccessOperation, on type: ResourceType, _ name: String) -> Set<Account> {
        Set(self.principals(granted: operation, on: type, name).map { Account(of: $0) })
    }

    func principals(granted operation: AccessOperation, on type: ResourceType, _ name: String) -> [String] {
        self.principals(with: .allow, operation, on: type, name)
    }

    /// The principals that have such an ACL for any host.
    package func principals(
        with permission: AccessPermission, _ operation: AccessOperation, on type: ResourceType, _ name: String
    ) -> [String] {
        var found: [String] = []
        self.forEachPattern(covering: type, name) { principals in
            for (principal, hosts) in principals {
                let rules = hosts.flatMap(\.value)
                if rules.contains(where: { $0.permission == permission && $0.operations.allows(operation) }) {
                    found.append(principal.text)
                }
            }
        }
        return found
    }

    /// Calls `body` with the ACLs of every pattern that matches a resource: its name, `*`, and prefixes of its name.
    func forEachPattern(covering type: ResourceType, _ name: String, _ body: (ResourceEntries) -> Void) {
        guard !self.resources.isEmpty else { return }
        if let entries = self.resources[.literal(type, name)] { body(entries) }
        if name != AccessControlEntry.wildcard {
            if let entries = self.resources[.literal(type, AccessControlEntry.wildcard)] { body(entries) }
        }
        for key in self.prefixes(of: name, type) {
            if let entries = self.resources[key] { body(entries) }
        }
    }

    /// The prefixes of a name, including the name itself, that are as long as a prefixed pattern of this type. They are
    /// in no particular order.
    func prefixes(of name: String, _ type: ResourceType) -> [ResourceKey] {
        guard let lengths = self.prefixLengths[type] else { return [] }
        let bytes = name.utf8
        var keys: [ResourceKey] = []
        for (length, _) in lengths where length <= bytes.count {
            // A prefix that ends within a character does not match any name.
            guard let prefix = String(bytes.prefix(length)) else { continue }
            keys.append(ResourceKey(type: type, pattern: .prefixed, name: ExactText(prefix)))
        }
        return keys
    }

    /// Whether one of the ACLs of a principal with this grant satisfies `condition`.
    func hasEntry(of principal: ExactText, _ grant: Grant, where condition: (AccessControlEntry) -> Bool) -> Bool {
        guard let ids = self.holdings[principal]?[grant] else { return false }
        return ids.contains { self.entries[$0.key].map(condition) ?? false }
    }
}

extension PersistentDictionary {
    /// Changes the dictionary of `key` in place. Only dictionaries with entries are stored.
    fileprivate mutating func updateNested<InnerKey, InnerValue>(_ key: Key, _ change: (inout Value) -> Void)
    where Value == PersistentDictionary<InnerKey, InnerValue> {
        self.update(key) { stored in
            var inner = stored.take() ?? Value()
            change(&inner)
            if !inner.isEmpty { stored = inner }
        }
    }
}

extension AccessControlList: Equatable {
    /// Everything else is derived from the ACLs and the members.
    package static func == (lhs: AccessControlList, rhs: AccessControlList) -> Bool {
        lhs.stamp === rhs.stamp || (lhs.entries == rhs.entries && lhs.members == rhs.members)
    }
}
