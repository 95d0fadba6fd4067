import Core

/// Makes a record in standard JSON for a person to edit. It has one element in each list and map, and one member of each
/// oneof. It leaves out a type inside itself.
struct ExampleRecord {
    private let pool: TypePool
    private var ancestors: Set<ObjectIdentifier> = []
    /// An estimate of the bytes of JSON so far. A few types that name each other twice have millions of fields.
    private var size = 0

    /// Beyond this size or depth, the example gets only required fields.
    private static let optionalSizeMax = 16 << 10
    private static let optionalDepthMax = 8
    /// An estimate of the value and the punctuation of a member.
    private static let memberSize = 16

    init(pool: TypePool) { self.pool = pool }

    /// Nil if the required fields are endless or exceed the limits.
    mutating func message(_ type: MessageType) -> ExactJSON? {
        guard self.ancestors.count < SchemaLimits.depthMax, self.ancestors.insert(ObjectIdentifier(type)).inserted
        else { return nil }
        defer { self.ancestors.remove(ObjectIdentifier(type)) }
        switch type.wellKnown {
        case .any: return .object([])
        case .timestamp: return .text("2026-01-01T00:00:00Z")
        case .duration: return .text("0s")
        case .fieldMask, .value: return .text("")
        case .singleField: return self.field(type.fields[0])
        case nil: return self.object(type)
        }
    }

    private var hasRoom: Bool { self.size < Self.optionalSizeMax && self.ancestors.count <= Self.optionalDepthMax }

    private mutating func object(_ type: MessageType) -> ExactJSON? {
        let presets = type.logical?.presets ?? [:]
        var members: [ExactJSON.Member] = []
        var oneofs: Set<String> = []
        let fields = self.hasRoom ? type.fields : type.required
        for field in fields where self.hasRoom || field.label == .required {
            self.size += Self.memberSize + field.jsonName.utf8.count
            guard self.size <= SchemaLimits.textBytesMax else { return nil }
            if let oneof = field.oneof, oneofs.contains(oneof) { continue }
            // In proto2, two fields can have the same JSON name.
            let name = [field.jsonName, field.name].first { type.byName[ExactText($0)] === field }
            if let name, let value = presets[field.number] ?? self.field(field) {
                members.append(ExactJSON.Member(name, value))
                if let oneof = field.oneof { oneofs.insert(oneof) }
            } else if field.label == .required {
                return nil
            }
        }
        return .object(members)
    }

    private mutating func field(_ field: LinkedField) -> ExactJSON? {
        guard field.isRepeated else { return self.element(of: field) }
        guard let entry = self.pool.entry(of: field) else { return .array(self.element(of: field).map { [$0] } ?? []) }
        let key =
            switch entry.fields[0].kind.scalar {
            case .string: "key"
            case .bool: "false"
            default: "0"
            }
        return .object(self.element(of: entry.fields[1]).map { [ExactJSON.Member(key, $0)] } ?? [])
    }

    private mutating func element(of field: LinkedField) -> ExactJSON? {
        switch field.kind {
        case .scalar(.string), .scalar(.bytes): return .text("")
        case .scalar(.bool): return .boolean(false)
        case .scalar: return .number("0")
        case .enumeration:
            guard let type = self.pool.enumeration(named: field.typeName), let name = type.names[type.defaultNumber]
            else { return nil }
            self.size += name.utf8.count
            return .text(name)
        case .message, .group:
            guard let type = self.pool.message(named: field.typeName), let value = self.message(type) else {
                return nil
            }
            guard type.logical == .binaryDecimal, let scale = self.pool.annotations(of: field)?.scale else {
                return value
            }
            let declared = ExactJSON.Member(type.fields[2].jsonName, .number(String(scale)))
            return value.members.map { members in .object(members.map { $0.name == declared.name ? declared : $0 }) }
        }
    }
}

extension LogicalKind {
    /// The values of the fields for which zero means nothing, by field number.
    fileprivate var presets: [Int: ExactJSON] {
        switch self {
        case .binaryDecimal: [1: .text("AA==")]
        case .textDecimal: [1: .text("0")]
        case .money: [1: .text("EUR")]
        case .date, .dateTime: [1: .number("2026"), 2: .number("1"), 3: .number("1")]
        case .timeOfDay: [:]
        }
    }
}
