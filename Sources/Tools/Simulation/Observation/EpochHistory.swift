import Core
package import Log

/// Where the leader epochs of one partition have really begun. A log that takes its epochs from compacted batches lacks
/// some, and begins others too early.
package struct EpochHistory {
    /// For each epoch, all epochs of its leader's log.
    private var ancestries: [LeaderEpoch: [LeaderEpochCache.Entry]] = [:]

    package init() {}

    /// The exact form of a leader's epochs. An epoch counts as it was first seen.
    package mutating func correct(_ epochs: [LeaderEpochCache.Entry]) -> [LeaderEpochCache.Entry] {
        guard let last = epochs.last else { return [] }
        if let known = self.ancestries[last.epoch] { return known }
        let exact = self.correct(epochs.dropLast()).filter { $0.startOffset < last.startOffset } + [last]
        self.ancestries[last.epoch] = exact
        return exact
    }
}
