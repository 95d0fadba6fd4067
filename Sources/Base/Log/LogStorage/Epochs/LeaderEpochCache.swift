package import Core

/// The start offset of each leader epoch in a log. Replicas use it to find the offset at which their logs diverge.
///
/// Epochs and start offsets are strictly ascending. Source: KIP-101, KIP-279.
package struct LeaderEpochCache: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package var epoch: LeaderEpoch
        package var startOffset: Offset

        package init(epoch: LeaderEpoch, startOffset: Offset) {
            self.epoch = epoch
            self.startOffset = startOffset
        }
    }

    /// An epoch and the offset after its last record.
    package struct EpochEnd: Hashable, Sendable {
        package var epoch: LeaderEpoch
        package var endOffset: Offset

        /// The requested epoch is newer than all known ones.
        package static let unknown = EpochEnd(epoch: .unknown, endOffset: .unknown)
    }

    package private(set) var entries: [Entry] = []

    package init() {}

    /// Returns nil if the entries are not in ascending order.
    package init?(_ entries: [Entry]) {
        for (before, after) in zip(entries, entries.dropFirst()) {
            guard before.epoch < after.epoch, before.startOffset <= after.startOffset else { return nil }
        }
        self.entries = entries
    }

    package var latest: LeaderEpoch? { self.entries.last?.epoch }

    /// Sets the start offset of `epoch` and removes contradicting entries. Returns whether anything changed.
    package mutating func assign(_ epoch: LeaderEpoch, at startOffset: Offset) -> Bool {
        precondition(epoch >= 0 && startOffset >= 0)
        if let last = self.entries.last, last.epoch == epoch, last.startOffset <= startOffset { return false }
        while let last = self.entries.last, last.epoch >= epoch || last.startOffset >= startOffset {
            self.entries.removeLast()
        }
        self.entries.append(Entry(epoch: epoch, startOffset: startOffset))
        return true
    }

    /// Adds the epoch of a batch if it is newer than all known ones. Returns whether anything changed.
    ///
    /// - Parameter endOffset: the end of the batch before. If compaction has left a gap, the epoch may have begun anywhere
    ///   in it, and the earliest offset is assumed. Otherwise another replica could keep records of an earlier epoch there
    ///   that were never committed.
    package mutating func noteBatch(of epoch: LeaderEpoch, after endOffset: Offset) -> Bool {
        guard epoch >= 0, epoch > self.latest ?? .unknown else { return false }
        return self.assign(epoch, at: endOffset)
    }

    /// Adds the ascending epochs of earlier records. The known epochs replace those that contradict them.
    mutating func prepend(_ earlier: [Entry]) {
        let known = self.entries
        self.entries = earlier
        for entry in known { _ = self.assign(entry.epoch, at: entry.startOffset) }
    }

    /// The largest epoch up to `epoch` with its end offset. The latest epoch ends at `logEndOffset`.
    ///
    /// An epoch before all known ones is returned unchanged, with the start of the first known one as its end.
    package func end(of epoch: LeaderEpoch, logEndOffset: Offset) -> EpochEnd {
        guard epoch >= 0, let last = self.entries.last, epoch <= last.epoch else { return .unknown }
        if epoch == last.epoch { return EpochEnd(epoch: epoch, endOffset: logEndOffset) }
        guard let next = self.entries.firstIndex(where: { $0.epoch > epoch }) else { return .unknown }
        let found = next > 0 ? self.entries[next - 1].epoch : epoch
        return EpochEnd(epoch: found, endOffset: self.entries[next].startOffset)
    }

    /// The epoch of the record at `offset`, or nil if it is before all known epochs.
    package func epoch(of offset: Offset) -> LeaderEpoch? {
        self.entries.last { $0.startOffset <= offset }?.epoch
    }

    /// Removes the epochs that begin at or after `endOffset`. Returns whether anything changed.
    package mutating func truncate(to endOffset: Offset) -> Bool {
        let count = self.entries.count
        while let last = self.entries.last, last.startOffset >= endOffset { self.entries.removeLast() }
        return self.entries.count != count
    }

    /// Removes the epochs that end at or before `startOffset`. The epoch that contains it begins there afterwards.
    /// Returns whether anything changed.
    package mutating func truncate(before startOffset: Offset) -> Bool {
        guard let holder = self.entries.lastIndex(where: { $0.startOffset <= startOffset }) else { return false }
        let before = self.entries
        self.entries.removeSubrange(..<holder)
        self.entries[0].startOffset = startOffset
        return self.entries != before
    }

    package mutating func removeAll() {
        self.entries.removeAll()
    }
}
