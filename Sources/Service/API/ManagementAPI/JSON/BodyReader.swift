import ConfigValues
package import Core

/// Reads the JSON in the body of a request. Its errors name the field.
package typealias BodyReader = JSONReader<APIError>

extension JSONReader<APIError> {
    /// Reads a whole body. It may begin with a byte order mark, because `curl -d @FILE` sends a file as it was saved.
    init(body: [UInt8]) throws(APIError) {
        if let first = body.first { try APIError.requireUTF8(firstByte: first) }
        let mark = FileText.byteOrderMark
        self.init(body.starts(with: mark) ? Array(body.dropFirst(mark.count)) : body)
    }
}

extension APIError: JSONFailure {
    /// Refuses the byte order marks of UTF-16.
    static func requireUTF8(firstByte: UInt8) throws(APIError) {
        guard firstByte < 0xFE else { throw .invalid("invalid JSON: it begins as UTF-16; send it as UTF-8") }
    }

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
