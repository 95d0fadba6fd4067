import Core
import Metadata
import Schemas
import Testing

@Suite("The rules of the schema registry")
struct RegistryTests {
    @Test("A schema has one id in all subjects of a context, and all contexts share one counter")
    func ids() throws {
        var harness = RegistryHarness()
        #expect(try harness.register(7, under: "a") == [1, 1])
        #expect(try harness.register(8, under: "a") == [2, 2])
        #expect(try harness.register(7, under: "a") == [1, 1])
        #expect(try harness.register(8, under: "b") == [1, 2])
        #expect(try harness.register(8, under: ":.other:a") == [1, 3])
        #expect(try harness.register(8, under: ":.:a") == [2, 2])
        #expect(try harness.register(9, under: "a") == [3, 4])
    }

    @Test("An id that another context has for a different schema is given to no further subject")
    func contestedID() throws {
        var harness = RegistryHarness()
        try harness.importAsFirstID(7, under: "paid")
        try harness.importAsFirstID(7, under: ":.same:paid")
        #expect(try harness.register(7, under: "other") == [1, 1])
        try harness.importAsFirstID(8, under: ":.eu:refunds")
        #expect(try harness.register(8, under: ":.eu:paid") == [1, 2])
        try harness.delete(":.eu:refunds")
        #expect(try harness.register(8, under: ":.eu:refunds") == [2, 1])
    }

    @Test("An id counts in the context in which its subject has it, if the reader may use that context")
    func idsAcrossContexts() throws {
        var harness = RegistryHarness()
        try harness.register(7, under: "paid")
        try harness.importAsFirstID(8, under: ":.eu:paid")
        try harness.importAsFirstID(8, under: ":.eu:refunds")
        let registry = harness.registry
        let contexts = ["paid", "refunds", "none", ":.us:refunds"].map {
            registry.key(ofID: 1, near: Subject($0))?.context.text
        }
        #expect(contexts == [".", ".eu", ".", nil])
        #expect(registry.key(ofID: 1, near: Subject("refunds"), preferring: { _ in false }) == SchemaKey(1))
        #expect(registry.resolve(Subject("refunds"), isReadable: { _ in true }) == Subject(":.eu:refunds"))
        let elsewhere = ["paid", "refunds", "none"].map { name in
            registry.hasElsewhere(id: 1, under: Subject(name)) { _ in true }
        }
        #expect(elsewhere == [false, true, false])
        try harness.delete(":.eu:refunds")
        try harness.delete(":.eu:refunds", permanently: true)
        #expect(!harness.registry.hasElsewhere(id: 1, under: Subject("refunds"), trusts: { _ in true }))
        #expect(harness.registry.resolve(Subject("refunds"), isReadable: { _ in true }) == Subject("refunds"))
    }

    @Test("A GUID of another context counts only under the subject of an operator or a trusted account")
    func guidsAcrossContexts() throws {
        var harness = RegistryHarness()
        try harness.register(6, under: "paid")
        try harness.register(7, under: ":.eu:paid")
        try harness.register(RegistryHarness.schema(8), under: ":.a:paid") { $0.owner = "bob" }
        try harness.register(RegistryHarness.schema(9), under: ":.a:paid") { $0.owner = "bob" }
        try harness.register(RegistryHarness.schema(9), under: ":.b:paid") { $0.owner = "acme" }
        let registry = harness.registry
        func valid(under name: String, triesMax: Int = .max) -> [UInt64] {
            (UInt64(6)...10).filter { number in
                registry.hasElsewhere(
                    guid: RegistryHarness.schema(number).guid, under: Subject(name), triesMax: triesMax,
                    trusts: { $0 == Account(of: "acme") })
            }
        }
        #expect(valid(under: "paid") == [7, 9])
        #expect(valid(under: "paid", triesMax: 1) == [7])
        #expect(valid(under: "refunds").isEmpty)
    }

