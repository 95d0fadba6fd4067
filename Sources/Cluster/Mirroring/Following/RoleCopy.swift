import Core
package import Metadata

/// Decides which members of the source's roles a link copies: those of the roles that its ACLs name.
///
/// A role that allows more here than the copied ACLs gets no new members. Otherwise the source's administrators could give
/// out rights on this cluster and on its own topics.
package struct RoleCopy: Equatable, Sendable {
    /// The memberships that the link should own, sorted.
    package private(set) var members: [RoleMember] = []
    package private(set) var omissions: [Omission] = []

    package init(_ source: [RoleMember], for acls: AccessCopy, of link: MirrorLink, ours: AccessControlList) {
        let named = Set(acls.entries.compactMap(\.role))
        let denying = Set(acls.entries.filter { $0.permission == .deny }.compactMap(\.role))
        let wider = Self.widerRoles(than: acls, of: link, in: ours)
        let present = Set(source)
        for (member, origin) in ours.members {
            if origin == link.memberOrigin {
                guard present.contains(member) || acls.promotedRoles.contains(member.role) else { continue }
                self.members.append(member)
            }
            if named.contains(member.role), !present.contains(member) {
                self.omit(member, "only this cluster has this member, and the copied ACLs apply to it")
            }
        }
        for member in present where named.contains(member.role) && ours.members[member] == nil {
            if wider.contains(member.role) {
                // Without the membership, a copied denial does not hold.
                self.omit(
                    member, "the role has further permissions here; add the member with 'apus roles add'",
                    isFault: denying.contains(member.role))
            } else {
                self.members.append(member)
            }
        }
        self.members.sort()
        self.omissions.sort()
    }

    /// Selects those of our memberships that a turned link takes over, so that they end when the new source lacks them.
    ///
    /// - Parameter others: the links that keep their members.
    package init(
        adopting ours: AccessControlList, source: [RoleMember], for acls: AccessCopy, of link: MirrorLink,
        others: [MirrorLink]
    ) {
        let named = Set(acls.entries.compactMap(\.role))
        let selected = named.subtracting(Self.widerRoles(than: acls, of: link, in: ours))
        let denying = Set(ours.entries.values.filter { $0.permission == .deny }.compactMap(\.role))
        let present = Set(source)
        let taken = Set(others.map(\.memberOrigin))
        for (member, origin) in ours.members where !taken.contains(origin) {
            let isOwned = origin == link.memberOrigin
            if present.contains(member) {
                if isOwned || selected.contains(member.role) { self.members.append(member) }
            } else if isOwned || selected.contains(member.role) && !denying.contains(member.role) {
                self.members.append(member)
                self.omit(member, "the new source lacks this member, so the mirror removes it")
            } else {
                self.omit(member, "only the old source has this member, and it stays there")
            }
        }
        self.members.sort()
        self.omissions.sort()
    }

    private mutating func omit(_ member: RoleMember, _ reason: String, isFault: Bool = false) {
        self.omissions.append(Omission(.acl, "\(member.member) in Role:\(member.role)", reason, isFault: isFault))
    }

    /// The roles that have permissions of this cluster's own. Those on aside topics only repeat others.
    private static func widerRoles(
        than acls: AccessCopy, of link: MirrorLink, in ours: AccessControlList
    ) -> Set<String> {
        let copied = Set(acls.entries)
        var roles = acls.rolesOnOwnTopics
        for (id, entry) in ours.entries where entry.permission == .allow && !link.owns(id) && !copied.contains(entry) {
            if let role = entry.role, !entry.resourceName.hasPrefix(AsideTopic.prefix) { roles.insert(role) }
        }
        return roles
    }
}
