/// The schema in a footer: the nodes of the tree, depth first.
///
/// Source: `SchemaElement` in parquet.thrift, whose fields are 1 type, 2 type_length, 3 repetition_type, 4 name,
/// 5 num_children, 6 converted_type, 7 scale, 8 precision, 9 field_id and 10 logicalType.
enum FileSchema {
    private static let simpleTypes: [ColumnType] = [
        .string, .long, .int, .binary, .double, .timestamptz, .boolean, .float, .date, .time, .timestamp,
    ]

    /// - Parameter isUpgraded: whether local times have a converted type, as LogicalTypes.md requires. Release 0.4.0
    ///   neither writes nor reads it.
    static func elements(of fields: [ColumnField], isUpgraded: Bool) -> [Thrift] {
        var elements: [Thrift] = [.fields([4: .text("table"), 5: .i32(fields.count)])]
        for field in fields { Self.append(field, isUpgraded: isUpgraded, to: &elements) }
        return elements
    }

    /// The inverse of `elements(of:isUpgraded:)`. Throws `damaged` for all other schemas.
    static func fields(of elements: [Thrift]) throws(ParquetError) -> [ColumnField] {
        var rest = elements[...]
        guard let root = rest.popFirst(), let fields = Self.children(of: root, from: &rest, depth: 1),
            [true, false].contains(where: { Self.elements(of: fields, isUpgraded: $0) == elements })
        else { throw ParquetError.damage(in: "its schema") }
        do throws(ParquetError) {
            try ColumnField.validate(fields)
        } catch {
            throw ParquetError.damage(in: "its schema")
        }
        return fields
    }

    /// The name of the repeated node between a list or a map and its fields.
    static func repeatedName(of type: ColumnType) -> Thrift? {
        switch type {
        case .list: return Thrift.text("list")
        case .map: return Thrift.text("key_value")
        default: return nil
        }
    }

    private static func append(_ field: ColumnField, isUpgraded: Bool, to elements: inout [Thrift]) {
        elements.append(Self.element(of: field, isUpgraded: isUpgraded))
        if let name = Self.repeatedName(of: field.type) {
            elements.append(.fields([3: .i32(2), 4: name, 5: .i32(field.type.children.count)]))
        }
        for child in field.type.children { Self.append(child, isUpgraded: isUpgraded, to: &elements) }
    }

    private static func element(of field: ColumnField, isUpgraded: Bool) -> Thrift {
        var fields = Self.annotations(of: field.type)
        if !isUpgraded, field.type == .time || field.type == .timestamp { fields[6] = nil }
        let layout = field.type.layout
        if layout.physical != .group { fields[1] = Thrift.i32(layout.physical.rawValue) }
        if layout.physical == .fixed { fields[2] = Thrift.i32(layout.width) }
        fields[3] = Thrift.i32(field.isRequired ? 0 : 1)
        fields[4] = Thrift.text(field.name)
        fields[9] = Thrift.i32(Int(field.id))
        return .fields(fields)
    }

    private static func annotations(of type: ColumnType) -> [Int: Thrift] {
        // Whether the time is in UTC, and its unit.
        func microseconds(isUTC: Bool) -> [Int: Thrift] { [1: .bool(isUTC), 2: .choice(2)] }
        switch type {
        case .boolean, .int, .long, .float, .double, .binary, .fixed: return [:]
        case .string: return [6: .i32(0), 10: .choice(1)]
        case .date: return [6: .i32(6), 10: .choice(6)]
        case .time: return [6: .i32(8), 10: .choice(7, microseconds(isUTC: false))]
        case .timestamp: return [6: .i32(10), 10: .choice(8, microseconds(isUTC: false))]
        case .timestamptz: return [6: .i32(10), 10: .choice(8, microseconds(isUTC: true))]
        case .decimal(let precision, let scale):
            let logical = Thrift.choice(5, [1: .i32(scale), 2: .i32(precision)])
            return [6: .i32(5), 7: .i32(scale), 8: .i32(precision), 10: logical]
        case .structure(let fields): return [5: .i32(fields.count)]
        case .list: return [5: .i32(1), 6: .i32(3), 10: .choice(3)]
        case .map: return [5: .i32(1), 6: .i32(1), 10: .choice(2)]
        }
    }

    private static func children(of group: Thrift, from rest: inout ArraySlice<Thrift>, depth: Int) -> [ColumnField]? {
        guard depth <= ColumnField.depthMax, let count = group[5]?.integer, count > 0 else { return nil }
        var fields: [ColumnField] = []
        for _ in 0..<count {
            guard let field = Self.nextField(from: &rest, depth: depth) else { return nil }
            fields.append(field)
        }
        return fields
    }

    /// Finds the type for which the writer gives the next element.
    private static func nextField(from rest: inout ArraySlice<Thrift>, depth: Int) -> ColumnField? {
        guard let element = rest.popFirst(), case .binary(let name)? = element[4], case .i32(let id)? = element[9]
        else { return nil }
        var candidates = Self.simpleTypes
        if element[5] != nil {
            let inner: Thrift? = element[6] == nil ? element : rest.popFirst()
            guard let group = inner, let fields = Self.children(of: group, from: &rest, depth: depth + 1) else {
                return nil
            }
            candidates = [.structure(fields), .list(fields[0]), .map(key: fields[0], value: fields[fields.count - 1])]
            if fields.count != 2 { candidates.removeLast() }
        } else if let scale = element[7]?.integer, let precision = element[8]?.integer {
            candidates = [.decimal(precision: precision, scale: scale)]
        } else if let size = element[2]?.integer {
            candidates = [.fixed(size)]
        }
        for candidate in candidates where candidate.isValid {
            let field = ColumnField(
                id: Int32(id), name: String(decoding: name, as: UTF8.self), type: candidate,
                isRequired: element[3]?.integer == 0)
            if Self.element(of: field, isUpgraded: element[6] != nil) == element { return field }
        }
        return nil
    }
}