    @Test("Subjects that are named after records choose the context of an id, or make it ambiguous")
    func recordSubjects() throws {
        var harness = RegistryHarness()
        func meanings(_ subject: String, isUsable: Bool = true) -> [String] {
            let registry = harness.registry
            guard let key = registry.key(ofID: 1, near: Subject(subject), preferring: { _ in isUsable }) else {
                return []
            }
            let other = registry.alternative(to: key, near: Subject(subject)) { _ in isUsable }
            return [key, other].compactMap { $0?.context.text }
        }
        try harness.importAsFirstID(7, under: ":.us:shop.Refund")
        #expect(meanings("new-orders-value") == [".us"])
        #expect(meanings("new-orders-value", isUsable: false) == [])
        try harness.importAsFirstID(8, under: "unrelated-value")
        #expect(meanings("unrelated-value") == ["."])
        try harness.importAsFirstID(9, under: ":.eu:new-orders-shop.Order")
        try harness.importAsFirstID(9, under: ":.same:new-orders-shop.Order")
        #expect(meanings("new-orders-value") == [".eu"])
        #expect(meanings("new-orders-value", isUsable: false) == ["."])
        #expect(meanings("new-value") == [".", ".us"])
        #expect(meanings(":.none:new-orders-value") == [])
        try harness.importAsFirstID(8, under: "new-orders-Other")
        #expect(meanings("new-orders-key") == [".", ".eu"])
        try harness.delete("new-orders-Other")
        try harness.delete("new-orders-Other", permanently: true)
        #expect(meanings("new-orders-key") == [".eu"])
        try harness.importAsFirstID(9, under: ":.eu:unrelated-value")
        #expect(meanings("unrelated-value") == [".", ".eu"])
        #expect(meanings(":.eu:unrelated-value") == [".eu"])
    }

    @Test("The config validateNewSchemas is stored, inherited and removed")
    func validation() throws {
        var harness = RegistryHarness()
        let all = Subject("")
        try harness.apply(try harness.registry.configure(all, level: nil, normalizes: nil, validates: false, owner: ""))
        #expect(harness.registry.validates(Subject("a")) == false)
        try harness.apply(try harness.registry.removeConfig(of: all))
        #expect(harness.registry.validates(Subject("a")) == nil)
    }

    @Test("A schema that is deleted softly keeps its id, and registering it again makes a new version")
    func softDeletion() throws {
        var harness = RegistryHarness()
        try harness.register(7, under: "a")
        #expect(throws: refusal(.versionNotDeleted)) { try harness.delete("a", version: 1, permanently: true) }
        #expect(throws: refusal(.subjectNotDeleted)) { try harness.delete("a", permanently: true) }
        try harness.delete("a", version: 1)
        #expect(throws: refusal(.versionDeleted)) { try harness.delete("a", version: 1) }
        #expect(throws: refusal(.subjectDeleted)) { try harness.delete("a") }
        #expect(throws: refusal(.subjectNotFound)) { try harness.registry.version(nil, of: Subject("a")) }
        #expect(harness.registry[SchemaKey(1)]?.text == "schema 7")
        #expect(try harness.register(7, under: "a") == [2, 1])
        #expect(harness.registry.versions(of: Subject("a")) == [SubjectVersion(2, id: 1)])
    }

    @Test("The id of a schema that is deleted permanently is not used again, also after compaction")
    func noReuse() throws {
        var harness = RegistryHarness()
        try harness.register(7, under: "a")
        try harness.register(7, under: "b")
        for subject in ["a", "b"] {
            #expect(harness.registry[SchemaKey(1)] != nil)
            try harness.delete(subject)
            try harness.delete(subject, permanently: true)
        }
        #expect(harness.registry[SchemaKey(1)] == nil && harness.registry.size == (0, 0))
        let loaded = try RegistryHarness.load(harness.compacted.filter { $0.value != nil })
        #expect(loaded.nextID == 2)
        #expect(try harness.register(8, under: "a") == [1, 2])
    }

    @Test("IMPORT gives the id of a permanently deleted schema to no other schema, also after compaction or a restore")
    func formerSchema() throws {
        var harness = RegistryHarness()
        try harness.register(7, under: "a")
        try harness.delete("a")
        try harness.delete("a", permanently: true)
        let compacted = try harness.compacted.filter { $0.value != nil }.compactMap {
            try RegistryRecord.decode($0, producer: nil)
        }
        for records in [compacted, harness.registry.backupRecords()] {
            var loaded = RegistryHarness()
            try loaded.apply(records)
            #expect(throws: refusal(.notPermitted)) { try loaded.importAsFirstID(8, under: "b") }
            try loaded.importAsFirstID(8, under: ":.other:b")
            try loaded.importAsFirstID(7, under: "b")
            #expect(loaded.registry[SchemaKey(1)] == RegistryHarness.schema(7))
        }
    }

