/// An object does not have the contents that its key promises, or a folder lacks an object.
package struct DamagedObject: Error, Hashable, Sendable, CustomStringConvertible {
    package var key: String
    package var reason: String

    package init(key: String, reason: String) {
        self.key = key
        self.reason = reason
    }

    package var description: String {
        "the \(self.key.hasSuffix("/") ? "folder" : "object") \(self.key) is damaged: \(self.reason)"
    }
}

/// The frame of an object that is always read as a whole.
///
/// Layout: version 1, kind 1, CRC-32C 4 of the body, the body.
package enum ObjectEnvelope {
    package enum Kind: UInt8, Sendable {
        case identity = 1
        case segment = 2
        case manifest = 3
        case page = 4
        /// A write-ahead object. Error messages show the names of these cases.
        case writeAhead = 5
        case backup = 6
        case receipt = 7
        case topicMark = 8

        /// The version that is written. All earlier ones are read too.
        var version: UInt8 { self == .writeAhead ? 2 : 1 }
    }

    private static let size = 6

    /// The parts of the object with this body, which is not copied.
    package static func seal(_ kind: Kind, _ body: [ByteSlice]) -> [ByteSlice] {
        var writer = ByteWriter(capacity: Self.size)
        writer.writeInteger(kind.version)
        writer.writeInteger(kind.rawValue)
        writer.writeUInt32(Self.checksum(of: body))
        return [writer.finish()] + body
    }

    /// The body of an object. Throws if its version, kind or checksum is wrong.
    package static func open(_ bytes: ByteSlice, _ kind: Kind, key: String) throws(DamagedObject) -> ByteSlice {
        try Self.checkFront(bytes, kind, key: key)
        guard bytes.count >= Self.size else { throw DamagedObject(key: key, reason: "it ends within its header") }
        let body = bytes[Self.size..<bytes.count]
        let named = bytes.withUnsafeBytes { UInt32(bigEndian: $0.loadUnaligned(fromByteOffset: 2, as: UInt32.self)) }
        guard named == Self.checksum(of: [body]) else { throw DamagedObject(key: key, reason: "its checksum is wrong") }
        return body
    }

    /// Opens an object and reads its whole body with `read`.
    package static func read<Value>(
        _ bytes: ByteSlice, _ kind: Kind, key: String, _ read: (inout ByteReader) throws(DecodeError) -> Value
    ) throws(DamagedObject) -> Value {
        var reader = ByteReader(try Self.open(bytes, kind, key: key))
        do throws(DecodeError) {
            let value = try read(&reader)
            try reader.expectEnd()
            return value
        } catch {
            throw DamagedObject(key: key, reason: "it cannot be decoded: \(error)")
        }
    }

    /// The CRC-32C of the parts, one after the other.
    package static func checksum(of parts: [ByteSlice]) -> UInt32 {
        parts.reduce(0) { checksum, part in part.withUnsafeBytes { CRC32C.checksum(of: $0, continuing: checksum) } }
    }

    /// - Returns: the version.
    @discardableResult
    static func checkFront(_ bytes: ByteSlice, _ kind: Kind, key: String) throws(DamagedObject) -> UInt8 {
        guard bytes.count >= 2 else { throw DamagedObject(key: key, reason: "it ends within its header") }
        let front = bytes[0..<2].array
        guard (1...kind.version).contains(front[0]) else {
            throw DamagedObject(key: key, reason: "it has version \(front[0]), and this release reads \(kind.version)")
        }
        guard front[1] == kind.rawValue else { throw DamagedObject(key: key, reason: "its kind is not \(kind)") }
        return front[0]
    }
}
