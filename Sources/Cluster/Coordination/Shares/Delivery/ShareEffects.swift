package import Core

/// What the driver of a `SharePartition` does after it has released the lock.
package struct ShareEffects: Equatable, Sendable {
    /// Work whose result goes back to the share partition. There is one at a time.
    package enum Call: Hashable, Sendable {
        /// Answered with `coordinatorAnswered`.
        case coordinator(ShareOperation, ShareState)
        /// Apply `share.auto.offset.reset`. Answered with `startChosen`.
        case chooseStart
    }

    /// The result for a request whose acknowledgements had to be stored.
    package struct Completion: Hashable, Sendable {
        package let waiter: UInt64
        package let error: ErrorCode
    }

    /// An event for the log.
    package enum Notice: Hashable, Sendable {
        /// The stored state has offsets that the log has lost or never had.
        case rewinding(from: Offset, to: Offset)
        /// Retention or DeleteRecords has removed records that the group had not finished.
        case skipped(from: Offset, to: Offset)
        /// The share coordinator has no state: the group has not subscribed, or the state was lost.
        case stateless
        /// A call has failed for a cause that is new since the last success.
        case coordinatorFailed(ErrorCode, String?)
        /// Dead letters cannot be written, for a new reason.
        case lettersWait(String)
    }

    package var call: Call?
    /// The dead letters to write, in ascending order. Unless there are none, answered with `lettersAnswered`.
    package var letters: [DeadLetter] = []
    /// Fetches that must look again.
    package var woken: [UInt64] = []
    package var completions: [Completion] = []
    /// When to call `tick`. Earlier timers need not be cancelled.
    package var timer: Instant?
    /// Whether the share partition has ended, and can be forgotten.
    package var hasEnded = false
    package var notice: Notice?
    package var tally = ShareTally()

    package init() {}
}

/// The partition's log, as the group may read it.
package struct ShareLog: Hashable, Sendable {
    package var leaderEpoch: LeaderEpoch
    package var startOffset: Offset
    /// The high watermark, or the last stable offset.
    package var visibleEnd: Offset

    package init(leaderEpoch: LeaderEpoch, startOffset: Offset, visibleEnd: Offset) {
        self.leaderEpoch = leaderEpoch
        self.startOffset = startOffset
        self.visibleEnd = visibleEnd
    }
}

/// The state of a share partition, for operators.
package struct ShareFigures: Hashable, Sendable {
    package var startOffset: Offset
    /// Offsets from the start offset on that are never delivered again.
    package var finishedCount: Int64
    /// Records that members hold.
    package var acquiredCount: Int64
    /// Since this broker has loaded the share partition.
    package var redeliveredCount: Int64
    /// Since when new records wait for the one at the start offset, because of the limit of locks; nil if they do not.
    package var stalledSince: Instant?
    /// Released records in the pause before their next delivery.
    package var delayedCount: Int64 = 0
    /// Records that wait for their dead letters.
    package var archivingCount: Int64 = 0
    /// Since when the first of those has been the first.
    package var archivingSince: Instant?
    /// Why the last write of dead letters has failed.
    package var letterProblem: String?
}
