/// The kinds of JSON values.
@usableFromInline
package enum JSONKind: Sendable {
    case null, boolean, number, string, array, object
}

/// What a `JSONReader` accepts.
@usableFromInline
package enum JSONDialect: Sendable {
    /// Nothing that RFC 8259 does not allow. Names are compared byte by byte.
    case strict
    /// For a whole text that becomes a `JSONValue`. Numbers such as `01` and `1.` are accepted. Names are compared as the
    /// subscript of `JSONValue` does, and a simple value counts as a level.
    case document
    /// Like `strict`, with the levels that a schema of 100 nested types needs.
    case deep

    /// Limits the stack.
    @usableFromInline var depthMax: Int {
        switch self {
        case .strict: 64
        case .document: 16
        case .deep: 320
        }
    }
}

/// Why a `JSONReader` has stopped, and where.
@usableFromInline
package struct JSONFault: Sendable {
    package let cause: Cause
    /// The index of the first byte of the value or name that was read last.
    package let start: Int
    /// The index of the first byte that was not read.
    package let position: Int

    @usableFromInline
    package enum Cause: Sendable {
        case expectedValue
        case expectedWord(String)
        case expectedDigit
        case expectedQuote
        case expectedEscape
        case expectedHexadecimalDigit
        case expectedName(found: JSONKind?)
        case expectedColon
        case expectedComma(or: Unicode.Scalar)
        case expectedEnd
        case otherKind(expected: JSONKind)
        case numberOutOfRange
        case invalidUTF8
        case halfSurrogatePair
        case tooManyMarks
        case repeatedName
        case tooDeep(limit: Int)
    }
}

/// The error that a `JSONReader` throws. It puts a fault into words for those who have written the text.
@usableFromInline
package protocol JSONFailure: Error {
    init(fault: JSONFault)

    /// The error of the array that contains the faulty value.
    func inside(element index: Int) -> Self

    /// The error of the object that contains the faulty value.
    func inside(member name: String) -> Self
}
