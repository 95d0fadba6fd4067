import Client
package import Core
import Metadata

/// What a cluster did between two samples. No side effects.
///
/// Records are the growth of the high watermarks, and bytes that of the leaders' logs. A log that shrank through
/// retention or compaction counts as not grown.
package struct ClusterActivity: Hashable, Sendable {
    /// Records that arrive and the space that they take.
    package struct Load: Hashable, Sendable {
        package var recordsPerSecond = 0.0
        package var bytesPerSecond = 0.0
        /// The size of all replicas; nil if it is unknown, and with it the bytes per second.
        package var storedBytes: Int64?

        fileprivate mutating func store(_ bytes: Int64) {
            self.storedBytes = (self.storedBytes ?? 0).addingClamped(bytes)
        }

        fileprivate mutating func add(records: Double, bytes: Double) {
            self.recordsPerSecond += records
            self.bytesPerSecond += bytes
        }
    }

    package struct Topic: Hashable, Sendable {
        package var name: String
        package var partitionCount: Int
        package var load: Load
    }

    package struct Group: Hashable, Sendable {
        package var id: String
        package var state: String
        /// The records after the committed offsets, in partitions whose end is known.
        package var lag: Int64 = 0
        /// How fast the committed offsets advance.
        package var recordsPerSecond = 0.0
        /// How fast the lag grows; negative if it shrinks.
        package var lagPerSecond = 0.0
        /// The lag of a share group is the one that its coordinator has counted.
        var isQueue = false

        fileprivate static func lagsMore(_ first: Group, than second: Group) -> Bool {
            (second.lag, ExactText(first.id)) < (first.lag, ExactText(second.id))
        }
    }

    package let sample: ClusterSample
    /// The time between the samples. All rates are 0 if it is zero.
    package let span: Interval
    package private(set) var total = Load()
    /// The brokers that have responded. Their rates are those of the partitions that they lead.
    package private(set) var brokers: [NodeID: Load] = [:]
    /// The busiest first, then the largest.
    package private(set) var topics: [Topic] = []
    /// The greatest lag first.
    package private(set) var groups: [Group] = []
    /// The running moves with their progress.
    package let moves: [RunningMove]

    package init(from earlier: ClusterSample, to sample: ClusterSample) {
        self.sample = sample
        self.span = max(sample.time - earlier.time, .zero)
        let disks = sample.reports.compactMapValues(\.disks)
        self.moves = sample.moves.map { $0.measured(by: disks) }
        let (before, now) = (Self.ends(in: earlier), Self.ends(in: sample))
        let earlierIDs = Dictionary(earlier.overview.topics.map { ($0.name, $0.id) }, uniquingKeysWith: { $1 })
        for (node, report) in sample.reports {
            var load = Load(storedBytes: report.disks == nil ? nil : 0)
            for replica in (report.disks?.replicas ?? [:]).values { load.store(replica.bytes) }
            if let bytes = load.storedBytes { self.total.store(bytes) }
            self.brokers[node] = load
        }
        for topic in sample.overview.topics {
            var load = Load()
            for (name, state) in topic.namedPartitions {
                for bytes in state.replicas.compactMap({ disks[$0]?.replicas[name]?.bytes }) { load.store(bytes) }
                guard earlierIDs[topic.name] == topic.id else { continue }
                let records = self.rate(from: before[name]?.rawValue, to: now[name]?.rawValue)
                let bytes = self.rate(
                    from: earlier.reports[state.leader]?.disks?.replicas[name]?.bytes,
                    to: records > 0 ? disks[state.leader]?.replicas[name]?.bytes : nil)
                load.add(records: records, bytes: bytes)
                self.brokers[state.leader]?.add(records: records, bytes: bytes)
                self.total.add(records: records, bytes: bytes)
            }
            self.topics.append(Topic(name: topic.name, partitionCount: topic.partitions.count, load: load))
        }
        self.topics.sort {
            ($1.load.recordsPerSecond, $1.load.storedBytes ?? 0, $0.name)
                < ($0.load.recordsPerSecond, $0.load.storedBytes ?? 0, $1.name)
        }
        self.groups = self.groups(since: earlier, before: before, now: now)
    }

    /// Lowers the lags by the offsets that have no record for a consumer.
    package mutating func lowerLags(by uncounted: [ExactText: Int64]) {
        for (index, group) in self.groups.enumerated() where !group.isQueue {
            self.groups[index].lag -= min(group.lag, max(0, uncounted[ExactText(group.id)] ?? 0))
        }
        self.groups.sort(by: Group.lagsMore)
    }

    private func groups(
        since earlier: ClusterSample, before: [TopicPartition: Offset], now: [TopicPartition: Offset]
    ) -> [Group] {
        let previous = Dictionary(earlier.reports.values.flatMap(\.groups), uniquingKeysWith: { $1 })
        return Dictionary(self.sample.reports.values.flatMap(\.groups), uniquingKeysWith: { $1 }).map { id, current in
            var group = Group(id: id.text, state: current.state)
            for (partition, committed) in current.committed {
                guard let end = now[partition] else { continue }
                group.lag = group.lag.addingClamped(PartitionLag.records(from: committed, to: end))
                guard let then = previous[id]?.committed[partition] else { continue }
                let read = self.rate(from: then.rawValue, to: committed.rawValue)
                group.recordsPerSecond += read
                group.lagPerSecond += self.rate(from: before[partition]?.rawValue, to: end.rawValue) - read
            }
            group.lag = current.unfinished ?? group.lag
            group.isQueue = current.unfinished != nil
            return group
        }.sorted(by: Group.lagsMore)
    }

    /// The growth per second; 0 if a value is unknown or there is no growth.
    private func rate(from earlier: Int64?, to later: Int64?) -> Double {
        guard let earlier, let later, later > earlier, self.span > .zero else { return 0 }
        return Double(later.subtractingClamped(earlier)) / (Double(self.span.nanoseconds) / 1e9)
    }

    private static func ends(in sample: ClusterSample) -> [TopicPartition: Offset] {
        Dictionary(sample.reports.values.flatMap(\.ends), uniquingKeysWith: max)
    }
}
