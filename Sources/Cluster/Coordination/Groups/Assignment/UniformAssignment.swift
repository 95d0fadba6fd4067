import Core

/// The uniform assignment for members with equal subscriptions. The partition counts of members differ by at most one,
/// and as few partitions as possible move.
enum UniformAssignment {
    static func assignEqual(_ members: [Assignor.Member], partitionCounts: [TopicID: Int]) -> [PartitionsByTopic] {
        guard let topics = members.first?.topics else { return [] }
        var unassigned: [TopicID: [Bool]] = [:]
        for topic in topics { unassigned[topic] = Array(repeating: true, count: partitionCounts[topic] ?? 0) }
        let total = unassigned.values.reduce(0) { $0 + $1.count }
        let (size, extra) = total.quotientAndRemainder(dividingBy: members.count)
        var result = members.map { Self.claim($0.previous, &unassigned) }
        // Members with the most partitions get the larger shares, so that fewer partitions move.
        let counts = result.map(\.count)
        let order = members.indices.sorted { (-counts[$0], members[$0].id) < (-counts[$1], members[$1].id) }
        var open: [(member: Int, room: Int)] = []
        for (rank, index) in order.enumerated() {
            let quota = size + (rank < extra ? 1 : 0)
            if counts[index] > quota {
                Self.release(counts[index] - quota, from: &result[index], &unassigned)
            } else if counts[index] < quota {
                open.append((index, quota - counts[index]))
            }
        }
        var free = topics.flatMap { topic in
            (unassigned[topic] ?? []).enumerated().filter(\.element).map { (topic: topic, partition: $0.offset) }
        }[...]
        for (member, room) in open {
            var added: [TopicID: [PartitionIndex]] = [:]
            for (topic, partition) in free.prefix(room) {
                added[topic, default: []].append(PartitionIndex(rawValue: Int32(clamping: partition)))
            }
            free = free.dropFirst(room)
            for (topic, partitions) in added { result[member][topic] += partitions }
        }
        return result
    }

    /// Keeps the previous partitions of a member that are still available. Each partition is assigned to only one
    /// member, even if the log contains a duplicate.
    private static func claim(_ previous: PartitionsByTopic, _ unassigned: inout [TopicID: [Bool]]) -> PartitionsByTopic
    {
        var kept = PartitionsByTopic()
        for (topic, partitions) in previous.sorted {
            guard var free = unassigned.removeValue(forKey: topic) else { continue }
            kept[topic] = partitions.filter { partition in
                let index = Int(partition.rawValue)
                guard free.indices.contains(index), free[index] else { return false }
                free[index] = false
                return true
            }
            unassigned[topic] = free
        }
        return kept
    }

    /// Removes the last partitions of a member.
    private static func release(
        _ count: Int, from assignment: inout PartitionsByTopic, _ unassigned: inout [TopicID: [Bool]]
    ) {
        var count = count
        for (topic, partitions) in assignment.sorted.reversed() where count > 0 {
            let released = partitions.suffix(count)
            for partition in released { unassigned[topic]?[Int(partition.rawValue)] = true }
            assignment[topic] = Array(partitions.dropLast(released.count))
            count -= released.count
        }
    }
}
