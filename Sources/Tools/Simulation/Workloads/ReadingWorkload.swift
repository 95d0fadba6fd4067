import Assembly
import Core
import Metadata
import Replicas

/// Consumers that read all topics, from leaders or from replicas in their own zone.
package final class ReadingWorkload: Workload {
    package let name = "reading"
    private var readers: [ReadingClient] = []

    /// - Parameter isNearby: whether all consumers fetch from the replica in their own zone. Otherwise only some do.
    package init(_ context: WorkloadContext, count: Int, isNearby: Bool = false) {
        let purpose = isNearby ? "nearby reader" : "reader"
        var random = context.random(isNearby ? "reading nearby" : "reading")
        for index in 0..<count {
            let behavior = ReadingClient.Behavior(
                readsNearby: Bool.random(using: &random) || isNearby, readsCommitted: Bool.random(using: &random),
                life: index == 0 ? nil : .milliseconds(Int64.random(in: 50...3000, using: &random)),
                startsAnywhere: Bool.random(using: &random),
                waitMax: .milliseconds([0, 20, 500][Int.random(in: 0..<3, using: &random)]))
            self.readers.append(
                ReadingClient(
                    context.makeClient("reader"), behavior: behavior, topics: context.topics.map(\.name),
                    random: context.random(purpose, index)))
        }
    }

    package func begin() {
        for reader in self.readers { reader.begin() }
    }

    package func windDown() {
        for reader in self.readers { reader.windDown() }
    }

    package var isQuiet: Bool { self.readers.allSatisfy(\.isWinding) }
}

/// Reads all records once after all faults have ended. Committed records that it does not find are lost.
final class FinalReading {
    private let context: WorkloadContext
    private let readers: [ReadingClient]
    private let partitions: [TopicPartition]

    /// - Parameter partitions: the partitions that have a leader and whose deletion was never requested.
    init(_ context: WorkloadContext, partitions: [TopicPartition]) {
        self.context = context
        self.partitions = partitions
        let behavior = ReadingClient.Behavior(
            readsNearby: false, readsCommitted: false, life: nil, startsAnywhere: false, waitMax: .milliseconds(100))
        self.readers = [
            ReadingClient(
                context.makeClient("last"), behavior: behavior, topics: [], partitions: partitions,
                random: context.random("last"))
        ]
    }

    func begin() {
        for reader in self.readers { reader.begin() }
    }

    /// The partitions that were not read up to the end of the committed records.
    var missing: [(key: TopicPartition, position: Offset, end: Offset)] {
        let memory = self.context.watch.memory
        return self.partitions.compactMap { key in
            guard let id = memory.id(of: key) else { return nil }
            // For partitions without known committed records, the end is the high watermark of the leader.
            let leader = memory.metadata.partition(id)?.leader ?? .none
            let end = max(memory.committedEnd(id), memory.replicas[leader]?[id]?.highWatermark ?? 0)
            let position = self.readers.map { $0.positions[key] ?? 0 }.min() ?? 0
            return position < end ? (key, position, end) : nil
        }
    }
}
