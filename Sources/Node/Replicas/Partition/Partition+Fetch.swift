package import Core
package import Log
package import Replication
package import Wire

/// The result of a fetch from one partition.
package struct FetchReply: Sendable {
    package var error: ErrorCode = .noError
    package var highWatermark: Offset = .unknown
    package var lastStableOffset: Offset = .unknown
    package var logStartOffset: Offset = .unknown
    package var records = ReplyRecords.none
    /// Where the read began in the local log; nil if the records are not from there.
    private var position: LogPosition?
    /// Nil unless the records may be in a file.
    fileprivate var check: RecordCheck?
    /// Whether a consumer has read further in the log's files. Records with several readers belong in the page cache.
    fileprivate var isReadAgain = false
    /// Whether the error stands for damage that is about to be repaired.
    package private(set) var awaitsRepair = false
    /// Set if the records are only in the object store. Unless `ColdReads` reads them, the reply is an error.
    package var cold: ColdRead?
    /// The diverging epoch, if the reader's log differs from this one (KIP-595).
    package var divergence: EpochEndOffset?
    /// The aborted transactions that begin before the end of the records, by last offset; nil if the reader also gets
    /// the records of open transactions.
    package var abortedTransactions: [AbortedTransaction]?
    package var leader: LeaderHint?
    /// How often the log was truncated before the read.
    package fileprivate(set) var truncations = 0
    /// The end offset visible to the reader, for a delayed fetch.
    package var endOffset: Offset = .unknown
    /// The replica from which the consumer should fetch instead (KIP-392).
    package var preferredReadReplica: NodeID = .none
    /// The stored bytes that the reply would have without a limit of bytes.
    package var availableBytes = 0
    /// Whether the reader can see records in a later segment, which a reply never includes.
    package var endsWithSegment = false
    /// Whether all records for a follower are from occasional producers; see `ReplicationLinger`.
    package var mayLinger = false

    package init() {}

    package var byteCount: Int { self.records.count }

    /// Whether the records are better read directly than through the page cache. Makes a file call.
    package var isCold: Bool {
        guard !self.isReadAgain, case .unchecked(let region) = self.records else { return false }
        return region.isCold
    }

    /// Leaves out the front of a first batch. Clients take it for a record that they can never fetch, and fail or skip it.
    fileprivate mutating func take(_ read: LogRead) {
        self.records = .none
        if let region = read.region, !read.isFirstBatchIncomplete {
            let isTrusted = region.owner.isInMemory || self.check?.isNeeded(for: region) == false
            self.records = isTrusted ? .file(region) : .unchecked(region)
        }
        self.position = read.position
        self.availableBytes = read.availableBytes
        if self.abortedTransactions != nil {
            self.abortedTransactions = read.isFirstBatchIncomplete ? nil : read.abortedTransactions
        }
    }

    /// Locates or converts pending records, which may then be unchecked. Blocks on the disk. A failure becomes the error of the
    /// reply.
    package mutating func locateRecords() {
        guard case .pending(let pending) = self.records else { return }
        switch pending {
        case .search(let read):
            do throws(LogError) {
                self.take(try read.perform())
            } catch {
                self.fail(error)
            }
        case .conversion(let conversion, _):
            switch conversion.perform() {
            case .success(let bytes): self.records = .bytes(bytes)
            case .failure(let error): self.fail(error.code)
            }
        }
    }

    /// Like `locateRecords`, and checks the records.
    package mutating func findRecords() {
        self.locateRecords()
        guard case .unchecked(let region) = self.records else { return }
        do throws(LogError) {
            try self.takeIntactPart(of: region)
        } catch {
            self.fail(error)
        }
    }

    /// Like `findRecords`, but copies the records of a file into memory, and checks the copy.
    package mutating func copyRecords() {
        self.locateRecords()
        switch self.records {
        case .file(let region), .unchecked(let region):
            guard !region.owner.isInMemory else { return }
            do throws(LogError) {
                try self.takeIntactPart(of: try region.copied(isReadOnce: !self.isReadAgain))
            } catch {
                self.fail(error)
            }
        case .none, .bytes, .pending: break
        }
    }

    private mutating func takeIntactPart(of region: FileRegion) throws(LogError) {
        var intact = region
        if let check = self.check, let position = self.position, check.isNeeded(for: region) {
            intact = try check.read.intactPart(of: region, at: position)
        }
        self.records = .file(intact)
    }

    /// A reader that meets damage gets an error after which it retries, until a repair has failed.
    private mutating func fail(_ error: LogError) {
        guard error.code == .corruptBatch, let check = self.check else {
            return self.fail(LogErrorCodes.code(of: error))
        }
        check.partition.suspectDamage(in: check.read.offsets)
        self.awaitsRepair = !check.read.lacksGoodCopy
        self.fail(self.awaitsRepair ? .kafkaStorageError : .corruptMessage)
    }

    /// Lets a reader that can wait for records wait for their repair too, instead of getting an error.
    package mutating func waitForRepair() {
        guard self.awaitsRepair else { return }
        self.error = .noError
        self.availableBytes = 0
    }

    /// Takes the records of an earlier reply to the same fetch, with no truncation in between. The offsets stay current.
    package mutating func takeRecords(of earlier: FetchReply) {
        self.error = earlier.error
        self.records = earlier.records
        self.position = earlier.position
        self.check = earlier.check
        self.abortedTransactions = earlier.abortedTransactions
        self.availableBytes = earlier.availableBytes
    }

    /// Leaves the records to a later fetch.
    package mutating func leaveOutRecords() {
        self.records = .none
        self.position = nil
        self.abortedTransactions?.removeAll()
    }

    /// Replaces the records with an error.
    package mutating func fail(_ error: ErrorCode) {
        self.leaveOutRecords()
        self.error = error
    }

    /// Leaves out all but some batches of a region.
    package mutating func keepRecords(at positions: Range<Int>) {
        guard case .file(let region) = self.records else { return }
        self.records = .file(region[positions])
    }

    package static func refusal(_ error: ErrorCode) -> FetchReply {
        var reply = FetchReply()
        reply.error = error
        return reply
    }
}

