import Core
import Testing

@testable import Operations

@Suite("Plans of apus apply")
struct ApplyPlanTests {
    private let key = ResourceKey(.topic, "t")

    private func read(_ text: String) -> [Resource] {
        var files = ResourceFiles(variables: ["P": "secret"]) { _ in nil }
        files.read(text, file: "f")
        #expect(files.errors == [])
        return files.resources
    }

    /// A cluster with the topic `t`, whose id is `1`.
    private func cluster(_ config: String = "", _ facts: [SetFact] = []) -> ObservedCluster {
        var state = ObservedCluster()
        for var topic in self.read("{kind: Topic, name: t, partitions: 2, replicas: 3, config: {\(config)}}") {
            topic.id = "1"
            state.resources[topic.key] = topic
            state.effectiveConfigs["t"] = topic.configs
        }
        state.facts = facts
        return state
    }

    private func plan(_ text: String, _ state: ObservedCluster, adopts: Bool = false) -> ApplyPlan {
        var options = ApplyOptions(set: "a")
        options.prunesAll = true
        options.adopts = adopts
        return ApplyPlan(self.read(text), state: state, options: options)
    }

    @Test("only the topic that the set has created is pruned") func ownership() {
        let created = SetFact("a", .created, self.key, "1")
        let attempt = SetFact("a", .attempted, self.key)
        let foreign = SetFact("b", .created, self.key, "1")
        #expect(self.plan("", self.cluster("", [created])).steps.map(\.action) == [.delete])
        let others: [[SetFact]] = [
            [SetFact("a", .declares, self.key)], [SetFact("a", .created, self.key, "0")], [attempt],
            [attempt, foreign],
            [created, SetFact("b", .declares, self.key)],
        ]
        for facts in others { #expect(self.plan("", self.cluster("", facts)).steps == [], "\(facts)") }
        #expect(self.plan("", self.cluster("apus.deletion.protection: TRUE", [created])).steps == [])
        #expect(
            self.plan("{kind: Topic, name: t, managed: false}", self.cluster("segment.ms: 5", [created])).steps == [])
        #expect(self.plan("", self.cluster("", [attempt]), adopts: true).recorded == [created])
        #expect(self.plan("", self.cluster("", [attempt, foreign]), adopts: true).recorded == [])
    }

    @Test("files of another set prune nothing") func wrongFolder() {
        let state = self.cluster("", [SetFact("a", .created, self.key, "1")])
        let other = self.read("{kind: Topic, name: other}")
        var options = ApplyOptions(set: "a")
        #expect(ApplyPlan(other, state: state, options: options).steps.map(\.action) == [.create])
        options.prunes = true
        #expect(ApplyPlan(other, state: state, options: options).problems.count == 1)
    }

    @Test("a missing user is forgotten, and a missing topic is not") func forgetting() {
        let user = SetFact("a", .created, ResourceKey(.user, "u"))
        var state = ObservedCluster()
        state.facts = [user, SetFact("a", .created, self.key, "1")]
        #expect(self.plan("", state).withdrawn == [user])
    }

    @Test("a change that can lose records is named, and its reverse is not") func losses() {
        let changes: [(String, String, String)] = [
            ("retention.ms", "-1", "9"), ("retention.bytes", "10", "9"), ("min.compaction.lag.ms", "1", "0"),
            ("cleanup.policy", "delete", "[compact, delete]"), ("cleanup.policy", "compact", "[compact, delete]"),
            ("remote.storage.enable", "true", "false"), ("unclean.leader.election.enable", "false", "true"),
            ("delete.retention.ms", "10", "9"), ("min.insync.replicas", "2", "1"), ("flush.messages", "1", "2"),
            ("apus.durability", "disk", "memory"), ("apus.table.history.ms", "-1", "9"),
        ]
        func counts(_ old: String, _ new: String) -> [Int] {
            self.plan("{kind: Topic, name: t, config: {\(new)}}", self.cluster(old)).steps.map { $0.losses.count }
        }
        for lossy in [
            "", "apus.table: append, apus.table.retention.ms: 9", "apus.table: append, apus.table.hold.ms: 9",
        ] {
            #expect(counts("apus.table: append", lossy) == [1], "\(lossy)")
            #expect(counts(lossy, "apus.table: append") == [0], "\(lossy)")
        }
        for (name, safe, lossy) in changes {
            #expect(counts("\(name): \(safe)", "\(name): \(lossy)") == [1], "\(name)")
            #expect(counts("\(name): \(safe)", "") == [1], "\(name)")
            #expect(counts("\(name): \(lossy)", "\(name): \(safe)") == [0], "\(name)")
        }
    }

    @Test("removing a config is safe if the default of every broker keeps as much") func defaults() {
        func counts(_ defaults: [[String: String]]) -> [Int] {
            var state = self.cluster("retention.ms: 10")
            state.defaultConfigs = defaults
            return self.plan("{kind: Topic, name: t}", state).steps.map { $0.losses.count }
        }
        let same: [String: String] = ["retention.ms": "10"]
        #expect(counts([same, ["retention.ms": "-1"]]) == [0])
        #expect(counts([same, ["retention.ms": "9"]]) == [1])
        #expect(counts([same, [:]]) == [1])
    }

