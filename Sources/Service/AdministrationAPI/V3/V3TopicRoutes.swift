import API
import Administration
import Client
import Core
import Metadata

/// Topics in REST v3.
struct V3TopicRoutes: Sendable {
    let topicCounts: TopicCountsCache

    private struct Topic: Hashable, Sendable {
        var name: String
        var isInternal: Bool
        var replicationFactor: Int
        var partitionCount: Int
        var operations: [String] = []
    }

    /// Stands for the name in a template. JSON does not escape it, and no URL or name has it.
    private static let marker = "\u{7F}"

    private static let topic = V3Resource<Topic>("KafkaTopic", at: Self.locate) { o in
        o.field("topic_name", .string) { $0.name }
        o.field("is_internal", .bool) { $0.isInternal }
        o.field("replication_factor", .int) { $0.replicationFactor }
        o.field("partitions_count", .int) { $0.partitionCount }
        o.link("partitions", below: "/partitions")
        o.link("configs", below: "/configs")
        o.link("partition_reassignments", below: "/partitions/-/reassignment")
        o.field("authorized_operations", .string.list) { $0.operations }
    }

    private static func locate(_ cluster: V3Location, _ topic: Topic) -> V3Location {
        guard topic.name == Self.marker else { return cluster.topic(topic.name) }
        return cluster.appending(path: "/topics/\(Self.marker)", name: "/topic=\(Self.marker)")
    }

    private static func topic(_ image: TopicImage) -> Topic {
        Topic(
            name: image.name, isInternal: InternalTopic.isInternal(image.name),
            replicationFactor: image.replicationFactor, partitionCount: image.partitions.count)
    }

    private static func operations(on name: String, _ call: Call) -> [String] {
        let known: [AccessOperation] = [
            .read, .write, .create, .delete, .alter, .describe, .describeConfigs, .alterConfigs,
        ]
        return known.filter { call.allows($0, on: .topic, name) }.map(\.description)
    }

    var all: [Route] { [self.list, Self.create, Self.get, Self.grow, Self.delete] }

    /// Topics with the same counts and operations differ only in their name, so each is copied from a template.
    private var list: Route {
        let filled = Output<(template: [[UInt8]], name: String)>(schema: Self.topic.output.schema) { item, writer in
            writer.raw(item.template, joinedBy: item.name)
        }
        return V3.route(.get, "/topics", id: "listKafkaTopics", tag: "Topics", "List the topics that are not internal.")
        { r in
            // Confluent spells this parameter differently for the list and for one topic.
            let hasOperations = r.query("includeAuthorizedOperations", .bool, default: false)
            return r.returnsList(V3.listHead(Self.topic.kind), of: filled) { call in
                let cluster = V3Location(call)
                var templates: [Topic: [[UInt8]]] = [:]
                let items = self.topicCounts.counts(for: call).topics.compactMap { image -> ([[UInt8]], String)? in
                    var topic = Self.topic(image)
                    guard !topic.isInternal else { return nil }
                    if call[hasOperations] { topic.operations = Self.operations(on: image.name, call) }
                    // This is the only name that differs in a URL.
                    if topic.name != "-" { topic.name = Self.marker }
                    if let template = templates[topic] { return (template, image.name) }
                    let text = Self.topic.output.bytes(V3Item(cluster: cluster, value: topic))
                    let template = text.split(separator: 0x7F, omittingEmptySubsequences: false).map(Array.init)
                    templates[topic] = template
                    return (template, image.name)
                }
                return (call.url, items)
            }
        }
    }

    private static let config = Input<TopicDraft.Setting?>.object("KafkaTopicConfigValue") { o in
        let (name, value) = (o.field("name", Inputs.name), o.field("value", optional: .string))
        return { v in v[value].map { TopicDraft.Setting(name: v[name], value: $0) } }
    }

    /// REST Proxy takes an object, and the Go SDK sends an array.
    private static let assignment: Input<[PartitionIndex: [NodeID]]> = {
        let entry = Input<(PartitionIndex, [NodeID])>.object("KafkaReplicaAssignment") { o in
            let (index, brokers) = (o.field("partition_id", .partition), o.field("broker_ids", Inputs.replicas))
            return { ($0[index], $0[brokers]) }
        }
        let list = entry.list(0...Inputs.countMax)
        let object = Inputs.replicas.dictionary(max: Inputs.countMax).map { members throws(APIError) in
            try members.map { name, brokers throws(APIError) in
                guard let index = Int32(name), index >= 0 else {
                    throw .invalid("is not a partition", field: name.excerpt)
                }
                return (PartitionIndex(index), brokers)
            }
        }
        return Input(schema: .either(list.schema, object.schema)) { reader throws(APIError) in
            let entries = try reader.peek() == .object ? try object.read(&reader) : try list.read(&reader)
            let assignment = Dictionary(entries, uniquingKeysWith: { $1 })
            guard assignment.count == entries.count else { throw .invalid("names a partition twice") }
            return assignment
        }
    }()

