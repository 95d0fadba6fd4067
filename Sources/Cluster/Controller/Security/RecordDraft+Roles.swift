import Core
import Messages
import Metadata

extension RecordDraft {
    /// Adds and removes members of a role, all or none. The names of the configs are the members.
    mutating func changeRole(_ change: ConfigurationChange) throws(ControllerError) {
        precondition(change.resource.kind == .role)
        var changes: [(member: RoleMember, origin: String?)] = []
        for entry in change.entries {
            guard let principal = Principal(entry.key), entry.value?.isEmpty != false else {
                throw ControllerError(.invalidRequest, "a member must be User:NAME or Group:NAME, with an empty value")
            }
            changes.append((RoleMember(role: change.resource.name, member: principal), entry.value))
        }
        try self.changeMembers(changes)
    }

    /// Adds a member to a role, or removes it if `origin` is nil. After an error, the draft is unchanged.
    mutating func set(_ member: RoleMember, origin: String?) throws(ControllerError) {
        try self.changeMembers([(member, origin)])
    }

    /// - Parameter wanted: distinct members.
    mutating func changeMembers(_ wanted: [(member: RoleMember, origin: String?)]) throws(ControllerError) {
        var records: [ConfigRecord] = []
        var count = self.image.accessControl.members.count
        var isAdding = false
        for (member, origin) in wanted {
            if let problem = member.problem { throw ControllerError(.invalidRequest, problem) }
            let stored = self.image.accessControl.members[member]
            guard stored != origin else { continue }
            records.append(member.record(origin: origin))
            if origin == nil { count -= 1 }
            if stored == nil {
                count += 1
                isAdding = true
            }
        }
        if isAdding, let refusal = self.image.kafkaRefusal {
            throw ControllerError(.policyViolation, refusal)
        }
        if isAdding, count > RoleMember.countMax {
            throw ControllerError(
                .policyViolation,
                "all roles together can have \(RoleMember.countMax) members; remove some, or add groups instead of users"
            )
        }
        guard self.records.count + records.count <= Self.userRecordsMax else {
            throw ControllerError(.policyViolation, "Unable to perform excessively large batch operation.")
        }
        for record in records { self.append(.config(record)) }
        precondition(self.image.accessControl.members.count == count, "a stored member was read as another one")
    }
}
