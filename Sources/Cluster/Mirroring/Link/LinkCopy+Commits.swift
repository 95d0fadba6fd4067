import Core
import Metadata
import Replication

/// A leader's side of the `CommitRounds`.
extension LinkCopy {
    struct Commits {
        var stagedBytes = 0
        var round: Int64?
        var releases: [CommitRelease] = []
        /// Until then a failover is under way, and a further release could reach only some brokers in time.
        var frozenUntil = Instant(nanoseconds: 0)
    }

    /// Longer than a failover takes. The topics that it has left out continue afterwards.
    private static let freeze = Interval.seconds(20)

    /// Appends what is released. Perform its effects before `response`.
    package mutating func receive(_ request: CommitRequest, _ view: some CopyView) {
        guard request.purpose != .look, !self.ignores(request, now: view.now) else { return }
        if request.purpose == .failover { self.commits.frozenUntil = view.now + Self.freeze }
        if request.round != self.commits.round {
            self.commits.round = request.round
            for node in self.leaders { self.lines[node]?.freshness = .stale }
            for name in Array(self.partitions.keys) { self.partitions[name]?.roundEnd = nil }
        }
        if !request.releases.isEmpty { self.commits.releases = request.releases }
        let released = Dictionary(request.releases.map { ($0.id, $0.lastOffset) }, uniquingKeysWith: max)
        for name in self.stagedNames {
            if let id = self.partitions[name]?.id.partition, let offset = released[id] {
                self.partitions[name]?.stage.release(through: offset)
            }
            self.drain(name, view)
        }
    }

    /// The state of the stages after `receive`.
    package mutating func response(to request: CommitRequest, _ view: some CopyView) -> CommitResponse {
        var response = CommitResponse()
        guard !self.ignores(request, now: view.now) else { return response }
        if request.purpose == .failover { response.releases = self.commits.releases }
        guard request.round != nil || self.commits.stagedBytes > 0 else { return response }
        for (name, partition) in self.partitions where request.round != nil || !partition.stage.isEmpty {
            guard let log = view.log(of: partition.id) else { continue }
            let isFresh = partition.route.flatMap { self.lines[$0.leader]?.freshness } == .answered
            if let report = self.partitions[name]?.stageReport(log, isFresh: isFresh) { response.stages.append(report) }
        }
        response.stages.sort { $0.id < $1.id }
        return response
    }

    private func ignores(_ request: CommitRequest, now: Instant) -> Bool {
        request.purpose == .rounds && now < self.commits.frozenUntil
    }

    /// The partitions that have staged batches, in ascending order.
    var stagedNames: [TopicPartition] {
        self.commits.stagedBytes > 0 ? self.partitions.filter { !$0.value.stage.isEmpty }.keys.sorted() : []
    }

    func stagedBytes(of name: TopicPartition) -> Int { self.partitions[name]?.stage.byteCount ?? 0 }

    /// Appends the released batches of a partition. A copy that has failed keeps all that it has fetched, because the source
    /// may have lost it.
    mutating func drain(_ name: TopicPartition, _ view: some CopyView) {
        guard let old = self.partitions[name], !old.stage.isEmpty, !old.isAppending, let log = view.log(of: old.id)
        else { return }
        guard log.bounds.endOffset == old.stage.startOffset else {
            // Our log has lost its end, so the stage does not continue it.
            self.remove(name, view)
            return self.lead(name, id: old.id.partition, mirror: old.mirror, rules: old.rules, view)
        }
        if !self.stagesCommits || old.hasFailed { self.partitions[name]?.stage.release(through: Offset(.max)) }
        if log.refusal == .noError { self.partitions[name]?.appendReleased(effects: &self.effects) }
    }
}
