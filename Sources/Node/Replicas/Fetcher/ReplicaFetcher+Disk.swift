import Core
import Replication
import Synchronization
import System

/// The partitions that wait for their disk.
extension ReplicaFetcher {
    /// Where a partition that is left out of the fetches continues.
    struct Suspension: Sendable {
        fileprivate let id: TopicIDPartition
        fileprivate let stay: Int?
        fileprivate let offset: Offset
        fileprivate let latestEpoch: LeaderEpoch?
        fileprivate let leaderEpoch: LeaderEpoch
    }

    /// Leaves the partition out of the fetches until its records may be acknowledged and its disk can take more. The leader
    /// delays its producers meanwhile. After an I/O error, the partition stays out.
    ///
    /// - Returns: false if there is nothing to wait for.
    @discardableResult
    func awaitDisk(_ partition: Partition, _ progress: FollowerProgress, leaderEpoch: LeaderEpoch) -> Bool {
        let isDiskBehind = self.services.storageWork.isDiskBehind(progress.cachedByteCount)
        guard progress.isWriteOwed || progress.isFlushOwed || isDiskBehind else { return false }
        let suspension = self.suspend(
            partition.id, at: progress.log.endOffset, latestEpoch: progress.latestEpoch, leaderEpoch: leaderEpoch)
        partition.afterWrite { [isFlushOwed = progress.isFlushOwed] isWritten in
            guard isWritten else { return }
            if isFlushOwed {
                self.services.storageWork.performDueFlush(of: partition) { self.resume(suspension) }
            } else if isDiskBehind {
                partition.afterWriteOut { self.resume(suspension) }
            } else {
                self.resume(suspension)
            }
        }
        return true
    }

    /// Stops fetching the partition until `resume`.
    func suspend(
        _ id: TopicIDPartition, at offset: Offset, latestEpoch: LeaderEpoch?, leaderEpoch: LeaderEpoch
    ) -> Suspension {
        self.state.flushing(id, leaderEpoch: leaderEpoch)
        return Suspension(
            id: id, stay: self.stays[id], offset: offset, latestEpoch: latestEpoch, leaderEpoch: leaderEpoch)
    }

    /// The partitions of one commit return together, and share the next request. Thread-safe.
    func resume(_ suspension: Suspension) {
        let isFirst = self.resumed.withLock { resumed in
            resumed.append(suspension)
            return resumed.count == 1
        }
        if isFirst { self.loop.execute { self.takeResumed() } }
    }

    private func takeResumed() {
        self.resumed.withLock { resumed in
            for ended in resumed where self.stays[ended.id] == ended.stay {
                self.state.flushed(
                    ended.id, leaderEpoch: ended.leaderEpoch, endOffset: ended.offset, latestEpoch: ended.latestEpoch)
            }
            resumed.removeAll(keepingCapacity: true)
        }
        self.fetchNext()
    }
}
