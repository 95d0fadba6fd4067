import API
import Core
import Schemas

/// The form in which a response has a schema: the parameters `format` and `referenceFormat`.
struct SchemaForm: Sendable {
    /// Avro and Protobuf each have one other form than the stored text. This is the format whose other form is wanted.
    private let converted: Parameter<SchemaFormat?>
    private let qualifiesReferences: Parameter<Bool>
    private let catalog: SchemaCatalog

    /// Deserializers ask for small descriptors all the time, which must not wait behind compatibility checks.
    private static let quickSizeMax = 16 << 10

    init(_ r: inout RouteDeclaration, _ catalog: SchemaCatalog) {
        let format = Input<String>.string.map { text throws(APIError) -> SchemaFormat? in
            switch text {
            case "resolved": return .avro
            case "serialized": return .protobuf
            case "ignore_extensions", "logical": throw RegistryError.unsupported("format=\(text)").apiError
            // Confluent's registry returns the stored text for a format that it does not know.
            default: return nil
            }
        }
        self.converted = r.query(
            "format", format, default: nil,
            "serialized returns Protobuf as a FileDescriptorProto in Base64, and resolved Avro with its references written out."
        )
        self.qualifiesReferences = r.query(
            "referenceFormat", Input<String>.string.map { $0 == "qualified" }, default: false,
            "qualified returns the subjects of references with their contexts.")
        self.catalog = catalog
    }

    /// Whether the request wants the schema as it is stored.
    func isStored(_ call: Call) -> Bool { call[self.converted] == nil && !call[self.qualifiesReferences] }

    func shown(_ stored: StoredSchema, _ key: SchemaKey, in registry: Registry, _ call: Call) async throws
        -> StoredSchema
    {
        var shown = stored
        for (index, reference) in stored.references.enumerated() where call[self.qualifiesReferences] {
            shown.references[index].subject = reference.target(in: key.context).subject.description
        }
        guard call[self.converted] == stored.format else { return shown }
        let convert: @Sendable () throws -> String = {
            switch try self.catalog.schema(key, in: registry) {
            case .avro(let schema): return schema.inlinedText
            case .protobuf(let schema): return schema.serialized
            case .json: return stored.text
            }
        }
        if stored.format == .protobuf, stored.size <= Self.quickSizeMax, self.catalog.hasParsed(key, in: registry) {
            shown.text = try convert()
        } else {
            shown.text = try await call.compute(convert)
        }
        return shown
    }

    func shown(_ document: VersionDocument, in registry: Registry, _ call: Call) async throws -> VersionDocument {
        var shown = document
        let key = SchemaKey(document.version.id, in: document.key.subject.context)
        shown.schema = try await self.shown(document.schema, key, in: registry, call)
        return shown
    }
}
