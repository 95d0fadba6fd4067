import API
import Administration
import Client
import Core
import Metadata
import Networking

/// `/consumers` of REST Proxy v2.
struct ConsumerRoutes: Sendable {
    let instances: ConsumerInstances
    let threads: SearchThreads
    let schemas: RegistryAccess

    var all: [Route] {
        [
            self.create, self.delete, self.subscribe, self.subscription, self.unsubscribe, self.assign,
            self.assignments, self.seek,
            self.seek(to: .earliest, "beginning", id: "proxySeekToBeginning"),
            self.seek(to: .latest, "end", id: "proxySeekToEnd"),
            self.commit, self.committed, self.records,
        ]
    }

    private static let path = "/consumers/{group_name}/instances/{instance}"
    private static let partitionsMax = 10_000
    /// The longest `timeout` of a fetch, in milliseconds.
    private static let waitMax = 60_000

    private static let partitions = Input<TopicPartition>.object("ProxyTopicPartition") { o in
        let topic = o.field("topic", .topic)
        let partition = o.field("partition", .partition)
        return { TopicPartition(topic: $0[topic], partition: $0[partition]) }
    }.list(0...Self.partitionsMax)

    private struct Commit: Sendable {
        let offset: Offset
        let metadata: String?
    }

    private static let offsets = Input<(TopicPartition, Commit)>.object("ProxyOffset") { o in
        let topic = o.field("topic", .topic)
        let partition = o.field("partition", .partition)
        let offset = o.field("offset", .int64(0...Int64.max - 1))
        let metadata = o.field(
            "metadata", optional: .text(0...Int(Int16.max)), "A commit stores it. As in Kafka, a seek does not.")
        return { v in
            let commit = Commit(offset: Offset(v[offset]), metadata: v[metadata])
            return (TopicPartition(topic: v[topic], partition: v[partition]), commit)
        }
    }.list(0...Self.partitionsMax).map { Dictionary($0) { $1 } }

    private static let times = Input<(TopicPartition, StartPosition)>.object("ProxyTimestamp") { o in
        let topic = o.field("topic", .topic)
        let partition = o.field("partition", .partition)
        let time = o.field("timestamp", .time)
        _ = o.field("metadata", optional: .string, "As in Kafka, a seek does not store it.")
        return { (TopicPartition(topic: $0[topic], partition: $0[partition]), .timestamp($0[time])) }
    }.list(0...Self.partitionsMax).map { Dictionary($0) { $1 } }

    private static let partitionOutput = Output<TopicPartition>.groupPartition

    /// A route of one instance. Its handler runs while the instance is in use.
    private func route<Value>(
        _ method: Route.Method, _ tail: String, id: String, _ summary: String, returning output: Output<Value>?,
        _ declare: (inout RouteDeclaration) -> @Sendable (ConsumerInstance, Call) async throws -> Value
    ) -> Route {
        Route(proxy: method, Self.path + tail, id: id, summary) { r in
            let name = r.instanceName()
            r.authorize { try self.instances.require(name($0)) }
            let handle = declare(&r)
            let run = { @Sendable (call: Call) in
                try await self.instances.use(name(call), call) {
                    try await handle($0, call)
                }
            }
            return if let output { r.returns(output, run) } else { r.returnsNothing { _ = try await run($0) } }
        }
    }

    private func change(
        _ method: Route.Method, _ tail: String, id: String, _ summary: String,
        _ declare: (inout RouteDeclaration) -> @Sendable (ConsumerInstance, Call) async throws -> Void
    ) -> Route {
        self.route(method, tail, id: id, summary, returning: nil, declare)
    }

    // MARK: - Instances

    private var create: Route {
        let output = Output<(name: String, uri: String)>.object("ProxyInstance") { o in
            o.field("instance_id", .string) { $0.name }
            o.field("base_uri", .string, "All requests for the instance must reach this broker.") { $0.uri }
        }
        return Route(
            proxy: .post, "/consumers/{group_name}", id: "proxyCreateConsumer",
            "Create a consumer instance on this broker."
        ) { r in
            let group = r.path("group_name", .text(1...Int(Int16.max)))
            r.authorize { try $0.require(.read, on: .group, $0[group]) }
            let name = r.field("name", optional: .text(1...255), "Default: a random one.")
            let id = r.field("id", optional: .text(1...255), "The same as name.")
            let settings = Self.settings(&r)
            return r.returns(output) { call in
                var random = SystemRandomNumberGenerator()
                let chosen = call[name] ?? call[id] ?? "rest-consumer-\(KafkaUUID.random(using: &random))"
                try self.instances.create(.init(chosen, in: call[group], call), settings(call), call)
                return (
                    chosen, "\(call.baseURL)/consumers/\(call[group].percentEncoded)/instances/\(chosen.percentEncoded)"
                )
            }
        }
    }

