import Core
import Metadata
import Schemas
import Wire

/// Reads schemas with their records, conditions on fields, and the records of registries.
enum SchemaReader {
    /// Shape: a schema, another one, a record as JSON, a condition and a payload, with a zero byte between two.
    static func read(_ input: ByteSlice, as format: SchemaFormat) {
        let parts = input.array.split(separator: 0, maxSplits: 4, omittingEmptySubsequences: false).map(Array.init)
        let texts = (parts + [[], [], [], []]).map { String(decoding: $0, as: UTF8.self) }
        guard let schema = Self.parse(texts[0], format) else { return }
        Self.checkPrinting(of: schema)
        var budget = Budget.steps
        let other = Self.parse(texts[1], format)
        if let other { _ = Result { try schema.conflicts(reading: other, &budget) } }
        var payloads = [parts.count == 5 ? parts[4] : []]
        let encoded = Result {
            try schema.parsed.encode(try ExactJSON(Array(texts[2].utf8), else: .invalidData), as: .first)
        }
        if case .success(let payload) = encoded { payloads.append(payload) }
        for payload in payloads { Self.read(payload, with: schema, condition: texts[3]) }
        TableReader.translate(payloads, with: [other ?? schema, schema])
    }

    private static func parse(_ text: String, _ format: SchemaFormat) -> AnySchema? {
        _ = Result { try AnySchema(format, text, imports: [], isNew: true) }
        do { return try AnySchema(format, text, imports: [], isNew: false) } catch { return nil }
    }

    /// The registry stores the printed text, and finds a schema by it.
    private static func checkPrinting(of schema: AnySchema) {
        for isNormalized in [false, true] {
            let text = schema.parsed.text(normalized: isNormalized)
            guard text.utf8.count <= SchemaLimits.textBytesMax else { continue }
            let again = Self.parse(text, schema.format)?.parsed.text(normalized: isNormalized)
            precondition(again.map { ExactText($0) } == ExactText(text), "a printed schema is printed the same again")
        }
        if case .protobuf(let file) = schema { _ = Self.parse(file.serialized, .protobuf) }
    }

    private static func read(_ payload: [UInt8], with schema: AnySchema, condition: String) {
        var writer = JSONWriter()
        let decoded = Result { try schema.parsed.decode(ByteSlice(payload), as: .first, into: &writer) }
        if let frame = SchemaFrame(ByteSlice(payload), header: nil) {
            var other = JSONWriter()
            _ = Result { try schema.decode(frame, into: &other) }
        }
        var readable = JSONWriter()
        _ = Result { try schema.parsed.decode(ByteSlice(payload), as: .first, style: .readable, into: &readable) }
        guard case .success(let parsed) = Result(catching: { try FieldCondition(condition) }) else { return }
        for test in parsed.tests {
            _ = schema.parsed.hasField(at: test.path)
            _ = FieldPath(names: schema.parsed.readablePath(test.path, in: .first)).text(inJSON: readable.bytes)
            if case .avro(let avro) = schema { _ = payload.withUnsafeBytes { avro.search(for: test).holds(in: $0) } }
        }
        if case .success = decoded { _ = parsed.holds(inJSON: writer.bytes) }
        if case .json(let json) = schema { _ = Result { try json.holds(parsed, in: ByteSlice(payload)) } }
    }

    /// Shape: keys and values in turn, each ended by the byte 255. They are read as records of `__apus_schemas` and of `_schemas`.
    static func readRecords(_ input: ByteSlice) {
        let parts = input.array.split(separator: 255, omittingEmptySubsequences: false).map(Array.init)
        var registry = Registry()
        var foreign = ForeignLog()
        for index in stride(from: 1, to: parts.count, by: 2) {
            let value = parts[index].isEmpty ? nil : parts[index]
            foreign.add(key: parts[index - 1], value: value, at: Offset(Int64(index / 2)))
            let stored = EncodedRecord(key: ByteSlice(parts[index - 1]), value: value.map { ByteSlice($0) })
            guard case .success(let record?) = Result(catching: { try RegistryRecord.decode(stored, producer: nil) })
            else { continue }
            registry.apply(record, at: registry.endOffset)
        }
        _ = (registry.backupRecords(), foreign.records)
        _ = Result {
            try registry.take(
                try SchemaCatalog().identified(foreign.documents, after: registry), configs: foreign.configs)
        }
    }
}
