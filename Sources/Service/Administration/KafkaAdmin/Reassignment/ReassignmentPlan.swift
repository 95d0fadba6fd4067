package import Client
package import Core

/// The replicas that partitions should have, as in the JSON files of `kafka-reassign-partitions`.
package struct ReassignmentPlan: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package var partition: TopicPartition
        /// Distinct brokers, at least one. The first is the preferred leader.
        package var replicas: [NodeID]
        /// The log directories of the replicas for which the plan names one.
        package var directories: [NodeID: String] = [:]

        package init(_ partition: TopicPartition, _ replicas: [NodeID]) {
            self.partition = partition
            self.replicas = replicas
        }
    }

    /// Sorted by partition; each occurs once.
    package private(set) var entries: [Entry]

    private static let anyDirectory = "any"

    package init(_ entries: [Entry]) {
        self.entries = entries.sorted { $0.partition < $1.partition }
    }

    /// Reads `{"version": 1, "partitions": [{"topic": "a", "partition": 0, "replicas": [1], "log_dirs": ["any"]}]}`.
    ///
    /// - Throws: `invalidArgument`.
    package init(_ json: JSONValue) throws(ClientError) {
        var entries: [Entry] = []
        for (partition, object) in try PartitionFile.entries(in: json) {
            let listed = object["replicas"]?.array ?? []
            let replicas = listed.compactMap { PartitionFile.number($0).map { NodeID($0) } }
            guard !replicas.isEmpty, replicas.count == listed.count, Set(replicas).count == replicas.count else {
                throw ClientError(.invalidArgument, "\(partition) needs \"replicas\": a list of distinct broker ids")
            }
            var entry = Entry(partition, replicas)
            if let given = object["log_dirs"] {
                guard let paths = given.strings, paths.count == replicas.count,
                    !paths.contains("")
                else {
                    throw ClientError(
                        .invalidArgument,
                        "the \"log_dirs\" of \(partition) need \"any\" or a path for each replica")
                }
                for (node, path) in zip(replicas, paths) where path != Self.anyDirectory {
                    // Kafka knows its directories only without extra slashes.
                    entry.directories[node] =
                        (path.hasPrefix("/") ? "/" : "") + path.split(separator: "/").joined(separator: "/")
                }
            }
            entries.append(entry)
        }
        self.init(entries)
    }

    package var topics: Set<String> { Set(self.entries.map(\.partition.topic)) }

    /// The replicas for which the plan names a log directory.
    var placedReplicas: [(TopicPartition, [NodeID])] { self.entries.map { ($0.partition, Array($0.directories.keys)) } }

    /// The plan in Kafka's format.
    package var json: JSONValue {
        let partitions = self.entries.map { entry in
            JSONValue.object([
                "topic": .string(entry.partition.topic),
                "partition": .integer(Int64(entry.partition.partition.rawValue)),
                "replicas": .array(entry.replicas.map { .integer(Int64($0.rawValue)) }),
                "log_dirs": .array(entry.replicas.map { .string(entry.directories[$0] ?? Self.anyDirectory) }),
            ])
        }
        return .object(["version": .integer(1), "partitions": .array(partitions)])
    }

    /// The number of partitions that differ from `current`, and of the replicas that must be copied for them.
    package func cost(from current: ReassignmentPlan) -> (partitions: Int, copies: Int) {
        let before = Dictionary(current.entries.map { ($0.partition, $0.replicas) }, uniquingKeysWith: { $1 })
        let changed = self.entries.filter { $0.replicas != before[$0.partition] }
        let copies = changed.map { Set($0.replicas).subtracting(before[$0.partition] ?? []).count }
        return (changed.count, copies.reduce(0, +))
    }
}
