/// Something that is not copied, and why.
package struct Omission: Hashable, Comparable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case topic, config, group, acl, user, schema
    }

    package var kind: Kind
    package var name: String
    package var reason: String
    /// Whether it should have been copied. That is a finding, and stops a promotion.
    package var isFault: Bool

    package init(_ kind: Kind, _ name: String, _ reason: String, isFault: Bool = false) {
        (self.kind, self.name, self.reason, self.isFault) = (kind, name, reason, isFault)
    }

    /// Faults first.
    package static func < (lhs: Omission, rhs: Omission) -> Bool {
        (lhs.isFault ? 0 : 1, lhs.kind.rawValue, lhs.name, lhs.reason) < (
            rhs.isFault ? 0 : 1, rhs.kind.rawValue, rhs.name, rhs.reason
        )
    }
}
