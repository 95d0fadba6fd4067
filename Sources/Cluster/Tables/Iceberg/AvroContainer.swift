import Core
import Wire

/// An Avro object container file with at most one block, without compression.
///
/// Avro has no checksum, but manifests decide which files are deleted. So the sync marker, which a writer may choose,
/// ends with the CRC-32C of the header and the block. It begins with the version of our layouts.
struct AvroContainer {
    var header: [String: String]
    var count: Int
    var records: ByteSlice

    private static let magic: UInt32 = 0x4F62_6A01
    private static let markerSize = 16

    var encoded: ByteSlice {
        var header = ByteWriter()
        header.writeUInt32(Self.magic)
        header.writeAvroArray(self.header.sorted { $0.key < $1.key }) { writer, member in
            writer.writeAvroString(member.key)
            writer.writeAvroString(member.value)
        }
        var block = ByteWriter()
        if self.count > 0 {
            block.writeVarlong(Int64(self.count))
            block.writeVarlong(Int64(self.records.count))
            block.writeRaw(self.records)
        }
        let headerBytes = header.finish()
        let blockBytes = block.finish()
        let headerChecksum = headerBytes.withUnsafeBytes { CRC32C.checksum(of: $0) }
        let checksum = blockBytes.withUnsafeBytes { CRC32C.checksum(of: $0, continuing: headerChecksum) }
        var file = ByteWriter(capacity: headerBytes.count + blockBytes.count + 2 * Self.markerSize)
        for part in [headerBytes, blockBytes] where !part.isEmpty {
            file.writeRaw(part)
            file.writeRaw(ByteSlice(Array("apus-table-1".utf8)))
            file.writeUInt32(checksum)
        }
        return file.finish()
    }

    /// Accepts only what `encoded` returns.
    static func read(_ bytes: ByteSlice) throws(IcebergError) -> AvroContainer {
        var container = AvroContainer(header: [:], count: 0, records: .empty)
        var reader = AvroReader(bytes)
        _ = try reader.slice(count: 4)
        try reader.array { reader throws(IcebergError) in
            let name = try reader.string()
            container.header[name] = try reader.string()
        }
        _ = try reader.slice(count: Self.markerSize)
        if !reader.isAtEnd {
            container.count = Int(try reader.count())
            let size = Int(try reader.count())
            container.records = try reader.slice(count: size)
        }
        guard container.encoded == bytes else { throw AvroReader.damaged }
        return container
    }
}

/// Reads Avro's binary encoding as this module writes it: an array has one block, and null is a union's first branch.
struct AvroReader {
    private var reader: ByteReader

    static let damaged = IcebergError(
        code: .damaged, message: "a list of the table's files is damaged, or was not written by this version of Apus")

    init(_ bytes: ByteSlice) { self.reader = ByteReader(bytes) }

    var isAtEnd: Bool { self.reader.remaining == 0 }

    mutating func long() throws(IcebergError) -> Int64 {
        do { return try self.reader.readVarlong() } catch { throw Self.damaged }
    }

    mutating func int() throws(IcebergError) -> Int32 {
        do { return try self.reader.readVarint() } catch { throw Self.damaged }
    }

    mutating func boolean() throws(IcebergError) -> Bool {
        do { return try self.reader.readBoolean() } catch { throw Self.damaged }
    }

    mutating func slice(count: Int) throws(IcebergError) -> ByteSlice {
        do { return try self.reader.readSlice(count: count) } catch { throw Self.damaged }
    }

    mutating func count() throws(IcebergError) -> Int64 {
        let count = try self.long()
        guard count.isExactCount else { throw Self.damaged }
        return count
    }

    mutating func expect(_ number: Int64) throws(IcebergError) {
        guard try self.long() == number else { throw Self.damaged }
    }

    mutating func isPresent() throws(IcebergError) -> Bool { try self.long() != 0 }

    mutating func bytes() throws(IcebergError) -> [UInt8] {
        let count = Int(try self.count())
        return try self.slice(count: count).array
    }

    mutating func string() throws(IcebergError) -> String { String(decoding: try self.bytes(), as: UTF8.self) }

    mutating func key(of kind: TableKey.Kind) throws(IcebergError) -> TableKey {
        guard let key = TableLocation.key(ofURL: try self.string()), key.kind == kind else { throw Self.damaged }
        return key
    }

    /// - Parameter element: reads at least one byte, which limits the loop.
    mutating func array(_ element: (inout AvroReader) throws(IcebergError) -> Void) throws(IcebergError) {
        let count = try self.count()
        for _ in 0..<count { try element(&self) }
        if count > 0 { try self.expect(0) }
    }
}

extension ByteWriter {
    mutating func writeAvroBytes(_ bytes: [UInt8]) {
        self.writeVarlong(Int64(bytes.count))
        self.writeRaw(ByteSlice(bytes))
    }

    mutating func writeAvroString(_ text: String) { self.writeAvroBytes(Array(text.utf8)) }

    /// Chooses the branch of a union of null and one other type.
    mutating func writeAvroBranch(isPresent: Bool) { self.writeVarlong(isPresent ? 1 : 0) }

    mutating func writeAvroArray<Element>(_ elements: [Element], _ write: (inout ByteWriter, Element) -> Void) {
        if !elements.isEmpty { self.writeVarlong(Int64(elements.count)) }
        for element in elements { write(&self, element) }
        self.writeVarlong(0)
    }
}
