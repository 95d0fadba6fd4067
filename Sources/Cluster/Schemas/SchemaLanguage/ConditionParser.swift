import Core

/// Reads conditions and their parts.
///
///     condition   = conjunction { "or" conjunction }
///     conjunction = operand { "and" operand }
///     operand     = test | "not" operand | "(" condition ")"
///     test        = path comparison literal
///     path        = "." | name { "." name }
///
/// A literal is a JSON value without parts. A name with other characters than letters, digits, `_` and `-` is a JSON
/// string. No word is reserved, so a field may have the name `not`.
struct ConditionParser {
    private var rest: ArraySlice<UInt8>
    private let testsMax: Int

    /// Each test may read the whole record.
    private static let joinedTestsMax = 32
    /// Of parentheses and negations, which take a frame of the stack each.
    private static let depthMax = 16

    /// - Parameter expressionCount: how many expressions share the limit on tests. Each may have at least one test.
    init(_ text: String, expressionCount: Int = 1) {
        self.rest = Array(text.utf8)[...]
        self.testsMax = max(Self.joinedTestsMax, expressionCount)
    }

    static func invalid(_ cause: String) -> SchemaError {
        SchemaError(.invalidData, "\(cause), as in customer.id == 42 or name == \"Ann\"")
    }

    /// Throws unless the whole text has been read.
    mutating func finish() throws(SchemaError) {
        self.skipSpace()
        guard !self.rest.isEmpty else { return }
        throw SchemaError(.invalidData, "unexpected '\(String(decoding: self.rest, as: UTF8.self).excerpt)' at the end")
    }

    mutating func condition(addingTo tests: inout [FieldTest], depth: Int = 0) throws(SchemaError)
        -> FieldCondition.Node
    {
        var alternatives: [FieldCondition.Node] = []
        repeat {
            var operands: [FieldCondition.Node] = []
            repeat {
                operands.append(try self.operand(addingTo: &tests, depth: depth))
            } while self.take(word: "and")
            alternatives.append(operands.count == 1 ? operands[0] : .and(operands))
        } while self.take(word: "or")
        try self.refuse("&&", for: "and")
        try self.refuse("||", for: "or")
        return alternatives.count == 1 ? alternatives[0] : .or(alternatives)
    }

    mutating func test() throws(SchemaError) -> FieldTest {
        let path = try self.path()
        self.skipSpace()
        for comparison in FieldTest.Comparison.allCases where self.take(comparison.rawValue) {
            return try FieldTest(path: path, comparison, try self.literal())
        }
        throw Self.invalid("expected ==, !=, <, <=, >, >= or contains after the field")
    }

    mutating func path() throws(SchemaError) -> [String] {
        self.skipSpace()
        if self.take(".") { return [] }
        var names = [try self.name()]
        while self.take(".") { names.append(try self.name()) }
        return names
    }

    private mutating func operand(addingTo tests: inout [FieldTest], depth: Int) throws(SchemaError)
        -> FieldCondition.Node
    {
        guard depth <= Self.depthMax else {
            throw SchemaError(.tooLarge, "a condition may be nested \(Self.depthMax) levels deep at most")
        }
        guard tests.count < self.testsMax else {
            throw SchemaError(.tooLarge, "the conditions may have \(self.testsMax) comparisons at most")
        }
        self.skipSpace()
        try self.refuse("!", for: "not")
        if self.take("(") {
            let inner = try self.condition(addingTo: &tests, depth: depth + 1)
            guard self.take(")") else { throw SchemaError(.invalidData, "expected 'and', 'or' or ')'") }
            return inner
        }
        let start = self.rest
        do throws(SchemaError) {
            tests.append(try self.test())
            return .test(tests.count - 1)
        } catch {
            self.rest = start
            guard self.take(word: "not") else { throw error }
            return .not(try self.operand(addingTo: &tests, depth: depth + 1))
        }
    }

    private mutating func name() throws(SchemaError) -> String {
        guard self.rest.first == UInt8(ascii: "\"") else {
            let name = self.rest.prefix(while: \.isOfFieldName)
            guard !name.isEmpty else { throw Self.invalid("expected the name of a field") }
            self.rest.removeFirst(name.count)
            return String(decoding: name, as: UTF8.self)
        }
        do {
            var reader = JSONReader<SyntaxError>(try self.json())
            return try reader.string()
        } catch {
            throw Self.invalid("the name of a field is not closed")
        }
    }

    private mutating func literal() throws(SchemaError) -> FieldTest.Literal {
        let expected = Self.invalid("expected a number, true, false, null, or text or a date in double quotes")
        self.skipSpace()
        let value: ExactJSON
        do { value = try ExactJSON(try self.json(), else: .invalidData) } catch { throw expected }
        // A date without quotes begins like a number.
        guard self.rest.first?.isOfFieldName != true, let literal = FieldTest.Literal(value) else { throw expected }
        return literal
    }

    private mutating func json() throws(SyntaxError) -> [UInt8] {
        var reader = JSONReader<SyntaxError>(Array(self.rest))
        let value = try reader.raw()
        self.rest.removeFirst(value.count)
        return value
    }

    /// Skips space, and then the word in upper or lower case.
    private mutating func take(word: String) -> Bool {
        self.skipSpace()
        let next = self.rest.prefix(while: \.isOfFieldName)
        guard next.elementsEqual(word.utf8, by: { $0 | 0x20 == $1 }) else { return false }
        self.rest.removeFirst(next.count)
        return true
    }

    private mutating func take(_ symbol: String) -> Bool {
        guard self.rest.starts(with: symbol.utf8) else { return false }
        self.rest.removeFirst(symbol.utf8.count)
        return true
    }

    /// Throws if an operator of another language comes next.
    private func refuse(_ symbol: String, for word: String) throws(SchemaError) {
        guard self.rest.starts(with: symbol.utf8), !self.rest.starts(with: "!=".utf8) else { return }
        throw SchemaError(.invalidData, "write '\(word)' instead of '\(symbol)'")
    }

    private mutating func skipSpace() { self.rest = self.rest.drop(while: \.isJSONSpace) }
}

extension UInt8 {
    /// Whether a name without quotes may have this byte.
    var isOfFieldName: Bool { self.isLetter || self.isDigit || self >= 0x80 || self == UInt8(ascii: "-") }
}
