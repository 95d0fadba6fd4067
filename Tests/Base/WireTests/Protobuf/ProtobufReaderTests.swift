import Testing
import Wire

struct ProtobufReaderTests {
    private func fields(_ bytes: [UInt8]) throws(ProtobufError) -> [ProtobufField] {
        var reader = ProtobufReader(ByteSlice(bytes))
        var fields: [ProtobufField] = []
        while let field = try reader.next() { fields.append(field) }
        return fields
    }

    private static let samples: [(bytes: [UInt8], field: ProtobufField)] = [
        ([0x08, 0x96, 0x01], ProtobufField(1, .varint(150))),
        ([0x08, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01], ProtobufField(1, .varint(.max))),
        ([0x11, 0, 0, 0, 0, 0, 0, 0xf8, 0x3f], ProtobufField(2, .fixed64(1.5.bitPattern))),
        ([0x1a, 2, 0x68, 0x69], ProtobufField(3, .bytes(ByteSlice([0x68, 0x69])))),
        ([0x1a, 0], ProtobufField(3, .bytes(.empty))),
        ([0x23, 0x0b, 0x08, 1, 0x0c, 0x24], ProtobufField(4, .group(ByteSlice([0x0b, 0x08, 1, 0x0c])))),
        ([0x2d, 1, 2, 3, 4], ProtobufField(5, .fixed32(0x0403_0201))),
        ([0xf8, 0xff, 0xff, 0xff, 0x0f, 0], ProtobufField(536_870_911, .varint(0))),
    ]

    @Test("fields of every wire type are read in their order")
    func wireTypes() throws {
        #expect(try self.fields(Self.samples.flatMap(\.bytes)) == Self.samples.map(\.field))
        #expect(try self.fields([]) == [])
    }

    @Test("every field that is cut short is an error")
    func truncation() {
        for (bytes, _) in Self.samples {
            for count in 1..<bytes.count {
                #expect(throws: ProtobufError(.truncated)) { try self.fields(Array(bytes.prefix(count))) }
            }
        }
    }

    @Test("invalid tags, lengths and groups are errors")
    func invalid() {
        let largest = [UInt8](repeating: 0xff, count: 9)
        let cases: [([UInt8], ProtobufError.Code)] = [
            ([0x00, 0], .invalidTag), ([0x0e], .invalidTag), ([0x0f], .invalidTag),
            ([0x80, 0x80, 0x80, 0x80, 0x10, 0], .invalidTag), ([0x08] + largest + [0x02], .invalidVarint),
            ([0x0a] + largest + [0x01], .truncated), ([0x0c], .unbalancedGroup), ([0x0b, 0x14], .unbalancedGroup),
            ([UInt8](repeating: 0x0b, count: 101), .tooDeep),
        ]
        for (bytes, code) in cases { #expect(throws: ProtobufError(code)) { try self.fields(bytes) } }
    }
}
