package import ApusCore
package import Replication

/// What is fetched from one broker of the source. With a fetch session, a request costs only as much as has changed.
package struct SourceSession: Sendable {
    package struct Position: Equatable, Sendable {
        package var offset: Offset
        package var leaderEpoch: LeaderEpoch
        /// See `PartitionCopy.fragmentSize`.
        package var fragmentSize: Int

        package init(offset: Offset, leaderEpoch: LeaderEpoch, fragmentSize: Int) {
            self.offset = offset
            self.leaderEpoch = leaderEpoch
            self.fragmentSize = fragmentSize
        }
    }

    package struct Request: Sendable {
        package var session: FetchSessionMetadata
        package var partitions: [(partition: TopicPartition, position: Position)]
        package var forgotten: [TopicPartition]
        /// Whether a partition waits for the next request, so that this one must not wait for records.
        package var isHurried: Bool
    }

    private var wanted: [TopicPartition: Position] = [:]
    /// Those whose position the source has not got.
    private var changed: Set<TopicPartition> = []
    /// Those that the source has in the session.
    private var known: Set<TopicPartition> = []
    private var forgotten: Set<TopicPartition> = []
    private var client = FetchSessionClient()
    /// A full request begins after this partition, which had the last records of a response.
    private var served: TopicPartition?

    package init() {}

    package var count: Int { self.wanted.count }

    /// - Parameter position: nil stops fetching the partition.
    package mutating func set(_ position: Position?, of partition: TopicPartition) {
        guard self.wanted[partition] != position else { return }
        self.wanted[partition] = position
        if position == nil {
            self.changed.remove(partition)
            if self.known.remove(partition) != nil { self.forgotten.insert(partition) }
        } else {
            self.changed.insert(partition)
        }
    }

    /// The source answers a partition without news only when it joins the session. So one that returns is forgotten first.
    package mutating func nextRequest() -> Request {
        let session = self.client.next
        if session.isFull { (self.changed, self.known, self.forgotten) = (Set(self.wanted.keys), [], []) }
        var partitions = self.changed.subtracting(self.forgotten).sorted()
        if session.isFull, let served = self.served {
            partitions = partitions.filter { $0 > served } + partitions.filter { $0 <= served }
        }
        self.known.formUnion(partitions)
        self.changed.formIntersection(self.forgotten)
        defer { self.forgotten = [] }
        return Request(
            session: session, partitions: partitions.compactMap { name in self.wanted[name].map { (name, $0) } },
            forgotten: self.forgotten.sorted(), isHurried: !self.changed.isEmpty)
    }

    /// Returns whether the partitions of the response are valid.
    package mutating func responded(error: ErrorCode, sessionID: Int32) -> Bool {
        self.client.responded(error: error, sessionID: sessionID)
    }

    /// Whether an answer is about the current position of its partition.
    package mutating func accepts(_ partition: TopicPartition, hasRecords: Bool) -> Bool {
        if hasRecords { self.served = partition }
        return self.known.contains(partition) && !self.changed.contains(partition)
    }

    /// The next request is a full one.
    package mutating func reset() { self.client.failed() }
}
