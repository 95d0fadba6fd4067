package import ApusCore

/// The operations of all clients in a test, to be verified with `check`.
///
/// Operations are appended in any order when they have ended, or at the end of the test. The check sorts them by time.
/// A process executes one operation at a time. Each value is sent only once to a partition.
package struct ClientHistory: Hashable, Sendable {
    package private(set) var operations: [ClientOperation] = []
    /// Partitions with an unclean leader election. The loss of acknowledged records has another anomaly class there.
    package private(set) var uncleanElections: Set<TopicPartition> = []

    package init() {}

    /// Appends an operation. Its id is its index.
    @discardableResult
    package mutating func append(_ operation: ClientOperation) -> OperationID {
        precondition(operation.began <= operation.ended, "the operation ends before it starts")
        self.operations.append(operation)
        return OperationID(Int64(self.operations.count - 1))
    }

    /// Appends all operations of another history, for clients on separate threads.
    package mutating func append(contentsOf other: ClientHistory) {
        self.operations.append(contentsOf: other.operations)
        self.uncleanElections.formUnion(other.uncleanElections)
    }

    /// A replica outside the ISR became leader of the partition.
    package mutating func noteUncleanElection(of key: TopicPartition) {
        self.uncleanElections.insert(key)
    }

    package subscript(_ id: OperationID) -> ClientOperation { self.operations[Int(id.rawValue)] }

    /// Checks the history. Takes O(n log n) time for n operations, values and reads.
    package func check(_ options: CheckOptions = CheckOptions()) -> Verdict {
        HistoryCheck(self, options).verdict()
    }
}
