/// Invalid bytes of a message. Do not use the reader after this error.
public struct DecodeError: Error, Hashable, Sendable, CustomStringConvertible {
    public enum Code: Hashable, Sendable {
        /// The bytes end within a value.
        case truncated
        /// A length is negative but null is not allowed, or it is larger than the remaining bytes or a limit.
        case invalidLength
        /// A varint is longer than its type.
        case invalidVarint
        /// A field is null but must not be.
        case unexpectedNull
        /// Tags are not in ascending order, or a tagged field has the wrong size.
        case invalidTaggedField
        /// The message does not have this version.
        case unsupportedVersion
        /// There are bytes after the message.
        case trailingBytes
        /// The arrays have more elements than the caller has allowed.
        case tooManyElements
        /// A string has too many combining marks in a row.
        case tooManyMarks
    }

    public var code: Code
    /// The byte position of the error.
    public var position: Int

    public init(_ code: Code, at position: Int = 0) {
        self.code = code
        self.position = position
    }

    public static func == (lhs: DecodeError, rhs: DecodeError) -> Bool {
        lhs.code == rhs.code
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(self.code)
    }

    public var description: String { "\(self.code) at byte \(self.position)" }
}
