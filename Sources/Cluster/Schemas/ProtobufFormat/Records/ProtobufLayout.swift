package import Core
package import Wire

/// The types that one message uses, and the rules of their fields, for reading records into columns.
package final class ProtobufLayout {
    /// The first is the message. The members of a message are in the order of their numbers.
    package private(set) var types: [ValueType] = []
    /// By the `source` of a member.
    package private(set) var rules: [Rule] = []
    private let pool: TypePool
    private let reader: MessageReader
    private var indexes: [ObjectIdentifier: Int] = [:]
    /// The messages whose members are not listed yet. A chain of messages can be too long for a recursion.
    private var unlisted: [(index: Int, message: MessageType)] = []

    /// How the values of one field are read.
    package final class Rule {
        /// The value of an unset field. It is valid as long as the layout.
        package let defaultValue: ProtobufFieldView
        fileprivate let field: LinkedField
        private let symbols: [Int: String]

        fileprivate init(_ field: LinkedField, pool: TypePool) {
            let enumeration = field.kind == .enumeration ? pool.enumeration(named: field.typeName) : nil
            self.defaultValue = pool.defaultValue(of: field)
            self.field = field
            self.symbols = enumeration?.names ?? [:]
        }

        package var oneof: String? { self.field.oneof }

        /// Whether an unset field is null, and not zero or empty.
        package var isNullable: Bool { self.field.hasPresence && !self.field.isRepeated }

        /// Adds an occurrence of the field, unpacked. Returns false for another wire type, which counts as an unknown field.
        package func add(_ value: ProtobufFieldView, to values: inout [ProtobufFieldView], _ budget: inout Budget)
            throws(SchemaError) -> Bool
        {
            try self.field.encoding.add(value, to: &values, &budget)
        }

        /// The integer or the boolean that a value stands for, or the bits of a floating-point number.
        package func integer(of value: ProtobufFieldView) -> Int128 {
            self.field.kind.scalar?.integer(of: value) ?? 0
        }

        /// The name of a value of an enum, or the digits of an unknown value.
        package func symbol(of value: ProtobufFieldView) -> String {
            let number = Int(ScalarType.int32.integer(of: value))
            return self.symbols[number] ?? String(number)
        }
    }

    init(of root: MessageType, pool: TypePool) throws(SchemaError) {
        self.pool = pool
        self.reader = MessageReader(pool)
        _ = self.index(of: root, as: .record)
        while let next = self.unlisted.popLast() {
            for field in next.message.fields {
                let member = try self.member(field)
                self.types[next.index].members.append(member)
            }
        }
    }

    /// Writes the occurrences of a member as readable JSON. Returns false if that leaves out unknown fields.
    package func write(
        _ occurrences: ArraySlice<ProtobufFieldView>, of member: ValueType.Member, into writer: inout JSONWriter
    ) throws(SchemaError) -> Bool {
        let unknownCount = self.reader.unknownFieldCount
        let values = self.reader.begin(with: occurrences)
        // A translator has many layouts, which must not keep the memory of a large value.
        defer { _ = self.reader.begin(with: EmptyCollection()) }
        var decoder = MessageDecoder(self.reader, style: .readable, outputStart: writer.bytes.count)
        let field = self.rules[member.source].field
        let kind = self.types[member.type].kind
        if kind == .list || kind == .map {
            try decoder.field(values, of: field, &writer)
        } else {
            try decoder.element(values, of: field, &writer)
        }
        return self.reader.unknownFieldCount == unknownCount
    }

    private func member(_ field: LinkedField) throws(SchemaError) -> ValueType.Member {
        var type = try self.elementType(of: field)
        if field.isRepeated, self.types[type].kind != .map {
            var element = ValueType.Member("element", type: type)
            element.source = self.rules.count
            type = self.add(ValueType(.list, members: [element]))
        }
        var member = ValueType.Member(field.name, type: type)
        member.number = field.number
        member.source = self.rules.count
        self.rules.append(Rule(field, pool: self.pool))
        return member
    }

    private func elementType(of field: LinkedField) throws(SchemaError) -> Int {
        if case .scalar(let scalar) = field.kind { return self.add(ValueType(scalar.valueKind)) }
        if field.kind == .enumeration { return self.add(ValueType(.enumeration)) }
        if let entry = self.pool.entry(of: field) { return self.index(of: entry, as: .map) }
        let message = try self.pool.message(of: field)
        if message.logical == .binaryDecimal, let scale = self.pool.annotations(of: field)?.scale {
            return self.add(ValueType(ValueType.Kind(precision: nil, scale: Int(scale)) ?? .text))
        }
        if message.logical == .binaryDecimal || message.logical == .textDecimal { return self.add(ValueType(.text)) }
        guard let wellKnown = message.wellKnown else { return self.index(of: message, as: .record) }
        switch wellKnown {
        case .timestamp: return self.index(of: message, as: .instant(.microseconds))
        case .singleField where !message.fields[0].isRepeated: return self.index(of: message, as: .optional)
        case .duration, .fieldMask: return self.add(ValueType(.text))
        case .singleField, .any, .value: return self.add(ValueType(.json))
        }
    }

    private func index(of message: MessageType, as kind: ValueType.Kind) -> Int {
        if let index = self.indexes[ObjectIdentifier(message)] {
            return self.types[index].kind == kind ? index : self.add(ValueType(.json))
        }
        let index = self.add(ValueType(kind))
        // Connect's converter declares Debezium's type within the message that uses it.
        if index > 0, message.name.hasSuffix(".VariableScaleDecimal"), message.fields.shape == "int32 bytes" {
            self.types[index].refinedKind = .plainNumeric
        }
        self.indexes[ObjectIdentifier(message)] = index
        self.unlisted.append((index, message))
        return index
    }

    private func add(_ type: ValueType) -> Int {
        self.types.append(type)
        return self.types.count - 1
    }
}

extension ScalarType {
    fileprivate var valueKind: ValueType.Kind {
        switch self {
        case .bool: .boolean
        case .int32, .sint32, .sfixed32: .int
        case .uint32, .fixed32, .int64, .sint64, .sfixed64: .long
        case .uint64, .fixed64: .unsignedLong
        case .float: .float
        case .double: .double
        case .string: .string
        case .bytes: .bytes
        }
    }
}
