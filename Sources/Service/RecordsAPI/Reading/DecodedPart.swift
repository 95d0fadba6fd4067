import API
import Core
import Schemas
import Wire

/// A key or a value as its schema or its type shows it.
struct DecodedPart: Sendable {
    enum Form: String, CaseIterable, Sendable {
        case json, text, none
    }

    private var schema: (id: Int32, format: SchemaFormat)?
    private var version: VersionKey?
    private var message: String?
    /// JSON, or its start.
    private var data: [UInt8]?
    private var isText = false
    private var isTruncated = false
    private var error: String?

    static let output = Output<DecodedPart>.object("DecodedData") { o in
        o.optional("schema_id", .int32) { $0.schema?.id }
        o.optional("subject", .string, "A subject with the schema, preferably the topic's.") {
            $0.version?.subject.description
        }
        o.optional("version", .int32, "Of the subject.") { $0.version?.number }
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
            "data", data, "JSON in the requested style; as a string if it is truncated, or with decode=text."
        ) { $0.data == nil ? nil : $0 }
        o.optional("truncated", .bool) { $0.isTruncated ? true : nil }
        o.optional("error", .string, "Why it has no data.") { $0.error }
    }

    fileprivate var size: Int { self.data?.count ?? 0 }

    /// Nil if the part has neither a schema nor a type, or if the read wants only bytes.
    fileprivate init?(_ bytes: FoundRecord.Bytes?, _ search: PartSearch, _ page: PageDecoder) {
        guard let bytes, page.form != .none else { return nil }
        let decoded = bytes.frame.flatMap { search.decoder?.decode($0, style: page.style) }
        guard let result = decoded?.json ?? bytes.whole.flatMap({ search.json(ofUnframed: $0, style: page.style) })
        else { return nil }
        self.schema = decoded?.schema
        self.version = decoded?.version
        switch result {
        case .failure(let error): self.error = error.message
        case .success(let json):
            self.message = decoded?.message
            self.data = Array(json.prefix(page.partBytesMax))
            self.isTruncated = json.count > page.partBytesMax
            self.isText = self.isTruncated || page.form == .text
        }
    }
}

/// Decodes the records that a read returns.
struct PageDecoder: Sendable {
    let filter: RecordFilter
    let form: DecodedPart.Form
    let style: RecordStyle
    let columns: [FieldPath]
    /// Longer JSON is cut.
    let partBytesMax: Int

    /// What one response decodes, in bytes of JSON and in time.
    private static let bytesMax = 16 << 20
    private static let timeMax = Interval.seconds(2)
    /// Each column may name the whole value.
    private static let cellBytesMax = 4096

    func hasWork(in record: FoundRecord) -> Bool {
        !self.columns.isEmpty || [record.key, record.value].contains { $0?.frame != nil || $0?.whole != nil }
    }

    /// Leaves out the records for which the response has no room or time.
    func decoded(_ records: [FoundRecord], now: () -> Instant) -> [FoundRecord] {
        let deadline = now() + Self.timeMax
        var left = Self.bytesMax
        var decoded: [FoundRecord] = []
        for var record in records {
            guard decoded.isEmpty || left > 0 && now() < deadline else { break }
            let key = DecodedPart(record.key, self.filter.keys, self)
            let value = DecodedPart(record.value, self.filter.values, self)
            record.key?.decoded = key
            record.value?.decoded = value
            if !self.columns.isEmpty { record.columns = self.cells(of: record.value) }
            left -= (key?.size ?? 0) + (value?.size ?? 0)
            for cell in record.columns ?? [] { left -= cell?.utf8.count ?? 0 }
            decoded.append(record)
        }
        return decoded
    }

    private func cells(of value: FoundRecord.Bytes?) -> [String?] {
        do {
            return try self.filter.values.columns(
                self.columns, of: value?.whole, frame: value?.frame, bytesMax: Self.cellBytesMax)
        } catch {
            // The decoded value has the reason.
            return self.columns.map { _ in nil }
        }
    }
}
