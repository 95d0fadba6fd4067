package import Core

/// The properties of a log that elections and replication need: its start, its end, and the start offset of each epoch.
///
/// The epochs and start offsets of the entries are strictly ascending, and all start offsets are in
/// `startOffset..<endOffset`.
package struct EpochHistory: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package var epoch: LeaderEpoch
        /// The offset of the first record of `epoch` that is still in the log.
        package var startOffset: Offset

        package init(epoch: LeaderEpoch, startOffset: Offset) {
            self.epoch = epoch
            self.startOffset = startOffset
        }
    }

    /// The start of the log and the epoch of the record before it: zero, or the id of the snapshot that replaces the
    /// removed records.
    package private(set) var start: OffsetAndEpoch
    package private(set) var endOffset: Offset
    package private(set) var entries: [Entry]

    /// Creates an empty log that starts at zero or after a snapshot.
    package init(start: OffsetAndEpoch = .zero) {
        self.start = start
        self.endOffset = start.offset
        self.entries = []
    }

    /// Creates the history of an existing log. Entries below `start` are dropped. The entries must be ascending.
    package init(start: OffsetAndEpoch, entries: [Entry], endOffset: Offset) {
        precondition(endOffset >= start.offset, "the log end offset is below the log start offset")
        self.init(start: start)
        for (index, entry) in entries.enumerated() {
            let end = index + 1 < entries.count ? entries[index + 1].startOffset : endOffset
            if end > start.offset {
                self.append(epoch: entry.epoch, from: max(entry.startOffset, start.offset), to: end)
            }
        }
        precondition(self.endOffset == endOffset, "the epochs do not cover the log")
    }

    /// The end of the log and the epoch of the last record.
    package var end: OffsetAndEpoch { OffsetAndEpoch(offset: self.endOffset, epoch: self.lastEpoch) }

    /// The epoch of the last record. For an empty log, the epoch of its snapshot, or 0.
    package var lastEpoch: LeaderEpoch { self.entries.last?.epoch ?? self.start.epoch }

    /// Records of `epoch` were appended.
    package mutating func append(epoch: LeaderEpoch, from baseOffset: Offset, to endOffset: Offset) {
        precondition(baseOffset == self.endOffset && endOffset > baseOffset, "records do not continue the log")
        precondition(epoch >= self.lastEpoch, "the epoch is older than the last epoch in the log")
        if self.entries.last?.epoch != epoch {
            self.entries.append(Entry(epoch: epoch, startOffset: baseOffset))
        }
        self.endOffset = endOffset
    }

    /// The log was truncated to `offset`.
    package mutating func truncate(to offset: Offset) {
        precondition(offset >= self.start.offset && offset <= self.endOffset, "truncation outside the log")
        self.entries.removeAll { $0.startOffset >= offset }
        self.endOffset = offset
    }

    /// The records below `offset` were removed because a snapshot contains them.
    package mutating func advanceStart(to offset: Offset) {
        precondition(offset >= self.start.offset && offset <= self.endOffset, "the start offset is outside the log")
        self.start = OffsetAndEpoch(offset: offset, epoch: self.epoch(before: offset))
        while self.entries.count > 1, self.entries[1].startOffset <= offset { self.entries.removeFirst() }
        if let first = self.entries.first, first.startOffset < offset {
            self.entries[0].startOffset = offset
        }
        if offset == self.endOffset { self.entries.removeAll() }
    }

    /// The epoch of the record before `offset`, which must be in `startOffset...endOffset`.
    package func epoch(before offset: Offset) -> LeaderEpoch {
        self.entries.last { $0.startOffset < offset }?.epoch ?? self.start.epoch
    }

    /// The largest epoch in the log that is not above `epoch`, and its end offset. If there is none, the start of the
    /// log (KIP-595).
    package func end(forEpoch epoch: LeaderEpoch) -> OffsetAndEpoch {
        guard let index = self.entries.lastIndex(where: { $0.epoch <= epoch }) else { return self.start }
        let end = index + 1 < self.entries.count ? self.entries[index + 1].startOffset : self.endOffset
        return OffsetAndEpoch(offset: end, epoch: self.entries[index].epoch)
    }
}
