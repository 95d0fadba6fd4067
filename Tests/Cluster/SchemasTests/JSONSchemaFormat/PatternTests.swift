import Schemas
import Testing

struct PatternTests {
    /// A pattern, a text that matches, and a text that does not.
    static let cases: [(String, String, String)] = [
        (#"^\S+$"#, "a\u{85}", "a\u{A0}"), (#"^[^\S]\s$"#, "\u{FEFF}\u{B}", "a "), ("^.+$", "\u{1F600}", "a\r"),
        ("^a$", "a", "a\n"), (#"^\ud83d\ude00{2}$"#, "😀😀", "😀"), (#"^[\ud83d\ude00-\u{1F602}]$"#, "😁", "a"),
        (#"^[\u0000-\udfff]$"#, "\0", "\u{E000}"), ("^[^]$|[]", "\n", "ab"), (#"^\d\w$"#, "1_", "1é"),
        (#"^(?=.*\d)(?!x)"#, "a1", "x1"), ("(?<!a)b", "cb", "ab"), (#"^(a)?\1b$"#, "b", "ab"),
        (#"^(?<$q>.)\k<$q>$"#, "aa", "ab"), (#"^\p{Letter}\p{Script=Greek}$"#, "éα", "éa"),
        (#"^\cJ[\b]\0$"#, "\n\u{8}\0", "J"), (#"^[\w-.]+{a}]$"#, "a-.{a}]", ",{a}]"), ("(?i)^a$", "A", "b"),
        ("^.{0,2000}$", String(repeating: "é", count: 2000), String(repeating: "a", count: 2001)),
    ]

    private func parse(_ pattern: String, isNew: Bool = true) throws -> JSONSchema {
        try JSONSchema(ExactJSON.object([.init("pattern", .text(pattern))]).compact, imports: [], isNew: isNew)
    }

    private func refusal(of text: String, by schema: JSONSchema) -> SchemaError.Code? {
        failure { try schema.encode(.text(text), as: .first) }?.code
    }

    @Test("Both engines give a pattern the meaning of ECMA-262", arguments: cases)
    func meaning(pattern: String, valid: String, invalid: String) throws {
        for parsed in [try self.parse(pattern), try self.parse("(?=)" + pattern)] {
            #expect(self.refusal(of: valid, by: parsed) == nil)
            #expect(self.refusal(of: invalid, by: parsed) == .invalidData)
        }
    }

    @Test("A pattern that only RE2 knows keeps its meaning", arguments: [#"\Aa\z"#, "^[[:alpha:]]$", #"^\pL$"#])
    func otherDialect(pattern: String) throws {
        #expect(self.refusal(of: "a", by: try self.parse(pattern)) == nil)
        #expect(self.refusal(of: "1", by: try self.parse(pattern)) == .invalidData)
    }

    @Test(
        "Possessive repetitions and atomic groups give nothing back",
        arguments: ["^a*+.$", "^a++.$", "^a{1,3}+.$", "^(?>a*).$"])
    func possessive(pattern: String) throws {
        #expect(self.refusal(of: "aab", by: try self.parse(pattern)) == nil)
        #expect(self.refusal(of: "aaa", by: try self.parse(pattern)) == .invalidData)
    }

    @Test(
        "An unusable pattern is refused by name in a new schema, and fails only validation in a stored schema",
        arguments: ["(", "[b-a]", "a{2,1}", "a{99999999999}", "(*ACCEPT)", #"\2"#, #"\p{Nothing}"#, "(?<=a+)b", "\\"])
    func unusable(pattern: String) throws {
        #expect(failure { try self.parse(pattern) }?.message == "the pattern '\(pattern)' is invalid or not supported")
        let parsed = try self.parse(pattern, isNew: false)
        #expect(parsed.warnings(after: parsed).count == 1)
        #expect(self.refusal(of: "a", by: parsed) == .invalidSchema)
    }

    @Test("Backtracking ends with the budget", arguments: ["^(?=(a+)+$)", "(?=a*)b", "a*+b"])
    func budget(pattern: String) throws {
        #expect(self.refusal(of: String(repeating: "a", count: 10_000) + "!", by: try self.parse(pattern)) == .tooLarge)
    }
}
