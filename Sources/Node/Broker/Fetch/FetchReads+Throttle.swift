import Core
import Metadata
import Replicas
import Replication
import Serving
import System

extension FetchReads {
    /// Whether the follower gets no records of `replica` now, because replication is throttled. Replicas in the ISR are
    /// never throttled.
    func isHeldBack(_ replica: Partition) -> Bool {
        guard let throttle = self.source.replication.leaderThrottle.whereNeeded, replica.isThrottledAsLeader,
            throttle.wait(now: self.loop.now) > .zero
        else { return false }
        return !self.isInSync(replica)
    }

    /// Counts the bytes of throttled partitions that a follower gets, including those of replicas in the ISR.
    func countThrottled() {
        guard self.reader.isFollower, let throttle = self.source.replication.leaderThrottle.whereNeeded else {
            return
        }
        var bytes = 0
        for (index, lookup) in self.replicas.enumerated() where self.replies[index].byteCount > 0 {
            if case .here(let replica) = lookup, replica.isThrottledAsLeader { bytes += self.replies[index].byteCount }
        }
        if bytes > 0 { throttle.copied(bytes, now: self.loop.now) }
    }
}
