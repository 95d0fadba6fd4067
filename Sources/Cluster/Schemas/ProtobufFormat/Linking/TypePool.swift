import Core
import Wire

/// Finds the types of a file and of all its imports during one operation. The first file that has a name wins.
final class TypePool {
    private let files: [FileTypes]
    // The caches keep the cost of a value independent of the number of imports.
    private var messages: [String: MessageType] = [:]
    private var enums: [String: EnumType] = [:]
    private var extensions: [ExtensionKey: LinkedField?] = [:]
    private var extensionsByName: [String: LinkedField] = [:]
    private var annotationsByField: [ObjectIdentifier: FieldAnnotations?] = [:]
    /// A short text can name a type or an option with a long full name many times.
    private var expansionBytesLeft = 16 << 20
    /// The fields that `slots` has skipped so far.
    private(set) var unknownFieldCount = 0

    /// The values that a message has for one field.
    struct Slot {
        let field: LinkedField
        /// The elements of a repeated field, the parts of a message that are to be merged, or one scalar.
        var values: [ProtobufField.Value] = []
    }

    init(_ files: [FileTypes]) { self.files = files }

    /// Counts the bytes of names that linking has written out.
    func expand(by count: Int) throws(SchemaError) {
        guard count <= self.expansionBytesLeft else {
            throw SchemaError(.tooLarge, "the full names have more than 16 MiB in all")
        }
        self.expansionBytesLeft -= count
    }

    func message(named name: String) -> MessageType? {
        if let type = self.messages[name] { return type }
        let type = self.first { $0.messages[name] }
        self.messages[name] = type
        return type
    }

    /// The message that the URL of an `Any` ends with. The URL is never fetched.
    func message(at typeURL: String) -> MessageType? {
        let name = typeURL.utf8.reversed().prefix { $0 != UInt8(ascii: "/") }.reversed()
        guard name.count <= SymbolTable.fullNameBytesMax, name.allSatisfy({ $0 < 0x80 }) else { return nil }
        return self.message(named: String(decoding: name, as: UTF8.self))
    }

    /// The type of a field that is a message or a group.
    func message(of field: LinkedField) throws(SchemaError) -> MessageType {
        guard let type = self.message(named: field.typeName) else {
            throw SchemaError(.invalidSchema, "'\(field.typeName.excerpt)' is not a message")
        }
        return type
    }

    /// Nil unless the field is a map.
    func entry(of field: LinkedField) -> MessageType? {
        guard field.isRepeated, field.kind == .message, let type = self.message(named: field.typeName) else {
            return nil
        }
        return type.isMapEntry ? type : nil
    }

    func enumeration(named name: String) -> EnumType? {
        if let type = self.enums[name] { return type }
        let type = self.first { $0.enums[name] }
        self.enums[name] = type
        return type
    }

    func `extension`(named name: String, of type: MessageType) -> LinkedField? {
        let field = self.extensionsByName[name] ?? self.first { $0.extensionsByName[name] }
        self.extensionsByName[name] = field
        return field.flatMap { self.field($0.number, of: type) === $0 ? $0 : nil }
    }

    /// A field or an extension.
    func field(_ number: Int, of type: MessageType) -> LinkedField? {
        if let field = type.byNumber[number] { return field }
        guard type.extensionRanges.contains(number) else { return nil }
        let key = ExtensionKey(extendee: type.name, number: number)
        if let field = self.extensions[key] { return field }
        let field = self.first { $0.extensions[key] }
        self.extensions[key] = .some(field)
        return field
    }

    /// A field by its declared name or its JSON name, or an extension by its full name in brackets.
    func field(named name: String, of type: MessageType) -> LinkedField? {
        if let field = type.byName[ExactText(name)] { return field }
        guard name.isASCII, name.hasPrefix("["), name.hasSuffix("]") else { return nil }
        return self.extension(named: String(name.dropFirst().dropLast()), of: type)
    }

    func annotations(of field: LinkedField) -> FieldAnnotations? {
        let key = ObjectIdentifier(field)
        if let cached = self.annotationsByField[key] { return cached }
        let found = self.first { $0.annotations[key] }
        self.annotationsByField[key] = .some(found)
        return found
    }

    /// The value that a program reads from an unset field.
    func defaultValue(of field: LinkedField) -> ProtobufField.Value {
        guard !field.isProto3 else { return field.zero }
        if let declared = self.annotations(of: field)?.defaultValue { return declared }
        guard field.kind == .enumeration, let type = self.enumeration(named: field.typeName) else { return field.zero }
        return .varint(UInt64(truncatingIfNeeded: type.defaultNumber))
    }

