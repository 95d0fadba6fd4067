import API
import Core
import Metadata
import Schemas

/// Produce of REST Proxy v2. A record that does not fit its format fails the whole request, before any is stored.
struct ProxyProduceRoutes: Sendable {
    let schemas: RegistryAccess
    let pauses: WritePauses

    var all: [Route] { [self.route(hasPartition: false), self.route(hasPartition: true)] }

    /// A record with its key and value as they are written.
    private struct Entry: Sendable {
        var key: [UInt8]?
        var value: [UInt8]?
        var partition: PartitionIndex?
    }

    /// The members that name the schema of the keys, or of the values.
    private struct SchemaFields: Sendable {
        let part: String
        private let text: Parameter<String?>
        private let id: Parameter<Int32?>

        init(_ part: String, _ r: inout RouteDeclaration) {
            self.part = part
            self.text = r.field(
                "\(part)_schema", optional: .text(1...SchemaLimits.textBytesMax),
                "It is registered if its subject lacks it.")
            self.id = r.field("\(part)_schema_id", optional: .int32(0...Int32.max))
        }

        func payload(_ json: [UInt8]?, _ format: EmbeddedFormat, _ call: Call) throws(APIError) -> NewRecord.Payload? {
            guard let json else { return nil }
            var reader = BodyReader(json)
            var payload: NewRecord.Payload?
            do { payload = try NewRecord.data(&reader, format.ofRecords) } catch { throw error.inside(self.part) }
            guard let schemaFormat = format.ofRecords.schemaFormat else { return payload }
            guard call[self.id] != nil || call[self.text] != nil else {
                throw APIError(
                    status: 422, code: self.part == "key" ? 42201 : 42202,
                    "Records with a \(self.part) need \(self.part)_schema or \(self.part)_schema_id.")
            }
            let text = call[self.id] == nil ? call[self.text].map { ExactText($0) } : nil
            payload?.choice = SchemaChoice(format: schemaFormat, id: call[self.id], text: text)
            return payload
        }
    }

    private static let entry = Input<Entry>.object("ProxyRecord") { o in
        let key = o.field("key", optional: .rawJSON)
        let value = o.field("value", optional: .rawJSON)
        let partition = o.field("partition", optional: .partition, "Default: the partition in the path, or by the key.")
        return { Entry(key: $0[key], value: $0[value], partition: $0[partition]) }
    }

    private static let output = Output<(records: [NewRecord], receipts: [Receipt])>.object("ProxyProduceResponse") {
        o in
        let receipt = Output<Receipt>.object("ProxyReceipt") { o in
            o.field("partition", .partition.orNull) { $0.details?.stored.partition }
            o.field("offset", .number64.orNull) { $0.details?.stored.offset.rawValue }
            o.field("error_code", .int.orNull, "2 if another attempt may succeed, or the record may be stored; else 1.")
            {
                $0.error.map { $0.status >= 500 || $0.status == 429 ? 2 : 1 }
            }
            o.field("error", .string.orNull) { $0.error?.message }
        }
        o.field("offsets", receipt.list) { $0.receipts }
        o.field("key_schema_id", .int32.orNull) { $0.records.lazy.compactMap(\.key?.schemaID).first }
        o.field("value_schema_id", .int32.orNull) { $0.records.lazy.compactMap(\.value?.schemaID).first }
    }

    private func route(hasPartition: Bool) -> Route {
        Route(
            proxy: .post, hasPartition ? ProxyMetadataRoutes.partitionPath : "/topics/{topic_name}",
            id: hasPartition ? "proxyProduceToPartition" : "proxyProduce",
            hasPartition ? "Produce records to a partition." : "Produce records."
        ) { r in
            r.discussion =
                "Content-Type names the format, as in \(EmbeddedFormat.json.mediaType); the default is binary."
            r.isBrief = true
            let name = r.path("topic_name", .topic)
            let index = hasPartition ? r.path("partition_id", .partition) : nil
            r.authorize { try $0.require(.write, on: .topic, try $0.proxiedTopic(named: $0[name]).name) }
            let keys = SchemaFields("key", &r)
            let values = SchemaFields("value", &r)
            let entries = r.field("records", Self.entry.list(1...ProduceRoutes.recordsMax))
            return r.returns(Self.output) { call in
                let topic = try call.proxiedTopic(named: call[name])
                let format = EmbeddedFormat.named(in: call.exchange.header("content-type")).first ?? .binary
                let given = try call[entries].enumerated().map { place, entry in
                    var record = NewRecord()
                    record.partition = entry.partition ?? index.map { call[$0] }
                    if let partition = record.partition, topic[partition] == nil {
                        _ = try call.proxiedTopic(of: TopicPartition(topic: topic.name, partition: partition))
                    }
                    do throws(APIError) {
                        record.key = try keys.payload(entry.key, format, call)
                        record.value = try values.payload(entry.value, format, call)
                    } catch {
                        throw error.inside("records[\(place)]")
                    }
                    return record
                }
                let records = try await self.encoded(given, for: topic.name, call)
                let leaders = TopicLeaders(topic, call, pauses: self.pauses)
                if records.count > Receipt.unreservedMax {
                    try await Receipt.reserve(records.count, for: leaders, call)
                }
                return (records, try await Receipt.write(records.map { .success($0) }, to: leaders, call))
            }
        }
    }

    private func encoded(_ records: [NewRecord], for topic: String, _ call: Call) async throws -> [NewRecord] {
        let results = try await PayloadEncoder(self.schemas, topic: topic, call).encode(records.map { .success($0) })
        return try results.enumerated().map { place, result in
            try result.mapError { error in
                // The codes of invalid schemas and of data that does not fit differ from the registry's.
                let code = [42201: 42205, 422: 42203][error.code] ?? error.code
                return APIError(status: error.status, code: code, error.inside("records[\(place)]").message)
            }.get()
        }
    }
}
