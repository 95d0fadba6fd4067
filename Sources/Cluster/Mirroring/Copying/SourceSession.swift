import Core
import Replication

/// What is fetched from one broker of the source. With a fetch session, a request costs only as much as has changed.
struct SourceSession: Sendable {
    struct Position: Equatable, Sendable {
        var offset: Offset
        var leaderEpoch: LeaderEpoch
        /// See `PartitionCopy.fragmentSize`.
        var fragmentSize: Int
        /// More would not fit into the partition's stage.
        var bytesMax: Int?
    }

    struct Request: Sendable {
        var session: FetchSessionMetadata
        var partitions: [(partition: TopicPartition, position: Position)]
        var forgotten: [TopicPartition]
        /// Whether a partition waits for the next request, so that this one must not wait for records.
        var isHurried: Bool
    }

    private var wanted: [TopicPartition: Position] = [:]
    /// The partitions whose position the source has not got.
    private var changed: Set<TopicPartition> = []
    /// The partitions that the source has in the session.
    private var known: Set<TopicPartition> = []
    private var forgotten: Set<TopicPartition> = []
    private var client = FetchSessionClient()
    /// A full request begins after this partition, which had the last records of a response.
    private var served: TopicPartition?

    var count: Int { self.wanted.count }

    /// Whether the next request names no partition.
    var isUnchanged: Bool { self.changed.isEmpty && self.forgotten.isEmpty && !self.client.next.isFull }

    /// - Parameter position: nil stops fetching the partition.
    mutating func set(_ position: Position?, of partition: TopicPartition) {
        guard self.wanted[partition] != position else { return }
        self.wanted[partition] = position
        if position == nil {
            self.changed.remove(partition)
            if self.known.remove(partition) != nil { self.forgotten.insert(partition) }
        } else {
            self.changed.insert(partition)
        }
    }

    /// The source answers a partition without news only when it joins the session. So a returning partition is
    /// forgotten first.
    mutating func nextRequest() -> Request {
        let session = self.client.next
        if session.isFull {
            self.changed = Set(self.wanted.keys)
            self.known = []
            self.forgotten = []
        }
        var partitions = self.changed.subtracting(self.forgotten).sorted()
        if session.isFull, let served = self.served {
            partitions = partitions.filter { $0 > served } + partitions.filter { $0 <= served }
        }
        self.known.formUnion(partitions)
        self.changed.formIntersection(self.forgotten)
        precondition(self.known.count + self.changed.count == self.wanted.count, "the session has lost a partition")
        defer { self.forgotten = [] }
        return Request(
            session: session, partitions: partitions.compactMap { name in self.wanted[name].map { (name, $0) } },
            forgotten: self.forgotten.sorted(), isHurried: !self.changed.isEmpty)
    }

    /// Returns whether the partitions of the response are valid.
    mutating func responded(error: ErrorCode, sessionID: Int32) -> Bool {
        self.client.responded(error: error, sessionID: sessionID)
    }

    /// Whether an answer is about the current position of its partition.
    mutating func accepts(_ partition: TopicPartition, hasRecords: Bool) -> Bool {
        if hasRecords { self.served = partition }
        return self.known.contains(partition) && !self.changed.contains(partition)
    }

    /// The next request is a full one.
    mutating func reset() { self.client.failed() }
}
