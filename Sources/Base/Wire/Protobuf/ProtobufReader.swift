/// Reads the fields of one message as values that share its storage. Do not use a reader after it has thrown an error.
package struct ProtobufReader {
    private let message: ByteSlice
    private var scanner: ProtobufScanner

    package init(_ message: ByteSlice) {
        self.message = message
        self.scanner = ProtobufScanner(UnsafeRawBufferPointer(start: message.pointer, count: message.count))
    }

    /// The next field; nil at the end of the message.
    package mutating func next() throws(ProtobufError) -> ProtobufField? {
        defer { withExtendedLifetime(self.message) {} }
        guard let field = try self.scanner.next() else { return nil }
        let value: ProtobufField.Value =
            switch field.wireType {
            case .varint: .varint(field.bits)
            case .fixed64: .fixed64(field.bits)
            case .fixed32: .fixed32(UInt32(field.bits))
            case .bytes: .bytes(self.message.slice(of: field.content))
            case .group: .group(self.message.slice(of: field.content))
            }
        return ProtobufField(field.number, value)
    }
}

/// One occurrence of a field in a message.
package struct ProtobufField: Hashable, Sendable {
    /// From 1 to 2^29 - 1.
    package let number: Int
    package let value: Value

    /// A value by its wire type.
    package enum Value: Hashable, Sendable {
        /// An integer, a boolean or an enum. Zigzag encoding is not undone.
        case varint(UInt64)
        /// The bits of a `fixed64`, an `sfixed64` or a `double`.
        case fixed64(UInt64)
        /// A string, bytes, a nested message, or packed values.
        case bytes(ByteSlice)
        /// The fields of a group of proto2, which are read like a nested message.
        case group(ByteSlice)
        /// The bits of a `fixed32`, an `sfixed32` or a `float`.
        case fixed32(UInt32)
    }

    package init(_ number: Int, _ value: Value) {
        self.number = number
        self.value = value
    }
}

/// Bytes that are not a message. Two errors are equal if their codes are.
package struct ProtobufError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Sendable {
        /// The bytes end within a field.
        case truncated
        /// A varint has more than 64 bits.
        case invalidVarint
        /// A field number is out of range, or a wire type does not exist.
        case invalidTag
        /// A group ends that was not the last to start.
        case unbalancedGroup
        /// More than 100 groups are nested.
        case tooDeep
    }

    package let code: Code
    /// The byte position in the message that was being read.
    package let position: Int

    package init(_ code: Code, at position: Int = 0) {
        self.code = code
        self.position = position
    }

    package static func == (lhs: ProtobufError, rhs: ProtobufError) -> Bool { lhs.code == rhs.code }

    package var description: String { "\(self.code) at byte \(self.position) of a Protobuf message" }
}