    @Test("Live referrers block a soft deletion, and all referrers a permanent one")
    func references() throws {
        var harness = RegistryHarness()
        try harness.register(7, under: "part")
        try harness.register(RegistryHarness.schema(8, refersTo: ("part", 1)), under: "whole")
        #expect(throws: refusal(.referenced)) { try harness.delete("part") }
        try harness.delete("whole")
        try harness.delete("part")
        #expect(throws: refusal(.referenced)) { try harness.delete("part", version: 1, permanently: true) }
        try harness.delete("whole", permanently: true)
        try harness.delete("part", permanently: true)
    }

    @Test("A schema that was checked against an earlier state is not registered")
    func staleCheck() throws {
        let changes: [(inout RegistryHarness) throws -> Void] = [
            { try $0.register(9, under: "a") }, { try $0.setLevel(.full, of: "") }, { try $0.delete("part") },
        ]
        for change in changes {
            var harness = RegistryHarness()
            try harness.register(7, under: "part")
            let schema = RegistryHarness.schema(8, refersTo: ("part", 1))
            var registration = Registration(schema, under: Subject("a"), checkedAgainst: harness.registry)
            registration.reservedID = 3
            try change(&harness)
            let (records, version) = try harness.registry.register(registration)
            #expect(records.isEmpty && version == nil)
        }
    }

