import API
import Core

/// The response for one record.
struct Receipt: Sendable {
    var outcome: ProduceQueue.Outcome
    var details: Details?

    struct Details: Sendable {
        var cluster: String
        var topic: String
        var stored: StoredRecord
        /// As JSON. Most records of a request have the same.
        var time: [UInt8]
        var key: Size?
        var value: Size?
    }

    struct Size: Sendable {
        var format: NewRecord.Format
        var count: Int
        var schemaID: Int32?
        var origin: SchemaOrigin?

        init(_ payload: NewRecord.Payload) {
            self.format = payload.format
            self.count = payload.bytes.count
            self.schemaID = payload.schemaID
            self.origin = payload.origin
        }
    }

    var error: APIError? { if case .failure(let error) = self.outcome { error } else { nil } }

    private static let size = Output<Size>.object("ProduceDataSize") { o in
        o.field("type", .cases()) { $0.format }
        o.field("size", .int) { $0.count }
        o.optional("schema_id", .int32) { $0.schemaID }
        o.optional("subject", .string) { $0.origin?.subject }
        o.optional("schema_version", .int32) { $0.origin?.version }
    }

    private static let members = Output<Receipt>.object("ProduceOutcome") { o in
        o.field("error_code", .int, "200 if the record is stored, 504 if that is unknown.") { $0.error?.code ?? 200 }
        o.optional("message", .string) { $0.error?.message }
        o.optional("error", .string, "The name of Kafka's error code.") { $0.error?.kafkaError?.description }
        o.optional("cluster_id", .string) { $0.details?.cluster }
        o.optional("topic_name", .string) { $0.details?.topic }
        o.optional("partition_id", .partition) { $0.details?.stored.partition }
        o.optional("offset", .number64) { $0.details?.stored.offset.rawValue }
        o.optional("timestamp", Output<[UInt8]>(schema: Output<Timestamp>.time.schema) { $1.raw($0) }) {
            $0.details?.time
        }
        o.optional("key", Self.size) { $0.details?.key }
        o.optional("value", Self.size) { $0.details?.value }
    }

    static let output = Output<Receipt>.object("ProduceResponse") { $0.include(Self.members) { $0 } }

    static let batchOutput = Output<[(id: String, receipt: Receipt)]>.object("ProduceBatchResponse") { o in
        let entry = Output<(id: String, receipt: Receipt)>.object("ProduceBatchResult") { o in
            o.field("id", .string) { $0.id }
            o.include(Self.members) { $0.receipt }
        }
        o.field("successes", entry.list) { $0.filter { $0.receipt.details != nil } }
        o.field("failures", entry.list) { $0.filter { $0.receipt.details == nil } }
    }
}

extension Receipt {
    /// So many receipts are a small response, which needs no claim.
    static let unreservedMax = 500

    /// Claims the memory for receipts before their records are written, because a refusal would come too late afterwards.
    static func reserve(_ count: Int, for leaders: TopicLeaders, _ call: Call) async throws(APIError) {
        try await call.exchange.reserveResponse(count * (250 + leaders.name.utf8.count))
    }

    /// `reserve` for the receipts of REST v3, which also name subjects. The records must not be encoded yet.
    static func reserve(_ items: [Result<NewRecord, APIError>], for leaders: TopicLeaders, _ call: Call)
        async throws(APIError)
    {
        try await Self.reserve(items.count, for: leaders, call)
        var size = 0
        for case .success(let record) in items {
            size += record.key?.choice?.originSize(topic: leaders.name) ?? 0
            size += record.value?.choice?.originSize(topic: leaders.name) ?? 0
        }
        if size > 0 { try await call.exchange.reserveResponse(size) }
    }

    /// Writes the valid records, and returns a receipt for each item.
    ///
    /// - Throws: 403 if the caller may not write, unless `isContinued` says that earlier records have receipts.
    static func write(
        _ items: [Result<NewRecord, APIError>], to leaders: TopicLeaders, _ call: Call, isContinued: Bool = false
    ) async throws -> [Receipt] {
        let records = items.compactMap { if case .success(let record) = $0 { record } else { nil } }
        let outcomes = try await TopicWrite.write(records, to: leaders)
        let errors = outcomes.compactMap { if case .failure(let error) = $0 { error } else { nil } }
        if !isContinued, errors.count == outcomes.count, let denial = errors.first(where: { $0.status == 403 }) {
            throw denial
        }
        var (next, time, timeJSON) = (0, Timestamp.none, [UInt8]())
        return items.map { item in
            let record: NewRecord
            switch item {
            case .success(let valid): record = valid
            case .failure(let error): return Receipt(outcome: .failure(error))
            }
            defer { next += 1 }
            var receipt = Receipt(outcome: outcomes[next])
            guard case .success(let stored) = receipt.outcome else { return receipt }
            if stored.timestamp != time {
                (time, timeJSON) = (stored.timestamp, Output<Timestamp>.time.bytes(stored.timestamp))
            }
            receipt.details = Receipt.Details(
                cluster: call.node.clusterID, topic: leaders.name, stored: stored, time: timeJSON,
                key: record.key.map(Receipt.Size.init), value: record.value.map(Receipt.Size.init))
            return receipt
        }
    }
}
