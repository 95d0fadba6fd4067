import Core
import Metadata
import Testing

@Suite struct MembershipTests {
    private let authorizer = Authorizer(
        superUsers: [Principal(type: "User", name: "admin")], allowsWithoutEntries: false)

    private func entry(_ permission: AccessPermission, _ principal: String, _ topic: String = "t") -> AccessControlEntry
    {
        AccessControlEntry(
            resourceType: .topic, resourceName: topic, patternType: .literal, principal: principal, host: "*",
            operation: .write, permission: permission)
    }

    private func list(_ entries: [AccessControlEntry], members: [String] = []) throws -> AccessControlList {
        var list = AccessControlList(entries)
        for text in members { list.set(try #require(RoleMember(text)), origin: "") }
        return list
    }

    private func subject(_ user: String, _ groups: [String] = []) throws -> Authorizer.Subject {
        let host = try #require(HostAddress("10.1.2.3"))
        return Authorizer.Subject(principal: Principal(type: "User", name: user), host: host, groups: groups)
    }

    /// The decision about writing to `t`, on which all three methods must agree.
    private func decide(_ subject: Authorizer.Subject, _ list: AccessControlList) -> String {
        let decision = self.authorizer.explain(.write, by: subject, on: .topic, "t", in: list)
        let operations = self.authorizer.operations(allowedTo: subject, on: .topic, "t", in: list)
        let allowsAny = self.authorizer.allowsAny(.write, by: subject, on: .topic, in: list)
        #expect(operations.allows(.write) == decision.isAllowed)
        #expect(allowsAny == decision.isAllowed)
        return "\(decision.isAllowed ? "allowed" : "denied") by \(decision.principal ?? "default")"
    }

    @Test("The writers of a topic may describe another only if each of them may") func writers() throws {
        func decide(_ entries: [AccessControlEntry]) throws -> Bool {
            self.authorizer.writers(of: "t", mayDescribe: "other", in: try self.list(entries, members: []))
        }
        let own = [self.entry(.allow, "Role:ops"), self.entry(.allow, "Role:ops", "other")]
        #expect(try decide(own))
        #expect(try !decide([own[1]]))
        #expect(try !decide(own + [self.entry(.allow, "User:bob")]))
    }

    @Test("Groups and roles allow only their members") func members() throws {
        let entries = ["Group:caf\u{E9}", "Role:ops", "Group:*", "User:dev"].map { self.entry(.allow, $0) }
        let list = try self.list(entries, members: ["ops:User:ann", "ops:Group:night"])
        let cases: [(user: String, groups: [String], result: String)] = [
            ("bob", ["caf\u{E9}"], "allowed by Group:caf\u{E9}"), ("ann", [], "allowed by Role:ops"),
            ("bob", ["night"], "allowed by Role:ops"), ("ann.app", [], "denied by default"),
            ("night", ["cafe\u{301}", "ops", "Role:ops", "ann", "dev", "admin"], "denied by default"),
        ]
        for (user, groups, result) in cases { #expect(self.decide(try self.subject(user, groups), list) == result) }
        #expect(self.authorizer.isWriter(Account(of: "ann"), of: "t", in: list))
        #expect(!self.authorizer.isWriter(Account(of: "night"), of: "t", in: list))
    }

    @Test("Finds the topics that a group writes") func groupWriters() throws {
        let grants: [(String, String)] = [("Group:g", "a"), ("Role:team", "b"), ("Role:own", "c"), ("Group:ops", "*")]
        let entries: [AccessControlEntry] = grants.map { self.entry(.allow, $0.0, $0.1) }
        let list = try self.list(entries, members: ["team:Group:g", "own:User:ann"])
        let found: [String] = ["a", "b", "c", "d"].filter { list.hasGroupWriter($0, and: $0) }
        #expect(found == ["a", "b"])
    }

    @Test("A denial for the user, a group or a role wins") func denialWins() throws {
        let principals = ["User:ann", "Group:g0", "Role:own", "Role:inherited"]
        for count in [1, 200] {
            let groups = (0..<count).map { "g\($0)" }
            let others =
                groups.map { self.entry(.deny, "Group:\($0)", "other") } + principals.map { self.entry(.allow, $0) }
            for denied in principals {
                let list = try self.list(
                    others + [self.entry(.deny, denied)], members: ["own:User:ann", "inherited:Group:g0"])
                #expect(self.decide(try self.subject("ann", groups), list) == "denied by \(denied)")
            }
        }
    }

    @Test("A removed member loses the role at once") func removal() throws {
        var list = try self.list([self.entry(.allow, "Role:ops")], members: ["ops:User:ann", "ops:User:bob"])
        var ann = try self.subject("ann")
        ann.resolve(in: list)
        #expect(self.decide(ann, list) == "allowed by Role:ops")
        list.set(RoleMember(role: "ops", member: ann.principal), origin: nil)
        #expect(self.decide(ann, list) == "denied by default")
        #expect(list.members(ofRole: "ops") == [Principal(type: "User", name: "bob")])
    }

    @Test("Denials that depend on a token's groups are found") func deniers() throws {
        let entries = [self.entry(.deny, "Group:guests"), self.entry(.deny, "Role:r"), self.entry(.allow, "Group:dev")]
        let list = try self.list(entries, members: ["r:User:ann", "r:Group:night"])
        let subjects = try [
            self.subject("bob", ["dev"]), self.subject("bob", ["guests"]), self.subject("bob", ["night"]),
            self.subject("ann", ["night"]),
        ]
        let found: [String?] = subjects.map { list.denier(amongGroupsOf: $0) }
        #expect(found == [nil, "Group:guests", "Role:r", nil])
        #expect(Set(subjects).count == 4)
    }

    @Test("Unknown groups bring the denials of all groups, and none of their rights") func unknownGroups() throws {
        let ann = try self.subject("ann")
        let token = Authorizer.Subject(principal: ann.principal, host: ann.host, hasUnknownGroups: true)
        func allows(_ entries: [AccessControlEntry]) throws -> Bool {
            let list = try self.list(entries, members: ["guests:Group:night", "staff:User:bob"])
            return self.authorizer.operations(allowedTo: token, on: .topic, "t", in: list).allows(.write)
        }
        let deniers = ["Group:night", "Role:guests", "Role:staff", "User:bob"]
        let allowed: [Bool] = try deniers.map { try allows([self.entry(.allow, "User:ann"), self.entry(.deny, $0)]) }
        #expect(allowed == [false, false, true, true])
        #expect(try !allows([self.entry(.allow, "Group:night"), self.entry(.allow, "Role:guests")]))
    }

    @Test("refuses a list or a stray space in the name of a member")
    func mistypedMembers() {
        func problem(_ name: String) -> String {
            RoleMember(role: "r", member: Principal(type: "User", name: name)).problem ?? ""
        }
        for name in ["a,User:b", "a, Group:b", "a;User:b", "a User:b"] { #expect(problem(name).hasPrefix("several")) }
        for name in [" a", "a ", "a\u{A0}"] { #expect(problem(name).hasSuffix("a space")) }
        for name in ["CN=a,OU=b", "Domain Users", "sso:a"] { #expect(problem(name).isEmpty) }
    }
}
