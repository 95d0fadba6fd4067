import ApusCore
import ManagementAPI
import SchemaAPI
import SchemaCatalog
import SchemaFormats
import SchemaLanguage
import SchemaRegistry

/// A key or a value as its schema shows it.
struct DecodedPart: Sendable {
    enum Form: String, CaseIterable, Sendable {
        case json, text, none
    }

    private var schema: (id: Int32, format: SchemaFormat)?
    private var message: String?
    /// JSON, or its start.
    private var data: [UInt8]?
    private var isText = false
    private var isTruncated = false
    private var error: String?

    /// What one response decodes, in bytes of JSON and in time.
    private static let bytesMax = 16 << 20
    private static let timeMax = Interval.seconds(2)

    static let output = Output<DecodedPart>.object("DecodedData") { o in
        o.optional("schema_id", .int32) { $0.schema?.id }
        o.optional("type", Output<NewRecord.Format>.cases(), "As a request that produces names it.") {
            $0.schema.map { .init($0.format) }
        }
        o.optional("message", .string, "Of Protobuf.") { $0.message }
        let data = Output<DecodedPart>(schema: .anything) { part, writer in
            if part.isText {
                writer.string(String(decoding: part.data ?? [], as: UTF8.self))
            } else {
                writer.raw(part.data ?? [])
            }
        }
        o.optional(
            "data", data, "The standard JSON of its format; as a string if it is truncated, or with decode=text."
        ) { $0.data == nil ? nil : $0 }
        o.optional("truncated", .bool) { $0.isTruncated ? true : nil }
        o.optional("error", .string, "Why it has no data.") { $0.error }
    }

    /// Decodes the records that a read returns, and leaves out those for which the response has no room or time.
    ///
    /// - Parameter bytesMax: longer JSON is cut.
    static func decoded(
        _ records: [FoundRecord], with decoder: RecordDecoder, _ form: Form, bytesMax: Int, now: () -> Instant
    ) -> [FoundRecord] {
        let deadline = now() + Self.timeMax
        var left = Self.bytesMax
        func part(_ frame: SchemaFrame) -> DecodedPart {
            let decoded = decoder.decode(frame)
            switch decoded.json {
            case .failure(let error): return DecodedPart(schema: decoded.schema, error: error.message)
            case .success(let json):
                left -= min(json.count, bytesMax)
                let isCut = json.count > bytesMax
                return DecodedPart(
                    schema: decoded.schema, message: decoded.message, data: Array(json.prefix(bytesMax)),
                    isText: isCut || form == .text, isTruncated: isCut)
            }
        }
        var decoded: [FoundRecord] = []
        for var record in records {
            guard decoded.isEmpty || left > 0 && now() < deadline else { break }
            let key = record.key?.frame.map(part)
            let value = record.value?.frame.map(part)
            record.key?.decoded = key
            record.value?.decoded = value
            decoded.append(record)
        }
        return decoded
    }
}

extension RegistryAccess {
    /// A schema that was just registered must not count as missing.
    /// Returns false if that cannot be ruled out.
    @discardableResult
    func catchUp(with records: [FoundRecord]) async -> Bool {
        let copy = self.copy
        let names = Set(records.flatMap { [$0.key?.frame?.name, $0.value?.frame?.name] }.compactMap(\.self))
        return names.contains { copy.key(of: $0) == nil } ? await self.catchUp() : true
    }

    /// Decodes with the schemas that the caller may read; nil if the registry is off.
    func decoder(for topic: String, _ call: Call) -> RecordDecoder? {
        guard self.isEnabled else { return nil }
        return RecordDecoder(self.catalog) { name throws(SchemaError) in
            let registry = self.copy
            func mayRead(_ key: SchemaKey) -> Bool {
                call.mayRead(key, near: Subject(name: topic + "-value"), in: registry)
            }
            guard let key = registry.key(of: name, preferring: mayRead) else {
                throw SchemaError(.invalidData, "the registry has no schema with \(name)")
            }
            guard mayRead(key) else {
                throw SchemaError(.invalidData, "you may describe no topic of the schema with \(name)")
            }
            return (key, registry)
        }
    }
}
