package import Core

/// A commit marker that a leader has fetched and not appended.
package struct StagedCommit: Equatable, Sendable {
    package var offset: Offset
    package var producer: ProducerID
    package var epoch: Int32
    package var time: Timestamp
    /// Whether its epoch is above that of its records, so that no other transaction of the producer ends with it.
    package var hasOwnEpoch: Bool
}

/// What the leader of a partition has fetched.
package struct StageReport: Equatable, Sendable {
    package enum State: String, CaseIterable, Sendable {
        case behind
        /// It has fetched all that the source had when the round began, or it is a long first copy.
        case current
        /// It fetches no more until commits are released.
        case full
        /// Our log has refused released batches.
        case refused
    }

    package var id: TopicIDPartition
    package var leaderEpoch: LeaderEpoch
    package var state: State
    /// In the order of their offsets.
    package var commits: [StagedCommit] = []
    /// The producers with an open transaction after all that was fetched.
    package var openProducers: [ProducerID] = []
}

/// Lets a partition append its commits up to and including an offset.
package struct CommitRelease: Hashable, Sendable {
    package var id: TopicIDPartition
    package var lastOffset: Offset
}

/// Asks every broker for its stages.
package struct CommitRequest: Equatable, Sendable {
    package enum Purpose: String, CaseIterable, Sendable {
        case rounds
        /// The broker then ignores the rounds for a while.
        case failover
        /// It changes nothing.
        case look
    }

    package var purpose: Purpose
    package var link: Int64
    /// A broker begins a round when the number changes. Without one, it reports only stages that are not empty.
    package var round: Int64?
    /// Those of all brokers, so that a failover can learn them from any.
    package var releases: [CommitRelease] = []

    package init(_ purpose: Purpose, link: Int64) {
        self.purpose = purpose
        self.link = link
    }
}

/// The response to a `CommitRequest`.
package struct CommitResponse: Equatable, Sendable {
    package var stages: [StageReport] = []
    /// The last releases that the broker has got. Only a failover is told.
    package var releases: [CommitRelease] = []

    package init() {}

    /// Whether a commit that was staged at the time of `earlier` still waits.
    package func holds(anyOf earlier: [CommitResponse]) -> Bool {
        let ends = Dictionary(earlier.flatMap(\.stages).map { ($0.id, $0.commits.last?.offset) }) { $1 }
        return self.stages.contains { stage in
            guard let first = stage.commits.first, case let end?? = ends[stage.id] else { return false }
            return first.offset <= end
        }
    }
}