    private static func settings(_ r: inout RouteDeclaration) -> @Sendable (Call) -> ConsumerInstance.Settings {
        let usual = ConsumerInstance.Settings()
        let formats = EmbeddedFormat.allCases.map { (key: $0.rawValue.uppercased(), value: $0) }
        let format = r.field(
            "format", .among(formats, ignoresCase: true), default: usual.format, "In any case; default: binary.")
        let resets = Input<ConsumerConfiguration.Reset>.oneOf([
            "earliest": .earliest, "latest": .latest, "none": .none, "smallest": .earliest, "largest": .latest,
        ])
        let reset = r.field("auto.offset.reset", resets, default: usual.reset, "Default: latest.")
        // Clients send booleans and numbers also as strings.
        let flag = Input<JSONValue>.json.limited(toValues: 10).map { json throws(APIError) in
            guard let value = Bool((json.string ?? json.text).lowercased()) else {
                throw .invalid("must be true or false")
            }
            return value
        }
        let commits = r.field("auto.commit.enable", optional: flag, "Default: true.")
        let kafkasCommits = r.field("enable.auto.commit", optional: flag, "The same.")
        let isolation = r.field(
            "isolation.level", .oneOf(["read_committed": true, "read_uncommitted": false]),
            default: usual.readsCommitted,
            "Default: read_uncommitted.")
        let milliseconds = Input<Int64>.int64(0...Int64(Int32.max)).map { Interval.milliseconds($0) }
        let wait = r.field(
            "consumer.request.timeout.ms", optional: milliseconds,
            "How long a fetch without timeout waits; default: 1000, at most \(Self.waitMax).")
        let waitAlias = r.field("requestWaitMs", milliseconds, default: usual.wait, "The same.")
        let size = Input<Int64>.int64(-1...Int64(Int32.max)).map { Int($0) }
        let bytesMin = r.field(
            "fetch.min.bytes", optional: size, "A fetch waits for keys and values of this size; default: any record.")
        let bytesMinAlias = r.field("responseMinBytes", size, default: usual.bytesMin, "The same.")
        return { call in
            ConsumerInstance.Settings(
                format: call[format], reset: call[reset],
                commitsAutomatically: call[commits] ?? call[kafkasCommits] ?? true,
                readsCommitted: call[isolation], wait: call[wait] ?? call[waitAlias],
                bytesMin: call[bytesMin] ?? call[bytesMinAlias])
        }
    }

    private var delete: Route {
        Route(
            proxy: .delete, Self.path, id: "proxyDeleteConsumer", "Delete a consumer instance, which leaves its group."
        ) { r in
            let name = r.instanceName()
            return r.returnsNothing { call in
                let instance = try self.instances.remove(name(call))
                await instance.commitIfAlone(call)
                await awaitCompletion(ifDropped: ()) { done in instance.close { done(()) } }
            }
        }
    }

    // MARK: - Subscriptions and assignments

    private var subscribe: Route {
        self.change(.post, "/subscription", id: "proxySubscribe", "Subscribe to topics, or to a pattern.") { r in
            let topics = r.field("topics", optional: .topic.list(0...ConsumerInstance.topicsMax))
            let expression = Input<String>.text(1...1000).map { text throws(APIError) in
                guard let pattern = RegularExpression(text) else { throw .invalid("must be an RE2 expression") }
                return pattern
            }
            let pattern = r.field("topic_pattern", optional: expression, "An RE2 expression that matches whole names.")
            return { instance, call in
                switch (call[topics], call[pattern]) {
                case (let names?, nil):
                    for name in names { try call.require(.read, on: .topic, name) }
                    try await instance.read(from: names.isEmpty ? .nothing : .topics(Set(names).sorted()), call)
                case (nil, let pattern?): try await instance.read(from: .pattern(pattern), call)
                case (_, _):
                    throw APIError(status: 409, code: 40903, "A subscription has either topics or topic_pattern.")
                }
            }
        }
    }

