import Core
import Wire

/// Finds the types of a file and of all its imports, for one thread at a time. The first file that has a name wins.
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

    init(_ files: [FileTypes]) { self.files = files }

    /// The number of entries in the caches.
    var cachedCount: Int {
        self.messages.count + self.enums.count + self.extensions.count + self.extensionsByName.count
            + self.annotationsByField.count
    }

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
        if let field = type[number: number] { return field }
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

    /// The value that a program reads from an unset field. It is valid as long as the pool.
    func defaultValue(of field: LinkedField) -> ProtobufFieldView {
        var value = ProtobufFieldView()
        guard !field.isProto3 else { return value }
        if let declared = self.annotations(of: field)?.defaultValue { return declared.view }
        guard field.kind == .enumeration, let type = self.enumeration(named: field.typeName) else { return value }
        value.bits = UInt64(truncatingIfNeeded: type.defaultNumber)
        return value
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
}

extension LinkedField {
    /// The value of a message or a group with this content.
    func nested(_ bytes: [UInt8]) -> ProtobufField.Value {
        self.kind == .group ? .group(ByteSlice(bytes)) : .bytes(ByteSlice(bytes))
    }
}
