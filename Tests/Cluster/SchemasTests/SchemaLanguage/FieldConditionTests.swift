import Schemas
import Testing

@Suite struct FieldConditionTests {
    private let record = Array(
        #"{"a":1,"not":2,"s":"x or y)","at":"2027-01-04T10:00:00.5Z","price":"9.50","l":[{"b":"c"},{"b":1.0}]}"#.utf8)

    @Test(
        "'not', 'and' and 'or' bind in this order, and numbers and times in text are compared by value",
        arguments: [
            ("a == 1 or a == 2 and a == 3", true), ("(a == 1 or a == 2) and a == 3", false),
            ("not a == 1 or a == 1", true), ("NOT(a==1 OR a==2)", false), ("not missing == 1", true),
            ("not == 2", true), ("not not == 2", false), (#"( s == "x or y)" )"#, true), ("price < 10", true),
            (#"at > "2027-01-04T10:00:00Z""#, true), (#"at == "2027-01-04 11:00:00.500+01:00""#, true),
        ])
    func holds(expression: String, expected: Bool) throws {
        #expect(try FieldCondition(expression).holds(inJSON: self.record) == expected)
    }

    @Test("Text that is not JSON does not fulfil a negation")
    func notJSON() throws { #expect(try !FieldCondition("not a == 1").holds(inJSON: Array("a".utf8))) }

    @Test(
        "What is not a condition is refused",
        arguments: ["()", "(a == 1", "a == 1)", "a == 1 and", "a == 1 b == 2", "not", "a > 2027-01-04", "a == [1]"])
    func invalid(expression: String) {
        #expect(throws: SchemaError(.invalidData, "")) { try FieldCondition(expression) }
    }

    @Test(
        "A condition may have 16 levels and 32 comparisons",
        arguments: [("(", ")", 16), ("not ", "", 16), ("a == 2 or ", "", 31)])
    func limits(before: String, after: String, countMax: Int) throws {
        func text(_ count: Int) -> String {
            String(repeating: before, count: count) + "a == 1" + String(repeating: after, count: count)
        }
        #expect(try FieldCondition(text(countMax)).holds(inJSON: self.record))
        #expect(throws: SchemaError(.tooLarge, "")) { try FieldCondition(text(countMax + 1)) }
    }

    @Test("Any number of expressions may have one comparison each, on fields with any name", arguments: ["and", "or"])
    func repeated(name: String) throws {
        let condition = try FieldCondition(allOf: (1...100).map { "\(name) != \($0)" })
        #expect(condition.holds(inJSON: Array(#"{"and":0,"or":0}"#.utf8)))
    }

    @Test("A literal without a zone is in the zone of the text")
    func zones() throws {
        let condition = try FieldCondition(#". >= "2027-01-04" and . < "2027-01-04T00:00Z""#)
        #expect(condition.holds(inJSON: Array(#""2027-01-04T00:30:00+01:00""#.utf8)))
    }

    @Test(
        "The error for an operator of C names the word",
        arguments: [("a==1&&b==2", "and", "&&"), ("(a == 1 || b == 2)", "or", "||"), ("!(a == 1)", "not", "!")])
    func symbols(expression: String, word: String, symbol: String) {
        do throws(SchemaError) {
            _ = try FieldCondition(expression)
            Issue.record("the condition was accepted")
        } catch {
            #expect(error.message == "write '\(word)' instead of '\(symbol)'")
        }
    }

    @Test(
        "A tombstone fulfils only a condition that asks for null",
        arguments: [
            (". == null", true), ("a == 1 or . == null", true), ("not . != null", true), (". != null", false),
            ("a == null", false), ("not a == 1", false), (". != 1", false), (". == null and a != 1", false),
        ])
    func tombstones(expression: String, expected: Bool) throws {
        #expect(try FieldCondition(expression).holdsForNull == expected)
    }

    @Test("A column has all values at its path")
    func columns() throws {
        let cells = try ["s", "l.b", "a.b"].map { try FieldPath($0).text(inJSON: self.record) }
        #expect(cells == ["x or y)", "c, 1.0", nil])
        #expect(try FieldPath(#""a.b"."c""#).description == #""a.b".c"#)
    }

    @Test("an overdue condition runs only its first test", arguments: [false, true])
    func overdue(isOverdue: Bool) throws {
        var condition = try FieldCondition("a == 1 or b == 1 or c == 1")
        condition.isOverdue = { isOverdue }
        var names: [String] = []
        _ = condition.holds { index in
            names += condition.tests[index].path
            return false
        }
        _ = try condition.holdsAfterAllTests { test throws(SchemaError) in
            names += test.path
            return false
        }
        #expect(names.joined() == (isOverdue ? "aa" : "abcabc"))
    }
}
