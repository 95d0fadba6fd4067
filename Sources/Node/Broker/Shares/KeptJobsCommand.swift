import ApusCore
import Authorization
import ClusterMetadata
import Coordinators
import KafkaPrimitives
import KafkaProtocol
package import Serving
import Shares

/// Lists, sends back or discards the kept jobs of one share partition, with the rights of the caller.
///
/// The body has `action`, `group`, `topic`, `partition`, and the offsets `from` and `to`, which is exclusive. The response has the
/// `jobs` among them, as arrays of first offset, last offset and delivery count. A change is committed when it is answered.
struct KeptJobsCommand: Sendable {
    let coordinators: ShareStateClient
    let metadata: PublishedMetadata

    private typealias Reply = @Sendable (CommandResponse) -> Void

    private static let bodyBytesMax = 256 << 10
    /// Long enough to elect a coordinator.
    private static let patience = Interval.seconds(10)

    func serve(on calls: NodeCalls) {
        calls.serveCommand(at: FailedJobs.commandPath) { request, caller, reply in
            self.handle(request.body.count <= Self.bodyBytesMax ? JSONValue(request.body.array) : nil, caller, reply)
        }
    }

    private func handle(_ body: JSONValue?, _ caller: Caller, _ reply: @escaping Reply) {
        guard let body, let action = body["action"]?.string, ["list", "send", "discard"].contains(action),
            let group = body["group"]?.string, let topic = body["topic"]?.string,
            let index = body["partition"]?.integer.flatMap({ Int32(exactly: $0) }),
            let from = body["from"]?.integer, let to = body["to"]?.integer, 0 <= from, from <= to
        else { return reply(Self.refusal(400, "the request for kept jobs is malformed")) }
        // As for reading and resetting the group's offsets.
        let operation: AccessOperation = action == "list" ? .describe : .read
        guard caller.allows(operation, on: .group, group), caller.allows(operation, on: .topic, topic) else {
            let name = action == "list" ? "Describe" : "Read"
            return reply(Self.refusal(403, "this needs \(name) on the group and on topic '\(topic.excerpt)'"))
        }
        guard let id = self.metadata.current.image.topicIDs[topic] else { return reply(Self.response(nil)) }
        let key = SharePartitionKey(
            group: ExactText(group), partition: TopicIDPartition(topicID: id, partition: PartitionIndex(index)))
        self.coordinators.send(.read, key, patience: Self.patience) { stored in
            // A partition without a state has no kept jobs.
            guard stored.error == .noError || stored.error == .invalidRequest else {
                return reply(Self.refusal(stored))
            }
            let found = FailedJobs(stored.state, among: Offset(from)..<Offset(to))
            guard let jobs = found, action != "list" else { return reply(Self.response(found)) }
            let write = jobs.settlement(discards: action == "discard", in: stored.state)
            self.coordinators.send(.write, key, write, patience: Self.patience) { written in
                reply(written.error == .noError ? Self.response(jobs) : Self.refusal(written))
            }
        }
    }

    private static func response(_ jobs: FailedJobs?) -> CommandResponse {
        let rows = (jobs?.ranges ?? []).map { range -> JSONValue in
            let numbers: [Int64] = [range.firstOffset.rawValue, range.lastOffset.rawValue, Int64(range.deliveryCount)]
            return .array(numbers.map(JSONValue.integer))
        }
        return self.response(200, JSONValue.object(["jobs": .array(rows)]))
    }

    private static func refusal(_ answer: ShareAnswer) -> CommandResponse {
        self.refusal(503, "the share coordinator refuses: \(answer.message ?? answer.error.description); try again")
    }

    private static func refusal(_ status: Int16, _ message: String) -> CommandResponse {
        self.response(status, JSONValue.object(["message": .string(message)]))
    }

    private static func response(_ status: Int16, _ body: JSONValue) -> CommandResponse {
        var response = CommandResponse()
        response.status = status
        response.body = ByteSlice(Array(body.text.utf8))
        return response
    }
}

extension ServedAPI {
    /// This API for a client listener that takes no other private calls. Kept jobs can stall a queue on any cluster, so
    /// their command is served everywhere.
    package var withoutCallsButKeptJobs: ServedAPI {
        guard self.key == .nodeCall else { return self }
        return ServedAPI(self.key, self.versions) { request in
            guard try request.decode(NodeCallRequest.self).kind == CommandRequest.kind,
                try request.decode(CommandRequest.self).path == FailedJobs.commandPath
            else { return request.respond(NodeCallResponse(errorCode: .unsupportedVersion)) }
            try self.handle(request)
        }
    }
}
