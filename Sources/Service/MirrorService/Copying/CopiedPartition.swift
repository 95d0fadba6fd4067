import ApusCore
import ClusterMetadata
import KafkaPrimitives
import Mirroring
import Replicas
import Replication

/// A mirror partition that this broker leads in one epoch.
final class CopiedPartition: @unchecked Sendable {
    // Unchecked: it is accessed on the mirror's loop only.

    let partition: Partition
    var mirror: MirrorTopic { didSet { self.recallSkips() } }
    var rules: CopyRules
    var machine: PartitionCopy
    var window = ReplicationWindow()
    /// Nil until the source's leader is known.
    var route: Route?
    var problem: MirrorProblem?
    var isReadingTail = false
    /// Whether it waits until its last records are written to the disk.
    var isDiskBehind = false
    /// When it is looked at again, while it waits.
    var retryAt = Instant(nanoseconds: 0)
    /// Its next pause while it waits for our log.
    var pause = Interval.zero
    /// When its leader is looked up again, and the pause before that.
    private(set) var lookup = (at: Instant(nanoseconds: 0), pause: Interval.zero)
    /// The route of the source's last answer.
    var answeringRoute: Route?
    /// The last answer for it before its present route, or the start of the copy.
    var answeredAt: Timestamp

    struct Route {
        var leader: NodeID
        var leaderEpoch: LeaderEpoch
        var topicID: TopicID
        /// Whether it is in the session, so that each response of its leader confirms what is known of it.
        var isAnswered = false
    }

    init(_ partition: Partition, mirror: MirrorTopic, rules: CopyRules, time: Timestamp) {
        self.partition = partition
        self.mirror = mirror
        self.rules = rules
        self.machine = PartitionCopy(safeSince: mirror.safeSince, time: time)
        self.answeredAt = time
        self.recallSkips()
    }

    var name: TopicPartition { self.partition.topicPartition }

    /// Nil while the replica does not serve as the leader.
    var log: MirroredLog? { self.partition.mirroredLog(in: self.rules.leaderEpoch) }

    var failure: String? { if case .failed(let reason) = self.machine.phase { reason } else { nil } }

    var isWanted: Bool { self.rules.link.state == .active && self.mirror.isFollowing && self.failure == nil }

    private func recallSkips() {
        for skip in self.mirror.gaps.skips where skip.partition == self.name.partition { self.machine.recall(skip) }
    }

    /// One partition that the source keeps refusing must not flood it with lookups.
    func delayLookup(now: Instant) {
        let pause = min(max(self.lookup.pause + self.lookup.pause, .milliseconds(10)), .seconds(2))
        self.lookup = (now + pause, pause)
    }

    func works() { self.lookup.pause = .zero }

    /// Notes what is committed, and follows the source's start.
    ///
    /// - Parameter confirmedAt: the last response of the source's leader.
    @discardableResult
    func settle(confirmedAt: Timestamp?) -> MirroredLog? {
        guard let log = self.log else { return nil }
        if let confirmedAt, self.route?.isAnswered == true { self.answeredAt = confirmedAt }
        self.machine.committed(upTo: log.highWatermark, answeredAt: self.answeredAt)
        guard self.isWanted, let start = self.machine.deletableEnd,
            min(start, log.highWatermark) > log.bounds.startOffset
        else { return log }
        self.partition.followSourceStart(start, in: self.rules.leaderEpoch)
        return self.log
    }

    func progress(_ log: MirroredLog, time: Timestamp) -> PartitionProgress {
        var progress = PartitionProgress(id: self.partition.id, leaderEpoch: self.rules.leaderEpoch)
        (progress.logStartOffset, progress.logEndOffset) = (log.bounds.startOffset, log.bounds.endOffset)
        (progress.highWatermark, progress.openTransaction) = (log.highWatermark, log.openTransaction)
        (progress.sourceStart, progress.sourceEnd) = (self.machine.sourceStart, self.machine.sourceEnd)
        progress.isVerified = self.machine.phase == .copying
        progress.silentMilliseconds = max(0, time - self.answeredAt)
        progress.behindMilliseconds = max(0, time - self.machine.currency.currentAt)
        progress.safeSince = self.machine.currency.safeSince
        progress.skippedCount = self.machine.skippedCount
        progress.problem = self.isWanted ? self.problem : self.failure.map { MirrorProblem($0) }
        return progress
    }
}
