import Controller
import Core
import Metadata
import Testing

/// A controller with the active link 7.
private struct RoleSite {
    var test: TestController

    init() throws {
        self.test = try TestController()
        try self.change(.create(MirrorLink(name: "l", id: 7, file: "f")))
    }

    var members: [String] { self.test.image.accessControl.members.sortedKeys().map(\.description) }
    var entries: Set<AccessControlEntry> { Set(self.test.image.accessControl.entries.values) }

    mutating func change(_ change: MirrorChange, refusal: ErrorCode? = nil) throws {
        let result = try self.test.run { $0.change(change, context: $1) }
        let codes: [ErrorCode?] = result.response.map { $0?.code }
        #expect(codes == [refusal])
        #expect(result.isAtomic)
    }
}

struct MirrorRoleTests {
    private func acl(_ principal: String, _ permission: AccessPermission, on topic: String) -> AccessControlEntry {
        AccessControlEntry(
            resourceType: .topic, resourceName: topic, patternType: .literal, principal: principal, host: "*",
            operation: .read, permission: permission)
    }

    @Test("Members and ACLs change in one batch")
    func together() throws {
        var site = try RoleSite()
        try site.change(.enroll(["a:User:ann"], granting: [self.acl("Role:a", .allow, on: "secret")], link: 7))
        let entry = self.acl("Role:a", .allow, on: "public")
        try site.change(.enroll(["a:User:bob"], granting: [entry], link: 7))
        #expect(site.members == ["a:User:bob"])
        #expect(site.entries == [entry])
    }

    @Test("If a member of a role with a denial is refused, rights are revoked but none are given")
    func refusedMember() throws {
        var site = try RoleSite()
        let old = [self.acl("Role:old", .deny, on: "t"), self.acl("Role:a", .allow, on: "t")]
        try site.change(.enroll(["a:User:ann", "old:User:eve"], granting: old, link: 7))
        let new = [self.acl("Role:new", .deny, on: "t"), self.acl("User:*", .allow, on: "t")]
        try site.change(.enroll(["a:User:bob", "new:User:*"], granting: new, link: 7), refusal: .invalidRequest)
        #expect(site.members == ["old:User:eve"])
        #expect(site.entries == [old[0], new[0]])
    }

    @Test("A link adopts only members that exist and belong to no link")
    func adoption() throws {
        var site = try RoleSite()
        try site.change(.create(MirrorLink(name: "other", id: 9, file: "f")))
        try site.change(.enroll(["a:User:ann"], granting: [], link: 9))
        let adoption = MirrorChange.adoptMembers(["a:User:ann", "a:User:absent"], link: 7)
        for change in [adoption, MirrorChange.delete(link: 9), adoption] {
            try site.change(change)
            #expect(site.members == ["a:User:ann"])
            try site.change(.enroll([], granting: [], link: 7))
        }
        #expect(site.members.isEmpty)
    }
}
