package import Core

/// The replicas of this broker whose log directory must still be reported to the controller.
///
/// There is at most one request in flight. Failed requests and temporary errors are retried. If the controller responds
/// that a partition is not on this broker, its entry is removed, because the metadata will contain the same. There is
/// at most one entry per replica.
///
/// Source: KIP-858.
package struct DirectoryAssignments: Equatable, Sendable {
    package enum Effect: Equatable, Sendable {
        /// Send these assignments to the controller, in ascending order of partition.
        case send([Assignment])
        /// Call `timerFired` after this interval. The new timer replaces the previous one.
        case setTimer(Interval)
    }

    package struct Assignment: Equatable, Sendable {
        package var partition: TopicIDPartition
        package var directory: KafkaUUID

        package init(_ partition: TopicIDPartition, _ directory: KafkaUUID) {
            self.partition = partition
            self.directory = directory
        }
    }

    /// Kafka's limit for a request.
    package static let requestMax = 2250
    private static let retryInterval = Interval.milliseconds(500)

    private var wanted: [TopicIDPartition: KafkaUUID] = [:]
    /// Not empty while a request is in flight.
    private var underWay: [Assignment] = []
    private var isWaiting = false

    package init() {}

    package var isEmpty: Bool { self.wanted.isEmpty }

    /// Adds replicas whose log directories differ from the metadata.
    package mutating func place(_ assignments: [Assignment]) -> [Effect] {
        for assignment in assignments { self.wanted[assignment.partition] = assignment.directory }
        return self.sendNext()
    }

    /// The replica was removed, or the metadata now contains its log directory.
    package mutating func settle(_ partition: TopicIDPartition) {
        self.wanted[partition] = nil
    }

    /// Handles the response to the request in flight.
    ///
    /// - Parameter errors: the errors by partition; nil if the whole request failed.
    package mutating func answered(_ errors: [TopicIDPartition: ErrorCode]?) -> [Effect] {
        let asked = self.underWay
        self.underWay = []
        guard let errors else { return self.wait() }
        var mustWait = false
        for assignment in asked where self.wanted[assignment.partition] == assignment.directory {
            switch errors[assignment.partition] {
            case .noError, .unknownTopicID, .unknownTopicOrPartition, .notLeaderOrFollower:
                self.wanted[assignment.partition] = nil
            default: mustWait = true
            }
        }
        return mustWait ? self.wait() : self.sendNext()
    }

    package mutating func timerFired() -> [Effect] {
        self.isWaiting = false
        return self.sendNext()
    }

    private mutating func wait() -> [Effect] {
        guard !self.wanted.isEmpty else { return [] }
        self.isWaiting = true
        return [.setTimer(Self.retryInterval)]
    }

    private mutating func sendNext() -> [Effect] {
        guard self.underWay.isEmpty, !self.isWaiting, !self.wanted.isEmpty else { return [] }
        self.underWay = self.wanted.sorted { $0.key < $1.key }.prefix(Self.requestMax).map { .init($0.key, $0.value) }
        return [.send(self.underWay)]
    }
}
