import Core
import Messages
import Metadata

/// A topology with the partition counts that follow from the existing topics.
struct TopologyLayout: Sendable {
    /// Why a group has no tasks.
    struct Obstacle: Error, Equatable {
        let code: StreamsStatusCode
        let detail: String
    }

    /// The most standbys of each stateful task that an assignment has room for.
    private(set) var standbysMax = Int.max
    /// Nil if tasks can be assigned.
    private(set) var obstacle: Obstacle?
    /// In ascending order of their ids. Empty if there is an obstacle.
    private(set) var subtopologies: [StickyAssignor.Subtopology] = []
    /// The topics that each subtopology reads, in ascending order. Empty if there is an obstacle.
    private(set) var inputs: [String: [(topic: String, partitionCount: Int32)]] = [:]
    /// The internal topics that must be created, in ascending order.
    private(set) var missingTopics: [StreamsInternalTopic] = []
    /// The partition counts that the repartition topics and changelogs need.
    private(set) var internalCounts: [String: Int32] = [:]
    private var taskCounts: [String: Int32] = [:]

    init(_ topology: StreamsTopology, _ image: MetadataImage) {
        do throws(Obstacle) {
            try self.resolve(topology) { image.topic(named: $0).map { Int32(clamping: $0.partitions.count) } }
        } catch {
            self.obstacle = error
            self.subtopologies = []
            self.inputs = [:]
            self.taskCounts = [:]
        }
    }

    func contains(_ task: StreamsTask) -> Bool {
        task.partition.rawValue >= 0 && task.partition.rawValue < self.taskCounts[task.subtopology] ?? 0
    }

    private mutating func resolve(_ topology: StreamsTopology, _ existing: (String) -> Int32?) throws(Obstacle) {
        let missing = Set(topology.subtopologies.flatMap(\.sourceTopics)).filter { existing($0) == nil }.sorted()
        guard missing.isEmpty else {
            throw Obstacle(
                code: .missingSourceTopics, detail: "The source topics \(missing.summary) are missing. Create them.")
        }
        if let defect = topology.defect { throw Self.misfit(defect) }
        self.internalCounts = topology.repartitionCounts(existing)
        let ordered = topology.subtopologiesInKafkasOrder
        let repartitions = ordered.flatMap(\.repartitionSourceTopics)
        let stated = Set(repartitions.filter { $0.partitions != 0 }.map(\.name))
        let derived = Set(repartitions.map(\.name)).subtracting(stated)
        for subtopology in ordered {
            for group in subtopology.copartitionGroups {
                // `defect` has checked the indexes.
                let topics =
                    group.sourceTopics.map { subtopology.sourceTopics[Int($0)] }
                    + group.repartitionSourceTopics.map { subtopology.repartitionSourceTopics[Int($0)].name }
                try self.copartition(topics, derived: derived, existing)
            }
        }
        try self.countTasks(topology, existing)
        try self.findMissingTopics(repartitions + ordered.flatMap(\.stateChangelogTopics), existing)
    }

    /// Gives the topics of a copartition group one partition count. Only those in `derived` can change theirs.
    private mutating func copartition(
        _ topics: [String], derived: Set<String>, _ existing: (String) -> Int32?
    ) throws(Obstacle) {
        let counts = topics.map { (topic: $0, count: existing($0) ?? self.internalCounts[$0] ?? 0) }
        let fixed = counts.filter { !derived.contains($0.topic) }
        guard let common = fixed.first?.count ?? counts.map(\.count).max() else { return }
        if let first = fixed.first, let other = fixed.first(where: { $0.count != common }) {
            throw Self.misfit(
                "Topics that are joined need the same number of partitions, but \(first.topic) has \(common) and "
                    + "\(other.topic) has \(other.count). Add partitions to one, or repartition it in the application.")
        }
        for topic in topics where derived.contains(topic) { self.internalCounts[topic] = common }
    }

    /// A subtopology has as many tasks, and its changelogs as many partitions, as its largest input.
    private mutating func countTasks(_ topology: StreamsTopology, _ existing: (String) -> Int32?) throws(Obstacle) {
        var taskTotal = 0
        var partitionTotal = 0
        var activeBytes = 0
        var statefulBytes = 0
        for subtopology in topology.sortedSubtopologies {
            let id = subtopology.subtopologyId
            let inputs = Set(subtopology.inputs).sorted().map {
                (topic: $0, partitionCount: existing($0) ?? self.internalCounts[$0] ?? 0)
            }
            let taskCount = inputs.map(\.partitionCount).max() ?? 0
            for changelog in subtopology.stateChangelogTopics { self.internalCounts[changelog.name] = taskCount }
            self.inputs[id] = inputs
            self.taskCounts[id] = taskCount
            self.subtopologies.append(
                StickyAssignor.Subtopology(
                    id: id, taskCount: taskCount, isStateful: !subtopology.stateChangelogTopics.isEmpty))
            taskTotal += Int(taskCount)
            // At worst, each replica is in a list of its own.
            let byteCount = Int(taskCount) * (id.utf8.count + 7)
            activeBytes += byteCount
            if !subtopology.stateChangelogTopics.isEmpty { statefulBytes += byteCount }
            partitionTotal += inputs.reduce(0) { $0 + Int($1.partitionCount) }
        }
        guard taskTotal <= StreamsTopology.tasksMax, partitionTotal <= StreamsTopology.inputPartitionsMax else {
            throw Self.misfit(
                "The topology has \(taskTotal) tasks that read \(partitionTotal) partitions. The limits are "
                    + "\(StreamsTopology.tasksMax) and \(StreamsTopology.inputPartitionsMax). Split the application.")
        }
        guard activeBytes <= StreamsTopology.targetBytesMax else {
            throw Self.misfit(
                "An assignment of the \(taskTotal) tasks may take \(activeBytes) bytes, and the limit is "
                    + "\(StreamsTopology.targetBytesMax). Split the application.")
        }
        if statefulBytes > 0 { self.standbysMax = (StreamsTopology.targetBytesMax - activeBytes) / statefulBytes }
    }

    private mutating func findMissingTopics(
        _ topics: [StreamsGroupTopologyValue.TopicInfo], _ existing: (String) -> Int32?
    ) throws(Obstacle) {
        var missing: [String: StreamsInternalTopic] = [:]
        for topic in topics {
            let needed = self.internalCounts[topic.name] ?? 0
            guard let count = existing(topic.name) else {
                missing[topic.name] = StreamsInternalTopic(
                    name: topic.name, partitionCount: needed, replicationFactor: topic.replicationFactor,
                    configs: Dictionary(topic.topicConfigs.map { ($0.key, $0.value) }) { _, later in later })
                continue
            }
            guard count == needed else {
                throw Self.misfit(
                    "The internal topic \(topic.name) has \(count) partitions, but the topology needs \(needed). Reset "
                        + "the application, which deletes its internal topics.")
            }
        }
        guard !missing.isEmpty else { return }
        self.missingTopics = missing.values.sorted { $0.name < $1.name }
        throw Obstacle(
            code: .missingInternalTopics,
            detail: "The internal topics \(self.missingTopics.map(\.name).summary) do not exist yet.")
    }

    private static func misfit(_ detail: String) -> Obstacle {
        Obstacle(code: .incorrectlyPartitionedTopics, detail: detail)
    }
}
