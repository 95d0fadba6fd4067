/// Writes the fields of one message. A nested message has a writer of its own, because its length comes first.
/// Unlike a `ByteWriter`, it can be copied.
///
/// Source: protobuf.dev, "Encoding".
package struct ProtobufWriter: Sendable {
    package private(set) var bytes: [UInt8]

    /// - Parameter bytes: fields that are encoded already.
    package init(_ bytes: [UInt8] = []) { self.bytes = bytes }

    /// - Parameter number: from 1 to 2^29 - 1, as in all other methods.
    package mutating func write(_ number: Int, _ value: ProtobufField.Value) {
        self.varint(UInt64(number) << 3 | UInt64(value.wireType.rawValue))
        self.writeUntagged(value)
        if case .group = value { self.varint(UInt64(number) << 3 | 4) }
    }

    /// Writes bytes, a nested message or packed values.
    package mutating func write(_ number: Int, bytes: [UInt8]) {
        self.varint(UInt64(number) << 3 | 2)
        self.varint(UInt64(bytes.count))
        self.bytes += bytes
    }

    /// Writes a `string`.
    package mutating func write(_ number: Int, text: String) { self.write(number, bytes: Array(text.utf8)) }

    /// Writes an `int32`, an `int64`, a `bool` or an enum.
    package mutating func write(_ number: Int, integer: Int) {
        self.write(number, .varint(UInt64(truncatingIfNeeded: integer)))
    }

    /// Writes one element of a packed field.
    package mutating func writeUntagged(_ value: ProtobufField.Value) {
        switch value {
        case .varint(let value): self.varint(value)
        case .fixed64(let bits): withUnsafeBytes(of: bits.littleEndian) { self.bytes += $0 }
        case .fixed32(let bits): withUnsafeBytes(of: bits.littleEndian) { self.bytes += $0 }
        case .group(let content): content.withUnsafeBytes { self.bytes += $0 }
        case .bytes(let content):
            self.varint(UInt64(content.count))
            content.withUnsafeBytes { self.bytes += $0 }
        }
    }

    private mutating func varint(_ value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            self.bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        self.bytes.append(UInt8(rest))
    }
}