    private var subscription: Route {
        let output = Output<[String]>.object("ProxySubscription") { $0.field("topics", .string.list) { $0 } }
        return self.route(
            .get, "/subscription", id: "proxyGetSubscription", "List the subscribed topics.", returning: output
        ) { _ in
            { instance, _ in instance.topics }
        }
    }

    private var unsubscribe: Route {
        self.change(.delete, "/subscription", id: "proxyUnsubscribe", "Give up all topics and partitions.") { _ in
            { try await $0.read(from: .nothing, $1) }
        }
    }

    private var assign: Route {
        self.change(.post, "/assignments", id: "proxyAssign", "Read these partitions, without joining the group.") {
            r in
            let partitions = r.field("partitions", Self.partitions)
            return { instance, call in
                let wanted = Set(call[partitions]).sorted()
                for partition in wanted { _ = try call.proxiedTopic(of: partition) }
                try await instance.read(from: wanted.isEmpty ? .nothing : .partitions(wanted), call)
            }
        }
    }

    private var assignments: Route {
        let output = Output<[TopicPartition]>.object("ProxyAssignments") {
            $0.field("partitions", Self.partitionOutput.list) { $0 }
        }
        return self.route(
            .get, "/assignments", id: "proxyGetAssignments", "List the partitions of the instance.", returning: output
        ) { _ in
            { instance, _ in instance.positions.partitions }
        }
    }

    // MARK: - Positions and offsets

    private var seek: Route {
        self.change(.post, "/positions", id: "proxySeek", "Set the offsets that the next fetch begins at.") { r in
            let offsets = r.field("offsets", Self.offsets, default: [:])
            let times = r.field(
                "timestamps", Self.times, default: [:],
                "Moves to the first record from a time on, or else to the end. A time overrides an offset.")
            return { instance, call in
                let image = call.node.image
                let found = try await Self.lookUp(call[times], for: instance, call)
                try instance.seek(call[offsets].mapValues(\.offset).merging(found) { $1 }, in: image)
            }
        }
    }

    private func seek(to edge: StartPosition, _ name: String, id: String) -> Route {
        self.change(.post, "/positions/\(name)", id: id, "Move to the \(name) of partitions.") { r in
            let partitions = r.field("partitions", Self.partitions, "Empty for all of the instance.")
            return { instance, call in
                let wanted = call[partitions].isEmpty ? instance.positions.partitions : call[partitions]
                let image = call.node.image
                let found = try await Self.lookUp(Dictionary(wanted.map { ($0, edge) }) { $1 }, for: instance, call)
                try instance.seek(found, in: image)
            }
        }
    }

    /// The offsets of positions. A time after the last record stands for the end of its partition.
    private static func lookUp(
        _ positions: [TopicPartition: StartPosition], for instance: ConsumerInstance, _ call: Call
    ) async throws -> [TopicPartition: Offset] {
        for partition in positions.keys.sorted() { _ = try call.proxiedTopic(of: partition) }
        let readsCommitted = instance.settings.readsCommitted
        // The ends come first, so that a record that arrives between the two requests is not skipped.
        let timed = positions.filter { $0.value != .earliest && $0.value != .latest }
        let ends = try await call.admin.listOffsets(timed.mapValues { _ in .latest }, readsCommitted: readsCommitted)
        let found = try await call.admin.listOffsets(positions, readsCommitted: readsCommitted)
        return found.merging(ends) { first, end in first.offset >= 0 ? first : end }.mapValues(\.offset)
    }

    private var commit: Route {
        self.route(.post, "/offsets", id: "proxyCommit", "Commit offsets.", returning: Self.partitionOutput.list) { r in
            r.discussion = "The response is an empty list."
            _ = r.query("async", optional: .string, "With any value, the response follows the commit.")
            let offsets = r.field(
                "offsets", Self.offsets, default: [:],
                "Of the last records that are processed; the group gets the next ones. Default: all that were fetched.")
            return { instance, call in
                let given = call[offsets]
                let next: [TopicPartition: Offset] = given.mapValues { $0.offset + 1 }
                try await instance.commit(next.isEmpty ? nil : next, metadata: given.compactMapValues(\.metadata), call)
                return []
            }
        }
    }

