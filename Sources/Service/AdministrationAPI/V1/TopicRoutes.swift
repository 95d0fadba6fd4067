import API
import Administration
import Broker
import Client
package import Core
package import Inspection
import Metadata
import Serving

/// Keeps the remarks and tags of topics. It does not check ACLs.
package protocol TopicNoteStore: Sendable {
    func notes(of ids: [TopicID]?) async throws(InspectorError) -> [TopicID: TopicNote]
    func setNote(_ note: TopicNote, of id: TopicID) async throws(InspectorError)
}

/// Topics with their figures and notes.
struct TopicRoutes: Sendable {
    let reports: ReportKeeper
    let notes: (any TopicNoteStore)?

    private struct Topic: Sendable {
        var image: TopicImage
        var storage: Storage
        var isReadOnly = false
        var mirror: String?
        var figures: TopicFigures?
        var age: Interval?
        var note: TopicNote?
    }

    private enum Storage: String, CaseIterable, Sendable {
        case local, tiered, cloud
    }

    /// How long a list waits for the notes.
    private static let patience = Interval.seconds(1)

    private static let topic = Output<Topic>.object("Topic") { o in
        o.field("name", .string) { $0.image.name }
        o.field("id", .string) { $0.image.id.description }
        o.field("internal", .bool) { InternalTopic.isInternal($0.image.name) }
        o.field("storage", .cases()) { $0.storage }
        o.field("read_only", .bool, "Whether only a mirror writes to it.") { $0.isReadOnly }
        o.field("mirror", .string.orNull, "The mirror that writes it. Null without Describe on the cluster.") {
            $0.mirror
        }
        o.field("partition_count", .int) { $0.image.partitions.count }
        o.field("replication_factor", .int) { $0.image.replicationFactor }
        o.field("under_replicated_partitions", .int) { $0.image.underReplicatedCount }
        o.field("offline_partitions", .int) { $0.image.offlineCount }
        o.field("bytes", .int64.orNull, "The size of the leaders' local logs.") { $0.figures?.bytes }
        o.include(V1.remote) { $0.figures?.remote }
        o.field("records", .int64.orNull, "The end offsets minus the start offsets.") { $0.figures?.records }
        o.field("bytes_in_per_second", .double.orNull) { $0.figures?.rates?.bytesIn }
        o.field("bytes_out_per_second", .double.orNull) { $0.figures?.rates?.bytesOut }
        o.field("figures_age_seconds", .duration.orNull) { $0.age }
        o.field("remark", .string.orNull, "Null, like the tags, if the inspector does not respond.") { $0.note?.remark }
        o.field("tags", .string.dictionary.orNull) { $0.note?.tags }
    }

    var all: [Route] { [self.list, self.create, self.get, Self.grow, Self.delete, self.setNote] }

    private var list: Route {
        V1.route(.get, "/topics", id: "listTopics", tag: "Topics", "List topics with their sizes and rates.") { r in
            let search = r.query(
                "search", .text(0...255), default: "", "Only names that contain this text, in any case.")
            let sort = r.query("sort", .cases(), default: TopicQuery.Order.name)
            let isDescending = r.query("order", .oneOf(["asc": false, "desc": true]), default: false)
            let hasInternal = r.query("internal", .bool, default: false, "Whether to include internal topics.")
            let health = r.query(
                "health", optional: Input<TopicQuery.Health>.cases(), "Only topics with such a partition.")
            let paging = r.paging()
            return r.returns(Self.topic.page("TopicPage")) { call in
                var query = TopicQuery()
                (query.search, query.order, query.isDescending) = (call[search], call[sort], call[isDescending])
                (query.includesInternal, query.health) = (call[hasInternal], call[health])
                let viewer = Viewer(call.subject) {
                    call.allows(.describe, on: $0, $1)
                }
                let found = await self.reports.topics(query, for: viewer)
                let page = paging.page(of: found.topics, call)
                return page.with(await self.describe(page.items, found.figures, call))
            }
        }
    }

    private var get: Route {
        V1.route(.get, "/topics/{topic}", id: "getTopic", tag: "Topics", "Describe a topic.") { r in
            let name = r.path("topic", .topic)
            return r.returns(Self.topic) { call in
                await self.describe([try call.topic(named: call[name])], await self.reports.figures(), call)[0]
            }
        }
    }

