import Wire

/// The types that have a keyword. The raw values are those of `FieldDescriptorProto.Type`.
enum ScalarType: Int, CaseIterable, Sendable {
    case double = 1
    case float, int64, uint64, int32, fixed64, fixed32, bool, string
    case bytes = 12
    case uint32
    case sfixed32 = 15
    case sfixed64, sint32, sint64

    private static let keywords = [
        "", "double", "float", "int64", "uint64", "int32", "fixed64", "fixed32", "bool", "string", "", "", "bytes",
        "uint32", "", "sfixed32", "sfixed64", "sint32", "sint64",
    ]
    static let byKeyword = Dictionary(uniqueKeysWithValues: Self.allCases.map { ($0.keyword, $0) })

    var keyword: String { Self.keywords[self.rawValue] }

    var isMapKey: Bool { self != .double && self != .float && self != .bytes }

    var isInteger: Bool { self.isMapKey && self != .bool && self != .string }

    var wireType: ProtobufFieldView.WireType {
        switch self {
        case .int32, .int64, .uint32, .uint64, .sint32, .sint64, .bool: .varint
        case .double, .fixed64, .sfixed64: .fixed64
        case .float, .fixed32, .sfixed32: .fixed32
        case .string, .bytes: .bytes
        }
    }

    /// The integer or boolean that a value of this type stands for. Excess bits are dropped, as in all implementations.
    func integer(of value: ProtobufFieldView) -> Int128 {
        let bits = value.bits
        let low = UInt32(truncatingIfNeeded: bits)
        switch self {
        case .bool: return bits == 0 ? 0 : 1
        case .int32, .sfixed32: return Int128(Int32(bitPattern: low))
        case .int64, .sfixed64: return Int128(Int64(bitPattern: bits))
        case .uint32, .fixed32: return Int128(low)
        case .sint32: return Int128(low >> 1) ^ -Int128(low & 1)
        case .sint64: return Int128(bits >> 1) ^ -Int128(bits & 1)
        case .uint64, .fixed64, .double, .float, .string, .bytes: return Int128(bits)
        }
    }

    /// Nil if the integer is out of range, or if this is not an integer type.
    func value(of integer: Int128) -> ProtobufField.Value? {
        let bits = UInt64(truncatingIfNeeded: integer)
        let value: ProtobufField.Value
        switch self {
        case .int32, .int64, .uint32, .uint64: value = .varint(bits)
        case .sint32, .sint64: value = .varint(integer < 0 ? ~(bits << 1) : bits << 1)
        case .fixed32, .sfixed32: value = .fixed32(UInt32(truncatingIfNeeded: bits))
        case .fixed64, .sfixed64: value = .fixed64(bits)
        case .bool, .double, .float, .string, .bytes: return nil
        }
        return self.integer(of: value.view) == integer ? value : nil
    }

    /// Whether a field without presence omits the value. Negative zero is kept.
    func isZero(_ value: ProtobufFieldView) -> Bool { value.content.isEmpty && self.integer(of: value) == 0 }
}

extension ProtobufFieldView {
    /// Nil if the content is not UTF-8.
    var text: String? { String(validating: self.content, as: UTF8.self) }

    var float: Float { Float(bitPattern: UInt32(truncatingIfNeeded: self.bits)) }

    var double: Double { Double(bitPattern: self.bits) }
}
