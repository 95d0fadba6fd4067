import Schemas
import Testing

@Suite struct ProtobufCompatibilityTests {
    /// The body of a message in the writer and in the reader, and whether the reader reads the writer.
    private static let cases: [(String, String, Bool)] = [
        ("int32 a = 1;", "int32 b = 1; string c = 2; message N {}", true), ("int32 a = 1;", "", true),
        ("int32 a = 1;", "bool a = 1;", true), ("E a = 1;", "uint64 a = 1;", true),
        ("sint32 a = 1;", "sint64 a = 1;", true),
        ("string a = 1;", "bytes a = 1;", true), ("fixed32 a = 1;", "sfixed32 a = 1;", true),
        ("int32 a = 1;", "sint32 a = 1;", false), ("fixed32 a = 1;", "fixed64 a = 1;", false),
        ("float a = 1;", "double a = 1;", false), ("bytes a = 1;", "B a = 1;", false), ("A a = 1;", "B a = 1;", false),
        ("A a = 1;", "repeated A a = 1;", true), ("enum N { X = 0; }", "", true), ("message N {}", "", false),
        ("message N { int32 a = 1; }", "message N { string a = 1; }", false),
        ("map<int32, A> a = 1;", "map<int64, A> b = 1;", true), ("map<int32, A> a = 1;", "", true),
        ("map<int32, A> a = 1;", "map<int32, B> a = 1;", false), ("map<int32, A> a = 1;", "repeated A a = 1;", false),
        ("optional int32 a = 1;", "repeated int32 a = 1;", false),
        ("optional string a = 1;", "repeated string a = 1;", true),
        ("int32 a = 1;", "repeated int32 a = 1;", true), ("required string a = 1;", "", false),
        ("", "required string a = 1;", false), ("B a = 1;", "oneof o { B a = 1; B b = 2; }", true),
        ("B a = 1; B b = 2;", "oneof o { B a = 1; B b = 2; }", false),
        ("oneof o { B a = 1; } B b = 2;", "oneof o { B a = 1; B b = 2; }", false),
        ("oneof o { B a = 1; B b = 2; }", "oneof o { B a = 1; }", false), ("oneof o { B a = 1; B b = 2; }", "", true),
        ("oneof o { B a = 1; B b = 2; }", "oneof o { B a = 1; } B b = 2;", true),
        ("oneof o { B a = 1; B b = 2; }", "oneof p { B a = 1; B b = 2; }", true),
        ("oneof o { B a = 1; B b = 2; }", "oneof p { B a = 1; }", false),
        ("oneof o { B a = 1; B b = 2; }", "B a = 1;", false), ("oneof o { B a = 1; }", "oneof o { B b = 2; }", false),
        ("oneof o { B a = 1; }", "oneof p { B b = 2; }", true),
    ]

    @Test("Each change is judged by Confluent's rules", arguments: Self.cases) func changes(
        writer: String, reader: String, isCompatible: Bool
    ) throws {
        let schemas = try [reader, writer].map {
            try ProtobufSchema("message A { \($0) } message B {} enum E { Z = 0; }", isNew: false)
        }
        #expect(try schemas[0].conflicts(reading: schemas[1]).isEmpty == isCompatible)
    }

    @Test("The package must stay")
    func thePackageMustStay() throws {
        let reasons = try ProtobufSchema("package a;").conflicts(reading: try ProtobufSchema("package b;"))
        #expect(reasons == ["the package is 'a' in the reader and 'b' in the writer"])
    }

    @Test("Imported types are compared by their fields")
    func importedTypesAreComparedByTheirFields() throws {
        let schemas = try ["int32", "string"].map {
            let imported = try ProtobufSchema(proto3: "message T { T next = 1; \($0) x = 2; }")
            return try ProtobufSchema(proto3: "import 't'; message A { T t = 1; }", ["t": imported])
        }
        let expected = "T.x (field 2): the type is int32 in the reader and string in the writer"
        #expect(try schemas[0].conflicts(reading: schemas[1]) == [expected])
    }

    @Test("Reasons and steps are limited")
    func reasonsAndStepsAreLimited() throws {
        let writer = try ProtobufSchema((0..<30).map { "message M\($0) {}" }.joined())
        #expect(try ProtobufSchema("").conflicts(reading: writer).count == SchemaLimits.conflictsMax)
        var budget = Budget.steps
        try budget.spend(SchemaLimits.stepsMax - 10)
        #expect(failure { try writer.conflicts(reading: writer, &budget) }?.code == .tooLarge)
    }

    @Test(
        "An imported type may move to another package, with its fields and nested messages",
        arguments: [
            ("int64 x = 1; message N {}", []),
            (
                "string x = 1; message N {}",
                ["b.c.T.x (field 1): the type is string in the reader and int32 in the writer"]
            ),
            ("int32 x = 1;", ["a.T.N: the reader lacks this message of the writer"]),
        ] as [(String, [String])])
    func movedType(body: String, reasons: [String]) throws {
        func schema(_ scope: String, _ body: String) throws -> ProtobufSchema {
            let imported = try ProtobufSchema(proto3: "package \(scope); message T { \(body) T next = 2; }")
            return try ProtobufSchema(proto3: "import 't'; message A { \(scope).T t = 1; }", ["t": imported])
        }
        #expect(try schema("b.c", body).conflicts(reading: try schema("a", "int32 x = 1; message N {}")) == reasons)
    }

    @Test("A type may move out of an import, but not into an import")
    func aTypeMayMoveOutOfAnImport() throws {
        let local = try ProtobufSchema(proto3: "message A { T t = 1; } message T {}")
        let importing = try ProtobufSchema(
            proto3: "import 't'; message A { p.T t = 1; }", ["t": try ProtobufSchema("package p; message T {}")])
        #expect(try local.conflicts(reading: importing) == [])
        #expect(try importing.conflicts(reading: local) == ["T: the reader lacks this message of the writer"])
    }

    @Test(
        "An allowed change that can alter values gets a warning",
        arguments: [
            ("int32", "int64", []), ("string", "repeated bytes", []),
            ("int64", "int32", ["the type changes from int64 to int32, so older values may be read wrongly"]),
            ("repeated string", "string", ["the field is no longer repeated, so older lists lose elements"]),
            ("optional string", "required string", ["the field becomes required, but older records may lack it"]),
        ] as [(String, String, [String])])
    func warnings(old: String, new: String, causes: [String]) throws {
        let schemas = try [old, new].map { try ProtobufSchema("message A { \($0) a = 1; }", isNew: false) }
        #expect(schemas[1].warnings(after: schemas[0]) == causes.map { "A.a (field 1): " + $0 })
    }

    @Test("Another scale gets a warning", arguments: ["", "import 'confluent/meta.proto';"])
    func anotherScaleGetsAWarning(imports: String) throws {
        let schemas = try [2, 3].map { scale in
            try ProtobufSchema(
                proto3: """
                    \(imports) import 'confluent/type/decimal.proto'; message A { confluent.type.Decimal a = 1
                    [(confluent.field_meta) = { params: [{ value: '\(scale)', key: 'scale' }] }]; }
                    """)
        }
        let expected = "A.a (field 1): the scale changes from 2 to 3, but older records keep the scale 2"
        #expect(schemas[1].warnings(after: schemas[0]) == [expected])
    }
}
