import Administration
import Core
import Inspection
import Metadata

/// What a run may do.
package struct ApplyOptions: Sendable {
    package var set: String
    /// Deletes what the set has created and no longer declares.
    package var prunes = false
    /// Prunes even if the files have nothing of the set.
    package var prunesAll = false
    /// Takes what an interrupted run may have created as created by the set.
    package var adopts = false
    /// Sets the passwords that the cluster does not compare. Otherwise the plan only names them.
    package var setsUnknownPasswords = true

    package init(set: String) { self.set = set }
}

/// The part of a cluster that concerns a set.
package struct ObservedCluster: Sendable {
    /// A schema has those of the declared versions that are registered.
    package var resources: [ResourceKey: Resource] = [:]
    /// For the topics that differ from their files, the configs that can lose records, including inherited ones.
    package var effectiveConfigs: [String: [String: String]] = [:]
    /// For each broker, its defaults of these configs. Empty unless all brokers have told them.
    package var defaultConfigs: [[String: String]] = []
    /// The topics with a table. The configs of a topic do not show a frozen one.
    var tables: Set<ResourceKey> = []
    /// Those of all sets.
    package var facts: [SetFact] = []
    /// Whether a user has the password of the files; nil if the cluster does not tell.
    package var passwordMatches: [ResourceKey: Bool] = [:]
    /// Why the ACLs of a preset must not be added.
    package var presetRefusal: String?
    /// The configs in which a connector differs from its file; nil if the broker does not tell.
    var changedConfigs: [ResourceKey: [String]] = [:]
    /// Why the broker refuses the config in a connector's file.
    var refusals: [ResourceKey: String] = [:]
    /// The connectors that have left the files, and that the broker cannot look for because connectors are off.
    var unseenConnectors: Set<ResourceKey> = []
    /// The subjects whose latest version is not the last one of their file.
    var overtaken: Set<ResourceKey> = []
    /// The mirror of each read-only topic; empty if the user may not know it.
    var copies: [ResourceKey: String] = [:]
    var unknownRecords: [UnknownRecord] = []
}

/// A change of one resource.
package struct ApplyStep: Hashable, Sendable {
    package enum Action: String, Sendable {
        case create, update, delete
    }

    package let action: Action
    /// As declared; for a deletion, as it exists.
    let resource: Resource
    let old: Resource?
    package internal(set) var details: [String] = []
    /// Why the step needs a confirmation.
    package internal(set) var losses: [String] = []
    /// Nil removes a config.
    var configs: [String: String?] = [:]
    var changedFields: Set<String> = []
    var addedMembers: [Principal] = []
    var removedMembers: [Principal] = []

    package var key: ResourceKey { self.resource.key }
}

