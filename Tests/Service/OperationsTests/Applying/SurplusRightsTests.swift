import Testing

@testable import Operations

@Suite("Rights beyond the files")
struct SurplusRightsTests {
    private static let user = "{kind: User, name: a, password: {env: P}}"
    private static let right = "ACL allow read to User:a from * on literal topic t"
    private static let role = "{kind: Role, name: r, members: ['User:a', 'User:b']}"

    private static func acl(_ principal: String = "User:a", _ permission: String = "allow") -> String {
        "{kind: ACL, principal: '\(principal)', resource: topic, name: t, operations: [read], permission: \(permission)}"
    }

    private func read(_ documents: [String]) -> [Resource] {
        var files = ResourceFiles(variables: ["P": "p"]) { _ in nil }
        for document in documents { files.read(document, file: "f") }
        #expect(files.errors == [])
        return files.resources
    }

    /// The plan of set `a`, which has created `own`. Set `b` declares `foreign`, and no set declares `manual`.
    private func plan(
        _ files: [String] = [Self.user], own: [String] = [Self.user], manual: [String] = [], foreign: [String] = [],
        prunes: Bool = false
    ) -> ApplyPlan {
        var state = ObservedCluster()
        for resource in self.read(own + manual + foreign) { state.resources[resource.key] = resource }
        for resource in self.read(own) {
            state.facts += [SetFact("a", .declares, resource.key), SetFact("a", .created, resource.key)]
            if resource.isKept { state.facts.append(SetFact("a", .keeps, resource.key)) }
        }
        state.facts += self.read(foreign).map { SetFact("b", .declares, $0.key) }
        state.passwordMatches[ResourceKey(.user, "a")] = true
        var options = ApplyOptions(set: "a")
        options.prunesAll = prunes
        return ApplyPlan(self.read(files), state: state, options: options)
    }

    private func steps(_ plan: ApplyPlan) -> [String] {
        plan.steps.map { (["\($0.action.rawValue) \($0.key)"] + $0.details).joined(separator: ": ") }
    }

    @Test("a right whose last file said to keep it is surplus, but is not pruned")
    func keepMark() {
        let acl = "{kind: ACL, principal: 'User:a', resource: topic, name: t, operations: [read], keep: true}"
        let plan = self.plan(own: [Self.user, acl], prunes: true)
        #expect(plan.steps.isEmpty)
        #expect(plan.surplus == ["\(Self.right) is not in the files, and is marked to be kept; declare or remove it"])
    }

    @Test("a right that has left the files or was granted by hand is surplus until it is pruned")
    func surplus() {
        let expected = ["\(Self.right) is not in the files; --prune removes it"]
        #expect(self.plan(manual: [Self.acl()]).surplus == expected)
        #expect(self.plan(own: [Self.user, Self.acl()]).surplus == expected)
        #expect(self.plan([], own: [Self.acl()]).surplus == expected)
        for plan in [
            self.plan(manual: [Self.acl()], prunes: true), self.plan(own: [Self.user, Self.acl()], prunes: true),
        ] {
            #expect(self.steps(plan) == ["delete \(Self.right)"])
            #expect(plan.surplus + plan.problems + plan.notes == [])
        }
        #expect(
            self.steps(self.plan([], manual: [Self.acl()], prunes: true)) == ["delete \(Self.right)", "delete User a"])
    }

    @Test("a right that predates the set and has left its files stays surplus until the set is retired")
    func earlierRight() throws {
        let acl = try #require(self.read([Self.acl()]).first)
        var state = ObservedCluster()
        state.resources[acl.key] = acl
        state.facts = [SetFact("a", .declares, acl.key)]
        var options = ApplyOptions(set: "a")
        options.prunes = true
        let plan = ApplyPlan([], state: state, options: options)
        #expect(plan.surplus == ["\(Self.right) is not in the files, and predates this set; use 'apus acls remove'"])
        #expect(plan.steps.isEmpty && plan.withdrawn.isEmpty)
        options.prunesAll = true
        let retired = ApplyPlan([], state: state, options: options)
        #expect(retired.surplus.isEmpty && retired.steps.isEmpty)
        #expect(retired.withdrawn == state.facts)
    }

    @Test("denials, other users and the rights of another set stay")
    func kept() {
        let denials = [Self.acl("User:a", "deny"), Self.acl("Role:r", "deny"), Self.role]
        let plans = [
            self.plan(manual: denials + [Self.acl("User:b"), Self.acl("User:*")], prunes: true),
            self.plan(own: denials + [Self.user], prunes: true), self.plan(foreign: [Self.acl()], prunes: true),
            self.plan(["{kind: User, name: a, managed: false}"], manual: [Self.acl()], prunes: true),
        ]
        for plan in plans { #expect(self.steps(plan) + plan.surplus == []) }
    }

    @Test("a declared user leaves a role that no set declares, unless that lifts a denial")
    func roles() {
        let granting = [Self.role, Self.acl("Role:r")]
        #expect(self.plan(manual: granting).surplus == ["Role r of User:a is not in the files; --prune removes it"])
        #expect(self.steps(self.plan(manual: granting, prunes: true)) == ["update Role r: remove User:a"])
        let mixed = self.plan(manual: granting + [Self.acl("Role:r", "deny")], prunes: true)
        #expect(mixed.steps == [])
        #expect(mixed.surplus.count == 1)
    }

    @Test("a new user does not inherit a right that the files lack")
    func namesake() {
        let problem = "the new User:a would inherit \(Self.right); declare or remove that"
        #expect(self.plan(own: [], manual: [Self.acl()]).problems == [problem])
        #expect(self.plan([Self.user, Self.acl()], own: [], manual: [Self.acl()]).problems == [])
    }

    @Test("a KafkaUser without a password is declared by its rules")
    func strimzi() {
        let user = """
            {apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: a},
             spec: {authorization: {type: simple, acls: [{resource: {type: topic, name: u}, operations: [Read]}]}}}
            """
        #expect(self.plan([user], own: [user], manual: [Self.acl()]).surplus.count == 1)
    }
}
