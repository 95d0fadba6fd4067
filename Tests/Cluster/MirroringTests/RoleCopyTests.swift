import Core
import Metadata
import Mirroring
import Testing

struct RoleCopyTests {
    private let link = MirrorLink(name: "old", id: 7, file: "old")

    private func acl(_ role: String, _ permission: AccessPermission, on topic: String = "orders") -> AccessControlEntry
    {
        AccessControlEntry(
            resourceType: .topic, resourceName: topic, patternType: .literal, principal: "Role:\(role)", host: "*",
            operation: .read, permission: permission)
    }

    private func member(_ user: String, of role: String) -> RoleMember {
        RoleMember(role: role, member: Principal(type: Principal.userType, name: user))
    }

    private func copied(_ entries: [AccessControlEntry]) -> AccessCopy {
        AccessCopy(
            entries, of: self.link, new: ["orders"], image: MetadataImage(), isTopic: { $0 == "orders" },
            isGroup: { _ in false })
    }

    @Test("the members of the roles in copied ACLs follow the source, and our own stay ours")
    func follows() {
        var ours = AccessControlList()
        ours.set(self.member("gone", of: "a"), origin: self.link.memberOrigin)
        ours.set(self.member("kept", of: "a"), origin: self.link.memberOrigin)
        ours.set(self.member("both", of: "a"), origin: "")
        ours.set(self.member("own", of: "a"), origin: "")
        let source = ["both", "kept", "new"].map { self.member($0, of: "a") } + [self.member("new", of: "b")]
        let acls = self.copied([self.acl("a", .allow), self.acl("b", .allow, on: "other")])
        let result = RoleCopy(source, for: acls, of: self.link, ours: ours)
        #expect(result.members.map(\.description) == ["a:User:kept", "a:User:new"])
        #expect(result.omissions.map(\.name) == ["User:own in Role:a"])
    }

    @Test("a role with permissions of our own gets no members, which is a fault if it denies something")
    func widerRole() {
        let ours = AccessControlList([self.acl("a", .allow, on: "own"), self.acl("b", .allow, on: "own")])
        let source = [self.member("eve", of: "a"), self.member("eve", of: "b")]
        let acls = self.copied([self.acl("a", .allow), self.acl("b", .deny)])
        let result = RoleCopy(source, for: acls, of: self.link, ours: ours)
        #expect(result.members.isEmpty)
        #expect(result.omissions.map(\.name) == ["User:eve in Role:b", "User:eve in Role:a"])
        #expect(result.omissions.map(\.isFault) == [true, false])
    }

    @Test("a turn takes over revoked members, unless their role denies something or allows more")
    func adoption() {
        let shared = [self.acl("a", .allow), self.acl("b", .deny), self.acl("c", .allow)]
        var ours = AccessControlList(shared + [self.acl("c", .allow, on: "own")])
        for role in ["a", "b", "c"] { ours.set(self.member("bob", of: role), origin: "") }
        let result = RoleCopy(adopting: ours, source: [], for: self.copied(shared), of: self.link, others: [])
        #expect(result.members.map(\.description) == ["a:User:bob"])
        #expect(result.omissions.count == 3)
    }
}
