import Configuration
package import Core
import Wire

/// A Protobuf file in the syntax proto2 or proto3, with all that it imports.
package struct ProtobufSchema: ParsedSchema {
    private let linked: LinkedFile
    /// The names of its references, direct or not.
    private let references: Set<ExactText>

    /// - Parameter text: `.proto` text, or a FileDescriptorProto in Base64.
    package init(_ text: String, imports: [SchemaImport<ProtobufSchema>], isNew: Bool) throws(SchemaError) {
        // Printing can make a text longer, so a stored one may exceed the limit.
        if isNew { try SchemaLimits.check(text: text) }
        self.references = imports.reduce(into: Set(imports.map { ExactText($0.name) })) { names, entry in
            names.formUnion(entry.schema.references)
        }
        try SchemaLimits.check(referenceCount: self.references.count)
        let files = Dictionary(imports.map { (ExactText($0.name), $0.schema.linked) }) { first, _ in first }
        self.linked = try Linker.link(try Self.read(text), isNew: isNew) { path in
            files[ExactText(path)] ?? BuiltInImports.file(at: path)
        }
    }

    /// Every statement has a semicolon or a brace, so only a comment can be both text and Base64.
    private static func read(_ text: String) throws(SchemaError) -> ProtoFile {
        let bytes = FileText.withoutMarks(text.utf8)
        var letters = bytes.filter { !$0.isLineEnd }.drop(while: \.isSpace)
        while letters.last?.isSpace == true { letters.removeLast() }
        guard letters.first != UInt8(ascii: "/"), let descriptor = Base64.decode(letters) else {
            return try Parser.file(bytes)
        }
        return try DescriptorReader.file(descriptor)
    }

    package func text(normalized: Bool) -> String { Printer.text(of: self.linked.file, normalized: normalized) }

    /// The FileDescriptorProto in Base64, for `format=serialized`. Its file name is `default`.
    package var serialized: String {
        String(decoding: Base64.encode(DescriptorWriter.bytes(of: self.linked.file)), as: UTF8.self)
    }

    package func conflicts(reading writer: ProtobufSchema, _ budget: inout Budget) throws(SchemaError) -> [String] {
        try Compatibility(reader: self.linked, writer: writer.linked, &budget).reasons
    }

    package func warnings(after older: ProtobufSchema) -> [String] {
        var budget = Budget.steps
        do {
            return try Compatibility(reader: self.linked, writer: older.linked, &budget).warnings
        } catch {
            return [error.message]
        }
    }

    /// The indexes of a message of this file, by its full name or by its name within the package.
    package func path(ofMessage name: String) -> MessagePath? {
        guard name.isASCII else { return nil }
        let package = self.linked.file.package
        let parts = name.nameParts
        let prefix = (parts.first == "" ? [""] : []) + (package.isEmpty ? [] : package.nameParts)
        if parts.starts(with: prefix), let path = self.path(of: parts.dropFirst(prefix.count)) { return path }
        return self.path(of: parts[...])
    }

    private func path(of names: ArraySlice<String>) -> MessagePath? {
        var messages = self.linked.file.members.messages
        var indexes: [Int] = []
        for name in names {
            guard let index = messages.firstIndex(where: { $0.name == name && !$0.isImplicit }) else { return nil }
            indexes.append(index)
            messages = messages[index].members.messages
        }
        return indexes.isEmpty ? nil : MessagePath(indexes)
    }

    package func recordName(of message: MessagePath) -> String? { self.message(at: message)?.name }

    /// The reason for a refusal if the indexes mean another message to a writer that counts the entries of `map<>` fields.
    ///
    /// Confluent's Java deserializer counts the messages that the stored text declares, and so does Apus. Its Python serializer
    /// counts the entries too. Normalizing loses the places of the entries, so any of them may precede a message.
    package func ambiguity(of message: MessagePath) -> String? {
        // Map entries are nested in messages, so they cannot shift the first index.
        guard message.indexes.count > 1 else { return nil }
        let messages = self.linked.file.members.messages
        guard let earlier = Self.shiftedName(at: message.indexes[...], in: messages, isShifted: false) else {
            return nil
        }
        return "a serializer that counts map entries, such as Python's, may mean an earlier nested message, "
            + "such as \(earlier.excerpt); let it register the schema without normalizing"
    }

    /// A message to which the indexes lead only if entries precede it or one of its parents. Visits no message twice.
    private static func shiftedName(at indexes: ArraySlice<Int>, in messages: [Message], isShifted: Bool) -> String? {
        guard let index = indexes.first, messages.indices.contains(index) else { return nil }
        let declaredCount: Int = messages.partitioningIndex(where: \.isImplicit)
        let entryCount: Int = messages.count - declaredCount
        let places: Range<Int> = max(0, index - entryCount)..<min(index + 1, declaredCount)
        for place in places.reversed() {
            let differs: Bool = isShifted || place != index
            if differs, indexes.count == 1 { return messages[place].name }
            let nested = messages[place].members.messages
            if let name = Self.shiftedName(at: indexes.dropFirst(), in: nested, isShifted: differs) { return name }
        }
        return nil
    }

    package func decode(
        _ payload: ByteSlice, as message: MessagePath, style: RecordStyle, into writer: inout JSONWriter
    )
        throws(SchemaError)
    {
        try self.decode(payload, as: message, style: style, reusing: nil, into: &writer)
    }

    func decode(
        _ payload: ByteSlice, as message: MessagePath, style: RecordStyle, reusing spares: SpareReaders?,
        into writer: inout JSONWriter
    ) throws(SchemaError) {
        let reader = spares?.take() ?? MessageReader(self.makeRecordPool())
        defer { withExtendedLifetime(payload) { spares?.keep(reader) } }
        var decoder = MessageDecoder(reader, style: style, outputStart: writer.bytes.count)
        try decoder.decode(reader.begin(with: payload), as: try self.type(at: message), into: &writer)
    }

    /// Whether a payload fulfils a condition. A path may have declared names and JSON names. An unset field of proto3 has
    /// its default value, unless the field is optional.
    ///
    /// - Throws: the errors of `decode`. A payload that does not decode never fulfils a condition.
    package func holds(
        _ condition: FieldCondition, in payload: ByteSlice, as message: MessagePath, reusing spares: SpareReaders? = nil
    ) throws(SchemaError) -> Bool {
        let type = try self.type(at: message)
        let reader = spares?.take() ?? MessageReader(self.makeRecordPool())
        defer { withExtendedLifetime(payload) { spares?.keep(reader) } }
        let isMatch = try condition.holdsAfterAllTests { test throws(SchemaError) in
            var search = RecordSearch(for: test, reader: reader)
            return try search.holds(in: reader.begin(with: payload), as: type)
        }
        guard isMatch else { return false }
        // The searches have read only the fields on their paths.
        var decoder = MessageDecoder(reader, style: .standard)
        var writer = JSONWriter()
        try decoder.decode(reader.begin(with: payload), as: type, into: &writer)
        return true
    }

    package func encode(_ value: ExactJSON, as message: MessagePath) throws(SchemaError) -> [UInt8] {
        var encoder = RecordEncoder(pool: self.makeRecordPool())
        return try encoder.message(value, as: try self.type(at: message))
    }

    package func fields(of message: MessagePath) -> [SchemaField] {
        self.message(at: message).map { FieldTable(of: $0, pool: self.makeRecordPool()).listing.fields } ?? []
    }

    /// Whether any message of this file has the path, because each record chooses its message.
    package func hasField(at path: [String]) -> Bool {
        let pool = self.makeRecordPool()
        return self.linked.types.messages.values.contains { !$0.isMapEntry && pool.jsonPath(path, in: $0) != nil }
    }

    package func readablePath(_ path: [String], in message: MessagePath) -> [String] {
        self.message(at: message).flatMap { self.makeRecordPool().jsonPath(path, in: $0) } ?? path
    }

    /// An empty object if the message does not exist, or if its required fields are endless or exceed the limits.
    package func example(of message: MessagePath) -> ExactJSON {
        var example = ExampleRecord(pool: self.makeRecordPool())
        return self.message(at: message).flatMap { example.message($0) } ?? .object([])
    }

    /// The types of a message.
    ///
    /// - Throws: `invalidData` if the schema has no such message.
    package func layout(of message: MessagePath) throws(SchemaError) -> ProtobufLayout {
        try ProtobufLayout(of: self.type(at: message), pool: self.makeRecordPool())
    }

    private func message(at path: MessagePath) -> MessageType? {
        guard let first = path.indexes.first, self.linked.topLevel.indices.contains(first) else { return nil }
        guard path.indexes.count > 1 else { return self.linked.topLevel[first] }
        var messages = self.linked.file.members.messages
        var name = self.linked.file.package
        for index in path.indexes {
            guard messages.indices.contains(index), !messages[index].isImplicit else { return nil }
            name = name.qualifying(messages[index].name)
            messages = messages[index].members.messages
        }
        return self.linked.types.messages[name]
    }

    private func makeRecordPool() -> TypePool { self.linked.makePool(adding: BuiltInImports.wellKnownTypes) }

    private func type(at path: MessagePath) throws(SchemaError) -> MessageType {
        guard let type = self.message(at: path) else {
            throw SchemaError(
                .invalidData, "the schema has no message at the indexes \(path.indexes.description.excerpt)")
        }
        return type
    }
}
