import Configuration
import Core
import Log
import Messages
import Metadata
import Networking
import Replicas
import Replication
import Serving
import Synchronization
import System
import Wire

/// The partitions of a fetch request, and what was last read from them.
struct FetchReads {
    let source: FetchSource
    let loop: EventLoop
    let connection: Connection
    let reader: FetchReader
    var partitions: [FetchSessionPartition]
    private(set) var replicas: [ReplicaLookup] = []
    private(set) var replies: [FetchReply] = []
    private(set) var cold: ColdPass
    var late = Late()
    private var access: FetchAccess
    private(set) var isFirstRead = true

    init(
        _ partitions: [FetchSessionPartition], by reader: FetchReader, access: FetchAccess, source: FetchSource,
        loop: EventLoop, connection: Connection
    ) {
        self.source = source
        self.loop = loop
        self.connection = connection
        self.reader = reader
        self.partitions = partitions
        self.access = access
        self.cold = ColdPass(account: access.account)
        self.replicas.reserveCapacity(partitions.count)
        self.replies.reserveCapacity(partitions.count)
    }

    /// Finds the replicas of partitions that were added.
    mutating func findReplicas(for request: Request) {
        // All loops share the reference counts of these objects, so they are not retained for each partition.
        let metadata = self.source.metadata
        let local = self.source.replicas
        let steering = self.reader.isFollower ? nil : self.source.steering.whereNeeded
        for partition in self.partitions[self.replicas.count...] {
            let key = partition.request.key
            if let denial = self.access.denial(of: key, for: request, metadata: metadata) {
                self.replicas.append(.missing(denial))
            } else if self.reader.session.usesTopicIDs {
                self.replicas.append(local.replica(TopicIDPartition(topicID: key.topicID, partition: key.partition)))
            } else {
                self.replicas.append(local.replica(TopicPartition(topic: key.topic, partition: key.partition)))
            }
            if let steering, case .here(let replica) = self.replicas.last,
                steering.refusesFetch(of: replica, on: request.connection)
            {
                self.replicas[self.replicas.count - 1] = .missing(.notLeaderOrFollower)
            }
        }
    }

    /// Whether the response need not wait, by Kafka's rules.
    var isSatisfied: Bool {
        var bytes = 0
        // What the logs have, up to the limit of each partition, also if it is not in the response.
        var availableBytes = 0
        var isAvailabilityKnown = true
        var endsWithSegment = false
        var unknownCount = 0
        for (index, reply) in self.replies.enumerated() {
            if reply.error != .noError, self.isUnknownToConsumer(index) {
                unknownCount += 1
                continue
            }
            if self.awaitsTakeover(index) { continue }
            if reply.error != .noError || reply.divergence != nil || reply.preferredReadReplica != .none {
                return true
            }
            let wanted = self.partitions[index].request
            // A `read_committed` consumer is within an open transaction.
            if wanted.fetchOffset > reply.endOffset, wanted.fetchOffset <= reply.highWatermark { return true }
            bytes += reply.byteCount
            availableBytes += min(reply.availableBytes, Int(max(0, wanted.maxBytes)))
            if reply.availableBytes == 0, wanted.fetchOffset < reply.endOffset { isAvailabilityKnown = false }
            if reply.endsWithSegment { endsWithSegment = true }
        }
        if unknownCount > 0, unknownCount == self.replies.count { return true }
        // A read ends with its segment, and a cold read with its slice, so waiting would not bring more.
        if self.cold.byteCount > 0 || self.late.isTaken || endsWithSegment && bytes > 0 { return true }
        // The whole of a batch above the limit counts only before the wait.
        let counted = self.isFirstRead || !isAvailabilityKnown ? max(bytes, availableBytes) : availableBytes
        return counted >= self.reader.minBytes && (bytes > 0 || self.cold.signals.isEmpty)
    }

    /// Whether a partition does not exist or must not be read. That does not end the wait for the other partitions, or their
    /// consumer would fetch without a pause. A follower must learn it at once, because the topic may be new.
    private func isUnknownToConsumer(_ index: Int) -> Bool {
        guard !self.reader.isFollower, case .missing(let error) = self.replicas[index] else { return false }
        return error.hidesPartition
    }

    /// Whether a partition was refused only because its takeover has not ended. The fetch waits for it as for records.
    private func awaitsTakeover(_ index: Int) -> Bool {
        guard self.replies[index].error == .notLeaderOrFollower, case .here(let replica) = self.replicas[index] else {
            return false
        }
        return replica.takeoverDeadline(now: self.loop.now) != nil
    }

