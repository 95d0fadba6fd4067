import Wire

/// A value in Thrift's compact protocol, as far as our footers and page headers use it.
enum Thrift: Equatable, Sendable {
    /// Only as a field of a struct.
    case bool(Bool)
    case i32(Int)
    case i64(Int)
    case binary([UInt8])
    case list([Thrift])
    /// Fields by their numbers, which are 1 to 15.
    case fields([Int: Thrift])

    private static let structType: UInt8 = 12
    /// A footer has eight levels.
    private static let depthMax = 12

    static func text(_ text: String) -> Thrift { .binary(Array(text.utf8)) }

    /// A case of a union.
    static func choice(_ number: Int, _ fields: [Int: Thrift] = [:]) -> Thrift { .fields([number: .fields(fields)]) }

    subscript(number: Int) -> Thrift? {
        guard case .fields(let fields) = self else { return nil }
        return fields[number]
    }

    var integer: Int? {
        switch self {
        case .i32(let value), .i64(let value): return value
        default: return nil
        }
    }

    var encoded: ByteSlice {
        var writer = ByteWriter()
        self.write(to: &writer)
        return writer.finish()
    }

    static func readStruct(from reader: inout ByteReader) throws(ParquetError) -> Thrift {
        do throws(DecodeError) {
            return try Self.read(Self.structType, from: &reader, depth: 0)
        } catch {
            throw ParquetError.damage(in: "its footer or a page header")
        }
    }

    private var wireType: UInt8 {
        switch self {
        case .bool(let value): return value ? 1 : 2
        case .i32: return 5
        case .i64: return 6
        case .binary: return 8
        case .list: return 9
        case .fields: return Self.structType
        }
    }

    private func write(to writer: inout ByteWriter) {
        switch self {
        case .bool: break
        case .i32(let value): writer.writeVarint(Int32(value))
        case .i64(let value): writer.writeVarlong(Int64(value))
        case .binary(let bytes):
            writer.writeUnsignedVarint(UInt32(bytes.count))
            writer.writeRaw(ByteSlice(bytes))
        case .list(let items):
            let shortCount = UInt8(min(items.count, 15))
            let header: UInt8 = shortCount << 4 | (items.first?.wireType ?? Self.structType)
            writer.writeInteger(header)
            if shortCount == 15 { writer.writeUnsignedVarint(UInt32(items.count)) }
            for item in items { item.write(to: &writer) }
        case .fields(let fields):
            var previous = 0
            for (number, value) in fields.sorted(by: { $0.key < $1.key }) {
                precondition(number > previous && number <= 15)
                let header: UInt8 = UInt8(number - previous) << 4 | value.wireType
                writer.writeInteger(header)
                value.write(to: &writer)
                previous = number
            }
            writer.writeInt8(0)
        }
    }

    private static func read(_ wireType: UInt8, from reader: inout ByteReader, depth: Int) throws(DecodeError) -> Thrift
    {
        guard depth < Self.depthMax else { throw reader.failure(.tooManyElements) }
        switch wireType {
        case 5: return .i32(Int(try reader.readVarint()))
        case 6: return .i64(Int(try reader.readVarlong()))
        case 8:
            let size = Int(try reader.readUnsignedVarint())
            return .binary(try reader.readSlice(count: size).array)
        case 9:
            let header = try reader.readInteger(UInt8.self)
            var count = Int(header >> 4)
            if count == 15 { count = Int(try reader.readUnsignedVarint()) }
            // Each item takes at least a byte, so the input bounds the list.
            var items: [Thrift] = []
            for _ in 0..<count { items.append(try Self.read(header & 15, from: &reader, depth: depth + 1)) }
            return .list(items)
        case Self.structType:
            var fields: [Int: Thrift] = [:]
            var number = 0
            while true {
                let header = try reader.readInteger(UInt8.self)
                if header == 0 { return .fields(fields) }
                number += Int(header >> 4)
                guard header >= 16, number <= 15 else { throw reader.failure(.invalidTaggedField) }
                let fieldType = header & 15
                if fieldType == 1 || fieldType == 2 {
                    fields[number] = Thrift.bool(fieldType == 1)
                } else {
                    fields[number] = try Self.read(fieldType, from: &reader, depth: depth + 1)
                }
            }
        default: throw reader.failure(.invalidTaggedField)
        }
    }
}
