package import Core

/// One version of a table's columns.
///
/// Source: Iceberg table spec, appendix C.
package struct TableSchema: Hashable, Sendable {
    package var id: Int32
    package var fields: [ColumnField]

    package init(id: Int32, fields: [ColumnField]) {
        self.id = id
        self.fields = fields
    }

    package init(json: JSONValue) throws(IcebergError) {
        guard case .structure(let fields) = try Self.type(from: json) else { throw IcebergError(invalid: "schemas") }
        self.init(id: try json.id(at: "schema-id"), fields: fields)
    }

    /// Parse its text with `JSONValue(deep:)`.
    package var json: JSONValue {
        .object(["type": .string("struct"), "schema-id": .id(self.id), "fields": Self.json(ofFields: self.fields)])
    }

    /// The types of the fields of all levels, by id.
    var types: [Int32: ColumnType] {
        var types: [Int32: ColumnType] = [:]
        var pending = self.fields
        while let field = pending.popLast() {
            types[field.id] = field.type
            pending += field.type.children
        }
        return types
    }

    /// Iceberg's name of a type, without the fields of a nested one.
    package static func name(of type: ColumnType) -> String {
        let json = Self.json(of: type)
        return json.string ?? json["type"]?.string ?? ""
    }

    static func json(of type: ColumnType) -> JSONValue {
        switch type {
        case .boolean: .string("boolean")
        case .int: .string("int")
        case .long: .string("long")
        case .float: .string("float")
        case .double: .string("double")
        case .date: .string("date")
        case .time: .string("time")
        case .timestamp: .string("timestamp")
        case .timestamptz: .string("timestamptz")
        case .string: .string("string")
        case .binary: .string("binary")
        case .decimal(let precision, let scale): .string("decimal(\(precision), \(scale))")
        case .fixed(let size): .string("fixed[\(size)]")
        case .structure(let fields): .object(["type": .string("struct"), "fields": Self.json(ofFields: fields)])
        case .list(let element):
            .object([
                "type": .string("list"), "element-id": .id(element.id), "element": Self.json(of: element.type),
                "element-required": .boolean(element.isRequired),
            ])
        case .map(let key, let value):
            .object([
                "type": .string("map"), "key-id": .id(key.id), "key": Self.json(of: key.type),
                "value-id": .id(value.id), "value": Self.json(of: value.type),
                "value-required": .boolean(value.isRequired),
            ])
        }
    }

    private static func json(ofFields fields: [ColumnField]) -> JSONValue {
        .array(
            fields.map { field -> JSONValue in
                .object([
                    "id": .id(field.id), "name": .string(field.name), "required": .boolean(field.isRequired),
                    "type": Self.json(of: field.type),
                ])
            })
    }

    static func primitive(named name: String) -> ColumnType? {
        var types: [ColumnType] = [
            .string, .long, .int, .boolean, .float, .double, .date, .time, .timestamp, .timestamptz, .binary,
        ]
        let numbers: [Int] = name.split { !$0.isNumber }.compactMap { Int($0) }
        if numbers.count == 1, (1...65_536).contains(numbers[0]) { types = [.fixed(numbers[0])] }
        if numbers.count == 2, (1...38).contains(numbers[0]), numbers[1] <= numbers[0] {
            types = [.decimal(precision: numbers[0], scale: numbers[1])]
        }
        return types.first { Self.json(of: $0).string == name }
    }

    private static func type(from json: JSONValue) throws(IcebergError) -> ColumnType {
        if let name = json.string, let type = Self.primitive(named: name) { return type }
        switch try json.text(at: "type") {
        case "struct":
            var fields: [ColumnField] = []
            for field in try json.elements(at: "fields") {
                fields.append(
                    try ColumnField(
                        id: field.id(at: "id"), name: field.text(at: "name"),
                        type: Self.type(from: field["type"] ?? .null), isRequired: field["required"] == .boolean(true)))
            }
            return .structure(fields)
        case "list": return .list(try Self.child("element", of: json))
        case "map": return try .map(key: Self.child("key", of: json), value: Self.child("value", of: json))
        default: throw IcebergError(invalid: "type")
        }
    }

    private static func child(_ name: String, of json: JSONValue) throws(IcebergError) -> ColumnField {
        let isRequired = name == "key" || json["\(name)-required"] == .boolean(true)
        return try ColumnField(
            id: json.id(at: "\(name)-id"), name: name, type: Self.type(from: json[name] ?? .null),
            isRequired: isRequired)
    }
}