/// A consumer's read below the local start of a log, as planned under the partition's lock.
package struct ColdRead: Sendable {
    /// Nil if the replica does not know where all records below its local start are.
    package let manifest: Manifest?
    package let offset: Offset
    /// The consumer sees no record from here on.
    package let endOffset: Offset
    /// The aborted transactions that begin in the store and end in the local log; nil if the consumer gets all records.
    package let abortedLocally: [AbortedTransaction]?
}

/// The size limits for one partition.
package struct FetchBudget {
    package var bytesMax: Int
    /// The first batch is returned completely, even if it is larger than the limit. Otherwise the reply has no records then.
    package var minOneBatch: Bool
    /// The time of the read, which spares fresh records their check; nil to have all records checked.
    package var time: Timestamp?

    package init(bytesMax: Int, minOneBatch: Bool, time: Timestamp? = nil) {
        self.time = time
        self.bytesMax = bytesMax
        self.minOneBatch = minOneBatch
    }
}

extension Partition {
    /// Handles a follower's fetch and updates its state on the leader.
    package func fetch(_ fetch: FollowerFetch, budget: FetchBudget, now: Instant) -> FetchReply {
        self.change { state, effects in
            let decision = state.replica.followerFetched(
                fetch, lastEpochEnd: state.epochEnd(of: fetch.lastFetchedEpoch), now: now, effects: &effects)
            // A follower serves consumers too, so it must learn the new start with the new high watermark.
            state.approachSourceStart(effects: &effects)
            var reply = state.reply(to: decision, of: self, from: fetch.fetchOffset, budget: budget)
            reply.mayLinger = state.lingerStart.map { $0 <= fetch.fetchOffset } == true && !reply.records.needsDisk
            state.followerRead(reply, from: fetch.fetchOffset)
            if reply.error == .offsetMovedToTieredStorage { state.agreement.skipping.sentToStore(fetch.replicaID) }
            return reply
        }
    }

    /// Reads again for a delayed fetch of a follower, without updating its state again.
    package func fetchAgain(_ fetch: FollowerFetch, budget: FetchBudget) -> FetchReply {
        self.withState { state in
            let refusal = state.replica.refusal(currentLeaderEpoch: fetch.currentLeaderEpoch, leaderOnly: true)
            let decision: FetchDecision =
                refusal == .noError ? .read(upTo: state.log.logEndOffset) : .refuse(refusal)
            let reply = state.reply(to: decision, of: self, from: fetch.fetchOffset, budget: budget)
            state.followerRead(reply, from: fetch.fetchOffset)
            return reply
        }
    }

    /// Handles a consumer's fetch from the local log. `ColdReads.fetch` also serves the records in the object store.
    ///
    /// - Parameter localOffset: where to read instead, because the log has no record between the fetch offset and it.
    package func fetch(_ fetch: ConsumerFetch, from localOffset: Offset? = nil, budget: FetchBudget) -> FetchReply {
        self.withState { state in
            state.cache.note(.consumer)
            let decision = state.replica.consumerFetched(
                fetch, lastEpochEnd: state.epochEnd(of: fetch.lastFetchedEpoch),
                lastStableOffset: state.lastStableOffset)
            let (offset, listsAborted) = (localOffset ?? fetch.fetchOffset, fetch.isolation == .lastStable)
            var reply = state.reply(to: decision, of: self, from: offset, budget: budget, listsAborted: listsAborted)
            if reply.check?.isFresh == false { reply.isReadAgain = state.cache.isReadAgain(from: offset) }
            if reply.error == .offsetMovedToTieredStorage {
                reply.cold = state.coldRead(from: offset, to: reply.endOffset, listsAborted: listsAborted)
                reply.error = .kafkaStorageError
            }
            return reply
        }
    }

    /// The leader epoch, and the offsets that a reader with `isolation` sees; nil unless this replica leads.
    package func leaderBounds(_ isolation: FetchIsolation) -> (epoch: LeaderEpoch, log: LogBounds)? {
        self.withState { state in
            guard state.replica.isLeader else { return nil }
            let start = state.log.logStartOffset
            let end = state.replica.visibleEnd(isolation, lastStableOffset: state.lastStableOffset)
            return (state.replica.leaderEpoch, LogBounds(startOffset: start, endOffset: max(start, end)))
        }
    }

