package import Core
import Wire

/// A parsed schema of any format.
package enum AnySchema: Sendable {
    case avro(AvroSchema)
    case protobuf(ProtobufSchema)
    case json(JSONSchema)

    /// See `ParsedSchema`. The imports must have the same format.
    package init(_ format: SchemaFormat, _ text: String, imports: [SchemaImport<AnySchema>], isNew: Bool)
        throws(SchemaError)
    {
        func parse<Schema: ParsedSchema>() throws(SchemaError) -> Schema {
            let own = try imports.map { other throws(SchemaError) in
                guard let schema = other.schema.parsed as? Schema else {
                    throw SchemaError(
                        .invalidSchema, "the reference '\(other.name.excerpt)' is not of type \(format.rawValue)")
                }
                return SchemaImport(name: other.name, schema: schema)
            }
            return try Schema(text, imports: own, isNew: isNew)
        }
        switch format {
        case .avro: self = .avro(try parse())
        case .protobuf: self = .protobuf(try parse())
        case .json: self = .json(try parse())
        }
    }

    package var parsed: any ParsedSchema {
        switch self {
        case .avro(let schema): schema
        case .protobuf(let schema): schema
        case .json(let schema): schema
        }
    }

    package var format: SchemaFormat {
        switch self {
        case .avro: .avro
        case .protobuf: .protobuf
        case .json: .json
        }
    }

    package func conflicts(reading writer: AnySchema, _ budget: inout Budget) throws(SchemaError) -> [String] {
        switch (self, writer) {
        case (.avro(let reader), .avro(let writer)): try reader.conflicts(reading: writer, &budget)
        case (.protobuf(let reader), .protobuf(let writer)): try reader.conflicts(reading: writer, &budget)
        case (.json(let reader), .json(let writer)): try reader.conflicts(reading: writer, &budget)
        default: ["the reader has the type \(self.format.rawValue), and the writer \(writer.format.rawValue)"]
        }
    }

    package func warnings(after older: AnySchema) -> [String] {
        switch (self, older) {
        case (.avro(let newer), .avro(let older)): newer.warnings(after: older)
        case (.protobuf(let newer), .protobuf(let older)): newer.warnings(after: older)
        case (.json(let newer), .json(let older)): newer.warnings(after: older)
        default: []
        }
    }

    /// Writes the record of a frame as JSON. After an error, `writer` has an incomplete value.
    package func decode(_ frame: SchemaFrame, style: RecordStyle = .standard, into writer: inout JSONWriter)
        throws(SchemaError)
    {
        let (message, payload) = try frame.content(self.format)
        try self.parsed.decode(payload, as: message, style: style, into: &writer)
    }

    /// A key or a value with the id before it.
    package func encode(_ value: ExactJSON, as message: MessagePath, id: Int32) throws(SchemaError) -> [UInt8] {
        SchemaFrame.prefix(id: id, message: self.format == .protobuf ? message : nil)
            + (try self.parsed.encode(value, as: message))
    }
}