    @Test("spellings, throttles and an omitted protection are no drift") func spellings() {
        let kept = "apus.deletion.protection: true, leader.replication.throttled.replicas: '*'"
        let state = self.cluster("cleanup.policy: 'delete, compact', retention.ms: 604800000, \(kept)")
        let text = "{kind: Topic, name: t, config: {cleanup.policy: [compact, delete], retention.ms: 6.048e+08}}"
        #expect(self.plan(text, state).steps == [])
    }

    @Test("fewer partitions, other replicas and a change of another set's topic are problems") func problems() {
        #expect(self.plan("{kind: Topic, name: t, partitions: 1, replicas: 2}", self.cluster()).problems.count == 2)
        let shared = self.cluster("", [SetFact("b", .declares, self.key)])
        #expect(self.plan("{kind: Topic, name: t, partitions: 2}", shared).problems == [])
        #expect(self.plan("{kind: Topic, name: t, partitions: 3}", shared).problems.count == 1)
    }

    @Test("a password is set unless the cluster confirms it") func passwords() {
        let text = "{kind: User, name: u, password: {env: P}}"
        let user = ResourceKey(.user, "u")
        var state = ObservedCluster()
        state.resources[user] = self.read("{kind: User, name: u}").first
        #expect(self.plan(text, state).steps.count == 1)
        var options = ApplyOptions(set: "a")
        options.setsUnknownPasswords = false
        let check = ApplyPlan(self.read(text), state: state, options: options)
        #expect(check.steps == [])
        #expect(check.notes.count == 1)
        state.passwordMatches[user] = false
        #expect(self.plan(text, state).steps.map(\.details) == [["password: (hidden)"]])
        state.passwordMatches[user] = true
        #expect(self.plan(text, state).steps == [])
    }

    @Test("facts keep their stored format, and other versions are not read") func storedFormat() {
        let keys = self.read(
            "[{kind: ACL, principal: 'User:a b', resource: cluster, operations: Alter}, {kind: Quota, user: u, defaults: client_id, request_percentage: 1}]"
        ).map(\.key.name)
        #expect(
            keys == ["allow alter to User:a%20b from * on literal cluster kafka-cluster", "client-id=<default> user=u"])
        let fact = SetFact("a", .created, self.key, "id")
        let stored = Array(#"["1","a","Topic","t","created","id"]"#.utf8)
        let newer = Array(#"["2","a","Topic","t","created","id"]"#.utf8)
        #expect(fact.bytes == stored)
        #expect(SetFact(stored) == fact)
        #expect(SetFact(newer) == nil)
    }

    @Test("an exported name is read back unchanged") func exportedNames() {
        for name in ["null", "~", "-", "a: b #c", "it's \"x\"\\", "e\u{301}\n\u{1b}\u{85}\u{feff}", " *", "<default>"] {
            let text = ResourceExport.text(of: Resource(.user, name))
            #expect(self.read(text).map(\.key) == [ResourceKey(.user, name)])
        }
    }

    @Test("an export quotes what other readers would not take for text") func quoting() {
        for name in ["007", "no", "On", "NULL", "y", "1e3", "0x1f", "1_000", ".inf", "2027-01-02", "12"] {
            var topic = Resource(.topic, name)
            topic.configs = ["a": "-1", "b": "0.5", "c": "true", "d": "lz4"]
            let expected = "---\nkind: Topic\nname: '\(name)'\nconfig:\n  a: -1\n  b: 0.5\n  c: true\n  d: lz4\n"
            #expect(ResourceExport.text(of: topic) == expected)
        }
    }

    @Test("only rates of bytes take sizes") func sizes() {
        for start in ["{kind: Quota, user: u, producer_byte_rate", "{kind: Mirror, name: m, source: s, throttle"] {
            #expect(self.read("\(start): 1MiB}") == self.read("\(start): 1048576}"))
        }
        var files = ResourceFiles(variables: [:]) { _ in nil }
        files.read("{kind: Quota, user: u, request_percentage: 1MiB}", file: "f")
        #expect(files.errors == ["f:1: 'request_percentage' must be a number above 0"])
    }

    @Test("lifting a protection is a loss") func lifting() {
        for (old, new, count) in [("true", "FALSE", 1), ("false", "true", 0)] {
            let text = "{kind: Topic, name: t, config: {apus.deletion.protection: \(new)}}"
            let steps = self.plan(text, self.cluster("apus.deletion.protection: \(old)")).steps
            #expect(steps.first?.losses.count == count)
        }
    }

    @Test("errors name file and line, and no password") func errors() {
        var files = ResourceFiles(variables: [:]) { _ in nil }
        files.read("kind: Topic\nname: t\n---\n---\nkind: Topic\nname: t\n", file: "a")
        files.read("kind: User\nname: u\npassword: hunter2\n", file: "b")
        files.read("kind: Topic\nname: u\nconfig:\n  retention.m: 1\n", file: "c")
        files.read("kind: Mirror\nname: m\nsource: s\ntopics:\n", file: "d")
        files.read("&a [*a]", file: "e")
        let expected = [
            "a:5: Topic t is already declared at a:1", "b:3: 'password' must be {env: VARIABLE} or {file: PATH}",
            "c:4: topics have no config 'retention.m'; did you mean retention.ms?", "d:4: 'topics' has no value",
            "e:1: the file is nested too deeply or too large",
        ]
        #expect(files.errors == expected)
    }
}