    /// What a search in the object store needs. The manifest is nil unless it has all records below the local start.
    package var coldLog: (manifest: Manifest?, logStartOffset: Offset, hasRemoteRecords: Bool) {
        self.withState { ($0.coldManifest, $0.log.logStartOffset, $0.log.hasRemoteRecords) }
    }

    /// The replica from which a consumer in this rack should fetch (KIP-392); nil for this one.
    package func preferredReadReplica(clientRack: String, fetchOffset: Offset, racks: [ReplicaRack]) -> NodeID? {
        self.withState {
            $0.replica.preferredReadReplica(clientRack: clientRack, fetchOffset: fetchOffset, racks: racks)
        }
    }

    /// Registers a wait until the end offset for `isolation` is above `offset`. Returns nil if it already is or if
    /// there are too many waiting fetches. The fetch must then be answered with the available records.
    package func awaitFetch(
        _ waiter: FetchWaiterID, isolation: FetchIsolation, endOffset: Offset
    ) -> FetchWaitToken? {
        self.withState { state in
            let end = state.replica.visibleEnd(isolation, lastStableOffset: state.lastStableOffset)
            guard end <= endOffset else { return nil }
            return state.replica.awaitFetch(waiter, isolation: isolation, offset: endOffset)
        }
    }

    package func cancelFetch(_ token: FetchWaitToken) {
        self.withState { $0.replica.cancelFetch(token) }
    }

    /// Registers the fetch session of a follower that has nothing more to read. Returns false if the partition has changed
    /// since `reply`.
    package func awaitChange(_ session: FetchSessionSlot, of replicaID: NodeID, since reply: FetchReply) -> Bool {
        self.change { state, effects in
            state.replica.awaitChange(
                session, of: replicaID, leaderEpoch: reply.leader?.epoch ?? .unknown,
                told: LogBounds(startOffset: reply.logStartOffset, endOffset: reply.highWatermark),
                effects: &effects)
        }
    }
}

extension Partition.State {
    /// Reads the records that `decision` allows.
    func reply(
        to decision: FetchDecision, of partition: Partition, from offset: Offset, budget: FetchBudget,
        listsAborted: Bool = false
    ) -> FetchReply {
        var reply = FetchReply()
        reply.leader = self.leaderHint
        reply.truncations = self.log.truncations
        switch decision {
        case .refuse(let error):
            reply.error = error
            if error == .offsetOutOfRange { self.addOffsets(to: &reply) }
        case .diverging(let end):
            reply.divergence = end
            self.addOffsets(to: &reply)
        case .read(let endOffset):
            if listsAborted { reply.abortedTransactions = [] }
            reply.endOffset = endOffset
            self.addOffsets(to: &reply)
            guard offset < endOffset else { return reply }
            reply.endsWithSegment = self.log.hasSegmentEnd(between: offset, and: endOffset)
            guard budget.bytesMax > 0 || budget.minOneBatch else { return reply }
            do {
                switch try self.log.planRead(
                    from: offset, maxBytes: budget.bytesMax, minOneBatch: budget.minOneBatch, endOffset: endOffset,
                    listsAborted: listsAborted)
                {
                case .ready(let read):
                    if read.region?.owner.isInMemory == false {
                        reply.check = self.prepareCheck(of: partition, from: offset, time: budget.time)
                    }
                    reply.take(read)
                case .deferred(let read):
                    reply.check = self.prepareCheck(of: partition, from: offset, time: budget.time)
                    reply.records = .pending(.search(read))
                }
            } catch {
                reply.error = LogErrorCodes.code(of: error)
            }
        }
        return reply
    }

    fileprivate mutating func followerRead(_ reply: FetchReply, from offset: Offset) {
        // A fetch that lingers reads again when it takes the records. If it takes them at once, the follower's next fetch acknowledges them.
        if !reply.mayLinger || offset > self.replica.storedEnd { self.announced.isPostponed = false }
        if reply.records.needsDisk, offset >= reply.highWatermark { self.cache.note(.follower) }
    }

    /// The manifest, if it has all records below the local start.
    fileprivate var coldManifest: Manifest? {
        self.agreement.manifest.flatMap { $0.endOffset >= self.log.localStartOffset ? $0 : nil }
    }

    fileprivate func coldRead(from offset: Offset, to endOffset: Offset, listsAborted: Bool) -> ColdRead {
        let manifest = self.coldManifest
        let aborted =
            listsAborted ? manifest.map { self.log.abortedTransactions(from: $0.endOffset, to: $0.endOffset) } : nil
        return ColdRead(manifest: manifest, offset: offset, endOffset: endOffset, abortedLocally: aborted)
    }

    private func addOffsets(to reply: inout FetchReply) {
        reply.highWatermark = self.replica.highWatermark
        reply.lastStableOffset = self.lastStableOffset
        reply.logStartOffset = self.log.logStartOffset
    }
}