    /// Returns whether some records are not in memory.
    mutating func read(isFirst: Bool) -> Bool {
        self.isFirstRead = isFirst
        self.collectLateReads()
        self.replies.removeAll(keepingCapacity: true)
        var bytesLeft = self.reader.maxBytes
        var isEmpty = true
        var needsDisk = false
        let time = self.loop.clock.wall
        var cold = ColdPass(account: self.access.account)
        for (index, partition) in self.partitions.enumerated() {
            var reply = FetchReply()
            switch self.replicas[index] {
            case .missing(let error):
                reply.error = error
                reply.abortedTransactions = []
            case .here(let replica):
                let budget = FetchBudget(
                    bytesMax: min(bytesLeft, Int(max(0, partition.request.maxBytes))), minOneBatch: isEmpty, time: time)
                reply = self.read(partition.request, replica, budget: budget, isFirst: isFirst, cold: &cold)
                if reply.records.needsDisk {
                    needsDisk = true
                    self.applyLateReads(to: &reply, at: index, replica, budget: budget, cold: &cold)
                }
            }
            bytesLeft = max(0, bytesLeft - reply.byteCount)
            // With a limit of 0 the estimate may be 0 too, but the reply will have a batch.
            if reply.byteCount > 0 || reply.records.isPending { isEmpty = false }
            self.replies.append(reply)
        }
        self.cold = cold
        return needsDisk
    }

    private func read(
        _ wanted: FetchPartitionRequest, _ replica: Partition, budget: FetchBudget, isFirst: Bool, cold: inout ColdPass
    ) -> FetchReply {
        let epoch = wanted.currentLeaderEpoch >= 0 ? wanted.currentLeaderEpoch : nil
        let lastEpoch = wanted.lastFetchedEpoch >= 0 ? wanted.lastFetchedEpoch : nil
        guard self.reader.isFollower else {
            if let rack = self.reader.rack,
                let preferred = self.source.preferredReadReplica(of: replica, rack: rack, offset: wanted.fetchOffset)
            {
                var reply = FetchReply()
                reply.preferredReadReplica = preferred
                return reply
            }
            let fetch = ConsumerFetch(
                fetchOffset: wanted.fetchOffset, currentLeaderEpoch: epoch, lastFetchedEpoch: lastEpoch,
                isolation: self.reader.isolation, mayReadFollower: self.reader.version >= 11)
            if !self.reader.knowsZstd, replica.storesZstd { return .refusal(.unsupportedCompressionType) }
            guard let magic = self.reader.legacyMagic else {
                return self.source.fetch(fetch, from: replica, budget: budget, pass: &cold)
            }
            return self.legacyReply(fetch, replica, magic: magic, budget: budget, cold: &cold)
        }
        let fetch = FollowerFetch(
            replicaID: self.reader.replicaID, brokerEpoch: self.reader.brokerEpoch, fetchOffset: wanted.fetchOffset,
            logStartOffset: wanted.logStartOffset, currentLeaderEpoch: epoch, lastFetchedEpoch: lastEpoch)
        let allowed = self.isHeldBack(replica) ? FetchBudget(bytesMax: 0, minOneBatch: false) : budget
        guard isFirst else { return replica.fetchAgain(fetch, budget: allowed) }
        return replica.fetch(fetch, budget: allowed, now: self.loop.now)
    }

    /// Takes the results of reads that have ended.
    mutating func add(_ reads: [DiskRead]) {
        for read in reads {
            for part in read.results ?? [] {
                self.replies[part.index] = part.reply
                self.replies[part.index].waitForRepair()
            }
        }
        // A first batch that is larger than its estimate leaves less room for the other partitions.
        var bytes = 0
        for index in self.replies.indices where self.replies[index].byteCount > 0 {
            if bytes > 0, bytes + self.replies[index].byteCount > self.reader.maxBytes {
                self.replies[index].leaveOutRecords()
            }
            bytes += self.replies[index].byteCount
        }
    }

    /// Counts what the response to a consumer takes from the memory of logs. Returns false if all its records are left out.
    mutating func countHeldRecords() -> Bool {
        guard self.replies.contains(where: { $0.byteCount > 0 }), let share = self.memoryShare else { return true }
        var allowance = self.connection.hasUnsentOutput ? 0 : FetchReply.uncountedBytesMax
        for index in self.replies.indices { self.replies[index].countHeldRecords(allowance: &allowance, share: share) }
        return self.replies.contains { $0.byteCount > 0 }
    }

    /// The result for a client that does not support record batches. If there are records, another thread converts
    /// them.
    private func legacyReply(
        _ fetch: ConsumerFetch, _ replica: Partition, magic: Int8, budget: FetchBudget, cold: inout ColdPass
    ) -> FetchReply {
        let isHard = self.reader.hasHardLimits
        var budget = budget
        if isHard { budget.minOneBatch = budget.bytesMax > 0 }
        let source = self.source
        var reply = source.fetch(fetch, from: replica, budget: budget, pass: &cold)
        guard reply.byteCount > 0 else { return reply }
        let reader = LegacyRecordsWriter.Reader(
            magic: magic, firstOffset: fetch.fetchOffset, bytesMax: budget.bytesMax,
            largeMessage: isHard ? .cut : budget.minOneBatch ? .whole : .leftOut)
        let conversion = RecordConversion(fetch: fetch, reader: reader) { [account = cold.account] fetch, budget in
            var pass = ColdPass(account: account)
            return source.fetch(fetch, from: replica, budget: budget, pass: &pass)
        }
        reply.records = .pending(.conversion(conversion, storedBytes: reply.byteCount))
        return reply
    }
}
