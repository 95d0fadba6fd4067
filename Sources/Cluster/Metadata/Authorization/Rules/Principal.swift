import Core

/// A principal: a type, which is `User` for all authenticated clients, and a name.
package struct Principal: Hashable, Sendable, CustomStringConvertible {
    package let type: String
    package let name: String
    /// `type:name`, as entries and `super.users` write it.
    package let description: String

    /// The start of the names that single sign-on gives its users.
    package static let signOnPrefix = "sso:"
    package static let userType = "User"
    package static let groupType = "Group"
    package static let roleType = "Role"
    package static let anonymous = Principal(type: Self.userType, name: "ANONYMOUS")

    package init(type: String, name: String) {
        self.type = type
        self.name = name
        self.description = "\(type):\(name)"
    }

    /// Parses `type:name`. Returns nil if there is no colon.
    package init?(_ text: String) {
        // Not by characters: a combining mark after the colon would hide it, and a later colon would be found.
        guard let colon = text.utf8.firstIndex(of: UInt8(ascii: ":")) else { return nil }
        self.init(type: String(text[..<colon]), name: String(text[text.utf8.index(after: colon)...]))
    }

    /// Compares bytes, so that no principal can act as another with an equivalent name.
    package static func == (lhs: Principal, rhs: Principal) -> Bool {
        ExactText(lhs.type) == ExactText(rhs.type) && ExactText(lhs.name) == ExactText(rhs.name)
    }

    package func hash(into hasher: inout Hasher) { ExactText(self.description).hash(into: &hasher) }
}
