package import Core
import Wire

/// A key or a value that names its schema, as Confluent's serializers write it.
///
/// It begins with a zero and the id in 4 bytes. Or it is bare, and a header has a byte 1 and the GUID. For Protobuf, the
/// message's path follows the id or the GUID: its length and its indexes as zigzag varints, or a zero for the first message.
package struct SchemaFrame: Sendable {
    package enum Name: Hashable, Sendable, CustomStringConvertible {
        case id(Int32)
        case guid(KafkaUUID)

        /// Reads the start of a key, a value or a header; nil if it names no schema.
        package init?(_ bytes: UnsafeRawBufferPointer, isHeader: Bool) {
            if bytes.count >= 5, bytes[0] == 0 {
                self = .id(bytes.loadUnaligned(fromByteOffset: 1, as: Int32.self).bigEndian)
            } else if isHeader, bytes.count >= 17, bytes[0] == 1 {
                self = .guid(
                    KafkaUUID(
                        high: bytes.loadUnaligned(fromByteOffset: 1, as: UInt64.self).bigEndian,
                        low: bytes.loadUnaligned(fromByteOffset: 9, as: UInt64.self).bigEndian))
            } else {
                return nil
            }
        }

        /// The bytes that it takes.
        package var size: Int { if case .id = self { 5 } else { 17 } }

        package var description: String {
            switch self {
            case .id(let id): "id \(id)"
            case .guid(let guid): "GUID \(guid.hyphenated)"
            }
        }
    }

    package let name: Name
    /// Keys and values have their own subjects, so one id can mean a schema of another context for each.
    package let isKey: Bool
    private var afterName: ByteSlice
    /// Nil if the payload follows the name.
    private var bare: ByteSlice?

    private static let headerNames = (key: Array("__key_schema_id".utf8), value: Array("__value_schema_id".utf8))

    package static func headerName(isKey: Bool) -> [UInt8] { isKey ? Self.headerNames.key : Self.headerNames.value }

    /// Nil if neither names a schema.
    ///
    /// - Parameter header: the value of the record's last header with the `headerName`.
    package init?(_ bytes: ByteSlice, header: ByteSlice?, isKey: Bool = false) {
        let carrier = header ?? bytes
        guard let name = carrier.withUnsafeBytes({ Name($0, isHeader: header != nil) }) else { return nil }
        self.name = name
        self.isKey = isKey
        self.afterName = carrier[name.size..<carrier.count]
        self.bare = header == nil ? nil : bytes
    }

    /// The same in memory of its own, so that it does not keep its batch alive.
    package var copied: SchemaFrame {
        var copy = self
        copy.afterName = self.afterName.withUnsafeBytes { ByteSlice(copying: $0) }
        copy.bare = self.bare?.withUnsafeBytes { ByteSlice(copying: $0) }
        return copy
    }

    /// False if a Protobuf path has at most one index. Its length comes first, and 2 is the zigzag varint of one.
    var mayNameNestedMessage: Bool { self.afterName.withUnsafeBytes { ($0.first ?? 0) > 2 } }

    /// The message and the payload, if the schema has this format.
    package func content(_ format: SchemaFormat) throws(SchemaError) -> (message: MessagePath, payload: ByteSlice) {
        guard format == .protobuf else { return (.first, self.bare ?? self.afterName) }
        var reader = ByteReader(self.afterName)
        guard let message = MessagePath(from: &reader) else {
            throw SchemaError(.invalidData, "the indexes of its Protobuf message are invalid")
        }
        return (message, self.bare ?? reader.rest)
    }

    static func prefix(id: Int32, message: MessagePath?) -> [UInt8] {
        var writer = ByteWriter(capacity: 16)
        writer.writeInt8(0)
        writer.writeInt32(id)
        if let message {
            for number in message == .first ? [0] : [message.indexes.count] + message.indexes {
                writer.writeVarint(Int32(clamping: number))
            }
        }
        return writer.finish().array
    }
}

extension MessagePath {
    fileprivate init?(from reader: inout ByteReader) {
        do {
            let count = Int(try reader.readVarint())
            guard (0...SchemaLimits.depthMax).contains(count) else { return nil }
            self = count == 0 ? .first : MessagePath([])
            for _ in 0..<count { self.indexes.append(Int(try reader.readVarint())) }
        } catch {
            return nil
        }
        guard self.indexes.allSatisfy({ $0 >= 0 }) else { return nil }
    }
}
