/// Reads the fields of one message. Do not use a reader after it has thrown an error.
///
/// Source: protobuf.dev, "Encoding".
package struct ProtobufReader {
    private var reader: ByteReader

    private static let fieldNumbers: ClosedRange<UInt64> = 1...(1 << 29 - 1)
    /// The limit of Google's parsers.
    private static let groupDepthMax = 100

    /// A tag with what follows it. The start and the end of a group are tokens of their own.
    private enum Token {
        case field(ProtobufField)
        case groupStart(Int)
        case groupEnd(Int)
    }

    package init(_ message: ByteSlice) { self.reader = ByteReader(message) }

    /// The next field; nil at the end of the message.
    package mutating func next() throws(ProtobufError) -> ProtobufField? {
        guard self.reader.remaining > 0 else { return nil }
        switch try self.token() {
        case .field(let field): return field
        case .groupStart(let number): return ProtobufField(number, .group(try self.group(number)))
        case .groupEnd: throw ProtobufError(.unbalancedGroup, at: self.reader.position)
        }
    }

    /// Reads up to the end of a group, and returns what is between its two tags.
    private mutating func group(_ number: Int) throws(ProtobufError) -> ByteSlice {
        let content = self.reader.rest
        var open = [number]
        var size = 0
        while !open.isEmpty {
            size = content.count - self.reader.remaining
            switch try self.token() {
            case .field: break
            case .groupStart(let inner):
                guard open.count < Self.groupDepthMax else { throw ProtobufError(.tooDeep, at: self.reader.position) }
                open.append(inner)
            case .groupEnd(let ended):
                guard open.popLast() == ended else { throw ProtobufError(.unbalancedGroup, at: self.reader.position) }
            }
        }
        return content[0..<size]
    }

    private mutating func token() throws(ProtobufError) -> Token {
        let start = self.reader.position
        let token: Token?
        do throws(DecodeError) {
            token = try self.tokenOfValidTag()
        } catch {
            throw ProtobufError(error.code == .invalidVarint ? .invalidVarint : .truncated, at: error.position)
        }
        guard let token else { throw ProtobufError(.invalidTag, at: start) }
        return token
    }

    private mutating func tokenOfValidTag() throws(DecodeError) -> Token? {
        let tag = try self.reader.readUnsignedVarlong()
        guard Self.fieldNumbers.contains(tag >> 3) else { return nil }
        let number = Int(tag >> 3)
        let value: ProtobufField.Value
        switch tag & 7 {
        case 0: value = .varint(try self.reader.readUnsignedVarlong())
        case 1: value = .fixed64(try self.reader.readInteger(UInt64.self).byteSwapped)
        case 2: value = .bytes(try self.reader.readSlice(count: Int(clamping: try self.reader.readUnsignedVarlong())))
        case 3: return .groupStart(number)
        case 4: return .groupEnd(number)
        case 5: value = .fixed32(try self.reader.readUInt32().byteSwapped)
        default: return nil
        }
        return .field(ProtobufField(number, value))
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
