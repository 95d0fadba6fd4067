import API
import Administration
import Broker
import Client
import Core
import Metadata

/// Commits, resets and deletes the offsets of a group.
struct OffsetRoutes: Sendable {
    let reports: ReportKeeper

    var all: [Route] { [self.commit, self.reset, self.delete] }

    /// The most partitions that a request may name.
    private static let partitionsMax = 10_000

    /// A topic, optionally with some of its partitions.
    private struct Choice: Sendable {
        var topic: String
        var partitions: [PartitionIndex]?

        func resolved(_ call: Call, field: String) throws(APIError) -> [TopicPartition] {
            let topic = try call.topic(named: self.topic)
            guard self.partitions?.allSatisfy({ topic.contains($0) }) ?? true else {
                throw .notFound("topic '\(topic.name)' has only \(topic.partitions.count) partitions", field: field)
            }
            return (self.partitions ?? Array(topic.partitionIndexes)).map {
                TopicPartition(topic: topic.name, partition: $0)
            }
        }
    }

    private enum Goal: String, CaseIterable, Sendable {
        case earliest, latest, offset, shift, time
    }

    private var commit: Route {
        Route(.post, "/apus/v1/group/offsets", id: "commitOffsets", tag: "Groups", "Commit offsets or a cursor.") { r in
            r.discussion = "The group must have no members. It is created if it does not exist."
            let id = r.groupID()
            let entries = r.field("offsets", optional: Self.entry.list(1...Self.partitionsMax))
            let cursor = r.field("cursor", optional: ReadCursor.input, "Of a read of the oldest records first.")
            let share = r.shareChoice()
            r.authorizeLargeBodies { call in try call.require(.read, on: .group, call[id]) }
            return r.returnsNothing { call in
                guard !call[id].isEmpty else { throw APIError.invalid("must not be empty", field: "id") }
                var offsets: [TopicPartition: Offset] = [:]
                switch (call[entries], call[cursor]) {
                case (let entries?, nil):
                    for (index, entry) in entries.enumerated() {
                        for partition in try entry.choice.resolved(call, field: "offsets[\(index)].partition") {
                            guard offsets.updateValue(entry.offset, forKey: partition) == nil else {
                                throw APIError.invalid("names \(partition) again", field: "offsets[\(index)]")
                            }
                        }
                    }
                case (nil, let cursor?): offsets = try Self.offsets(of: cursor, call)
                default: throw APIError.invalid("give either offsets or a cursor", field: "offsets")
                }
                let isShareGroup = try await call.isShareGroup(call[id], asked: call[share])
                try await self.commit(offsets, of: call[id], isShareGroup: isShareGroup, call)
            }
        }
    }

    private var reset: Route {
        Route(.post, "/apus/v1/group/reset", id: "resetOffsets", tag: "Groups", "Preview or reset offsets.") { r in
            let id = r.groupID()
            let goal = r.field("to", Input<Goal>.cases(), "offset, shift and time need the field of that name.")
            let offset = r.field("offset", optional: .offset, "This offset, or the nearest one that exists.")
            let shift = r.field(
                "shift", optional: .int64(Int64.min...Int64.max), "Records forward, or back if negative.")
            let time = r.field("time", optional: .time, "The first record from this time on.")
            let choices = r.field("topics", optional: Self.choice.list(1...1000), "Default: those with offsets.")
            let executes = r.field("execute", .bool, default: false, "Otherwise nothing is changed.")
            let share = r.shareChoice()
            r.authorizeLargeBodies { call in try call.require(.describe, on: .group, call[id]) }
            return r.returns(Self.plan) { call in
                let target = try Self.target(call[goal], call[offset], call[shift], call[time])
                let isShareGroup = try await call.isShareGroup(call[id], asked: call[share])
                let committed = try await call.offsets(of: call[id], isShareGroup: isShareGroup)
                let partitions = try Self.partitions(call[choices], committed, call)
                let plan = try await call.admin.planReset(of: partitions, to: target, committed: committed)
                if call[executes] {
                    let offsets = Dictionary(plan.map { ($0.partition, $0.new) }) { $1 }
                    try await self.commit(offsets, of: call[id], isShareGroup: isShareGroup, call)
                }
                return (call[executes], plan)
            }
        }
    }

    private var delete: Route {
        Route(.delete, "/apus/v1/group/offsets", id: "deleteOffsets", tag: "Groups", "Delete a topic's offsets.") { r in
            let id = r.groupID()
            let topic = r.query("topic", .topic, "No member may subscribe to it.")
            let partitions = r.query(
                "partition", optional: .partition.list(1...1000), "Default: all. A share group needs all.")
            return r.returnsNothing { call in
                let choice = Choice(topic: call[topic], partitions: call[partitions])
                let chosen = try choice.resolved(call, field: "partition")
                try call.requireOffsetsTopic(to: .delete, group: call[id])
                try await call.admin.deleteOffsets(chosen, of: call[id])
                self.reports.invalidate()
            }
        }
    }

