import Core
package import Metadata

/// A leader of the source does not continue one of our logs.
package struct CopyVerdict: Equatable, Sendable {
    package let id: CopyID
    let reason: String
    let cause: MirrorCause?
    /// See `PartitionCopy.hasFailedLate`. No other leader refutes such a verdict.
    let isLate: Bool
    let route: SourceRoute

    /// The change that fails the topic.
    package var move: MovedTopic {
        let reason = "partition \(self.id.name.partition): \(self.reason)"
        return MovedTopic(self.id.partition.topicID, .fail(reason: reason), cause: self.cause)
    }

    /// Whether the verdict comes from the true leader, given the route that each broker of the source names.
    package func isConfirmed(by routes: [SourceRoute]) -> Bool {
        self.isLate || routes.allSatisfy { $0.hasLeader(of: self.route) }
    }
}