    private static let create = V3.route(.post, "/topics", id: "createKafkaTopic", tag: "Topics", "Create a topic.") {
        r in
        let name = r.field("topic_name", .topic)
        let count = r.field("partitions_count", optional: .int32(-1...Int32.max), "-1 takes the cluster's default.")
        let factor = r.field(
            "replication_factor", optional: .int(-1...Int(Int16.max)), "-1 takes the cluster's default.")
        let assignment = r.field("replicas_assignments", Self.assignment, default: [:])
        let configs = r.field("configs", Self.config.list(0...1000), default: [])
        let isTrial = r.field("validate_only", .bool, default: false, "Only checks the request, and returns 200.")
        r.blameTopic(name: "topic_name", partitions: "partitions_count", assignment: "replicas_assignments")
        let (valid, created) = (r.response(Self.topic.output), r.response(Self.topic.output, status: 201))
        return r.handles { call in
            var draft = TopicDraft(
                call[name], partitionCount: call[count], replicationFactor: call[factor].map(Int16.init))
            (draft.assignment, draft.settings) = (call[assignment], call[configs].compactMap(\.self))
            let result = try await Self.submit(try Self.withoutImpliedCounts(draft), call, validateOnly: call[isTrial])
            let topic = Topic(
                name: draft.name, isInternal: InternalTopic.isInternal(draft.name),
                replicationFactor: max(0, Int(result.replicationFactor)),
                partitionCount: max(0, Int(result.partitionCount)))
            let item = V3Item(cluster: V3Location(call), value: topic)
            guard !call[isTrial] else { return try await call.send(item, as: valid) }
            try await call.send(item, as: created, headers: [("Location", item.cluster.topic(draft.name).url)])
        }
    }

    /// Kafka takes either an assignment or counts. REST v3 takes both.
    private static func withoutImpliedCounts(_ given: TopicDraft) throws(APIError) -> TopicDraft {
        guard !given.assignment.isEmpty else { return given }
        var draft = given
        if let count = draft.partitionCount.take(), count != -1, count != given.assignment.count {
            throw APIError(.invalidPartitions, "must be the number of partitions in replicas_assignments")
        }
        if let factor = draft.replicationFactor.take(), factor != -1,
            given.assignment.values.contains(where: { $0.count != factor })
        {
            throw APIError(.invalidReplicationFactor, "must be the number of replicas in replicas_assignments")
        }
        return draft
    }

    private static func submit(_ draft: TopicDraft, _ call: Call, validateOnly: Bool) async throws -> CreatedTopic {
        do {
            return try await call.admin.create(draft, validateOnly: validateOnly)
        } catch {
            guard error.code == .refused(.topicAlreadyExists) else { throw error }
            // Confluent's CLI compares this text for --if-not-exists.
            var duplicate = APIError(.topicAlreadyExists, "Topic '\(draft.name)' already exists.")
            duplicate.isVerbatim = true
            throw duplicate
        }
    }

    private static let get = V3.route(
        .get, "/topics/{topic_name}", id: "getKafkaTopic", tag: "Topics", "Describe a topic."
    ) { r in
        let (name, hasOperations) = (r.topicName(), r.query("include_authorized_operations", .bool, default: false))
        return r.returns(Self.topic) { call in
            var topic = Self.topic(try call.topic(named: call[name]))
            if call[hasOperations] { topic.operations = Self.operations(on: topic.name, call) }
            return topic
        }
    }

    private static let grow = V3.route(
        .patch, "/topics/{topic_name}", id: "updatePartitionCountKafkaTopic", tag: "Topics",
        "Add partitions to a topic."
    ) { r in
        let (name, count) = (r.topicName(), r.field("partitions_count", Inputs.partitionCount))
        r.blame("partitions_count", for: .invalidPartitions)
        return r.returns(Self.topic) { call in
            try await call.grow(call[name], to: call[count])
            return Self.topic(try call.topic(named: call[name]))
        }
    }

    private static let delete = V3.route(
        .delete, "/topics/{topic_name}", id: "deleteKafkaTopic", tag: "Topics", "Delete a topic with its records."
    ) { r in
        let name = r.topicName()
        return r.returnsNothing { call in try await call.admin.deleteTopic(call[name]) }
    }
}
