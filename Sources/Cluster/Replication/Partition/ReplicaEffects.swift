package import Core

/// The actions that the driver must execute after one or more inputs of a `PartitionReplica`.
///
/// The driver passes the same value to every input under the partition's lock. It executes `epochStart` before it
/// releases the lock, and then the other actions in the order of the properties.
///
/// The size is limited by the pending requests of a partition (`ProduceWaiters.capacity`, `FetchWaiters.capacity`).
package struct ReplicaEffects: Equatable, Sendable {
    /// Write this entry to the leader-epoch cache of the log under the lock, before any append.
    package var epochStart: EpochStart?
    /// The new high watermark, to be passed to the log. After a truncation on a follower it may be lower than before.
    package var highWatermark: Offset?
    /// The lowest log start offset of all live replicas increased to this offset. Pending DeleteRecords requests may be
    /// complete (KIP-107).
    package var lowWatermark: Offset?
    /// Send this proposal to the controller, but not before its time.
    package var proposal: ISRProposal?
    /// An I/O error occurred in the log, so its log directory must be marked as failed. Set by the driver.
    package var hasLogFailed = false
    /// A reader has met a damaged batch among these offsets. Set by the driver.
    package var suspectedOffsets: Range<Offset>?
    /// Records were appended on the leader, with this urgency. Set by the driver.
    package var urgency: AppendUrgency?
    /// Fetches wait for the last stable offset, which may have advanced. Pass it to `lastStableOffsetChecked`.
    package var mustCheckLastStableOffset = false
    /// Completed produce requests. The successful ones are in the order of their offsets.
    package var completedProduces = SmallArray<ProduceCompletion>()
    /// Fetches to be processed again. An id occurs at most once for each of its registrations.
    package var wokenFetches: [FetchWaiterID] = []
    /// The fetch sessions of followers that must read the partition again. Pass them to
    /// `FetchSessionCache.partitionsChanged`.
    package var changedSessions = SmallArray<FetchSessionSlot>()

    /// The start offset of a leader epoch.
    package struct EpochStart: Equatable, Sendable {
        package var leaderEpoch: LeaderEpoch
        package var startOffset: Offset

        package init(leaderEpoch: LeaderEpoch, startOffset: Offset) {
            self.leaderEpoch = leaderEpoch
            self.startOffset = startOffset
        }
    }

    package init() {}

    /// Whether there are no actions.
    package var isEmpty: Bool {
        self.epochStart == nil && self.highWatermark == nil && self.lowWatermark == nil && self.proposal == nil
            && !self.hasLogFailed && !self.mustCheckLastStableOffset && self.completedProduces.isEmpty
            && self.wokenFetches.isEmpty && self.changedSessions.isEmpty && self.urgency == nil
            && self.suspectedOffsets == nil
    }
}
