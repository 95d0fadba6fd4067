import Core
import Log
import Replication
import System
import Wire

/// Followers whose logs rely on the object store.
extension ReplicaFetcher {
    // MARK: - Skipping records

    /// The longest time for which a partition is not fetched while it reads the object store.
    private static let restartWaitMax = Interval.seconds(30)

    /// Lets a replica skip the records that the object store has. If that fails, it fetches from its log end offset again.
    func restartFromStore(_ partition: Partition) {
        guard let tier = self.tier, let epoch = self.state.partition(partition.id)?.position.leaderEpoch else {
            return
        }
        self.empty.remove(partition.id)
        self.state.hold(partition.id, until: self.loop.now + Self.restartWaitMax)
        let restart: @Sendable () -> FollowerProgress = {
            let (name, end) = (LogValue(partition.topicPartition), partition.progress.log.endOffset)
            do throws(LogError) {
                guard try partition.restartFromStore(leaderEpoch: epoch, time: self.loop.clock.wall) else {
                    return partition.progress
                }
                self.log.info(
                    "skipped the records that the object store has",
                    [
                        "partition": name, "old_end": LogValue(end),
                        "new_end": LogValue(partition.progress.log.endOffset),
                    ])
            } catch {
                self.log.error(
                    "cannot start a log from the object store", ["partition": name, "error": LogValue(error)])
            }
            return partition.progress
        }
        tier.refresh(partition) {
            self.loop.execute {
                self.performOffLoop(on: partition, restart) {
                    self.continueAtEnd(of: partition, $0, leaderEpoch: epoch)
                }
            }
        }
    }

    // MARK: - Records that the store no longer has

    private static let checkPause = Interval.milliseconds(100)

    /// Keeps a replica of a local topic from its first fetch if it has left records to the store.
    ///
    /// A disk from before tiering was switched off relies on a store that is empty by now. In sync, such a replica could become
    /// the last one. So it copies the whole log of the leader instead, if that is complete and no election counts on its own.
    func holdIfIncomplete(_ partition: Partition, standing: ReplicaStanding) {
        let mayStartAnew = self.tier != nil && standing != .eligible
        let isHeld = partition.withState { state in
            state.agreement.holdsFirstFetch(hasRemoteRecords: state.log.hasRemoteRecords, mayStartAnew: mayStartAnew)
        }
        guard isHeld else {
            self.incomplete.remove(partition.id)
            return
        }
        self.incomplete.insert(partition.id)
        self.unchecked.append(partition.id)
        self.state.hold(partition.id, until: self.loop.now + .seconds(86_400))
    }

    func beginChecks() {
        guard !self.unchecked.isEmpty else { return }
        let ids = self.unchecked
        self.unchecked = []
        for id in ids where self.incomplete.contains(id) {
            guard let partition = self.partitions[id], let (state, position) = self.state.partition(id) else {
                continue
            }
            guard state == .fetching else {
                self.checkAgain(partition, leaderEpoch: position.leaderEpoch)
                continue
            }
            self.check(partition, leaderEpoch: position.leaderEpoch)
        }
    }

    private func check(_ partition: Partition, leaderEpoch: LeaderEpoch) {
        let ownStart = partition.tierFigures.localStartOffset
        let timestamps = (ListOffsetsTimestamp.earliest, ListOffsetsTimestamp.earliestLocal)
        self.queryOffsets(timestamps, of: partition, leaderEpoch: leaderEpoch) { start, localStart in
            let leader = (start: start, localStart: localStart)
            // The store is read only if an empty store would make a difference.
            guard StoreAgreement.startsAnew(localStart: ownStart, leader: leader, storedEnd: 0), let tier = self.tier
            else {
                return self.endCheck(of: partition, leaderEpoch: leaderEpoch)
            }
            tier.findEnd(of: partition.id) { storedEnd in
                self.loop.execute {
                    guard let storedEnd,
                        StoreAgreement.startsAnew(localStart: ownStart, leader: leader, storedEnd: storedEnd)
                    else {
                        return self.endCheck(of: partition, leaderEpoch: leaderEpoch)
                    }
                    self.startAnew(partition, at: start, lackingEnd: ownStart, leaderEpoch: leaderEpoch)
                }
            }
        } failed: { _ in
            self.checkAgain(partition, leaderEpoch: leaderEpoch)
        }
    }

    /// The removal of the log survives a power loss before the first fetch.
    private func startAnew(_ partition: Partition, at start: Offset, lackingEnd: Offset, leaderEpoch: LeaderEpoch) {
        guard self.isChecking(partition, leaderEpoch: leaderEpoch) else { return }
        let end = partition.progress.log.endOffset
        self.performOffLoop(on: partition) {
            partition.truncate(
                .restart(at: start), endOffset: end, leaderEpoch: leaderEpoch, time: self.services.clock.wall)
        } then: { progress in
            guard progress.error == .noError else { return self.checkAgain(partition, leaderEpoch: leaderEpoch) }
            self.log.warn(
                "deleted a log to copy it from the leader, because neither it nor the object store has the first records",
                [
                    "partition": LogValue(partition.topicPartition), "first": LogValue(start),
                    "last": LogValue(lackingEnd - 1), "old_end": LogValue(end),
                ])
            self.endCheck(of: partition, leaderEpoch: leaderEpoch)
        }
    }

    /// False if a later epoch or another fetcher has taken the check over.
    private func isChecking(_ partition: Partition, leaderEpoch: LeaderEpoch) -> Bool {
        !self.isStopped && self.incomplete.contains(partition.id)
            && self.state.partition(partition.id)?.position.leaderEpoch == leaderEpoch
    }

    private func checkAgain(_ partition: Partition, leaderEpoch: LeaderEpoch) {
        _ = self.loop.schedule(after: Self.checkPause) { [weak self] in
            guard let self, self.isChecking(partition, leaderEpoch: leaderEpoch) else { return }
            self.unchecked.append(partition.id)
            self.fetchNext()
        }
    }

    private func endCheck(of partition: Partition, leaderEpoch: LeaderEpoch) {
        guard self.isChecking(partition, leaderEpoch: leaderEpoch) else { return }
        self.incomplete.remove(partition.id)
        partition.withState { $0.agreement.firstFetchAllowed() }
        self.continueAtEnd(of: partition, partition.progress, leaderEpoch: leaderEpoch)
    }

    private func continueAtEnd(of partition: Partition, _ progress: FollowerProgress, leaderEpoch: LeaderEpoch) {
        self.state.appendFailed(
            partition.id, leaderEpoch: leaderEpoch, log: progress.log, latestEpoch: progress.latestEpoch,
            now: self.loop.now)
        self.awaitDisk(partition, progress, leaderEpoch: leaderEpoch)
        self.fetchNext()
    }
}
