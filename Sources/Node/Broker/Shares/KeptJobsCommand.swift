import Coordination
import Core
import Messages
import Metadata
import Serving
import Wire

/// Lists, sends back or discards the kept jobs of one share partition, with the rights of the caller.
///
/// The body has `action`, `group`, `topic`, `partition`, and the offsets `from` and `to`, which is exclusive. The response has the
/// `jobs` among them, as arrays of first offset, last offset and delivery count. A change is committed when it is answered.
///
/// For mirrors, `export` responds with the `jobs` in all states, each as a `DeliveryRange.row`, and `import` takes them in its body.
struct KeptJobsCommand: Sendable {
    let coordinators: ShareStateClient
    let metadata: PublishedMetadata

    private typealias Reply = @Sendable (CommandResponse) -> Void

    private static let actions = ["list", "send", "discard", "export", "import"]
    /// Fits the 20,000 ranges that a share partition can have.
    private static let bodyBytesMax = 1 << 20
    /// Long enough to elect a coordinator.
    private static let patience = Interval.seconds(10)

    func serve(on calls: NodeCalls) {
        calls.serveCommand(at: FailedJobs.commandPath) { request, caller, reply in
            self.handle(request.body.count <= Self.bodyBytesMax ? JSONValue(request.body.array) : nil, caller, reply)
        }
    }

    private func handle(_ body: JSONValue?, _ caller: Caller, _ reply: @escaping Reply) {
        guard let body, let action = body["action"]?.string, Self.actions.contains(action),
            let group = body["group"]?.string, let topic = body["topic"]?.string,
            let index = body["partition"]?.integer.flatMap({ Int32(exactly: $0) }),
            let from = body["from"]?.integer, let to = body["to"]?.integer, 0 <= from, from <= to
        else { return reply(Self.refusal(400, "the request for kept jobs is malformed")) }
        // An imported job can get a dead letter, which the caller may have no right to write.
        guard action != "import" || caller.allows(.clusterAction, on: .cluster, ResourceType.clusterName) else {
            return reply(Self.refusal(403, "this needs ClusterAction on the cluster"))
        }
        let rows: [JSONValue] = body["jobs"]?.array ?? []
        let copied: [DeliveryRange] = rows.compactMap { DeliveryRange(row: $0) }
        guard copied.count == rows.count else { return reply(Self.refusal(400, "the state of a job is malformed")) }
        // As for reading and resetting the group's offsets.
        let onlyReads: Bool = action == "list" || action == "export"
        let operation: AccessOperation = onlyReads ? .describe : .read
        guard caller.allows(operation, on: .group, group), caller.allows(operation, on: .topic, topic) else {
            let name = onlyReads ? "Describe" : "Read"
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
            let offsets: Range<Offset> = Offset(from)..<Offset(to)
            switch action {
            case "export":
                let jobs: [JSONValue] = stored.state.jobs(among: offsets).map(\.row)
                reply(Self.response(200, JSONValue.object(["jobs": .array(jobs)])))
            case "import":
                self.write(stored.state.write(copying: copied, among: offsets), to: key, listing: nil, reply)
            default:
                let found = FailedJobs(stored.state, among: offsets)
                let write: ShareState? = found?.settlement(discards: action == "discard", in: stored.state)
                self.write(onlyReads ? nil : write, to: key, listing: found, reply)
            }
        }
    }

    private func write(
        _ write: ShareState?, to key: SharePartitionKey, listing jobs: FailedJobs?, _ reply: @escaping Reply
    ) {
        guard let write else { return reply(Self.response(jobs)) }
        self.coordinators.send(.write, key, write, patience: Self.patience) { written in
            reply(written.error == .noError ? Self.response(jobs) : Self.refusal(written))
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
