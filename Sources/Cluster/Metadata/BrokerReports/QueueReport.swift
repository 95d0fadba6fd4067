package import Core
package import Wire

/// What a broker knows of share groups: as a share coordinator, and as the leader of partitions that they read.
package struct QueueReport: Hashable, Sendable {
    /// The partitions of `__share_group_state` from which `positions` are.
    package var coordinated: [PartitionIndex]
    package var positions: [ReportedQueue<QueuePosition>]
    package var deliveries: [ReportedQueue<QueueDelivery>]
    package var givenUp: [ReportedQueue<GivenUp>] = []
    package var jobs: [ReportedQueue<QueueJobs>] = []

    package init(
        coordinated: [PartitionIndex], positions: [ReportedQueue<QueuePosition>],
        deliveries: [ReportedQueue<QueueDelivery>]
    ) {
        self.coordinated = coordinated
        self.positions = positions
        self.deliveries = deliveries
    }
}

extension [QueueReport] {
    /// For each partition that share groups read, the first record that one of them has not finished. Nil unless the
    /// reports cover all share coordinators.
    package func firstUnfinished(in image: MetadataImage) -> [TopicIDPartition: Offset]? {
        let coordinated = Set(self.flatMap(\.coordinated))
        guard image.topic(named: InternalTopic.shares)?.partitionIndexes.allSatisfy(coordinated.contains) ?? true else {
            return nil
        }
        let starts: [LogPlace] = self.flatMap(\.positions).flatMap { $0.entries ?? [] }.map(\.start)
        return Dictionary(starts.map { ($0.partition, $0.offset) }) { Swift.min($0, $1) }
    }
}

/// The entries of one share group in a report, one for each partition.
package struct ReportedQueue<Entry: Hashable & ReportPart>: Hashable, Sendable {
    package var id: String
    /// Nil if the broker has too many to report them.
    package var entries: [Entry]?

    /// All groups in ascending order, with the entries of as many as fit into `countMax`. Each owner has a share.
    package static func list(
        _ entries: [(group: ExactText, entry: Entry)], countMax: Int, in image: MetadataImage
    ) -> [ReportedQueue] {
        let groups = Dictionary(grouping: entries, by: \.group).sorted { $0.key < $1.key }
        let fitting = groups.fairlyLimited(to: countMax, size: \.value.count) { image.owners(ofGroup: $0.key.text) }
        let ids = Set(fitting.map(\.key))
        return groups.map { ReportedQueue(id: $0.text, entries: ids.contains($0) ? $1.map(\.entry) : nil) }
    }
}

/// How far a share group has come in a partition, as its share coordinator has stored it.
package struct QueuePosition: Hashable, Sendable {
    /// All earlier records are finished.
    package var start: LogPlace
    /// The finished offsets from `start` on; negative if that is unknown.
    package var finishedCount: Int32

    package init(start: LogPlace, finishedCount: Int32) {
        self.start = start
        self.finishedCount = finishedCount
    }
}

/// What the leader of a partition is delivering to a share group. All counts are 0 while no member has a session there.
package struct QueueDelivery: Hashable, Sendable {
    package var partition: TopicIDPartition
    /// The records that members hold.
    package var inFlightCount: Int64 = 0
    /// The finished offsets from the start offset on.
    package var finishedCount: Int64 = 0
    /// Since the leader has loaded the group's state.
    package var redeliveredCount: Int64 = 0
    /// For how long new records have waited for the one at the start offset, in milliseconds; nil if they do not.
    package var stalledFor: Int64?
    /// Not encoded: the receiver takes it from the report of the share coordinator.
    package var givenUp: GivenUp?
    /// Not encoded: the receiver adds up those of all brokers, because leaders change. Nil if all counts are 0.
    package var jobs: QueueJobs?

    package init(partition: TopicIDPartition) { self.partition = partition }
}

