import API
import Core
import Metadata
import Serving

/// Produce of REST v3: a stream of records, and a batch.
struct ProduceRoutes: Sendable {
    let schemas: RegistryAccess
    let pauses: WritePauses

    var all: [Route] { [self.stream, self.batch] }

    private static let path = "/v3/clusters/{cluster_id}/topics/{topic_name}/records"
    /// The most records of a batch, and of a stream's records that are in flight.
    static let recordsMax = 10_000

    /// Declares `{topic_name}`, and refuses a caller who may not write to the topic before any record is parsed.
    private static func writableTopic(_ r: inout RouteDeclaration) -> Parameter<String> {
        let name = r.path("topic_name", .topic)
        r.authorize { call in
            guard !call.caller.allows(.write, on: .topic, call[name]) else { return }
            _ = try call.topic(named: call[name])
            throw APIError(.topicAuthorizationFailed, "the user needs Write on the topic")
        }
        return name
    }

    private var stream: Route {
        Route(.post, Self.path, id: "produceRecord", tag: "Records", "Produce one record or a stream of them.") { r in
            r.cluster()
            r.isBrief = true
            r.discussion = """
                The body has one or more objects, one after another. The response has a line for each, in the same \
                order. Its status is 200 also if records fail, so check each error_code: 200 means stored, 504 unknown.
                """
            let name = Self.writableTopic(&r)
            let body = r.streamedBody(NewRecord.input)
            let reply = r.response(Receipt.output)
            return r.handles { call in
                let leaders = TopicLeaders(try call.topic(named: call[name]), call, pauses: self.pauses)
                try await ProduceStream(
                    to: leaders, PayloadEncoder(self.schemas, topic: leaders.name, call), call, reply
                ).run(call.values(body), defaultType: DefaultType(self.schemas, topic: leaders.name, call))
            }
        }
    }

    private var batch: Route {
        Route(.post, Self.path + ":batch", id: "produceRecords", tag: "Records", "Produce a batch of records.") { r in
            r.cluster()
            r.isBrief = true
            let name = Self.writableTopic(&r)
            let entries = r.field("entries", NewRecord.entry.list(1...Self.recordsMax))
            return r.returns(Receipt.batchOutput, status: 207) { call in
                let leaders = TopicLeaders(try call.topic(named: call[name]), call, pauses: self.pauses)
                let records = call[entries]
                var ids = Set<ExactText>(minimumCapacity: records.count)
                if let index = records.firstIndex(where: { !ids.insert(ExactText($0.id)).inserted }) {
                    throw APIError.invalid("occurs twice", field: "entries[\(index)].id")
                }
                var items = records.map(\.record)
                var defaultType = DefaultType(self.schemas, topic: leaders.name, call)
                await defaultType.apply(to: &items)
                if records.count > Receipt.unreservedMax {
                    try await Receipt.reserve(items, for: leaders, call)
                }
                let encoded = try await PayloadEncoder(self.schemas, topic: leaders.name, call).encode(items)
                let receipts = try await Receipt.write(encoded, to: leaders, call)
                return zip(records, receipts).map { (id: $0.id, receipt: $1) }
            }
        }
    }
}
