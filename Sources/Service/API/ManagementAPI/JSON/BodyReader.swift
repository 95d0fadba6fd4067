package import Core

/// Reads the JSON in the body of a request. Its errors name the field.
package typealias BodyReader = JSONReader<APIError>

extension APIError: JSONFailure {
    package init(fault: JSONFault) {
        func expected(_ part: String) -> String { "invalid JSON: expected \(part) at byte \(fault.position)" }
        let reason =
            switch fault.cause {
            case .expectedValue, .expectedName(found: nil): expected("a value")
            case .expectedWord(let word): expected(word)
            case .expectedDigit: expected("a digit")
            case .expectedQuote: expected("the end of the string")
            case .expectedEscape: expected("an escape")
            case .expectedHexadecimalDigit: expected("a hexadecimal digit")
            case .expectedName: expected("a name")
            case .expectedColon: expected("':'")
            case .expectedComma(let end): expected("',' or '\(end)'")
            case .expectedEnd: expected("the end")
            case .otherKind(let kind): "must be \(Self.name(of: kind))"
            case .numberOutOfRange: "is too large"
            case .invalidUTF8: "is not UTF-8"
            case .halfSurrogatePair: "has half of a surrogate pair"
            case .tooManyMarks: "has too many combining marks in a row"
            case .repeatedName: "occurs twice"
            case .tooDeep(let limit): "is nested more than \(limit) levels deep"
            }
        self = .invalid(reason)
    }

    package func inside(element index: Int) -> APIError { self.inside("[\(index)]") }

    package func inside(member name: String) -> APIError { self.inside(name.excerpt) }

    private static func name(of kind: JSONKind) -> String {
        switch kind {
        case .null: "null"
        case .boolean: "true or false"
        case .number: "a number"
        case .string: "a string"
        case .array: "an array"
        case .object: "an object"
        }
    }
}
