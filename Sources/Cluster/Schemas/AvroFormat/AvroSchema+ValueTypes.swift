package import Core

extension AvroSchema {
    /// The types of its values, and the index of the type of a whole record.
    package var valueTypes: (types: [ValueType], root: Int) {
        // The last type is that of the keys of maps.
        (self.table.types.map { self.valueType(of: $0) } + [ValueType(.string)], self.root)
    }

    /// Whether a payload is bytes without a length.
    package var isBareBytes: Bool { self.table.types[self.root].kind == .bytes }

    /// Reads one value of one of the `valueTypes`, and writes it as readable JSON.
    package func write(_ type: Int, from reader: inout PayloadReader, into writer: inout JSONWriter)
        throws(PayloadFault)
    {
        var decoder = AvroDecoder(
            types: self.table.types, payload: reader.bytes, style: .readable, outputStart: writer.bytes.count)
        try decoder.decode(type, from: &reader, into: &writer)
    }

    private func valueType(of type: AvroType) -> ValueType {
        var result = ValueType(self.kind(of: type))
        result.size = type.kind == .fixed ? type.size : nil
        result.symbols = type.symbols
        if type.logical == .variableScaleDecimal { result.refinedKind = .plainNumeric }
        if type.kind == .string, type.logicalName == LogicalType.zonedTimestampName {
            result.refinedKind = .instant(.microseconds)
        }
        for field in type.fields {
            var member = ValueType.Member(field.name, type: field.type)
            member.aliases = field.aliases.map(\.text)
            result.members.append(member)
        }
        if type.kind == .map { result.members = [ValueType.Member("key", type: self.table.types.count)] }
        for child in type.children {
            let name = type.kind == .map ? "value" : "element"
            result.members.append(type.kind == .union ? self.branch(child) : ValueType.Member(name, type: child))
        }
        return result
    }

    /// Avro resolves named branches without their namespaces.
    private func branch(_ index: Int) -> ValueType.Member {
        let type = self.table.types[index]
        var member = ValueType.Member(type.name?.simple.text ?? type.label, type: index)
        member.identity = type.label
        member.aliases = [member.name] + type.aliases.prefix(8).map { $0.simple.text }
        return member
    }

    private func kind(of type: AvroType) -> ValueType.Kind {
        if let logical = type.logical { return logical.valueKind(precision: type.precision.map { Int($0) }) ?? .text }
        switch type.kind {
        case .null: return .null
        case .boolean: return .boolean
        case .int: return .int
        case .long: return .long
        case .float: return .float
        case .double: return .double
        case .bytes, .fixed: return .bytes
        case .string: return .string
        case .enum: return .enumeration
        case .record: return .record
        case .array: return .list
        case .map: return .map
        case .union:
            let count = type.children.count(where: { self.table.types[$0].kind != .null })
            guard count > 0 else { return .json }
            return count == 1 ? .optional : .union
        }
    }
}
