package import Core

/// The voter sets in a log and its latest snapshot (KIP-853).
///
/// A set counts from the moment it is appended, and a truncation takes it back. The history of a static quorum is
/// empty.
package struct VoterHistory: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        /// The offset of the Voters record. For the set of a snapshot, the last offset that the snapshot contains.
        package var offset: Offset
        package var voters: VoterSet

        package init(offset: Offset, voters: VoterSet) {
            self.offset = offset
            self.voters = voters
        }
    }

    /// The voters that the directory was formatted with. They count only while the log is empty, because the first
    /// leader copies them into its first batch.
    package let initial: VoterSet?
    /// In ascending order of offset.
    package private(set) var entries: [Entry] = []

    package init(initial: VoterSet? = nil) {
        self.initial = initial
    }

    /// Creates the history of a log that starts after a snapshot, which may contain voters.
    package init(snapshotID: OffsetAndEpoch, voters: VoterSet?) {
        self.initial = snapshotID.offset == 0 ? voters : nil
        if snapshotID.offset > 0, let voters { self.entries = [Entry(offset: snapshotID.offset - 1, voters: voters)] }
    }

    /// The set that a snapshot of the records below `endOffset` contains.
    package func voters(below endOffset: Offset) -> VoterSet? {
        self.entries.last { $0.offset < endOffset }?.voters
    }

    package mutating func append(_ entry: Entry) {
        precondition(entry.offset > self.entries.last?.offset ?? .unknown, "voter sets must be in the order of the log")
        self.entries.append(entry)
    }

    /// The log was truncated to `offset`.
    mutating func truncate(to offset: Offset) {
        self.entries.removeAll { $0.offset >= offset }
    }

    /// A snapshot contains the records below `offset`, so only the last set among them is still needed.
    mutating func forget(below offset: Offset) {
        self.entries.removeFirst(self.entries.lastIndex { $0.offset < offset } ?? 0)
    }
}