/// The changes that make a cluster match the resources of a set.
package struct ApplyPlan: Sendable {
    package private(set) var steps: [ApplyStep] = []
    /// The differences that no step can remove. A plan with problems is not executed.
    package private(set) var problems: [String] = []
    package private(set) var notes: [String] = []
    /// The rights that the cluster has beyond the files, and that no step removes.
    package private(set) var surplus: [String] = []
    /// The changes of facts that precede the steps.
    package private(set) var recorded: [SetFact] = []
    package private(set) var withdrawn: [SetFact] = []
    let state: ObservedCluster
    let facts: [ResourceKey: [SetFact]]
    /// Whether the ACLs of each role allow, deny, or both.
    let rolePermissions: [String: Set<AccessPermission>]
    private let options: ApplyOptions

    /// A file that omits one of these accepts any value.
    private static let optionalFields = [
        "partitions", "replicas", "iterations", "compatibility", "storage", "replication_factor", "start", "state",
        "schemas", "queues",
    ]

    /// - Parameter resources: with distinct keys.
    package init(_ resources: [Resource], state: ObservedCluster, options: ApplyOptions) {
        self.state = state
        self.options = options
        self.facts = Dictionary(grouping: state.facts, by: \.key)
        self.rolePermissions = state.resources.values.reduce(into: [:]) { permissions, resource in
            if let acl = resource.acl, let role = acl.role { permissions[role, default: []].insert(acl.permission) }
        }
        let declared = Set(resources.map(\.key))
        precondition(declared.count == resources.count, "a resource is declared twice")
        let known = Set(state.facts.filter { $0.set == options.set }.map(\.key))
        for record in state.unknownRecords.prefix(10) {
            self.notes.append(
                "cannot read \(record.place); use the version of apus that wrote it, or write a tombstone for its key")
        }
        for resource in resources { self.declare(resource) }
        let former = known.subtracting(declared).sorted()
        for key in former where key.kind != .acl { self.release(key) }
        let revoked = self.revokeSurplus(resources, declared: declared)
        for key in former where key.kind == .acl { self.release(key, isRevoked: revoked.contains(key)) }
        let deletions = self.steps.filter { $0.action == .delete }.sorted { $0.key < $1.key }
        self.steps = self.steps.filter { $0.action != .delete } + deletions
        precondition(deletions.allSatisfy { !declared.contains($0.key) }, "a declared resource must stay")
        if deletions.contains(where: { known.contains($0.key) }), known.isDisjoint(with: declared), !options.prunesAll {
            self.problems.append(
                "the files have no resource of set '\(options.set)'; check the folder and --set, or use --prune-all")
        }
        self.checkRoles(resources, declared: declared, known: known)
    }

    /// Takes from the declared and the pruned users what no set grants them. Returns the keys of those ACLs.
    private mutating func revokeSurplus(_ resources: [Resource], declared: Set<ResourceKey>) -> Set<ResourceKey> {
        let pruned = self.steps.filter { $0.action == .delete }.map(\.resource)
        let users = Set((resources + pruned).filter(\.isManaged).compactMap(\.declaredUser))
        let created = Set(self.steps.filter { $0.action == .create }.compactMap(\.resource.declaredUser))
        let settled = declared.union(pruned.map(\.key))
        var revoked: Set<ResourceKey> = []
        let others = self.state.resources.filter { !settled.contains($0.key) && !self.holders(of: $0.value).isEmpty }
        for (key, old) in others.sorted(by: { $0.key < $1.key }) {
            let holders = self.holders(of: old).filter(users.contains)
            guard !holders.isEmpty, self.otherSet(declaring: key) == nil,
                !self.state.unknownRecords.contains(where: { $0.mayConcern(key) })
            else { continue }
            let right = key.kind == .acl ? "\(key)" : "\(key) of \(holders.map(\.description).joined(separator: ", "))"
            if key.kind == .acl { revoked.insert(key) }
            if self.denies(old) {
                self.surplus.append(
                    "\(right) is not in the files, and has a denial; use 'apus roles remove', or declare it")
            } else if self.facts[key, default: []].contains(where: { $0.verb == .keeps }) {
                self.surplus.append("\(right) is not in the files, and is marked to be kept; declare or remove it")
            } else if !self.options.prunes, !self.options.prunesAll {
                self.surplus.append("\(right) is not in the files; --prune removes it")
            } else {
                var step = ApplyStep(action: key.kind == .acl ? .delete : .update, resource: old, old: old)
                step.removedMembers = key.kind == .acl ? [] : holders
                step.details = step.removedMembers.map { "remove \($0)" }
                step.losses = ["no set grants this right, so it is taken away"]
                self.steps.append(step)
                continue
            }
            for user in holders where created.contains(user) {
                self.problems.append("the new \(user) would inherit \(key); declare or remove that")
            }
        }
        return revoked
    }

    /// Refuses a plan that gives the members of a role more permissions than the files show, or locks others out.
    ///
    /// - Parameter known: the resources about which the set has facts.
    private mutating func checkRoles(_ resources: [Resource], declared: Set<ResourceKey>, known: Set<ResourceKey>) {
        var undeclared: [String: [ResourceKey]] = [:]
        for (key, resource) in self.state.resources where !declared.contains(key) {
            guard let acl = resource.acl, acl.permission == .allow, let role = acl.role else { continue }
            if self.otherSet(declaring: key) == nil { undeclared[role, default: []].append(key) }
        }
        let changed = Set(self.steps.map(\.key))
        let growing = Set(self.steps.filter { !$0.addedMembers.isEmpty }.map(\.key))
        for role in resources where role.key.kind == .role && role.isManaged {
            if let refusal = self.state.presetRefusal, !changed.isDisjoint(with: role.presetACLs) {
                self.problems.append("\(role.label): \(refusal)")
            }
            // Without a preset, the file may be only about the members.
            let surplus = undeclared[role.key.name, default: []].filter {
                !role.presetACLs.isEmpty || known.contains($0)
            }
            for key in surplus.sorted() where !changed.contains(key) {
                if !known.contains(key), let acl = self.state.resources[key]?.acl, Self.isFromFailback(acl) {
                    self.notes.append("\(role.label) keeps \(key) until that topic is deleted")
                    continue
                }
                let isOwn = self.facts[key, default: []].contains(SetFact(self.options.set, .created, key))
                let remedy: String = isOwn ? "--prune" : "'apus acls remove'"
                self.problems.append("\(role.label) would keep \(key); delete that with \(remedy), or declare it")
            }
            // Deletions come last, and a failure prevents them.
            if growing.contains(role.key), !changed.isDisjoint(with: surplus) {
                self.problems.append(
                    "\(role.label): new members would get its earlier ACLs; prune these first, and add the members in a second run"
                )
            }
        }
    }

    /// A failback lets the readers of a topic read the records that it sets aside.
    static func isFromFailback(_ acl: AccessControlEntry) -> Bool {
        guard acl.resourceType == .topic, acl.patternType == .literal, acl.resourceName.hasPrefix(AsideTopic.prefix)
        else { return false }
        return acl.operation == .read || acl.operation == .describe
    }

    private mutating func declare(_ resource: Resource) {
        let declaration = SetFact(self.options.set, .declares, resource.key)
        if !self.facts[resource.key, default: []].contains(declaration) { self.recorded.append(declaration) }
        let mark = SetFact(self.options.set, .keeps, resource.key)
        if resource.isKept != self.facts[resource.key, default: []].contains(mark) {
            if resource.isKept { self.recorded.append(mark) } else { self.withdrawn.append(mark) }
        }
        guard resource.isManaged else { return }
        guard self.state.copies[resource.key] == nil else {
            self.notes.append("\(resource.label) is not compared: a mirror manages it")
            return
        }
        let old = self.state.resources[resource.key]
        var step = ApplyStep(action: old == nil ? .create : .update, resource: resource, old: old)
        if resource.key.kind == .role {
            // The cluster stores nothing for a role without members.
            guard old != nil || !resource.members.isEmpty else { return }
            Self.compareMembers(&step)
        } else {
            self.compareFields(&step)
        }
        if resource.key.kind == .topic { self.compareConfigs(&step) }
        if resource.key.kind == .connector { self.compareConnector(&step) }
        if resource.key.kind == .user { self.comparePassword(&step) }
        if let old {
            _ = self.settleOwnership(of: old)
            if self.state.overtaken.contains(old.key) {
                self.notes.append("\(resource.label) has a later version than the last one of the file")
            }
            guard !step.details.isEmpty else { return }
            if let other = self.otherSet(declaring: old.key) {
                self.problems.append(
                    "\(resource.label) is also in set '\(other)'; remove it from one set before changing it")
            }
        }
        self.steps.append(step)
    }

    /// Handles a resource that is no longer in the files.
    ///
    /// - Parameter isRevoked: whether `revokeSurplus` has handled it.
    private mutating func release(_ key: ResourceKey, isRevoked: Bool = false) {
        let own = self.facts[key, default: []].filter { $0.set == self.options.set }
        guard let old = self.state.resources[key] else {
            if self.state.unseenConnectors.contains(key) {
                self.notes.append(
                    "\(key) is not in the files, and this set forgets it: connectors are off on this broker, "
                        + "so it may still run on its workers")
            }
            // A broker may not show a topic yet, and no other topic can have its id.
            self.withdrawn += own.filter { $0.verb != .created || key.kind != .topic }
            return
        }
        let isOwn = self.settleOwnership(of: old)
        if !isOwn, !isRevoked, self.isAbandonedRight(old) {
            // The declaration stays, so that later checks fail too.
            self.surplus.append("\(key) is not in the files, and predates this set; use 'apus acls remove'")
            return
        }
        self.withdrawn += own.filter { $0.verb == .declares }
        if isRevoked { return }
        guard isOwn else {
            if own.contains(where: { $0.verb == .declares }) {
                self.notes.append("\(key) is not in the files, and stays: this set is not known to have created it")
            }
            return
        }
        if let other = self.otherSet(declaring: key) {
            self.notes.append("\(key) is not in the files, and stays: set '\(other)' declares it")
        } else if self.facts[key, default: []].contains(where: { $0.verb == .keeps }) {
            self.notes.append("\(key) is not in the files, and stays: its last file said to keep it")
        } else if TopicRules.isProtected(old) {
            self.notes.append("\(key) is not in the files, and stays: it is protected against deletion")
        } else if self.denies(old) {
            self.notes.append("\(key) is not in the files, and stays: pruning lifts no denial")
        } else if self.state.copies[key] != nil {
            self.notes.append("\(key) is not in the files, and stays: a mirror manages it")
        } else if let record = self.state.unknownRecords.first(where: { $0.mayConcern(key) }) {
            self.notes.append("\(key) is not in the files, and stays: \(record.place) may declare it")
        } else if self.options.prunes || self.options.prunesAll {
            if key.kind == .mirror, self.state.copies.values.contains(key.name) {
                self.problems.append("\(key) still has topics; promote them or fail them over before you prune it")
            }
            let loss = key.kind == .topic ? "all of its records are deleted" : "it is deleted"
            var losses: [String] = [loss]
            if key.kind == .topic, TableConfig(old.configs).isOn || self.state.tables.contains(key) {
                losses.append("its table is deleted")
            }
            self.steps.append(ApplyStep(action: .delete, resource: old, old: old, losses: losses))
        } else if !self.holders(of: old).isEmpty {
            self.surplus.append("\(key) is not in the files; --prune removes it")
        } else {
            self.notes.append("\(key) is not in the files; --prune deletes it")
        }
    }

    /// Whether an ACL that has left the files still grants something, and no file accounts for that.
    private func isAbandonedRight(_ old: Resource) -> Bool {
        guard old.acl != nil, !self.options.prunesAll, !self.holders(of: old).isEmpty else { return false }
        let facts = self.facts[old.key, default: []]
        return facts.contains(SetFact(self.options.set, .declares, old.key))
            && !facts.contains(where: { $0.verb == .keeps }) && self.otherSet(declaring: old.key) == nil
    }

    /// Resolves an open attempt, and returns whether the set has created the resource.
    private mutating func settleOwnership(of old: Resource) -> Bool {
        let facts = self.facts[old.key, default: []]
        var creators = facts.filter { $0.verb == .created && $0.detail == old.id }.map(\.set)
        self.withdrawn += facts.filter { $0 == SetFact(self.options.set, .replacing, old.key) }
        let attempt = SetFact(self.options.set, .attempted, old.key)
        if facts.contains(attempt) {
            if creators.isEmpty, self.options.adopts {
                self.recorded.append(SetFact(self.options.set, .created, old.key, old.id))
                creators = [self.options.set]
                self.notes.append("\(old.key) is adopted, so this set may prune it")
            } else if creators.isEmpty {
                self.notes.append(
                    "\(old.key) may have been created by an interrupted run; if so, --adopt lets this set prune it")
            } else {
                self.withdrawn.append(attempt)
            }
        }
        return creators.contains(self.options.set)
    }

    private func otherSet(declaring key: ResourceKey) -> String? {
        self.facts[key]?.first { $0.verb == .declares && $0.set != self.options.set }?.set
    }

    private mutating func compareFields(_ step: inout ApplyStep) {
        let names =
            step.key.kind == .quota ? ResourceField.quotaRates : ResourceField.all(of: step.key.kind).map(\.name)
        for name in names {
            let old = step.old?.fields[name]
            let new = step.resource.fields[name]
            guard old != new, new != nil || !Self.optionalFields.contains(name) else { continue }
            // A cloud topic has no replication factor, and that of a moving topic is not known.
            if name == "replicas", step.old != nil, old == nil { continue }
            let change = Self.change(name, old?.text, new?.text)
            if step.old != nil, let obstacle = Self.obstacle(name, old, new) {
                self.problems.append("\(step.resource.label): \(change): \(obstacle)")
                continue
            }
            if step.old != nil, name == "partitions", TableConfig(step.resource.configs).isKeyed {
                let obstacle = "a topic cannot grow once it has a table with upserts; add partitions before the table"
                self.problems.append("\(step.resource.label): \(change): \(obstacle)")
                continue
            }
            let added = step.resource.versions.count - (step.old?.versions.count ?? 0)
            step.details.append(name == "versions" ? "versions: \(added) new" : change)
            step.changedFields.insert(name)
        }
    }

    private static func obstacle(_ field: String, _ old: JSONValue?, _ new: JSONValue?) -> String? {
        switch field {
        case "partitions":
            (new?.integer ?? 0) < (old?.integer ?? 0) ? "partitions cannot be removed; correct the file" : nil
        case "replicas": "change the replication factor with 'apus reassign', or correct the file"
        case "storage", "replication_factor", "start": "this is fixed when a mirror is created; correct the file"
        default: nil
        }
    }

    private func compareConfigs(_ step: inout ApplyStep) {
        let old = step.old?.configs ?? [:]
        for name in Set(old.keys).union(step.resource.configs.keys).sorted() {
            let new = step.resource.configs[name]
            guard new != old[name], new != nil || !TopicRules.isKept(name) else { continue }
            step.configs.updateValue(new, forKey: name)
            step.details.append(Self.change(name, old[name], new))
        }
        guard step.old != nil, !step.configs.isEmpty else { return }
        step.losses = ConfigLosses.losses(
            by: step.configs, from: self.state.effectiveConfigs[step.key.name] ?? [:],
            defaults: self.state.defaultConfigs)
        if let topic = step.old, TopicRules.isProtected(topic), TopicRules.liftsProtection(step.resource) {
            step.losses.append("without its protection, the topic can be deleted")
        }
    }

    private static func compareMembers(_ step: inout ApplyStep) {
        let old: [Principal] = step.old?.members ?? []
        let new = step.resource.members
        let kept = Set(old).intersection(new)
        step.addedMembers = new.filter { !kept.contains($0) }
        step.removedMembers = old.filter { !kept.contains($0) }
        for member in step.addedMembers { step.details.append("add \(member)") }
        for member in step.removedMembers { step.details.append("remove \(member)") }
        if !step.removedMembers.isEmpty { step.losses = ["the role's ACLs no longer apply to the removed members"] }
    }

    /// The details have no values, because only a plugin knows which of them are secret.
    private mutating func compareConnector(_ step: inout ApplyStep) {
        let label = step.resource.label
        if let refusal = self.state.refusals[step.key] {
            self.problems.append("\(label): \(refusal)")
            return
        }
        let old: [String: JSONValue] = step.old?.connectorConfig(over: nil) ?? [:]
        let new = ConnectorChange.completed(step.resource.connectorConfig(over: step.old), from: old)
        let reported = self.state.changedConfigs[step.key]
        var changed: [String] = []
        for name in Set(old.keys).union(new.keys).sorted() {
            if new[name] == JSONValue.null {
                guard old[name] == nil else { continue }
                self.problems.append("\(label) needs \(name); set the variable or create the file that it refers to")
            } else if let reported {
                if reported.contains(name) { changed.append(name) }
            } else if old[name] == JSONValue.null, new[name] != nil {
                self.notes.append(
                    "\(name) of \(step.key) is not compared: that needs AlterConfigs on the workers' group")
            } else if old[name] != new[name] {
                changed.append(name)
            }
        }
        for name in changed {
            let verb: String = new[name] == nil ? "removed" : old[name] == nil ? "set" : "changed"
            step.details.append("\(name): (\(verb))")
            step.changedFields.insert("config")
        }
        if step.old != nil, changed.contains(ConnectorChange.groupKey) {
            step.losses = ["with another consumer group, the sink can skip or repeat records"]
        }
    }

    private mutating func comparePassword(_ step: inout ApplyStep) {
        guard step.resource.password != nil else {
            if !step.details.isEmpty {
                self.problems.append(
                    "\(step.resource.label) needs a password; set the variable or create the file that it refers to")
            }
            return
        }
        let matches = self.state.passwordMatches[step.key]
        if matches == false || !step.details.isEmpty {
            step.details.append("password: (hidden)")
        } else if matches == nil, self.options.setsUnknownPasswords, self.otherSet(declaring: step.key) == nil {
            step.details.append("password: (cannot be compared, so it is set again)")
        } else if matches == nil {
            self.notes.append(
                "the password of \(step.key) is not compared: that needs a current Apus, and Alter on the cluster")
        }
        let kept = step.resource.strings("mechanisms")
        step.losses = (step.old?.strings("mechanisms") ?? []).filter { !kept.contains($0) }.map {
            "its \($0) credential is deleted"
        }
    }

    private static func change(_ name: String, _ old: String?, _ new: String?) -> String {
        "\(name): \(old.map { "\($0) -> " } ?? "")\(new ?? "(not set)")"
    }
}
