import ApusCore
import AvroFormat
import KafkaPrimitives
package import KafkaRecords
import ProtobufFormat
package import SchemaFormats
package import SchemaLanguage
package import SchemaRegistry
import Synchronization

/// Decodes the keys and values of one reader with their schemas. Thread-safe.
package final class RecordDecoder: Sendable {
    /// A key or a value that names a schema.
    package struct Decoded: Sendable {
        /// Nil if the schema is unknown, or the reader may not see it.
        package var schema: (id: Int32, format: SchemaFormat)?
        /// The full name of a Protobuf message.
        package var message: String?
        package var json: Result<[UInt8], SchemaError>
    }

    /// Conditions on fields, of which all must hold.
    package final class Conditions: Sendable {
        fileprivate let tests: [FieldTest]
        fileprivate let searches = Mutex<[SchemaFrame.Name: [AvroSearch]]>([:])

        package init(_ tests: [FieldTest]) { self.tests = tests }
    }

    private let catalog: SchemaCatalog
    private let find: @Sendable (SchemaFrame.Name) throws(SchemaError) -> (key: SchemaKey, registry: Registry)
    private let known = Mutex<[SchemaFrame.Name: (id: Int32, schema: AnySchema)]>([:])

    /// A topic has few schemas. The limit is for one that has all of the registry.
    private static let knownMax = 64

    /// - Parameter find: throws if the schema is unknown or the reader may not see it.
    package init(
        _ catalog: SchemaCatalog,
        find: @escaping @Sendable (SchemaFrame.Name) throws(SchemaError) -> (key: SchemaKey, registry: Registry)
    ) {
        self.catalog = catalog
        self.find = find
    }

    private func schema(_ name: SchemaFrame.Name) throws(SchemaError) -> (id: Int32, schema: AnySchema) {
        if let entry = self.known.withLock({ $0[name] }) { return entry }
        let (key, registry) = try self.find(name)
        let entry = (id: key.id, schema: try self.catalog.schema(key, in: registry))
        self.known.withLock { known in
            if known.count >= Self.knownMax { known = [:] }
            known[name] = entry
        }
        return entry
    }

    package func requireSchema(of frame: SchemaFrame) throws(SchemaError) { _ = try self.schema(frame.name) }

    package func decode(_ frame: SchemaFrame) -> Decoded {
        var found: (id: Int32, format: SchemaFormat)?
        var message: String?
        let json = Result { () throws(SchemaError) in
            let (id, schema) = try self.schema(frame.name)
            found = (id, schema.format)
            if case .protobuf(let file) = schema { message = file.recordName(of: try frame.content(.protobuf).message) }
            var writer = JSONWriter()
            try schema.decode(frame, into: &writer)
            return writer.bytes
        }
        return Decoded(schema: found, message: message, json: json)
    }

    /// False if the record cannot be decoded.
    fileprivate func holds(_ conditions: Conditions, in frame: SchemaFrame) -> Bool {
        do {
            let searches =
                try conditions.searches.withLock { $0[frame.name] } ?? self.searches(for: conditions, frame.name)
            if let searches {
                let payload = try frame.content(.avro).payload
                guard payload.withUnsafeBytes({ bytes in searches.allSatisfy { $0.holds(in: bytes) } }) else {
                    return false
                }
            }
            if searches == nil, case .protobuf(let file) = try self.schema(frame.name).schema {
                let (message, payload) = try frame.content(.protobuf)
                return try file.holds(conditions.tests, in: payload, as: message)
            }
            // A search reads only up to its field, so a match is decoded too.
            let json = try self.decode(frame).json.get()
            return searches != nil || conditions.tests.allSatisfy { $0.holds(inJSON: json) }
        } catch {
            return false
        }
    }

    /// Nil unless the schema is one of Avro, whose records are searched without making JSON.
    private func searches(for conditions: Conditions, _ name: SchemaFrame.Name) throws(SchemaError) -> [AvroSearch]? {
        guard case .avro(let schema) = try self.schema(name).schema else { return nil }
        let searches = conditions.tests.map(schema.search)
        conditions.searches.withLock { known in
            if known.count >= Self.knownMax { known = [:] }
            known[name] = searches
        }
        return searches
    }
}

extension RecordDecoder.Conditions {
    /// Whether they hold for the key or the value of a record, which has a schema or is plain JSON.
    package func hold(in record: Record, isKey: Bool, _ decoder: RecordDecoder?) -> Bool {
        if let decoder, let frame = record.frame(isKey: isKey) { return decoder.holds(self, in: frame) }
        guard let json = (isKey ? record.key : record.value)?.array else { return false }
        return self.tests.allSatisfy { $0.holds(inJSON: json) }
    }
}

extension Record {
    /// Whether the key is these bytes, or decodes to this JSON, or to this string.
    package func hasKey(_ wanted: [UInt8], _ decoder: RecordDecoder?) -> Bool {
        if self.key?.withUnsafeBytes({ $0.elementsEqual(wanted) }) == true { return true }
        guard case .success(let json) = self.frame(isKey: true).flatMap({ decoder?.decode($0) })?.json else {
            return false
        }
        return json == wanted || json == Array(ExactJSON.text(String(decoding: wanted, as: UTF8.self)).compact.utf8)
    }

    /// The key or the value, if it names a schema.
    package func frame(isKey: Bool) -> SchemaFrame? {
        guard let bytes = isKey ? self.key : self.value else { return nil }
        var header: ByteSlice?
        if self.headers.count > 0 {
            let name = SchemaFrame.headerName(isKey: isKey)
            for candidate in self.headers where candidate.key.withUnsafeBytes({ $0.elementsEqual(name) }) {
                header = candidate.value
            }
        }
        return SchemaFrame(bytes, header: header)
    }
}