    @Test("Only IMPORT takes an id, and never that of another schema; READONLY takes only what it has")
    func modes() throws {
        var harness = RegistryHarness()
        try harness.register(7, under: "a")
        #expect(throws: refusal(.notPermitted)) {
            try harness.register(RegistryHarness.schema(8), under: "a") { $0.id = 50 }
        }
        #expect(throws: refusal(.notPermitted)) { try harness.setMode(.importing) }
        try harness.setMode(.importing, force: true)
        #expect(throws: refusal(.notPermitted)) { try harness.register(8, under: "a") }
        #expect(throws: refusal(.notPermitted)) {
            try harness.register(RegistryHarness.schema(8), under: "b") { $0.id = 1 }
        }
        #expect(
            try harness.register(RegistryHarness.schema(8), under: "a") { ($0.id, $0.version) = (50, 9) } == [9, 50])
        #expect(throws: refusal(.notPermitted)) {
            try harness.register(RegistryHarness.schema(9), under: "b") { $0.id = .max }
        }
        try harness.setMode(.readOnly)
        #expect(try harness.register(7, under: "a") == [1, 1])
        #expect(throws: refusal(.notPermitted)) { try harness.register(9, under: "a") }
        #expect(throws: refusal(.notPermitted)) { try harness.delete("a") }
        try harness.setMode(.readWrite, of: "a")
        #expect(try harness.register(9, under: "a") == [10, 51])
    }

    @Test("Beside another registry there are no new ids, until an operator forces them")
    func obstacle() throws {
        var harness = RegistryHarness()
        try harness.register(7, under: "a")
        #expect(try harness.register(RegistryHarness.schema(7), under: "b") { $0.obstacle = "another runs" } == [1, 1])
        #expect(throws: refusal(.notPermitted)) {
            try harness.register(RegistryHarness.schema(8), under: "b") { $0.obstacle = "another runs" }
        }
        try harness.setMode(.readWrite, force: true)
        #expect(try harness.register(RegistryHarness.schema(8), under: "b") { $0.obstacle = "another runs" } == [2, 2])
    }

    @Test("A subject's config goes with the permanent deletion of its last version, and a context has its own")
    func settings() throws {
        var harness = RegistryHarness()
        try harness.register(7, under: "a")
        try harness.setLevel(.none, of: "a")
        try harness.setLevel(.full, of: "")
        #expect(["a", "b", ":.other:a"].map { harness.registry.level(of: Subject($0)) } == [.none, .full, .backward])
        try harness.delete("a")
        #expect(harness.registry.level(of: Subject("a")) == .none)
        try harness.delete("a", permanently: true)
        #expect(harness.registry.level(of: Subject("a")) == .full)
    }

    @Test("An import can be repeated, and takes nothing if an id or a version differs")
    func importing() throws {
        func version(_ number: Int32, id: Int32, _ schema: UInt64) -> Registry.Imported {
            (VersionKey(Subject("a"), number), SubjectVersion(number, id: id), RegistryHarness.schema(schema))
        }
        var harness = RegistryHarness()
        let versions = [version(1, id: 4, 7), version(3, id: 9, 8)]
        #expect(try harness.make { try $0.take(versions, highestIDs: [Subject.defaultContext: 20]) }.versions == 2)
        #expect(try harness.registry.take(versions).records.isEmpty)
        #expect(throws: refusal(.notPermitted)) {
            try harness.registry.take([version(4, id: 30, 1), version(5, id: 4, 2)])
        }
        #expect(throws: refusal(.notPermitted)) { try harness.registry.take([version(1, id: 9, 8)]) }
        #expect(try harness.register(1, under: "a") == [4, 21])
    }

    @Test("A deletion during an import frees the id for the same schema only")
    func deletionDuringImport() throws {
        func version(_ number: UInt64) -> Registry.Imported {
            (VersionKey(Subject("b"), 1), SubjectVersion(1, id: 1), RegistryHarness.schema(number))
        }
        var harness = RegistryHarness()
        #expect(try harness.register(7, under: "a") == [1, 1])
        let basis = harness.registry
        try harness.delete("a")
        try harness.delete("a", permanently: true)
        #expect(throws: refusal(.notPermitted)) { try harness.registry.take([version(8)], checkedAgainst: basis) }
        #expect(try harness.registry.take([version(7)], checkedAgainst: basis).value.versions == 1)
    }

    @Test("An account that fills its share leaves room for others")
    func shares() throws {
        var harness = RegistryHarness()
        var count: UInt64 = 0
        #expect(throws: refusal(.tooLarge)) {
            while count < 10 {
                count += 1
                try harness.register(RegistryHarness.schema(count, size: 50 << 20), under: "a") { $0.owner = "greedy" }
            }
        }
        #expect(count == 3)
        #expect(try harness.register(RegistryHarness.schema(99), under: "b") { $0.owner = "other" } == [1, 3])
    }

    @Test("An account gets half of the contexts, also after deletions and a restore")
    func contextShares() throws {
        var harness = RegistryHarness()
        let schema = RegistryHarness.schema(1)
        for index in 0..<500 { try harness.register(schema, under: ":.c\(index):a") { $0.owner = "greedy" } }
        for permanently in [false, true] { try harness.delete(":.c0:a", permanently: permanently) }
        var restored = RegistryHarness()
        try restored.apply(harness.registry.backupRecords())
        #expect(throws: refusal(.tooLarge)) { try restored.register(schema, under: ":.new:a") { $0.owner = "greedy" } }
        #expect(try restored.register(schema, under: ":.c0:a") { $0.owner = "greedy" } == [1, 501])
        #expect(try restored.register(schema, under: ":.new:a") { $0.owner = "other" } == [1, 502])
    }

    @Test(
        "A subject has one context, at most 1024 bytes and no control characters",
        arguments: ["a\nb", "", ":.::.other:a", String(repeating: "é", count: 513)])
    func names(subject: String) {
        var harness = RegistryHarness()
        #expect(throws: refusal(.invalidSubject)) { try harness.register(7, under: subject) }
    }

    @Test("The log, the compacted log and a backup all give the same registry", arguments: 0..<20 as Range<UInt64>)
    func loading(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var harness = RegistryHarness()
        for _ in 0..<200 {
            let subject = ["a", "b", ":.c:a"][Int.random(in: 0..<3, using: &random)]
            let number = Int32.random(in: 1...4, using: &random)
            do {
                switch Int.random(in: 0..<6, using: &random) {
                case 0: try harness.delete(subject, permanently: Bool.random(using: &random))
                case 1: try harness.delete(subject, version: number, permanently: Bool.random(using: &random))
                case 2: try harness.setLevel(number == 1 ? .none : .full, of: subject)
                default: try harness.register(UInt64(number), under: subject)
                }
            } catch is RegistryError {}
        }
        let backup = harness.registry.backupRecords()
        for log in [harness.log, harness.compacted, harness.compacted.reversed(), backup.map { $0.encoded() }] {
            let loaded = try RegistryHarness.load(log)
            #expect(loaded.backupRecords() == backup && loaded.size == harness.registry.size)
        }
    }
}
