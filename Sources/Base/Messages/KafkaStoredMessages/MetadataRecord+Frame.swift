public import Wire

/// An invalid record of the metadata log.
public enum MetadataRecordError: Error, Hashable, Sendable {
    /// The version of the frame is not 1.
    case unknownFrameVersion(UInt32)
    /// The record type is unknown.
    case unknownType(UInt32)
    /// The record cannot be decoded.
    case malformed(DecodeError)
}

extension MetadataRecord {
    /// The version of the frame. The frame has the frame version, the record type and its version as unsigned varints,
    /// then the message.
    private static let frameVersion: UInt32 = 1

    /// Decodes the value of a record in the metadata log.
    ///
    /// Source: KIP-631, "Record Format".
    public init(decoding slice: ByteSlice) throws(MetadataRecordError) {
        var reader = ByteReader(slice)
        let frame: UInt32
        var type: UInt32 = 0
        var record: MetadataRecord?
        do throws(DecodeError) {
            frame = try reader.readUnsignedVarint()
            if frame == Self.frameVersion {
                type = try reader.readUnsignedVarint()
                let version = try reader.readUnsignedVarint()
                record = try Self.record(type: type, from: &reader, version: version)
            }
        } catch {
            throw .malformed(error)
        }
        guard frame == Self.frameVersion else { throw .unknownFrameVersion(frame) }
        guard let record else { throw .unknownType(type) }
        self = record
    }

    /// Decodes the message and checks that nothing follows it. Returns nil if the type is unknown.
    private static func record(
        type: UInt32, from reader: inout ByteReader, version: UInt32
    ) throws(DecodeError) -> MetadataRecord? {
        guard let type = Int16(exactly: type) else { return nil }
        guard let version = Int16(exactly: version) else { throw reader.failure(.unsupportedVersion) }
        guard let record = try MetadataRecord(type: type, from: &reader, version: version) else { return nil }
        try reader.expectEnd()
        return record
    }

    /// Encodes the record with its frame. `version` must be a valid version of its message;
    /// `writtenVersion(at:)` in `ClusterMetadata` returns the version that Kafka writes.
    public func encode(into writer: inout ByteWriter, version: Int16) {
        writer.writeUnsignedVarint(Self.frameVersion)
        writer.writeUnsignedVarint(UInt32(self.recordType))
        writer.writeUnsignedVarint(UInt32(version))
        self.encodeMessage(into: &writer, version: version)
    }
}
