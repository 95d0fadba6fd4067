import Core

/// The membership of a user or a group in a role. The member gets the ACLs of the principal `Role:NAME`.
package struct RoleMember: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let role: String
    package let member: Principal

    /// In all roles together, so that one response can list them.
    package static let countMax = 10_000
    /// With `countMax`, it limits the size of the response that lists all members.
    private static let memberBytesMax = 1024
    private static let roleBytesMax = 249

    package init(role: String, member: Principal) {
        self.role = role
        self.member = member
    }

    /// Parses `role:type:name`.
    package init?(_ text: String) {
        guard let parts = Principal(text), let member = Principal(parts.name) else { return nil }
        self.init(role: parts.type, member: member)
    }

    package var description: String { "\(self.role):\(self.member)" }

    /// Why the membership is invalid; nil if it is valid.
    package var problem: String? {
        if let problem = Self.problem(withRole: self.role) { return problem }
        guard self.member.type == Principal.userType || self.member.type == Principal.groupType else {
            return "a member must be User:NAME or Group:NAME; roles cannot contain roles"
        }
        guard (1...Self.memberBytesMax).contains(self.member.name.utf8.count),
            self.member.name != AccessControlEntry.wildcard
        else { return "the name of a member must have 1 to \(Self.memberBytesMax) bytes, and cannot be '*'" }
        let name: String = self.member.name
        if name.first?.isWhitespace == true || name.last?.isWhitespace == true {
            return "the name of a member cannot begin or end with a space"
        }
        // A comma alone does not make a list: the names in certificates and directories have some.
        let words: [Substring] = name.split(whereSeparator: { (character: Character) -> Bool in
            character == "," || character == ";" || character.isWhitespace
        })
        for word in words.dropFirst() where word.hasPrefix("User:") || word.hasPrefix("Group:") {
            return "several members are written as one; give each its own argument, line or list item"
        }
        return nil
    }

    /// Why a role cannot have this name; nil if it can.
    package static func problem(withRole name: String) -> String? {
        guard (1...Self.roleBytesMax).contains(name.utf8.count), name.percentEncoded(keeping: "._-") == name else {
            return "the name of a role must have 1 to \(Self.roleBytesMax) ASCII letters, digits, '.', '_' or '-'"
        }
        return nil
    }

    package static func < (lhs: RoleMember, rhs: RoleMember) -> Bool {
        if lhs.role != rhs.role { return lhs.role < rhs.role }
        return ExactText(lhs.member.description) < ExactText(rhs.member.description)
    }
}