/// What has become of the records of a partition that a share group was given.
package struct QueueJobs: Hashable, Sendable {
    package var partition: TopicIDPartition
    /// Since the start of the broker, like the next three.
    package var acceptedCount: Int64 = 0
    /// By their consumer, or by the end of their lock or session.
    package var releasedCount: Int64 = 0
    package var rejectedCount: Int64 = 0
    /// Dead letters that were acknowledged.
    package var deadCount: Int64 = 0
    /// The records that wait for a retry now, and those that wait for their dead letters.
    package var delayedCount: Int64 = 0
    package var awaitingLetterCount: Int64 = 0
    /// For how many milliseconds the first letter has waited, why, and for which topic.
    package var letterWait: Int64?
    package var letterProblem: String?
    package var letterTopic: String?
    /// The waiting letters as the share coordinator has stored them.
    package var storedLetterCount: Int64 = 0

    package init(partition: TopicIDPartition) { self.partition = partition }

    /// The sums of what several brokers have reported for one group.
    package static func totals(_ parts: [QueueJobs]) -> [TopicIDPartition: QueueJobs] {
        let counts: [WritableKeyPath<QueueJobs, Int64>] = [
            \.acceptedCount, \.releasedCount, \.rejectedCount, \.deadCount, \.delayedCount, \.awaitingLetterCount,
        ]
        return Dictionary(parts.map { ($0.partition, $0) }) { one, other in
            var sum = (one.letterWait ?? -1) > (other.letterWait ?? -1) ? one : other
            for count in counts { sum[keyPath: count] = one[keyPath: count].addingClamped(other[keyPath: count]) }
            sum.letterTopic = one.letterTopic ?? other.letterTopic
            sum.storedLetterCount = max(one.storedLetterCount, other.storedLetterCount)
            return sum
        }
    }

    /// The totals of a partition whose leader has not loaded the group's state, and so knows of no letter. How long the
    /// letters have waited is unknown.
    package var withoutWorker: QueueJobs {
        guard self.awaitingLetterCount == 0, self.storedLetterCount > 0 else { return self }
        var jobs = self
        jobs.awaitingLetterCount = self.storedLetterCount
        jobs.letterProblem =
            "the partition's new leader needs a worker in whose name it can write; start one that reads the partition"
        return jobs
    }
}

/// The records of a partition that a share group keeps, because they have reached its limit of deliveries.
package struct GivenUp: Hashable, Sendable {
    package var count: Int64
    package var last: LogPlace
    /// Only 0.4.0 reads it.
    package var age: Int64

    package init(count: Int64, last: LogPlace, age: Int64) {
        self.count = count
        self.last = last
        self.age = age
    }

    /// What several brokers have reported for one group, by partition.
    package static func totals(_ parts: [GivenUp]) -> [TopicIDPartition: GivenUp] {
        Dictionary(parts.map { ($0.last.partition, $0) }) { $0.count > $1.count ? $0 : $1 }
    }
}

/// The `QueueReport`s of one round, by group.
struct QueueTable {
    private var positions: [ExactText: [TopicIDPartition: QueuePosition]] = [:]
    private var omitted: Set<ExactText> = []
    private let hasAllCoordinators: Bool
    private let givenUp: [ExactText: [TopicIDPartition: GivenUp]]
    private let jobs: [ExactText: [TopicIDPartition: QueueJobs]]
    /// By the broker that has reported. Nil for a group that it has omitted.
    private var deliveries: [NodeID: [ExactText: [TopicIDPartition: QueueDelivery]?]] = [:]

    init(_ reports: [NodeID: QueueReport], _ image: MetadataImage) {
        self.givenUp = Dictionary(grouping: reports.values.flatMap(\.givenUp)) { ExactText($0.id) }
            .mapValues { queues in GivenUp.totals(queues.flatMap { $0.entries ?? [] }) }
        self.jobs = Dictionary(grouping: reports.values.flatMap(\.jobs)) { ExactText($0.id) }
            .mapValues { queues in QueueJobs.totals(queues.flatMap { $0.entries ?? [] }) }
        let coordinated = Set(reports.values.flatMap(\.coordinated))
        self.hasAllCoordinators =
            image.topic(named: InternalTopic.shares)?.partitionIndexes.allSatisfy(coordinated.contains) ?? true
        for (broker, report) in reports.sorted(by: { $0.key < $1.key }) {
            for queue in report.positions {
                if queue.entries == nil { self.omitted.insert(ExactText(queue.id)) }
                for position in queue.entries ?? [] {
                    self.positions[ExactText(queue.id), default: [:]][position.start.partition] = position
                }
            }
            let groups = report.deliveries.map { queue in
                (ExactText(queue.id), queue.entries.map { Dictionary($0.map { ($0.partition, $0) }) { $1 } })
            }
            self.deliveries[broker] = Dictionary(groups) { $1 }
        }
    }

    /// In any order.
    func positions(of group: ExactText) -> [QueuePosition] { Array(self.positions[group, default: [:]].values) }

    func hasAllPositions(of group: ExactText) -> Bool { self.hasAllCoordinators && !self.omitted.contains(group) }

    /// Nil if the leader has not told.
    func delivery(to group: ExactText, of partition: TopicIDPartition, _ image: MetadataImage) -> QueueDelivery? {
        guard let leader = image.partition(partition)?.leader, let groups = self.deliveries[leader],
            let partitions = groups[group, default: [:]]
        else { return nil }
        var delivery = partitions[partition] ?? QueueDelivery(partition: partition)
        delivery.givenUp = self.givenUp[group]?[partition]
        let jobs: QueueJobs? = self.jobs[group]?[partition]
        delivery.jobs = partitions[partition] == nil ? jobs?.withoutWorker : jobs
        return delivery
    }
}