    private var create: Route {
        V1.route(.post, "/topics", id: "createTopic", tag: "Topics", "Create a topic.") { r in
            let name = r.field("name", .topic)
            let count = r.field("partitions", optional: Inputs.partitionCount, "Default: the cluster's num.partitions.")
            let factor = r.field("replication_factor", optional: Inputs.replicationFactor)
            let configs = r.field("configs", .string.dictionary(max: 1000), default: [:])
            let isTrial = r.field("validate_only", .bool, default: false, "Only checks the request.")
            r.blameTopic(name: "name", partitions: "partitions", assignment: "replication_factor")
            r.discussion = "Returns 204 with validate_only, and if the caller may create the topic but not describe it."
            let (created, empty) = (r.response(Self.topic, status: 201), r.emptyResponse())
            return r.handles { call in
                var draft = TopicDraft(call[name], partitionCount: call[count], replicationFactor: call[factor])
                draft.settings = call[configs].sorted { $0.key < $1.key }.map { .init(name: $0.key, value: $0.value) }
                let id = try await call.admin.create(draft, validateOnly: call[isTrial]).id
                let image = call.node.image
                guard !call[isTrial], call.mayDescribe(draft.name), let topic = image.topic(id: id) else {
                    return try await call.send((), as: empty)
                }
                let value = Topic(image: topic, storage: Self.storage(of: topic.name, image), note: TopicNote())
                try await call.send(value, as: created)
            }
        }
    }

    private static let grow = V1.route(.patch, "/topics/{topic}", id: "growTopic", tag: "Topics", "Add partitions.") {
        r in
        let name = r.path("topic", .topic)
        let count = r.field("partitions", Inputs.partitionCount, "The new number of partitions.")
        let assignment = r.field(
            "assignment", optional: Inputs.replicas.list(1...Inputs.countMax),
            "The replicas of all partitions. Only those of the new ones are used.")
        r.blameTopic(name: "topic", partitions: "partitions", assignment: "assignment")
        r.authorizeLargeBodies { call in try call.require(.alter, on: .topic, call[name]) }
        return r.returnsNothing { call in try await call.grow(call[name], to: call[count], assignment: call[assignment])
        }
    }

    private static let delete = V1.route(
        .delete, "/topics/{topic}", id: "deleteTopic", tag: "Topics", "Move a topic to the bin."
    ) { r in
        let name = r.path("topic", .topic)
        return r.returnsNothing { call in try await call.admin.deleteTopic(call[name]) }
    }

    private var setNote: Route {
        V1.route(.put, "/topics/{topic}/note", id: "setTopicNote", tag: "Topics", "Replace a topic's remark and tags.")
        { r in
            let (name, remark) = (r.path("topic", .topic), r.field("remark", .text(0...1024), default: ""))
            let tags = r.field("tags", .text(0...256).dictionary(max: 20), default: [:])
            r.discussion = "Needs AlterConfigs on the topic. A topic that is created again has no note."
            r.authorize { call in try call.require(.alterConfigs, on: .topic, call[name]) }
            return r.returnsNothing { call in
                // AlterConfigs does not imply Describe.
                guard let topic = call.node.image.topic(named: call[name]) else {
                    throw APIError(.unknownTopicOrPartition, "topic '\(call[name])' does not exist")
                }
                guard let notes = self.notes else { throw APIError.notFound("notes need apus.inspection.enable=true") }
                try await call.audit("topic:\(topic.name)") {
                    let note = TopicNote(remark: call[remark], tags: call[tags])
                    try await call.inTurn { try await notes.setNote(note, of: topic.id) }
                }
            }
        }
    }

    private static func storage(of topic: String, _ image: MetadataImage) -> Storage {
        image.isCloudTopic(topic) ? .cloud : image.needsObjectStore(topic: topic) ? .tiered : .local
    }

    private func describe(_ topics: [TopicImage], _ figures: ClusterFigures, _ call: Call) async -> [Topic] {
        let (notes, image) = (await self.notes(of: topics.map(\.id), call), call.node.image)
        let seesMirrors = image.hasMirrorLinks && call.allows(.describe, on: .cluster)
        return topics.map { topic in
            let isReadOnly = image.writers(ofTopic: topic.name) != .clients
            let known = figures.topic(topic.id)
            return Topic(
                image: topic, storage: Self.storage(of: topic.name, image), isReadOnly: isReadOnly,
                mirror: isReadOnly && seesMirrors ? image.mirrorTopic(named: topic.name)?.link : nil, figures: known,
                age: known == nil ? nil : figures.time.age(at: call.time),
                note: notes.map { $0[topic.id] ?? TopicNote() })
        }
    }

    /// Nil if they do not arrive in time.
    private func notes(of ids: [TopicID], _ call: Call) async -> [TopicID: TopicNote]? {
        guard let notes = self.notes, !ids.isEmpty else { return [:] }
        let (results, continuation) = AsyncStream.makeStream(of: [TopicID: TopicNote].self)
        // A task group would wait for the inspector also after the timer.
        let question = Task {
            defer { continuation.finish() }
            continuation.yield(try await call.inTurn { try await notes.notes(of: ids) })
        }
        let timer = Task {
            try await call.admin.cluster.sleep(for: Self.patience)
            continuation.finish()
        }
        defer {
            question.cancel()
            timer.cancel()
        }
        return await results.first { _ in true }
    }
}
