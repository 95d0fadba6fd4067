/// Something that is not copied, and why.
package struct Omission: Hashable, Comparable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case topic, group, schema, acl, user, config
    }

    package var kind: Kind
    package var name: String
    package var reason: String
    /// Whether it should have been copied. That is a finding, and stops a promotion.
    package var isFault: Bool

    package init(_ kind: Kind, _ name: String, _ reason: String, isFault: Bool = false) {
        (self.kind, self.name, self.reason, self.isFault) = (kind, name, reason, isFault)
    }

    /// Faults first, and then in the order of the kinds.
    package static func < (lhs: Omission, rhs: Omission) -> Bool {
        (lhs.rank, lhs.name, lhs.reason) < (rhs.rank, rhs.name, rhs.reason)
    }

    private var rank: Int { (Kind.allCases.firstIndex(of: self.kind) ?? 0) + (self.isFault ? 0 : Kind.allCases.count) }
}