    /// The type of a field as text declares it, with full names and without the label.
    func typeText(of field: LinkedField) -> String {
        if let entry = self.entry(of: field) {
            return "map<\(entry.fields.map { self.typeText(of: $0) }.joined(separator: ", "))>"
        }
        if case .scalar(let type) = field.kind { return type.keyword }
        return (field.kind == .group ? "group " : "") + field.typeName
    }

    private func first<Found>(_ find: (FileTypes) -> Found?) -> Found? {
        for file in self.files {
            if let found = find(file) { return found }
        }
        return nil
    }

    /// Reads one level of a message, and returns the fields that are present in the order of their numbers.
    ///
    /// - Parameter parts: the occurrences of the message, which are merged.
    func slots(of parts: [ProtobufField.Value], as type: MessageType, _ budget: inout Budget) throws(SchemaError)
        -> [Slot]
    {
        var slots: [Int: Slot] = [:]
        var chosen: [String: Int] = [:]
        for part in parts {
            var reader = ProtobufReader(part.content)
            while let next = try Self.next(&reader) {
                try budget.spend()
                // A value of another wire type counts as an unknown field.
                guard let field = self.field(next.number, of: type), field.accepts(next.value) else {
                    self.unknownFieldCount += 1
                    continue
                }
                if let oneof = field.oneof, let old = chosen.updateValue(field.number, forKey: oneof),
                    old != field.number
                {
                    slots[old] = nil
                }
                try slots[field.number, default: Slot(field: field)].add(next.value, &budget)
            }
        }
        return slots.values.filter { !$0.values.isEmpty }.sorted { $0.field.number < $1.field.number }
    }

    private static func next(_ reader: inout ProtobufReader) throws(SchemaError) -> ProtobufField? {
        do {
            return try reader.next()
        } catch {
            guard error.code != .tooDeep else {
                throw SchemaError(.tooLarge, "groups are nested too deeply at byte \(error.position)")
            }
            throw SchemaError(.invalidData, error.description)
        }
    }
}

extension TypePool.Slot {
    fileprivate mutating func add(_ value: ProtobufField.Value, _ budget: inout Budget) throws(SchemaError) {
        if let scalar = self.field.kind.scalar, !self.field.isRepeated {
            self.values = self.field.hasPresence || !scalar.isZero(value) ? [value] : []
        } else if let scalar = self.field.kind.scalar, self.field.kind.isNumeric, case .bytes(let packed) = value {
            try scalar.unpack(packed, into: &self.values, &budget)
        } else {
            self.values.append(value)
        }
    }
}

extension [TypePool.Slot] {
    /// The slot has no values if the field is absent.
    func slot(of field: LinkedField) -> TypePool.Slot {
        self.first { $0.field === field } ?? TypePool.Slot(field: field)
    }

    /// The value of a singular scalar, or zero if the field is absent.
    func value(of field: LinkedField) -> ProtobufField.Value { self.slot(of: field).values.last ?? field.zero }
}

extension LinkedField {
    /// The value of a field that is absent.
    var zero: ProtobufField.Value { self.kind.scalar?.zero ?? (self.kind == .group ? .group(.empty) : .bytes(.empty)) }

    /// The value of a message or a group with this content.
    func nested(_ bytes: [UInt8]) -> ProtobufField.Value {
        self.kind == .group ? .group(ByteSlice(bytes)) : .bytes(ByteSlice(bytes))
    }

    func accepts(_ value: ProtobufField.Value) -> Bool {
        value.hasWireType(of: self.zero)
            || self.isRepeated && self.kind.isNumeric && value.hasWireType(of: .bytes(.empty))
    }
}

extension ScalarType {
    /// Reads the elements of a packed field of this numeric type.
    func unpack(_ packed: ByteSlice, into values: inout [ProtobufField.Value], _ budget: inout Budget)
        throws(SchemaError)
    {
        var reader = ByteReader(packed)
        let zero = self.zero
        while reader.remaining > 0 {
            try budget.spend()
            do throws(DecodeError) {
                switch zero {
                case .fixed32: values.append(.fixed32(try reader.readUInt32().byteSwapped))
                case .fixed64: values.append(.fixed64(try reader.readInteger(UInt64.self).byteSwapped))
                case .varint, .bytes, .group: values.append(.varint(try reader.readUnsignedVarlong()))
                }
            } catch {
                throw SchemaError(.invalidData, "a packed field has an incomplete or invalid element")
            }
        }
    }
}
