package import Core
import Wire

/// A schema of one format, with all that it refers to.
package protocol ParsedSchema: Sendable {
    /// - Parameters:
    ///   - imports: the direct references, in their order. Each has its own.
    ///   - isNew: whether the schema is being registered. A stored one is not checked for faults that do not hinder its use.
    init(_ text: String, imports: [SchemaImport<Self>], isNew: Bool) throws(SchemaError)

    /// The text to store. Texts that differ only in space, or in what else the format ignores, give the same one, and so does
    /// the result when it is parsed again.
    func text(normalized: Bool) -> String

    /// Why this schema cannot read all data of `writer`; empty if it can. Each reason names its place, and calls the two
    /// schemas "the reader" and "the writer".
    func conflicts(reading writer: Self, _ budget: inout Budget) throws(SchemaError) -> [String]

    /// The full name of the type of a record, for the subject name strategies; nil if it has none.
    func recordName(of message: MessagePath) -> String?

    /// Writes a payload as one JSON value. After an error, `writer` has an incomplete one.
    ///
    /// - Throws: `invalidData` unless the payload decodes to its last byte.
    func decode(_ payload: ByteSlice, as message: MessagePath, style: RecordStyle, into writer: inout JSONWriter)
        throws(SchemaError)

    /// The payload for a value of the format's standard JSON.
    func encode(_ value: ExactJSON, as message: MessagePath) throws(SchemaError) -> [UInt8]

    /// The fields of a record, each before its own fields, up to `SchemaLimits.fieldsMax`.
    func fields(of message: MessagePath) -> [SchemaField]

    /// Whether a record can have a field at the path, in any spelling that conditions accept.
    func hasField(at path: [String]) -> Bool

    /// The path as the readable style spells it.
    func readablePath(_ path: [String], in message: MessagePath) -> [String]

    /// A value that `encode` accepts, for a person to edit.
    func example(of message: MessagePath) -> ExactJSON

    /// The changes since `older` that are compatible, but alter the meaning of stored records.
    func warnings(after older: Self) -> [String]
}

extension ParsedSchema {
    /// Writes a payload in the standard style.
    package func decode(_ payload: ByteSlice, as message: MessagePath, into writer: inout JSONWriter)
        throws(SchemaError)
    {
        try self.decode(payload, as: message, style: .standard, into: &writer)
    }

    package func readablePath(_ path: [String], in message: MessagePath) -> [String] { path }
}

/// Which JSON a payload is decoded to.
package enum RecordStyle: Sendable {
    /// The JSON that the format specifies.
    case standard
    /// The standard JSON, but Protobuf includes the fields that have their default values.
    case complete
    /// The complete JSON, with each `LogicalValue` as people write it, and without the wrappers of Avro's unions.
    case readable
    /// The readable JSON, but a date or a decimal that is stored as fields keeps its fields.
    case expanded
}

/// A row in the table of a schema's fields.
package struct SchemaField: Hashable, Sendable {
    package var path: [String]
    /// For people to read.
    package var type: String
    package var defaultValue: ExactJSON?
    package var doc: String?
}

/// A schema that another one refers to.
package struct SchemaImport<Schema: Sendable>: Sendable {
    /// The import path in Protobuf, the URL in JSON Schema, the type name in Avro.
    package let name: String
    package let schema: Schema
}

/// The positions that lead from the messages of a Protobuf file through nested ones to that of a record. The other formats
/// have one type, and ignore it.
package struct MessagePath: Hashable, Sendable {
    package var indexes: [Int]

    package static let first = MessagePath([0])

    package init(_ indexes: [Int]) { self.indexes = indexes }
}

/// The raw values are those of `schemaType` in Confluent's API.
package enum SchemaFormat: String, CaseIterable, Sendable {
    case avro = "AVRO"
    case protobuf = "PROTOBUF"
    case json = "JSON"
}
