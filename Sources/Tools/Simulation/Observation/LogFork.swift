import Core
import Log
import Replicas

/// The place at which an unclean election or a failback has left the committed log. Records of earlier epochs from there on
/// are given up.
struct LogFork {
    /// The leader epoch that the election began.
    let epoch: LeaderEpoch
    /// Whether the topic had `unclean.leader.election.enable`.
    let isAllowed: Bool
    /// Whether a failback has ordered it. A cut needs no loss report.
    private(set) var isCut = false
    /// The end of what the new leader has kept; nil until it is seen to lead.
    private(set) var start: Offset?
    /// The end of what earlier leaders have committed. One that has not heard of the election can still raise it.
    private(set) var end: Offset
    /// The epoch of the last record that the new leader has kept.
    private var keptEpoch = LeaderEpoch.unknown
    /// The batches that are given up and were observed.
    private(set) var lostBatches: [BatchDigest] = []
    /// The new leader when it was first seen to lead.
    private var leader: PartitionFigures?

    init(epoch: LeaderEpoch, isAllowed: Bool, committedEnd: Offset) {
        (self.epoch, self.isAllowed, self.end) = (epoch, isAllowed, committedEnd)
    }

    /// The cut of a failback. Its start is known before any replica has made it.
    init(cutAt offset: Offset, epoch: LeaderEpoch, committedEnd: Offset) {
        self.init(epoch: epoch, isAllowed: true, committedEnd: committedEnd)
        self.isCut = true
        self.start = offset
    }

    /// The offsets of the committed records that are given up.
    var lost: Range<Offset> { min(self.start ?? self.end, self.end)..<self.end }

    func givesUp(_ batch: BatchDigest) -> Bool {
        batch.epoch < self.epoch && self.start.map { batch.endOffset > $0 } == true
    }

    /// Whether the log of a replica still ends with records that this cut removes.
    func isCutMissed(by replica: PartitionFigures) -> Bool {
        guard self.isCut, let start = self.start else { return false }
        return replica.logEndOffset > start && !replica.hasRecords(since: self.epoch)
    }

    /// Whether a batch with exactly these offsets can be among the lost ones.
    func mayHaveLost(batch offsets: Range<Offset>) -> Bool {
        guard !self.isCut, self.lost.overlaps(offsets) else { return false }
        return self.lostBatches.allSatisfy { batch in
            let lost = batch.baseOffset..<batch.endOffset
            return lost == offsets || !lost.overlaps(offsets)
        }
    }

    /// The lost batches up to and including `batch`, as they were committed; nil if `batch` is not among them.
    func history(through batch: BatchDigest) -> [BatchDigest]? {
        guard let index = self.lostBatches.firstIndex(where: { $0.range == batch.range }) else { return nil }
        return Array(self.lostBatches[...index])
    }

    /// Whether `earlier` gave up the last record that `replica` takes for committed, and this election's leader has it.
    func bringsBack(committedOf replica: PartitionFigures, lostIn earlier: LogFork) -> Bool {
        let last: Offset = replica.highWatermark - 1
        guard !earlier.isCut, earlier.lost.contains(last), let leader = self.leader, last < leader.logEndOffset,
            let epoch = replica.epoch(at: last)
        else { return false }
        return epoch < earlier.epoch && leader.epoch(at: last) == epoch
    }

    /// Finds the start from the epochs of the new leader, because its records may be unreadable. Logs that have the same
    /// epoch at one offset are equal up to it.
    ///
    /// - Parameter storedEnd: the end of the records in the object store, with which a tiered partition continues.
    mutating func settle(by leader: PartitionFigures, committed: BatchList, storedEnd: Offset) {
        let ownEnd = leader.epochs.first { $0.epoch >= self.epoch }?.startOffset ?? leader.logEndOffset
        let shared = committed.batches.last { $0.endOffset <= ownEnd && leader.mayDescend(from: $0) }
        let sharedEnd = shared?.endOffset ?? 0
        // Batches that were never observed leave a gap.
        let next = committed.batches[committed.index(after: sharedEnd)...].first?.baseOffset ?? ownEnd
        let start = max(min(next, ownEnd), storedEnd)
        self.start = start
        self.leader = leader
        self.lostBatches = Array(committed.batches[committed.index(after: start)...])
        self.keptEpoch = committed.batch(at: start - 1)?.epoch ?? leader.epoch(at: start - 1) ?? self.epoch
    }

    /// Takes what a leader from before the election has committed.
    mutating func noteCommit(by former: PartitionFigures, upTo committedEnd: Offset) {
        // A failback has saved nothing beyond the end that it has cut.
        guard !self.isCut else { return }
        self.end = max(self.end, committedEnd)
        guard let start = self.start, let own = former.epochs.first(where: { $0.epoch > self.keptEpoch }),
            own.startOffset < committedEnd
        else { return }
        self.start = min(start, own.startOffset)
    }
}

extension PartitionFigures {
    func hasRecords(since epoch: LeaderEpoch) -> Bool {
        self.epochs.contains { $0.epoch >= epoch && $0.startOffset < self.logEndOffset }
    }

    /// Nil before the first epoch that the log knows.
    fileprivate func epoch(at offset: Offset) -> LeaderEpoch? { self.epochs.last { $0.startOffset <= offset }?.epoch }

    /// Whether the log can have `batch`, or can have deleted it. Epochs never fall within a log, so no deleted batch has a
    /// later epoch than the first that the log knows.
    fileprivate func mayDescend(from batch: BatchDigest) -> Bool {
        if let epoch = self.epoch(at: batch.endOffset - 1) { return epoch == batch.epoch }
        return batch.epoch <= self.epochs.first?.epoch ?? batch.epoch
    }
}