    private func commit(_ offsets: [TopicPartition: Offset], of group: String, isShareGroup: Bool, _ call: Call)
        async throws
    {
        // A commit may succeed for some partitions and fail for others, so the rights are checked first.
        try call.require(.read, on: .group, group)
        for topic in Set(offsets.keys.map(\.topic)).sorted() { try call.require(.read, on: .topic, topic) }
        guard !offsets.isEmpty else { return }
        do {
            try await call.admin.setOffsets(offsets, of: group, isShareGroup: isShareGroup)
        } catch {
            let inUse: [ErrorCode] = [.unknownMemberID, .rebalanceInProgress, .nonEmptyGroup]
            guard inUse.contains(where: { error.code == .refused($0) }) else { throw error }
            throw APIError(.nonEmptyGroup, "group '\(group.excerpt)' has members; stop them first")
        }
        self.reports.invalidate()
    }

    private static func offsets(of cursor: ReadCursor, _ call: Call) throws(APIError) -> [TopicPartition: Offset] {
        // Errors must not reveal the name that belongs to an id.
        guard let topic = call.node.image.topic(id: cursor.topic), call.allows(.describe, on: .topic, topic.name) else {
            throw ReadCursor.outlived
        }
        guard !cursor.isBackward, cursor.positions.allSatisfy({ topic.contains($0.partition) }) else {
            throw .invalid("must be from a read of the oldest records first", field: "cursor")
        }
        let known = cursor.positions.filter { $0.offset >= 0 }
        return Dictionary(known.map { (TopicPartition(topic: topic.name, partition: $0.partition), $0.offset) }) { $1 }
    }

    private static func target(
        _ goal: Goal, _ offset: Offset?, _ shift: Int64?, _ time: Timestamp?
    ) throws(APIError) -> PlannedOffset.Target {
        for (other, isGiven) in [(Goal.offset, offset != nil), (.shift, shift != nil), (.time, time != nil)]
        where isGiven != (goal == other) {
            throw .invalid(isGiven ? "needs \"to\": \"\(other)\"" : "is required", field: other.rawValue)
        }
        return offset.map { .offset($0) } ?? shift.map { .shift($0) } ?? time.map { .timestamp($0) }
            ?? (goal == .earliest ? .earliest : .latest)
    }

    private static func partitions(
        _ choices: [Choice]?, _ committed: [TopicPartition: Offset], _ call: Call
    ) throws(APIError) -> [TopicPartition] {
        // Offsets of deleted topics cannot be reset.
        let image = call.node.image
        var partitions = choices == nil ? Set(committed.keys.filter { image.partition($0) != nil }) : []
        var wholeTopics: Set<String> = []
        for (index, choice) in (choices ?? []).enumerated() {
            // A short body can name a topic with thousands of partitions a thousand times.
            if choice.partitions == nil, !wholeTopics.insert(choice.topic).inserted { continue }
            partitions.formUnion(try choice.resolved(call, field: "topics[\(index)].partitions"))
        }
        guard !partitions.isEmpty else {
            throw .invalid("is required, because the group has no committed offsets", field: "topics")
        }
        return partitions.sorted()
    }

    // MARK: - JSON

    private static let entry = Input<(choice: Choice, offset: Offset)>.object("OffsetToCommit") { o in
        let topic = o.field("topic", .topic)
        let partition = o.field("partition", .partition)
        let offset = o.field("offset", .offset, "The next offset to read.")
        return { (Choice(topic: $0[topic], partitions: [$0[partition]]), $0[offset]) }
    }

    private static let choice = Input<Choice>.object("ResetTopic") { o in
        let topic = o.field("topic", .topic)
        let partitions = o.field("partitions", optional: .partition.list(1...Self.partitionsMax), "Default: all.")
        return { Choice(topic: $0[topic], partitions: $0[partitions]) }
    }

    private static let plan = Output<(isExecuted: Bool, offsets: [PlannedOffset])>.object("OffsetReset") { o in
        let offset = Output<PlannedOffset>.object("ResetOffset") { o in
            o.include(.groupPartition) { $0.partition }
            o.field("committed", .offset.orNull) { $0.committed }
            o.field("new", .offset) { $0.new }
            o.field("lag", .int64, "The records after the new offset.") {
                PartitionLag.records(from: $0.new, to: $0.end)
            }
        }
        o.field("executed", .bool) { $0.isExecuted }
        o.field("offsets", offset.list) { $0.offsets }
    }
}

extension RouteDeclaration {
    fileprivate mutating func shareChoice() -> Parameter<Bool> {
        self.field("share", .bool, default: false, "A group that does not exist is created as a share group.")
    }
}

// Neither function creates `__consumer_offsets`, so that a read or a preview changes nothing and works without that topic.
extension Call {
    /// - Parameter asked: the result if the group does not exist.
    func isShareGroup(_ group: String, asked: Bool = false) async throws -> Bool {
        guard self.node.image.topic(named: InternalTopic.offsets) != nil, self.node.image.hasShareGroups,
            self.allows(.describe, on: .group, group)
        else { return asked }
        return try await self.admin.isShareGroup(group, asked: asked)
    }

    func offsets(of group: String, isShareGroup: Bool) async throws -> [TopicPartition: Offset] {
        guard self.node.image.topic(named: InternalTopic.offsets) == nil else {
            return try await self.admin.offsets(of: group, isShareGroup: isShareGroup)
        }
        try self.require(.describe, on: .group, group)
        return [:]
    }
}
