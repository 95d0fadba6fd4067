import ApusCore
import ManagementAPI

/// Produce of REST v3: a stream of records, and a batch.
enum ProduceRoutes {
    static var all: [Route] { [self.stream, self.batch] }

    private static let path = "/v3/clusters/{cluster_id}/topics/{topic_name}/records"
    /// The most records of a batch, and of a stream's records that are in flight.
    private static let recordsMax = 10_000

    private static var stream: Route {
        Route(.post, self.path, id: "produceRecord", tag: "Records", "Produce one record or a stream of them.") { r in
            r.cluster()
            r.discussion = """
                The body has one or more objects, one after another. The response has a line for each, in the same \
                order. Its status is 200 also if records fail, so check each error_code: 200 means stored, 504 unknown.
                """
            let name = r.path("topic_name", .topic)
            let body = r.streamedBody(NewRecord.input)
            let reply = r.response(Receipt.output)
            return r.handles { call in
                let leaders = TopicLeaders(try call.topic(named: call[name]), call)
                try await self.produce(call.values(body), to: leaders, call, reply)
            }
        }
    }

    private static var batch: Route {
        Route(.post, self.path + ":batch", id: "produceRecords", tag: "Records", "Produce a batch of records.") { r in
            r.cluster()
            let name = r.path("topic_name", .topic)
            let entries = r.field("entries", NewRecord.entry.list(1...self.recordsMax))
            return r.returns(Receipt.batchOutput, status: 207) { call in
                let leaders = TopicLeaders(try call.topic(named: call[name]), call)
                let records = call[entries]
                var ids = Set<ExactText>(minimumCapacity: records.count)
                if let index = records.firstIndex(where: { !ids.insert(ExactText($0.id)).inserted }) {
                    throw APIError.invalid("occurs twice", field: "entries[\(index)].id")
                }
                return try await self.receipts(for: records.map { .success($0) }, leaders, call)
            }
        }
    }

    /// Reads the next records while the ones before them are written.
    private static func produce(
        _ values: StreamedValues<NewRecord>, to leaders: TopicLeaders, _ call: Call, _ reply: Reply<Receipt>
    ) async throws {
        var values = values
        guard let first = try await values.next() else { throw APIError.invalid("the body has no record") }
        var items = [first]
        // A body of known length does not wait for responses. If it is one invalid record, the request is invalid.
        if case .failure(let error) = first, call.exchange.header("content-length") != nil {
            guard let second = try await values.next() else { throw error }
            items.append(second)
        }
        try await withThrowingTaskGroup(of: Void.self) { writing in
            var isOver = false
            while !items.isEmpty {
                while !isOver, items.count < self.recordsMax, let item = values.nextReceived() { items.append(item) }
                try await writing.waitForAll()
                writing.addTask { [items] in
                    do {
                        try await self.write(items, to: leaders, call, reply)
                    } catch {
                        // The client may wait for a receipt before it sends more. This also ends the read below.
                        call.finish(APIError(error))
                        throw error
                    }
                }
                do throws(APIError) {
                    items = isOver ? [] : try await values.next().map { [$0] } ?? []
                } catch {
                    (items, isOver) = ([.failure(error)], true)
                }
            }
            try await writing.waitForAll()
        }
    }

    private static func write(
        _ items: [Result<NewRecord, APIError>], to leaders: TopicLeaders, _ call: Call, _ reply: Reply<Receipt>
    ) async throws {
        var writer = JSONWriter()
        for receipt in try await self.receipts(for: items, leaders, call) {
            Receipt.output.write(receipt, &writer)
            writer.endLine()
        }
        if !call.hasBegun { try await call.begin(reply) }
        try await call.write(writer.bytes)
    }

    /// - Throws: 403 if the caller may not write and the response has not begun.
    private static func receipts(
        for items: [Result<NewRecord, APIError>], _ leaders: TopicLeaders, _ call: Call
    ) async throws -> [Receipt] {
        let records = items.compactMap { if case .success(let record) = $0 { record } else { nil } }
        let outcomes = try await TopicWrite.write(records, to: leaders)
        let errors = outcomes.compactMap { if case .failure(let error) = $0 { error } else { nil } }
        if !call.hasBegun, errors.count == outcomes.count, let denial = errors.first(where: { $0.status == 403 }) {
            throw denial
        }
        var (next, time, timeJSON) = (0, Timestamp.none, [UInt8]())
        return items.map { item in
            let record: NewRecord
            switch item {
            case .success(let valid): record = valid
            case .failure(let error): return Receipt(id: "", outcome: .failure(error))
            }
            defer { next += 1 }
            var receipt = Receipt(id: record.id, outcome: outcomes[next])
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

/// The response for one record.
private struct Receipt: Sendable {
    var id: String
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

        init(_ payload: NewRecord.Payload) { (self.format, self.count) = (payload.format, payload.bytes.count) }
    }

    var error: APIError? { if case .failure(let error) = self.outcome { error } else { nil } }

    private static let size = Output<Size>.object("ProduceDataSize") { o in
        o.field("type", .cases()) { $0.format }
        o.field("size", .int) { $0.count }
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

    static let batchOutput = Output<[Receipt]>.object("ProduceBatchResponse") { o in
        let entry = Output<Receipt>.object("ProduceBatchResult") { o in
            o.field("id", .string) { $0.id }
            o.include(Self.members) { $0 }
        }
        o.field("successes", entry.list) { $0.filter { $0.details != nil } }
        o.field("failures", entry.list) { $0.filter { $0.details == nil } }
    }
}
