package import Core

/// A group member and its subscription.
package struct GroupSubscriber: Hashable, Sendable {
    package var memberID: String
    package var instanceID: String?
    package var topics: [String]
}

/// The partitions of one member, in ascending order.
package struct GroupAssignment: Hashable, Sendable {
    package var memberID: String
    package var partitions: [TopicPartition]

    /// Assigns partitions like Kafka's `RangeAssignor`: for each topic, every subscriber gets a contiguous range.
    ///
    /// - Parameter partitionCounts: the number of partitions of each existing topic.
    package static func range(
        _ subscribers: [GroupSubscriber], partitionCounts: [String: Int]
    ) -> [GroupAssignment] {
        // Members with an instance id come first, in its order, so that a restart does not change the assignment.
        let ordered = subscribers.sorted {
            ($0.instanceID == nil ? 1 : 0, $0.instanceID ?? $0.memberID)
                < ($1.instanceID == nil ? 1 : 0, $1.instanceID ?? $1.memberID)
        }
        var assignments = ordered.map { GroupAssignment(memberID: $0.memberID, partitions: []) }
        var readersByTopic: [String: [Int]] = [:]
        for (reader, subscriber) in ordered.enumerated() {
            for topic in Set(subscriber.topics) { readersByTopic[topic, default: []].append(reader) }
        }
        for (topic, readers) in readersByTopic.sorted(by: { $0.key < $1.key }) {
            let (size, extra) = (partitionCounts[topic] ?? 0).quotientAndRemainder(dividingBy: readers.count)
            var next = 0
            for (place, reader) in readers.enumerated() {
                let end = next + size + (place < extra ? 1 : 0)
                assignments[reader].partitions += (next..<end).map {
                    TopicPartition(topic: topic, partition: PartitionIndex(Int32(clamping: $0)))
                }
                next = end
            }
        }
        return assignments
    }
}
