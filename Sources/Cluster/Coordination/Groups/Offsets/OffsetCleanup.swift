import Core

/// Schedules the deletion of offsets and tracks its progress. All groups are visited, some of them in each tick.
struct OffsetCleanup: Equatable, Sendable {
    /// One pass over all groups.
    struct Round: Equatable, Sendable {
        /// The next position in the table of groups.
        var position = 0
        /// True for the periodic pass, which deletes expired offsets and empty groups without offsets.
        var expires = false
        /// The names of deleted topics whose offsets must be deleted, each with the end of the log when the deletion
        /// became known. Later offsets belong to a new topic with the same name.
        var deletedTopics: [String: Offset] = [:]
        /// True for a pass that searches all topics for offsets of deleted ones.
        var visitsAllTopics = false
        /// The partitions with old offsets that stay because their records may exist.
        var spared: Set<TopicPartition> = []

        var isNeeded: Bool { self.expires || self.visitsAllTopics || !self.deletedTopics.isEmpty }
    }

    /// The log start offsets of the partitions that the last expiry check has spared. They only rise.
    var logStarts: [TopicPartition: Offset] = [:]
    private var current: Round?
    /// The state of the pass before the last tick, until its tombstones are appended. It is restored if the append fails.
    private var previous: Round?
    /// The work of the next pass.
    private var next = Round()
    private var expiryDeadline = Instant.distantFuture
    /// Set after tombstones could not be appended.
    private var pausedUntil: Instant?

    private static let retryDelay = Interval.seconds(10)

    var nextDeadline: Instant {
        if let pausedUntil { return pausedUntil }
        if self.current != nil || self.next.isNeeded { return Instant(nanoseconds: .min) }
        return self.expiryDeadline
    }

    /// Schedules the next expiry check.
    mutating func schedule(_ instant: Instant) {
        self.expiryDeadline = instant
    }

    /// Schedules the deletion of the offsets of these topics.
    ///
    /// - Parameter endOffset: the current end of the log.
    mutating func forget(_ topics: some Sequence<String>, before endOffset: Offset) {
        for name in topics { self.next.deletedTopics[name] = endOffset }
    }

    /// The end of the log when a topic with this name was deleted; nil unless its offsets are still to be deleted.
    func deletion(of name: String) -> Offset? { self.next.deletedTopics[name] ?? self.current?.deletedTopics[name] }

    /// Schedules the deletion of the offsets of all topics that do not exist.
    mutating func forgetMissingTopics() { self.next.visitsAllTopics = true }

    /// The current pass.
    ///
    /// - Parameter interval: the time between two expiry checks.
    mutating func resume(_ now: Instant, interval: Interval) -> Round {
        self.pausedUntil = nil
        var round = self.next
        if let current {
            round = current
        } else {
            self.next = Round()
            if self.expiryDeadline <= now {
                round.expires = true
                self.expiryDeadline = now + interval
            }
        }
        self.previous = round
        return round
    }

    /// - Parameters:
    ///   - round: the progress of the pass; nil if all groups were visited.
    ///   - hasTombstones: whether the tick has tombstones to append.
    mutating func stop(_ round: Round?, hasTombstones: Bool) {
        self.current = round
        if !hasTombstones { self.previous = nil }
    }

    /// Records were appended, so the tombstones of the last tick were, too.
    mutating func appended() { self.previous = nil }

    /// The tombstones of the last tick could not be appended. The pass is repeated later.
    mutating func refused(_ now: Instant) {
        guard var round = self.previous.take() else { return }
        round.position = 0
        self.current = round
        self.pausedUntil = now + Self.retryDelay
    }
}
