import Core

/// Assigns each topic separately: its subscribers, static members first, get ranges of consecutive partitions.
enum RangeAssignment {
    static func assign(_ members: [Assignor.Member], partitionCounts: [TopicID: Int]) -> [PartitionsByTopic] {
        let order = members.indices.sorted { Self.precedes(members[$0], members[$1]) }
        var subscriberCounts: [TopicID: Int] = [:]
        for member in members { for topic in member.topics { subscriberCounts[topic, default: 0] += 1 } }
        /// The number of subscribers that already have their range, by topic.
        var servedCounts: [TopicID: Int] = [:]
        var result = Array(repeating: PartitionsByTopic(), count: members.count)
        for index in order {
            for topic in members[index].topics {
                let served = servedCounts[topic, default: 0]
                servedCounts[topic] = served + 1
                let (size, extra) = (partitionCounts[topic] ?? 0)
                    .quotientAndRemainder(dividingBy: subscriberCounts[topic] ?? 1)
                // The first `extra` subscribers get one more partition.
                let start = served * size + Swift.min(served, extra)
                result[index][topic] = (start..<start + size + (served < extra ? 1 : 0)).partitionIndexes
            }
        }
        return result
    }

    private static func precedes(_ lhs: Assignor.Member, _ rhs: Assignor.Member) -> Bool {
        switch (lhs.instanceID, rhs.instanceID) {
        case (let lhs?, let rhs?): lhs < rhs
        case (_?, nil): true
        case (nil, _?): false
        case (nil, nil): lhs.id < rhs.id
        }
    }
}
