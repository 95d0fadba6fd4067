/// Makes up a value with readable logical types. Optional parts are filled in while the value is small.
struct AvroExample {
    private let types: [AvroType]
    private var enclosing: Set<Int> = []
    /// About the bytes of JSON that were made, also in branches that were given up.
    private var size = 0

    /// From this size on, unions are null and collections are empty.
    private static let detailedSizeMax = 16 * 1024
    private static let valueSize = 16

    init(types: [AvroType]) { self.types = types }

    /// Nil if the type has no finite value, or only huge values.
    mutating func value(of index: Int) -> ExactJSON? {
        let type = self.types[index]
        self.size += Self.valueSize + type.label.utf8.count + (type.symbols.first?.utf8.count ?? 0)
        guard self.size + type.size <= SchemaLimits.textBytesMax, self.enclosing.count < SchemaLimits.depthMax,
            self.enclosing.insert(index).inserted
        else { return nil }
        defer { self.enclosing.remove(index) }
        self.size += type.size
        if let readable = type.readableExample { return readable }
        switch type.kind {
        case .null: return ExactJSON.null
        case .boolean: return .boolean(false)
        case .int, .long: return .number("0")
        case .float, .double: return .number("0.0")
        case .string: return .text(Self.text(for: type))
        case .bytes: return .text("")
        case .fixed: return .text(String(repeating: "\0", count: type.size))
        case .enum: return type.symbols.first.map(ExactJSON.text)
        case .array: return .array(self.element(of: type).map { [$0] } ?? [])
        case .map: return .object(self.element(of: type).map { [ExactJSON.Member("key", $0)] } ?? [])
        case .union: return self.branch(of: type)
        case .record: return self.record(type)
        }
    }

    private mutating func element(of type: AvroType) -> ExactJSON? {
        self.size < Self.detailedSizeMax ? self.value(of: type.children[0]) : nil
    }

    private mutating func branch(of union: AvroType) -> ExactJSON? {
        self.size += union.children.count
        let branches = union.children.filter { self.types[$0].kind != .null }
        let isOptional = branches.count < union.children.count
        for branch in branches where !isOptional || self.size < Self.detailedSizeMax {
            guard let value = self.value(of: branch) else { continue }
            // The wrapper of a decimal would call the number "bytes".
            if branches.count == 1, self.types[branch].isReadable(value) { return value }
            return .object([ExactJSON.Member(self.types[branch].label, value)])
        }
        return isOptional ? ExactJSON.null : nil
    }

    private mutating func record(_ type: AvroType) -> ExactJSON? {
        var members: [ExactJSON.Member] = []
        for field in type.fields {
            self.size += field.name.utf8.count
            guard let value = self.value(of: field.type) else { return nil }
            members.append(ExactJSON.Member(field.name, value))
        }
        return .object(members)
    }

    private static func text(for type: AvroType) -> String {
        switch type.logicalName ?? "" {
        case "uuid", "io.debezium.data.Uuid": "00000000-0000-0000-0000-000000000000"
        case "io.debezium.time.ZonedTimestamp": "1970-01-01T00:00:00Z"
        case "io.debezium.time.ZonedTime": "00:00:00Z"
        case "io.debezium.data.Json": "{}"
        default: ""
        }
    }
}
