import ApusCore
import RegularExpressions

/// A condition on one field of a record, such as `customer.id == 42`.
///
/// It holds if any value at the path fulfils it: an array stands for each of its elements. A record without the field
/// fulfils none. Numbers are compared by value, also with text that is a number, because JSON often has 64-bit integers so.
package struct FieldTest: Sendable {
    package enum Comparison: String, CaseIterable, Sendable {
        case equal = "=="
        case notEqual = "!="
        case atMost = "<="
        case atLeast = ">="
        case less = "<"
        case greater = ">"
        case contains
    }

    /// A value of a record that has no parts.
    package enum Scalar {
        case null
        case boolean(Bool)
        case integer(Int128)
        case float(Float)
        case double(Double)
        /// UTF-8.
        case text(UnsafeRawBufferPointer)
    }

    private enum Literal: Sendable {
        case null
        case boolean(Bool)
        /// `exact` is nil unless it is an integer.
        case number(exact: Int128?, Double)
        case text([UInt8])
    }

    /// The names of members, from the outermost one. Empty for the whole value, which is written as a dot.
    package let path: [String]
    private let comparison: Comparison
    private let literal: Literal

    /// Reads a path, a comparison and a JSON value without parts. A name with other characters than letters, digits, `_`
    /// and `-` is written in double quotes.
    package init(_ expression: String) throws(SchemaError) {
        var rest = Array(expression.utf8)[...].drop(while: \.isJSONSpace)
        self.path = try Self.path(&rest)
        rest = rest.drop(while: \.isJSONSpace)
        guard let comparison = Comparison.allCases.first(where: { rest.starts(with: $0.rawValue.utf8) }) else {
            throw Self.invalid("expected ==, !=, <, <=, >, >= or contains after the field")
        }
        self.comparison = comparison
        self.literal = try Self.literal(Array(rest.dropFirst(comparison.rawValue.utf8.count)))
        switch (comparison, self.literal) {
        case (_, .text), (.equal, _), (.notEqual, _): break
        case (.contains, _): throw Self.invalid("contains needs text in double quotes")
        case (_, .number): break
        case (_, .null), (_, .boolean): throw Self.invalid("\(comparison.rawValue) needs a number or text")
        }
    }

    private static func invalid(_ cause: String) -> SchemaError {
        SchemaError(.invalidData, "\(cause), as in customer.id == 42 or name == \"Ann\"")
    }

    private static func path(_ rest: inout ArraySlice<UInt8>) throws(SchemaError) -> [String] {
        let dot = UInt8(ascii: ".")
        if rest.first == dot {
            rest.removeFirst()
            return []
        }
        var names = [try Self.name(&rest)]
        while rest.first == dot {
            rest.removeFirst()
            names.append(try Self.name(&rest))
        }
        return names
    }

    private static func name(_ rest: inout ArraySlice<UInt8>) throws(SchemaError) -> String {
        guard rest.first == UInt8(ascii: "\"") else {
            let name = rest.prefix {
                ($0 | 0x20) &- 0x61 < 26 || $0 &- 0x30 < 10 || $0 >= 0x80 || "_-".utf8.contains($0)
            }
            guard !name.isEmpty else { throw Self.invalid("expected the name of a field") }
            rest = rest.dropFirst(name.count)
            return String(decoding: name, as: UTF8.self)
        }
        var reader = JSONReader<SyntaxError>(Array(rest))
        var again = reader
        do {
            rest = rest.dropFirst(try again.raw().count)
            return try reader.string()
        } catch {
            throw Self.invalid("the name of a field is not closed")
        }
    }

    private static func literal(_ bytes: [UInt8]) throws(SchemaError) -> Literal {
        let expected = Self.invalid("expected a number, text in double quotes, true, false or null")
        let value: ExactJSON
        do { value = try ExactJSON(bytes, else: .invalidData) } catch { throw expected }
        switch value {
        case .null: return .null
        case .boolean(let value): return .boolean(value)
        case .number(let digits): return .number(exact: Int128(digits), Double(digits) ?? .nan)
        case .string(let text): return .text(Array(text.text.utf8))
        case .array, .object: throw expected
        }
    }

    // MARK: - Testing

    /// Whether a value at the path fulfils the condition.
    package func accepts(_ value: Scalar) -> Bool {
        if self.comparison == .contains {
            guard case .text(let text) = value, case .text(let part) = self.literal else { return false }
            return part.isEmpty || RegularExpression.literal(part, occursIn: text)
        }
        guard let order = self.order(of: value) else { return self.comparison == .notEqual }
        return switch self.comparison {
        case .equal, .contains: order == 0
        case .notEqual: order != 0
        case .atMost: order <= 0
        case .atLeast: order >= 0
        case .less: order < 0
        case .greater: order > 0
        }
    }

    /// Negative if the value is less than the literal; nil if the two have no order.
    private func order(of value: Scalar) -> Int? {
        func order<Number: Comparable>(_ left: Number, _ right: Number) -> Int? {
            left < right ? -1 : left > right ? 1 : left == right ? 0 : nil
        }
        switch (value, self.literal) {
        case (.null, .null): return 0
        case (.boolean(let value), .boolean(let literal)): return value == literal ? 0 : nil
        case (.integer(let value), .number(let exact?, _)): return order(value, exact)
        case (.integer(let value), .number(nil, let literal)): return order(Double(value), literal)
        case (.float(let value), .number(_, let literal)): return order(value, Float(literal))
        case (.double(let value), .number(_, let literal)): return order(value, literal)
        case (.text(let value), .text(let literal)):
            return value.elementsEqual(literal) ? 0 : value.lexicographicallyPrecedes(literal) ? -1 : 1
        case (.text(let value), .number):
            guard value.count <= 40, let number = Int128(String(decoding: value, as: UTF8.self)) else { return nil }
            return self.order(of: .integer(number))
        default: return nil
        }
    }

    /// Whether the bytes are JSON and fulfil the condition.
    package func holds(inJSON bytes: [UInt8]) -> Bool {
        var reader = JSONReader<SyntaxError>(bytes, dialect: .deep)
        var isFulfilled = false
        do {
            try self.search(&reader, self.path[...], &isFulfilled)
            try reader.finish()
        } catch {
            return false
        }
        return isFulfilled
    }

    private func search(
        _ reader: inout JSONReader<SyntaxError>, _ path: ArraySlice<String>, _ isFulfilled: inout Bool
    ) throws(SyntaxError) {
        switch (try reader.peek(), path.first) {
        case (.array, _):
            try reader.elements { reader throws(SyntaxError) in try self.search(&reader, path, &isFulfilled) }
        case (.object, let wanted?):
            try reader.members { name, reader throws(SyntaxError) in
                guard ExactText(name) == ExactText(wanted) else { return try reader.skip() }
                try self.search(&reader, path.dropFirst(), &isFulfilled)
            }
        case (.object, nil):
            try reader.skip()
            isFulfilled = isFulfilled || self.acceptsObject
        case (_, _?): try reader.skip()
        case (.null, nil): isFulfilled = try reader.takeNull() && self.accepts(.null) || isFulfilled
        case (.boolean, nil): isFulfilled = self.accepts(.boolean(try reader.boolean())) || isFulfilled
        case (.string, nil):
            isFulfilled = try reader.stringBytes().withUnsafeBytes { self.accepts(.text($0)) } || isFulfilled
        case (.number, nil):
            let digits = try reader.number()
            let value = Int128(digits).map(Scalar.integer) ?? .double(Double(digits) ?? .nan)
            isFulfilled = self.accepts(value) || isFulfilled
        }
    }

    /// Whether a record, a map or another value with named parts at the path fulfils the condition. It differs from any literal.
    package var acceptsObject: Bool { self.comparison == .notEqual }
}
