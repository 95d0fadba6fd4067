package import Core
package import Metadata

/// The keeper's side of the rounds that release staged commits. Its driver sends `request` to all brokers, again and again.
///
/// | From | To | Cause |
/// |---|---|---|
/// | idle | a round | a broker reports a commit |
/// | a round | the next round, with a `CommitCut` | every partition is current or full |
/// | a round | idle | no commit was reported for a while |
///
/// Releases are repeated until the next round is complete, which shows that every leader has them.
package struct CommitRounds: Sendable {
    package private(set) var request: CommitRequest
    private var lastRound: Int64
    private var earlier: [StageReport] = []
    private var beganAt = Instant(nanoseconds: 0)
    private var lastCommitAt = Instant(nanoseconds: 0)
    /// A partition that the round waits for.
    private var lagging: TopicIDPartition?
    private var doubt: (commit: StagedCommit, openIn: TopicIDPartition, since: Instant)?

    package static let idlePause = Interval.milliseconds(250)
    private static let roundPause = Interval.milliseconds(50)
    private static let idleAfter = Interval.seconds(2)
    /// A longer wait is reported.
    private static let patience = Interval.seconds(5)

    /// - Parameter firstRound: must differ from the numbers of other keepers.
    package init(link: Int64, firstRound: Int64) {
        self.request = CommitRequest(.rounds, link: link)
        self.lastRound = firstRound
    }

    /// Takes the responses to `request`, and returns the pause before it is sent again.
    ///
    /// - Parameter partitions: all that follow the source, with their leader epochs.
    package mutating func received(
        _ reports: [StageReport], partitions: [(id: TopicIDPartition, leaderEpoch: LeaderEpoch)], now: Instant
    ) -> Interval {
        let reported = Dictionary(reports.map { ($0.id, $0) }) { $0.leaderEpoch > $1.leaderEpoch ? $0 : $1 }
        let stages: [StageReport] = partitions.map { id, epoch in
            reported[id].flatMap { $0.leaderEpoch == epoch ? $0 : nil }
                ?? StageReport(id: id, leaderEpoch: epoch, state: .behind)
        }
        self.lagging = nil
        guard stages.contains(where: { !$0.commits.isEmpty }) else {
            self.doubt = nil
            self.beganAt = now
            if now - self.lastCommitAt >= Self.idleAfter {
                self.request = CommitRequest(.rounds, link: self.request.link)
            }
            return self.request.round == nil ? Self.idlePause : Self.roundPause
        }
        self.lastCommitAt = now
        if self.request.round != nil {
            self.lagging = stages.first { $0.state == .behind || $0.state == .refused }?.id
            guard self.lagging == nil else {
                return now - self.beganAt < Self.patience ? Self.roundPause : Self.idlePause
            }
            let cut = CommitCut(stages, earlier: self.earlier)
            self.request.releases = cut.releases
            if cut.doubt?.commit != self.doubt?.commit { self.doubt = cut.doubt.map { ($0.commit, $0.openIn, now) } }
        }
        self.lastRound += 1
        self.request.round = self.lastRound
        self.earlier = stages
        self.beganAt = now
        return self.request.releases.isEmpty ? Self.roundPause : .zero
    }

    /// Why commits have waited for long; nil if they have not.
    package func obstacle(now: Instant) -> (id: TopicIDPartition, reason: String)? {
        if let id = self.lagging, now - self.beganAt >= Self.patience {
            return (id, "commits in all topics, and later records, wait until partition \(id.partition) has caught up")
        }
        guard let doubt = self.doubt, now - doubt.since >= Self.patience else { return nil }
        let reason = "a commit, and later records, wait until a transaction in partition \(doubt.openIn.partition)"
        return (doubt.openIn, reason + " has ended at the source")
    }
}

extension MetadataImage {
    /// Whether mirrors stage their commits. Release 0.4.0 takes no part in the rounds.
    package var stagesCommits: Bool { self.isUpgraded }
}
