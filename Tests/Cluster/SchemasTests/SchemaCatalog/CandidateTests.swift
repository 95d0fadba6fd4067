import Core
import Schemas
import Testing
import Wire

@Suite("A schema from a request")
struct CandidateTests {
    private struct Harness {
        var registry = Registry()
        let catalog = SchemaCatalog()

        func candidate(_ schema: StoredSchema, _ subject: String = "s", normalizes: Bool = false) throws -> Candidate {
            try Candidate(schema, for: Subject(subject), normalizes: normalizes, self.registry, self.catalog)
        }

        mutating func apply(_ records: [RegistryRecord]) {
            for record in records { self.registry.apply(record, at: self.registry.endOffset) }
        }

        mutating func register(_ schema: StoredSchema, _ subject: String = "s", normalizes: Bool = false) throws {
            let stored = try self.candidate(schema, subject, normalizes: normalizes).stored
            var registration = Registration(stored, under: Subject(subject), checkedAgainst: self.registry)
            registration.reservedID = self.registry.nextID
            self.apply(try self.registry.register(registration).records)
        }
    }

    private static func record(_ fields: String, name: String = "R", references: [StoredSchema.Reference] = [])
        -> StoredSchema
    {
        StoredSchema(
            format: .avro, text: #"{"type":"record","name":"\#(name)","fields":[\#(fields)]}"#, references: references)
    }

    @Test("Spaces and the order of members do not make another Avro schema, but a doc does")
    func identity() throws {
        var harness = Harness()
        try harness.register(Self.record(#"{"name":"a","type":"int"}"#))
        #expect(try harness.candidate(Self.record(#"{ "type": {"type": "int"}, "name": "a" }"#)).match()?.id == 1)
        #expect(try harness.candidate(Self.record(#"{"name":"a","type":"int","doc":"x"}"#)).match() == nil)
    }

    @Test("An invalid default passes after an invalid version, unless the config decides", arguments: [false, true])
    func invalidDefault(validates: Bool) throws {
        var harness = Harness()
        let field = #"{"name":"a","type":"string","default":null}"#
        let next = Self.record(field + #",{"name":"b","type":"int","default":0}"#)
        func passes(_ subject: String) -> Bool {
            do { try harness.candidate(next, subject).validate() } catch { return false }
            return true
        }
        try harness.register(Self.record(field), "old")
        #expect([passes("old"), passes("new")] == [true, false])
        harness.apply(
            try harness.registry.configure(Subject(""), level: nil, normalizes: nil, validates: validates, owner: ""))
        #expect([passes("old"), passes("new")] == [!validates, !validates])
    }

    @Test("An unusable pattern is refused in a new subject, but an import names it and its subject evolves")
    func unusablePattern() throws {
        var harness = Harness()
        let old = StoredSchema(format: .json, text: #"{"patternProperties":{"(?<=a+)b":{}},"maxProperties":1}"#)
        let next = StoredSchema(format: .json, text: #"{"patternProperties":{"(?<=a+)b":{}}}"#)
        #expect(throws: RegistryError(.invalidSchema, "")) { try harness.candidate(next).validate() }
        let imported: Registry.Imported = (VersionKey(Subject("s"), 1), SubjectVersion(1, id: 1), old)
        let faults = ImportFaults(of: [imported], after: harness.registry)
        #expect(faults.invalid.map { $0.contains("the pattern '(?<=a+)b'") } == [true])
        try harness.register(old)
        try harness.candidate(next).validate()
    }

    @Test("An inherited confluent:version counts on, and a schema without the property finds its version")
    func numberedMetadata() throws {
        var harness = Harness()
        let schemas = [Self.record(""), Self.record(#"{"name":"a","type":"int","default":0}"#)]
        var first = schemas[0]
        first.metadata = #"{"properties":{"confluent:version":"1"}}"#
        try harness.register(first)
        try harness.register(schemas[1])
        #expect(harness.registry[SchemaKey(2)]?.metadata == #"{"properties":{"confluent:version":"2"}}"#)
        let numbers = try schemas.map { try harness.candidate($0).match()?.number }
        #expect(numbers == [1, 2])
    }

    @Test("The GUID is the MD5 of the stored text")
    func guid() throws {
        let stored = try Harness().candidate(StoredSchema(format: .avro, text: #"{"type":"string"}"#)).stored
        #expect(stored.text == #""string""# && stored.guid.hyphenated == "095d71cf-1255-6b9d-5e33-0ad575b3df5d")
    }

    @Test(
        "Each level compares in its directions, and a transitive one with all live versions",
        arguments: [
            (RegistrySettings.Level.none, 0), (.backward, 0), (.backwardTransitive, 1), (.forward, 1), (.full, 1),
            (.forwardTransitive, 1),
        ])
    func levels(level: RegistrySettings.Level, conflictCount: Int) throws {
        var harness = Harness()
        try harness.register(Self.record(#"{"name":"a","type":"int"}"#))
        try harness.register(Self.record(#"{"name":"a","type":"int"},{"name":"b","type":"int","default":0}"#))
        harness.apply(try harness.registry.configure(Subject("s"), level: level, normalizes: nil, owner: ""))
        let conflicts = try harness.candidate(Self.record(#"{"name":"a","type":"long"},{"name":"b","type":"int"}"#))
            .conflicts()
        #expect(conflicts.count == conflictCount)
    }

    @Test("A schema with its references written out finds the version that has them as references")
    func inlined() throws {
        var harness = Harness()
        let part = Self.record("", name: "P")
        try harness.register(part, "part")
        try harness.register(
            Self.record(#"{"name":"p","type":"P"}"#, references: [.init(name: "P", subject: "part", version: -1)]))
        #expect(harness.registry[SchemaKey(2)]?.references.map(\.version) == [1])
        #expect(try harness.candidate(Self.record(#"{"name":"p","type":\#(part.text)}"#)).match()?.id == 2)
        #expect(harness.registry.mayRead(SchemaKey(1)) { $0 == Subject("s") })
        #expect(!harness.registry.mayRead(SchemaKey(2)) { $0 == Subject("part") })
    }

    @Test("A chain of more than 100 references is refused")
    func longChain() throws {
        var harness = Harness()
        try harness.register(Self.record("", name: "R0"), "0")
        func link(_ number: Int) -> StoredSchema {
            Self.record(
                "", name: "R\(number)",
                references: [.init(name: "R\(number - 1)", subject: "\(number - 1)", version: 1)])
        }
        for number in 1...100 { try harness.register(link(number), "\(number)") }
        #expect(throws: RegistryError(.invalidSchema, "")) { try harness.candidate(link(101)) }
    }

    @Test("Many small schemas cannot each import large ones")
    func copies() throws {
        var harness = Harness()
        let doc = String(repeating: "d", count: 900_000)
        try harness.register(Self.record(#"{"name":"a","type":"int","doc":"\#(doc)"}"#, name: "R0"), "0")
        #expect(throws: RegistryError(.invalidSchema, "")) {
            for number in 1...10 {
                let reference = StoredSchema.Reference(name: "r", subject: "\(number - 1)", version: 1)
                try harness.register(Self.record("", name: "R\(number)", references: [reference]), "\(number)")
            }
        }
        #expect(harness.registry.size.count == 9)
    }

    @Test("A version without metadata inherits that of the one before")
    func metadata() throws {
        var harness = Harness()
        var first = Self.record("")
        first.metadata = #"{"properties":{"owner":"a"}}"#
        try harness.register(first)
        #expect(try harness.candidate(Self.record("")).match()?.id == 1)
        #expect(try harness.candidate(Self.record(#"{"name":"a","type":"int"}"#)).stored.metadata == first.metadata)
    }

    @Test(
        "A condition sees the default of a proto3 field that a record leaves out, unless the field is optional",
        arguments: [
            ("paid == false", true), ("n < 5", true), ("n == 1", false), ("o == 0", false), ("m.n == 0", false),
        ])
    func protobufDefaults(condition: String, holds: Bool) throws {
        let text = #"syntax = "proto3"; message M { bool paid = 1; int32 n = 2; optional int32 o = 3; M m = 4; }"#
        let file = try ProtobufSchema(text, imports: [], isNew: true)
        #expect(try file.holds(FieldCondition(condition), in: .empty, as: .first) == holds)
    }

    @Test("With normalize, a Protobuf file and its descriptor are one schema")
    func descriptor() throws {
        var harness = Harness()
        let text =
            #"syntax = "proto3"; import "google/protobuf/struct.proto"; message M { map<string, google.protobuf.Struct> m = 1; }"#
        try harness.register(StoredSchema(format: .protobuf, text: text), normalizes: true)
        guard case .protobuf(let file) = try harness.catalog.schema(SchemaKey(1), in: harness.registry) else {
            throw SchemaError(.invalidSchema, "it has another format")
        }
        #expect(
            try harness.candidate(StoredSchema(format: .protobuf, text: file.serialized), normalizes: true).match()?.id
                == 1)
    }
}
