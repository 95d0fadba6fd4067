import API
import Core
import Metadata
import Schemas
import Wire

/// How REST Proxy v2 writes keys and values. The raw values are those in its media types.
enum EmbeddedFormat: String, CaseIterable, Sendable {
    case binary, json, avro, protobuf, jsonschema

    /// The formats that a `Content-Type` or an `Accept` names, as in `application/vnd.kafka.avro.v2+json`.
    static func named(in header: String?) -> [EmbeddedFormat] {
        let types = (header ?? "").lowercased().split(separator: ",").map { $0.prefix { $0 != ";" }.trimmed }
        return Self.allCases.filter { types.contains($0.mediaType) }
    }

    var mediaType: String { "application/vnd.kafka.\(self.rawValue).v2+json" }

    var ofRecords: NewRecord.Format {
        switch self {
        case .binary: .binary
        case .json: .json
        case .avro: .avro
        case .protobuf: .protobuf
        case .jsonschema: .jsonSchema
        }
    }

    /// A key or a value as the JSON of a response.
    ///
    /// - Parameter decoder: nil if the registry is off.
    func decode(_ part: FoundRecord.Bytes?, _ decoder: RecordDecoder?) throws(SchemaError) -> [UInt8] {
        guard let part else { return Array("null".utf8) }
        switch self {
        case .binary:
            let json: [UInt8] = [UInt8(ascii: "\"")] + Base64.encode(part.shown.array) + [UInt8(ascii: "\"")]
            return json
        case .json:
            var reader = JSONReader<SyntaxError>(part.shown.array, dialect: .deep)
            do {
                let json = try reader.raw()
                try reader.finish()
                // Outside of strings, a line break is space. Some clients read a response as one line.
                return json.filter { $0 != UInt8(ascii: "\n") && $0 != UInt8(ascii: "\r") }
            } catch {
                throw error.schemaError(.invalidData)
            }
        case .avro, .protobuf, .jsonschema:
            guard let frame = part.frame, let decoder else {
                throw SchemaError(.invalidData, "it names no schema of the registry")
            }
            return try decoder.decode(frame, style: .complete).json.get()
        }
    }
}

extension Call {
    /// `topic(named:)` with the error code of REST Proxy v2.
    func proxiedTopic(named name: String) throws(APIError) -> TopicImage {
        do {
            return try self.topic(named: name)
        } catch {
            throw error.status == 404 ? APIError(status: 404, code: 40401, error.reason) : error
        }
    }

    /// - Throws: 404 unless the partition exists.
    func proxiedTopic(of partition: TopicPartition) throws(APIError) -> TopicImage {
        let topic = try self.proxiedTopic(named: partition.topic)
        guard topic[partition.partition] != nil else {
            throw APIError(status: 404, code: 40402, "topic '\(topic.name)' has no partition \(partition.partition)")
        }
        return topic
    }
}

extension Route {
    /// A route of REST Proxy v2.
    init(
        proxy method: Method, _ path: String, id: String, _ summary: String,
        _ declare: (inout RouteDeclaration) -> Handler
    ) {
        self.init(method, path, id: id, tag: "REST Proxy v2", summary) { r in
            r.isConfluents = true
            return declare(&r)
        }
    }
}
