import Core
import Testing

@testable import Operations

@Suite("Roles and connectors in files")
struct RoleAndConnectorTests {
    private func read(_ text: String, errors: [String] = []) -> [Resource] {
        var files = ResourceFiles(variables: ["P": "two\nlines"]) { _ in nil }
        files.read(text, file: "f")
        #expect(files.errors == errors)
        return files.resources
    }

    /// The plan of set `a`. The set `owner` has declared and created what exists.
    private func plan(
        _ text: String, over existing: String = "", owner: String? = nil, prunes: Bool = false, refusal: String? = nil
    ) -> ApplyPlan {
        var state = ObservedCluster()
        state.presetRefusal = refusal
        for resource in self.read(existing) {
            state.resources[resource.key] = resource
            guard let owner else { continue }
            state.facts += [SetFact(owner, .declares, resource.key), SetFact(owner, .created, resource.key)]
        }
        var options = ApplyOptions(set: "a")
        options.prunes = prunes
        return ApplyPlan(self.read(text), state: state, options: options)
    }

    private func developer(_ prefix: String, member: String = "a") -> String {
        "{kind: Role, name: r, members: ['User:\(member)'], preset: developer, prefix: \(prefix)}"
    }

    private func sink(_ config: String) -> String {
        "{kind: Connector, cluster: etl, name: db, config: {connector.class: Sink, \(config)}}"
    }

    @Test("removing a member needs a confirmation, and the order of members does not matter") func members() {
        let old = "{kind: Role, name: r, members: ['User:a', 'Group:b']}"
        #expect(self.plan("{kind: Role, name: r, members: ['Group:b', 'User:a', 'User:a']}", over: old).steps == [])
        #expect(self.plan("{kind: Role, name: r, members: []}").steps == [])
        let step = self.plan("{kind: Role, name: r, members: ['User:a', 'User:c']}", over: old).steps.first
        #expect(step?.details == ["add User:c", "remove Group:b"])
        #expect(step?.losses.count == 1)
    }

    @Test("an open cluster refuses a preset only if it adds ACLs") func openCluster() {
        let role = self.developer("shop")
        #expect(self.plan(role, refusal: "open").problems == ["f:1: Role r: open"])
        #expect(self.plan(self.developer("shop", member: "b"), over: role, refusal: "open").problems == [])
    }

    @Test("a role with a narrower preset does not keep its earlier ACLs") func narrowing() {
        let wide = self.developer("shop")
        let narrow = self.developer("shop.eu")
        let plain = "{kind: Role, name: r, members: ['User:a']}"
        let kept = "f:1: Role r would keep ACL allow all to Role:r from * on prefixed group shop; delete that with"
        for text in [narrow, plain] {
            #expect(self.plan(text, over: wide, owner: "a").problems.first == "\(kept) --prune, or declare it")
            #expect(self.plan(text, over: wide, owner: "a", prunes: true).problems == [])
        }
        #expect(
            self.plan(narrow, over: wide, prunes: true).problems.first == "\(kept) 'apus acls remove', or declare it")
        #expect(self.plan(narrow, over: wide, owner: "b").problems == [])
        #expect(self.plan(plain, over: wide).problems == [])
        let denial = "{kind: ACL, principal: 'Role:r', resource: cluster, operations: [all], permission: deny}"
        #expect(self.plan(narrow, over: denial).problems == [])
        let joined = self.plan(self.developer("shop.eu", member: "b"), over: wide, owner: "a", prunes: true)
        #expect(joined.problems.count == 1)
    }

    @Test("a member needs a type, and a Role of Kubernetes is ignored") func otherRoles() {
        let error = "f:1: 'members' must be like User:alice or Group:ops"
        #expect(self.read("{kind: Role, name: r, members: [a]}", errors: [error]) == [])
        #expect(self.read("{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: r}}") == [])
    }

    @Test("the tasks of a scaled sink are no drift") func scaledTasks() {
        let old = self.sink("apus.tasks.max: 8, tasks.max: 4")
        #expect(self.plan(self.sink("apus.tasks.max: 8, tasks.max: 1"), over: old).steps == [])
        #expect(self.plan(self.sink("apus.tasks.max: 8"), over: old).steps == [])
        let step = self.plan(self.sink("tasks.max: 1"), over: old).steps.first
        #expect(step?.details == ["apus.tasks.max: (removed)", "tasks.max: (changed)"])
    }

    @Test("a plan names a secret that is missing or cannot be compared") func secrets() {
        let unknown = self.sink("pin: {env: UNSET, optional: true}")
        #expect(self.plan(unknown).problems.count == 1)
        let plan = self.plan(self.sink("pin: {env: P}"), over: unknown)
        #expect(plan.steps == [])
        #expect(
            plan.notes == ["pin of Connector etl/db is not compared: that needs AlterConfigs on the workers' group"])
    }

    @Test("an exported connector is read as the same one") func exported() throws {
        let text = self.sink("'a: b': '', ref: '${dir:/s:p}', word: 'null', pin: {env: UNSET, optional: true}")
        let connector = try #require(self.read(text).first)
        var copy = try #require(self.read(ResourceExport.text(of: connector)).first)
        copy.origin = connector.origin
        #expect(copy == connector)
    }
}
