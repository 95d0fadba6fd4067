package import Core
import Wire

/// An Avro schema with the named types of all its imports.
///
/// Source: Avro 1.12 specification.
package struct AvroSchema: ParsedSchema {
    let table: TypeTable
    let root: Int
    /// The types before this index come from imports.
    private let importedCount: Int

    /// Parses a schema. The imports supply all their named types, whatever the names of the references are.
    ///
    /// - Throws: `invalidSchema` or `tooLarge`. The syntax of names and the defaults are checked only if `isNew`.
    package init(_ text: String, imports: [SchemaImport<AvroSchema>], isNew: Bool) throws(SchemaError) {
        try SchemaLimits.check(text: text)
        try SchemaLimits.check(referenceCount: imports.count)
        var imported = imports.first?.schema.table ?? TypeTable()
        for other in imports.dropFirst() { try imported.merge(other.schema.table) }
        self.importedCount = imported.types.count

        var parser = AvroParser(text, table: imported, checksNames: isNew)
        self.root = try parser.parse()
        self.table = parser.table
        guard isNew else { return }

        try parser.checkDefaults()
        // Printing can make a text longer, and the registry must be able to parse what it stores.
        try SchemaLimits.check(text: self.text(normalized: false))
        try SchemaLimits.check(text: self.text(normalized: true))
    }

    /// The schema as Avro's Java library prints it, with imported types by name only. The normalized text has full
    /// names, and sorted properties and aliases.
    package func text(normalized: Bool) -> String {
        AvroPrinter.text(of: self.root, in: self.table, normalized: normalized, defining: self.importedCount...)
    }

    /// The text that is not normalized, with each imported type written out at its first use.
    package var inlinedText: String {
        AvroPrinter.text(of: self.root, in: self.table, normalized: false, defining: 0...)
    }

    /// Why this schema cannot read all data of `writer`. A pair of types is reported once, with its first path.
    ///
    /// - Throws: `tooLarge` if the budget is used up, or if the types lead too deep.
    package func conflicts(reading writer: AvroSchema, _ budget: inout Budget) throws(SchemaError) -> [String] {
        var check = CompatibilityCheck(reader: self.table.types, writer: writer.table.types, budget: budget)
        defer { budget = check.budget }
        return try check.conflicts(of: CompatibilityCheck.Pair(reader: self.root, writer: writer.root))
    }

    /// The compatible changes of logical types: one is dropped, or a timestamp gains or loses its zone.
    package func warnings(after older: AvroSchema) -> [String] {
        var check = CompatibilityCheck(reader: self.table.types, writer: older.table.types, budget: .steps)
        return check.warnings(of: CompatibilityCheck.Pair(reader: self.root, writer: older.root))
    }

    /// The paths do not name the branches of unions.
    package func fields(of message: MessagePath) -> [SchemaField] {
        AvroOutline.fields(of: self.root, in: self.table.types)
    }

    /// The path may name the branches of unions.
    package func hasField(at path: [String]) -> Bool { self.table.withoutBranches(path, from: self.root) != nil }

    /// The path without the branches of unions.
    package func readablePath(_ path: [String], in message: MessagePath) -> [String] {
        self.table.withoutBranches(path, from: self.root) ?? path
    }

    /// Null if the schema has no value of a moderate size.
    package func example(of message: MessagePath) -> ExactJSON {
        var example = AvroExample(types: self.table.types)
        return example.value(of: self.root) ?? .null
    }

    /// The full name of the outermost type; nil unless it is a record, an enum or a fixed.
    package func recordName(of message: MessagePath) -> String? { self.table.types[self.root].name?.full.text }

    /// Writes a payload in Avro's JSON encoding, with "NaN", "Infinity" and "-Infinity" as strings.
    ///
    /// - Throws: `invalidData` or `tooLarge`.
    package func decode(
        _ payload: ByteSlice, as message: MessagePath, style: RecordStyle, into writer: inout JSONWriter
    ) throws(SchemaError) {
        try payload.withUnsafeBytes { bytes throws(SchemaError) in
            var decoder = AvroDecoder(
                types: self.table.types, payload: bytes, style: style, outputStart: writer.bytes.count)
            try decoder.decode(root: self.root, into: &writer)
        }
    }

    /// The payload for a value in Avro's JSON encoding. The value of a union may lack its wrapper, and a field with a
    /// default may be missing. A decimal may be a number, and a date, a time or a UUID may be text.
    ///
    /// - Throws: `invalidData`, `ambiguous` or `tooLarge`.
    package func encode(_ value: ExactJSON, as message: MessagePath) throws(SchemaError) -> [UInt8] {
        // Readable values come second, so that they never change which branch of a union standard JSON takes.
        do {
            var encoder = AvroEncoder(types: self.table.types)
            return try encoder.payload(of: value, root: self.root)
        } catch {
            guard error.code == .invalidData else { throw error }
        }
        var encoder = AvroEncoder(types: self.table.types, takesReadable: true)
        return try encoder.payload(of: value, root: self.root)
    }

    /// Prepares a test for many payloads of this schema.
    package func search(for test: FieldTest) -> AvroSearch {
        AvroSearch(test, table: self.table, root: self.root)
    }
}
