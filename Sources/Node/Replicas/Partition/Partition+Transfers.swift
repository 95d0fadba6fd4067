package import Core
package import Log
package import Replication
package import Wire

/// What the leader of a tiered or cloud partition reads from its log for the store.
extension Partition {
    /// The bytes that this replica should have uploaded by now: those of a tiered leader's closed segments. The active
    /// segment, and the log of a cloud topic, may grow for hours before their upload is due.
    package var uploadBacklog: Int64 {
        self.withState { state in
            guard state.policy.log.storage == .tiered, !state.policy.log.isUploadDisabled, state.replica.isLeader
            else { return 0 }
            let log = state.localLog
            let uploaded = max(state.agreement.manifest?.endOffset ?? 0, log.logStartOffset)
            return log.segments.dropLast().reduce(0) {
                $0 + ($1.offsets.upperBound > uploaded ? Int64($1.byteCount) : 0)
            }
        }
    }

    /// The log and the configs of a leader, held or not; nil if the replica does not lead in `epoch`.
    ///
    /// - Parameters:
    ///   - store: the identity of the store.
    ///   - isLocal: whether the caller takes the topic for a local one. The result is nil if the replica does not.
    package func tierView(in epoch: LeaderEpoch, store: KafkaUUID, isLocal: Bool) -> (
        log: LocalLog, policy: TierPolicy
    )? {
        self.withState { $0.tierView(in: epoch, store: store, isLocal: isLocal) }
    }

    /// Whether the records below `offset` survive a power loss.
    package func isFlushed(upTo offset: Offset) -> Bool { self.withState { $0.log.recoveryPoint >= offset } }

    /// Reads records as objects that continue `draft`. Blocks on the disk. It begins no further object after `bytesMax`.
    ///
    /// - Returns: nil if the replica does not lead in `epoch`, or if the log has changed meanwhile.
    package func readUpload(
        of offsets: Range<Offset>, after draft: Manifest, in epoch: LeaderEpoch, bytesMax: Int, objectBytesMax: Int,
        time: Timestamp
    ) throws(LogError) -> UploadTicket.Upload? {
        let ticket = self.withState { state in
            state.leads(in: epoch) ? state.log.prepareUpload(of: offsets, after: draft, bytesMax: bytesMax) : nil
        }
        guard let ticket else { return nil }
        let result = Result { () throws(LogError) in try ticket.perform(now: time, objectBytesMax: objectBytesMax) }
        if case .failure(let error) = result, error.code == .corruptBatch { self.suspectDamage(in: offsets) }
        return self.withState { $0.log.isCurrent(ticket) && !$0.isRetired } ? try result.get() : nil
    }

    /// The compaction that is due for the segments of `manifest`; nil if none is, or the replica does not lead in `epoch`.
    package func prepareCompaction(of manifest: Manifest, in epoch: LeaderEpoch, time: Timestamp) -> RemoteCompaction
        .Ticket?
    {
        self.withState { state in
            guard state.leads(in: epoch) else { return nil }
            return state.log.prepareCompaction(of: manifest, lastStableOffset: state.compactableEnd, now: time)
        }
    }
}

/// What a replica has to do about its records in the store after its topic has become local.
package enum RetrievalStep: Sendable {
    case download(RetrievalTicket)
    /// The log has all of its records, durably, and no longer relies on the store.
    case complete
    case stop(cause: String)
    /// The replica is tiered again, or its log cannot be changed.
    case none
}

/// Replicas whose topic has become local while some of their records were only in the store.
extension Partition {
    /// Whether the log has relied on the store, and may still do so.
    package var hasStoreMark: Bool { self.withState { $0.log.storeMark != nil } }

    /// Whether the log has left records to the store.
    package var hasRemoteRecords: Bool { self.withState { $0.log.hasRemoteRecords } }

    /// See `StoreAgreement.retrieving`.
    package func retrieving(from manifest: Manifest) -> Bool {
        self.withState { $0.agreement.retrieving(from: manifest, hasRemoteRecords: $0.log.hasRemoteRecords) }
    }

    /// Blocks on the disk.
    ///
    /// - Parameter store: the identity of the store that has `manifest`.
    package func nextRetrieval(from manifest: Manifest, store: KafkaUUID) throws(LogError) -> RetrievalStep {
        let step = try self.changeBetweenTruncations { (state, effects) throws(LogError) in
            try state.nextRetrieval(from: manifest, store: store, effects: &effects)
        }
        // A ticket writes files by path, and queued changes may still use the same paths.
        try self.settle()
        if case .complete = step { try self.flush() }
        if case .download(let ticket) = step, !ticket.hasRoom {
            return .stop(cause: "the disk lacks room for their \(ticket.remainingBytes) bytes")
        }
        return step
    }

    /// Makes the object of a ticket the first segment of the log. Blocks on the disk. The segment survives a power loss when
    /// this returns.
    ///
    /// - Returns: why the segment cannot be written; nil if it was, or if the log does not need it any more.
    /// - Throws: if the log has failed.
    package func retrieve(_ object: ByteSlice, for ticket: RetrievalTicket) throws(LogError) -> String? {
        do throws(LogError) {
            let retrieved = try ticket.perform(object)
            let result = Result { () throws(LogError) in
                try self.changeBetweenTruncations { (state, _) throws(LogError) in
                    try state.log.prepend(retrieved, of: ticket)
                }
            }
            if case .success(false) = result { try ticket.discard(retrieved) }
            _ = try result.get()
        } catch {
            if self.withState({ $0.log.isFailed }) { throw error }
            return self.withState { $0.log.isCurrent(ticket) } ? error.message : nil
        }
        try self.flush()
        return nil
    }
}

extension Partition.State {
    fileprivate mutating func nextRetrieval(
        from manifest: Manifest, store: KafkaUUID, effects: inout ReplicaEffects
    ) throws(LogError) -> RetrievalStep {
        guard !self.log.isFailed,
            let action = self.agreement.nextRetrieval(for: self.localLog(in: store), from: manifest)
        else { return .none }
        let localStart = self.log.localStartOffset
        switch action {
        case .download(let logStart):
            try self.advanceLogStart(to: logStart, effects: &effects)
            if let ticket = self.log.prepareRetrieval(from: manifest) { return .download(ticket) }
        case .complete: break
        case .stop(let cause): return .stop(cause: cause)
        }
        // What is left before the first segment has no records: retention or compaction has removed them.
        try self.advanceLogStart(to: localStart, effects: &effects)
        try self.log.setStoreMark(nil)
        self.agreement.leftStore()
        return .complete
    }
}
