package import Core

/// Distributes partitions among the members of a consumer group. The same input gives the same result.
package enum Assignor: String, CaseIterable, Sendable {
    /// Balances the number of partitions per member and moves few partitions.
    case uniform
    /// Each member gets a range of consecutive partitions of every topic, so topics with equal partition counts are
    /// co-partitioned.
    case range

    /// The assignor's view of a member.
    package struct Member: Equatable, Sendable {
        package var id: String
        /// Nil for a dynamic member.
        package var instanceID: String?
        /// The existing topics that the member subscribes to, in ascending order.
        package var topics: [TopicID]
        /// The member's previous target assignment.
        package var previous: PartitionsByTopic

        package init(id: String, instanceID: String? = nil, topics: [TopicID], previous: PartitionsByTopic = .init()) {
            self.id = id
            self.instanceID = instanceID
            self.topics = topics
            self.previous = previous
        }
    }

    /// Assigns all partitions of the topics that the members subscribe to.
    ///
    /// - Parameter partitionCounts: the partition counts of all subscribed topics.
    /// - Returns: the assignment of each member, in the order of `members`.
    package func assign(_ members: [Member], partitionCounts: [TopicID: Int]) -> [PartitionsByTopic] {
        switch self {
        case .range: RangeAssignment.assign(members, partitionCounts: partitionCounts)
        case .uniform where members.dropFirst().allSatisfy { $0.topics == members[0].topics }:
            UniformAssignment.assignEqual(members, partitionCounts: partitionCounts)
        case .uniform: MixedAssignment(members, partitionCounts: partitionCounts).assign()
        }
    }
}

extension Range where Bound == Int {
    /// The numbers as partition indexes.
    var partitionIndexes: [PartitionIndex] { self.map { PartitionIndex(rawValue: Int32(clamping: $0)) } }
}
