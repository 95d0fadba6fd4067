import Testing
import Wire

@Suite("Primitive types")
struct PrimitiveRoundTripTests {
    @Test("variable-length integers of every size are decoded to the same value", arguments: 0..<64)
    func varints(bit: Int) throws {
        for value in [UInt64(1) << bit, (UInt64(1) << bit) - 1] {
            var writer = ByteWriter()
            writer.writeUnsignedVarlong(value)
            writer.writeVarlong(Int64(bitPattern: value))
            #expect(writer.count >= ByteWriter.unsignedVarlongSize(value))
            var reader = ByteReader(writer.finish())
            #expect(try reader.readUnsignedVarlong() == value)
            #expect(try reader.readVarlong() == Int64(bitPattern: value))
            try reader.expectEnd()
        }
    }

    @Test("a varint with more than 32 bits is rejected")
    func wideVarint() {
        var reader = ByteReader(ByteSlice([0xff, 0xff, 0xff, 0xff, 0x7f]))
        #expect(throws: DecodeError(.invalidVarint)) { try reader.readUnsignedVarint() }
    }

    @Test("strings, bytes and nulls are decoded to the same value in both formats", arguments: [false, true])
    func strings(compact: Bool) throws {
        var writer = ByteWriter(capacity: 1)
        writer.writeString("épée", compact: compact)
        writer.writeNullableString(nil, compact: compact)
        writer.writeNullableBytes(ByteSlice([1, 2, 3]), compact: compact)
        writer.writeNullableBytes(nil, compact: compact)
        var reader = ByteReader(writer.finish())
        #expect(try reader.readString(compact: compact) == "épée")
        #expect(try reader.readNullableString(compact: compact) == nil)
        #expect(try reader.readBytes(compact: compact).array == [1, 2, 3])
        #expect(try reader.readNullableBytes(compact: compact) == nil)
        try reader.expectEnd()
    }

    @Test("an invalid UTF-8 string is rejected if its repaired text cannot be encoded")
    func repairedString() throws {
        for (count, isRefused) in [(10_922, false), (10_923, true)] {
            var writer = ByteWriter()
            writer.writeInt16(Int16(count))
            for _ in 0..<count { writer.writeInteger(UInt8(0xff)) }
            var reader = ByteReader(writer.finish())
            if isRefused {
                #expect(throws: DecodeError(.invalidLength)) { try reader.readString(compact: false) }
            } else {
                var echo = ByteWriter()
                echo.writeString(try reader.readString(compact: false), compact: false)
                #expect(echo.count == 2 + 3 * count)
            }
        }
    }

    @Test("a length beyond the remaining bytes is rejected before memory is allocated")
    func hostileLength() {
        var array = ByteReader(ByteSlice([0x7f, 0xff, 0xff, 0xff]))
        #expect(throws: DecodeError(.invalidLength)) { try array.readArrayCount(compact: false) }
        var bytes = ByteReader(ByteSlice([0x00, 0xff, 0xff, 0xff]))
        #expect(throws: DecodeError(.truncated)) { try bytes.readBytes(compact: false) }
    }
}
