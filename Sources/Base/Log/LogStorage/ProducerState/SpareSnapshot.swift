import Core
import System
import Wire

/// A second copy of the producer state before the first segment, in the file `spare-producers`, which Kafka ignores.
///
/// It exists while a transaction that is open or aborted has begun in the object store. The segments cannot rebuild that
/// state, and without it the records in the store would be read as committed.
///
/// Layout: the base offset of the first segment 8, its CRC-32C 4, then a `ProducerSnapshotFile` with its version and
/// checksum.
struct SpareSnapshot {
    let offset: Offset
    /// A valid `ProducerSnapshotFile`.
    let contents: ByteSlice

    static let name = "spare-producers"

    static func path(in folder: String) -> String { "\(folder)/\(Self.name)" }

    /// Nil if the file is missing or damaged.
    static func read(folder: String, _ fileSystem: FileSystemPort) throws(LogError) -> SpareSnapshot? {
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try fileSystem.contents(of: Self.path(in: folder), maxBytes: ProducerStates.snapshotBytesMax)
        }
        guard let bytes else { return nil }
        do {
            var reader = ByteReader(bytes)
            let offset = Offset(try reader.readInt64())
            guard try reader.readUInt32() == Self.checksum(of: offset) else { return nil }
            let contents = bytes[(bytes.count - reader.remaining)..<bytes.count]
            _ = try ProducerSnapshotFile.decode(contents)
            return SpareSnapshot(offset: offset, contents: contents)
        } catch {
            return nil
        }
    }

    static func encode(_ table: ProducerStateTable) -> [UInt8] {
        var writer = ByteWriter()
        writer.writeInt64(table.endOffset.rawValue)
        writer.writeUInt32(Self.checksum(of: table.endOffset))
        writer.writeRaw(ProducerSnapshotFile.encode(table))
        return writer.finish().array
    }

    /// Without it, a file with a damaged offset would look outdated, and be deleted.
    private static func checksum(of offset: Offset) -> UInt32 {
        withUnsafeBytes(of: offset.rawValue.bigEndian) { CRC32C.checksum(of: $0) }
    }
}
