import Core
import Messages
import Testing
import Wire

@Suite("Metadata records")
struct MetadataRecordTests {
    private static func bytes(_ record: MetadataRecord, version: Int16) -> [UInt8] {
        var writer = ByteWriter()
        record.encode(into: &writer, version: version)
        return writer.finish().array
    }

    @Test("a record starts with frame version, type and version")
    func frame() throws {
        var feature = FeatureLevelRecord()
        feature.name = "kraft"
        feature.featureLevel = 1
        let record = MetadataRecord.featureLevel(feature)
        let expected: [UInt8] = [1, 12, 0, 6, 0x6b, 0x72, 0x61, 0x66, 0x74, 0, 1, 0]
        #expect(Self.bytes(record, version: 0) == expected)
        #expect(try MetadataRecord(decoding: ByteSlice(expected)) == record)
    }

    @Test(
        "invalid records are rejected with a reason",
        arguments: [
            ([], MetadataRecordError.malformed(DecodeError(.truncated))),
            ([2, 12, 0], .unknownFrameVersion(2)),
            ([1, 100, 0], .unknownType(100)),
            ([1, 20, 1, 0], .malformed(DecodeError(.unsupportedVersion))),
            ([1, 20, 0, 0, 0], .malformed(DecodeError(.trailingBytes))),
            ([1, 20, 0xff, 0xff, 0xff, 0xff, 0x0f, 0], .malformed(DecodeError(.unsupportedVersion))),
            ([1, 0xff, 0xff, 0xff, 0xff, 0x0f, 0, 0], .unknownType(.max)),
        ] as [([UInt8], MetadataRecordError)])
    func refusals(bytes: [UInt8], error: MetadataRecordError) {
        #expect(throws: error) { try MetadataRecord(decoding: ByteSlice(bytes)) }
    }
}