    private var committed: Route {
        let entry = Output<(TopicPartition, Commit)>.object("ProxyCommittedOffset") { o in
            o.include(Self.partitionOutput) { $0.0 }
            o.field("offset", .number64) { $0.1.offset.rawValue }
            o.field("metadata", .string) { $0.1.metadata ?? "" }
        }
        let output = Output<[(TopicPartition, Commit)]>.object("ProxyCommittedOffsets") {
            $0.field("offsets", entry.list) { $0 }
        }
        let body = Input<[TopicPartition]>.object("ProxyPartitions") { o in
            let partitions = o.field("partitions", Self.partitions)
            return { $0[partitions] }
        }
        return self.route(
            .get, "/offsets", id: "proxyGetCommitted", "Get the committed offsets of the group.", returning: output
        ) { r in
            r.discussion = "A body with partitions, as for an assignment, selects some."
            return { instance, call in
                let bytes = try await call.exchange.readBody()
                let wanted = bytes.isEmpty ? nil : Set(try await call.parse(bytes, as: body))
                let commits = try await call.admin.commits(of: instance.group)
                    .filter { $0.value.offset >= 0 && wanted?.contains($0.key) != false }
                return commits.sorted { $0.key < $1.key }.map {
                    ($0.key, Commit(offset: $0.value.offset, metadata: $0.value.metadata))
                }
            }
        }
    }

    // MARK: - Records

    private var records: Route {
        let json = Output<[UInt8]>(schema: .anything) { $1.raw($0) }
        let output = Output<PolledRecords.Record>.object("ProxyConsumerRecord") { o in
            o.field("topic", .string) { $0.topic }
            o.field("key", json) { $0.key }
            o.field("value", json) { $0.value }
            o.field("partition", .partition) { $0.partition }
            o.field("offset", .number64) { $0.offset.rawValue }
        }
        return Route(proxy: .get, Self.path + "/records", id: "proxyFetch", "Fetch the next records.") { r in
            let name = r.instanceName()
            let timeout = r.query(
                "timeout", .int(-1...Int(Int32.max)), default: -1, "The milliseconds to wait for a record.")
            let size = r.query(
                "max_bytes", .int64(-1...Int64.max), default: -1,
                "Of the keys and values in the response. The first record may be larger.")
            let reply = r.response(output.list)
            return r.handles { call in
                guard call.exchange.method == "GET" else {
                    throw APIError(status: 405, "HEAD would consume records. Use GET.")
                }
                let records = try await self.instances.use(name(call), call) { instance in
                    let wait = call[timeout] < 0 ? instance.settings.wait : .milliseconds(Int64(call[timeout]))
                    return try await self.poll(instance, bytesMax: call[size], waiting: wait, call)
                }
                // The server may replace a whole response to GET by an error, but not a streamed one.
                try await call.begin(reply)
                try await call.write(output.list.bytes(records))
            }
        }
    }

    private func poll(_ instance: ConsumerInstance, bytesMax: Int64, waiting wait: Interval, _ call: Call) async throws
        -> [PolledRecords.Record]
    {
        let format = instance.settings.format
        let accepted = EmbeddedFormat.named(in: call.exchange.header("accept"))
        guard accepted.isEmpty || accepted.contains(format) else {
            throw APIError(
                status: 406, code: 40601, "The instance has the format \(format.rawValue). Accept \(format.mediaType).")
        }
        let limit = Int64(FoundRecord.responseBytesMax)
        let poll = InstancePoll(
            instance: instance, bytesMax: Int(bytesMax > 0 ? min(bytesMax, limit) : limit), threads: self.threads,
            schemas: self.schemas, call: call)
        return try await poll.run(waiting: min(wait, .milliseconds(Int64(Self.waitMax))))
    }
}

extension RouteDeclaration {
    /// Declares the group and the instance in the path.
    fileprivate mutating func instanceName() -> @Sendable (Call) -> ConsumerInstances.Name {
        let group = self.path("group_name", .string)
        let name = self.path("instance", .string)
        return { ConsumerInstances.Name($0[name], in: $0[group], $0) }
    }
}
