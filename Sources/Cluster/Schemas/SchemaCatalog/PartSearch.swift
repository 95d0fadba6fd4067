package import Core
import Synchronization
package import Wire

/// Reads and selects the keys, or the values, of one topic as a search asks for. Thread-safe.
package final class PartSearch: Sendable {
    /// The condition could not be applied to the decoded form of a part.
    package struct Failure: Sendable {
        package let cause: SchemaError
        /// The part, what the search did instead, and the cause.
        package let message: String
    }

    package let isKey: Bool
    package let type: PartType
    package let condition: FieldCondition?
    /// Nil if schemas are not used.
    package let decoder: RecordDecoder?
    /// The tests of the condition for each Avro schema, whose records are searched without making JSON.
    private let searches = Mutex<[SchemaFrame.Name: [AvroSearch]]>([:])
    private let firstFailure = Mutex<Failure?>(nil)
    /// Consecutive records mostly repeat their schema, which is then parsed once.
    private let lastEnvelope = Mutex<ConnectEnvelope?>(nil)

    package init(isKey: Bool, type: PartType = .auto, condition: FieldCondition? = nil, decoder: RecordDecoder? = nil) {
        self.isKey = isKey
        self.type = type
        self.condition = condition
        self.decoder = type == .auto ? decoder : nil
    }

    /// The first failure so far.
    package var failure: Failure? { self.firstFailure.withLock { $0 } }

    package func bytes(of record: Record) -> ByteSlice? { self.isKey ? record.key : record.value }

    /// Nil if the part is null, or has neither a schema nor a type.
    package func json(of record: Record, style: RecordStyle) -> Result<[UInt8], SchemaError>? {
        guard let decoder = self.decoder, let frame = record.frame(isKey: self.isKey) else {
            return self.bytes(of: record).flatMap { self.json(ofUnframed: $0, style: style) }
        }
        return decoder.decode(frame, style: style).json
    }

    /// A part that names no registered schema, as its type shows it, or in the readable style as its `ConnectEnvelope` does.
    package func json(ofUnframed bytes: ByteSlice, style: RecordStyle) -> Result<[UInt8], SchemaError>? {
        if style == .readable, let json = self.envelope(of: bytes)?.readable(bytes) { return .success(json) }
        return self.type.decode(bytes)
    }

    /// Whether the part is these bytes, or decodes to this JSON, or to this string.
    package func equals(_ wanted: [UInt8], in record: Record, style: RecordStyle) -> Bool {
        if self.bytes(of: record)?.withUnsafeBytes({ $0.elementsEqual(wanted) }) == true { return true }
        guard case .success(let json) = self.json(of: record, style: style) else { return false }
        return json == wanted || json == Array(ExactJSON.text(String(decoding: wanted, as: UTF8.self)).compact.utf8)
    }

    /// Whether the part fulfils the condition, if there is a condition. A part that cannot be decoded fulfils none.
    package func accepts(_ record: Record) -> Bool {
        guard let condition = self.condition else { return true }
        guard let bytes = self.bytes(of: record) else { return condition.holdsForNull }
        do throws(SchemaError) {
            guard let decoder = self.decoder, let frame = record.frame(isKey: self.isKey) else {
                do throws(SchemaError) {
                    if let envelope = self.envelope(of: bytes) { return try envelope.holds(condition, in: bytes) }
                    if self.type == .auto { try ConnectEnvelope.checkSchemaSize(of: bytes) }
                } catch {
                    self.note(error, in: record, outcome: "was compared as it is stored")
                }
                let json = try self.type.decode(bytes)?.get()
                return condition.holds(inJSON: json ?? bytes.array)
            }
            return try self.holds(condition, in: frame, decoder)
        } catch {
            self.note(error, in: record, outcome: "cannot be decoded and does not match")
            return false
        }
    }

    /// The readable text of each field; nil for a field that the part lacks.
    ///
    /// - Parameter bytesMax: longer text is cut.
    package func columns(_ paths: [FieldPath], of bytes: ByteSlice?, frame: SchemaFrame?, bytesMax: Int = .max)
        throws(SchemaError) -> [String?]
    {
        func cell(_ path: FieldPath, in json: [UInt8]) -> String? {
            path.text(inJSON: json).map { String(decoding: $0.utf8.prefix(bytesMax), as: UTF8.self) }
        }
        guard let decoder = self.decoder, let frame else {
            guard let bytes, bytes.count <= SchemaLimits.outputBytesMax else { return paths.map { _ in nil } }
            let json = try self.type.decode(bytes)?.get() ?? bytes.array
            guard let readable = self.envelope(of: bytes)?.readable(bytes) else {
                return paths.map { cell($0, in: json) }
            }
            // Only the stored form has the schema, and the fields of a decimal.
            return paths.map { cell($0, in: readable) ?? cell($0, in: json) }
        }
        let schema = try decoder.schema(of: frame)
        let message = try frame.content(schema.format).message
        let readablePaths = paths.map { FieldPath(names: schema.parsed.readablePath($0.names, in: message)) }
        let readable = try decoder.decode(frame, style: .readable).json.get()
        let cells = readablePaths.map { cell($0, in: readable) }
        // A path such as `day.year` leads into a value that the readable style shows in one piece.
        guard cells.contains(nil), case .success(let expanded) = decoder.decode(frame, style: .expanded).json else {
            return cells
        }
        return zip(cells, readablePaths).map { text, path in text ?? cell(path, in: expanded) }
    }

    private func envelope(of bytes: ByteSlice) -> ConnectEnvelope? {
        guard self.type == .auto, bytes.withUnsafeBytes({ ConnectEnvelope.mayEnclose($0) }) else { return nil }
        if let last = self.lastEnvelope.withLock({ $0 }), last.encloses(bytes) { return last }
        guard let envelope = ConnectEnvelope(of: bytes) else { return nil }
        self.lastEnvelope.withLock { $0 = envelope }
        return envelope
    }

    private func note(_ cause: SchemaError, in record: Record, outcome: String) {
        guard self.failure == nil else { return }
        let message = "the \(self.isKey ? "key" : "value") at offset \(record.offset) \(outcome): \(cause)"
        self.firstFailure.withLock { $0 = Failure(cause: cause, message: message) }
    }

    private func holds(_ condition: FieldCondition, in frame: SchemaFrame, _ decoder: RecordDecoder) throws(SchemaError)
        -> Bool
    {
        func holdsInAvro(_ searches: [AvroSearch]) throws(SchemaError) -> Bool {
            let payload = try frame.content(.avro).payload
            var isDamaged = false
            let isMatch = payload.withUnsafeBytes { bytes in
                condition.holds { searches[$0].holds(in: bytes, onDamage: { isDamaged = true }) }
            }
            // A search reads only up to its field, so a match is decoded too. Decoding also names the first damage.
            if isMatch || (isDamaged && self.failure == nil) { _ = try decoder.decode(frame).json.get() }
            return isMatch
        }
        if let searches = self.searches.withLock({ $0[frame.name] }) { return try holdsInAvro(searches) }
        let entry = try decoder.entry(for: frame)
        switch entry.schema {
        case .avro(let schema):
            let searches = condition.tests.map { schema.search(for: $0) }
            guard decoder.keepsSchema(of: frame) else { return try holdsInAvro(searches) }
            self.searches.withLock { known in
                if known.count >= RecordDecoder.knownMax { known = [:] }
                known[frame.name] = searches
            }
            return try holdsInAvro(searches)
        case .protobuf(let file):
            let (message, payload) = try frame.content(.protobuf)
            return try file.holds(condition, in: payload, as: message, reusing: entry.readers)
        case .json(let schema): return try schema.holds(condition, in: frame.content(.json).payload)
        }
    }
}
