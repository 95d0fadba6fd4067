import ApusCore
import ClusterMetadata
import Configuration
import EventLoop
import KafkaPrimitives
import KafkaProtocol
import KafkaRecords
import LogStorage
import Networking
import Replicas
import Replication
import Synchronization

/// A fetch request that is being processed. It reads its partitions immediately, and again whenever one of them
/// changes, until there is enough data or `max.wait.ms` has elapsed. Settled partitions of a follower's session are read
/// only when they have changed.
///
/// Runs on the data loop of its connection.
final class WaitingFetch {
    private let request: Request
    private let services: BrokerServices
    private let loop: ServingLoop
    private let reader: FetchReader
    private let context: FetchContext
    private var partitions: [FetchSessionPartition]
    private var replicas: [ReplicaLookup] = []
    private var access: FetchAccess
    private var replies: [FetchReply] = []
    private var id: FetchWaiterID?
    private var tokens: [(partition: Partition, token: FetchWaitToken)] = []
    private var timer: TimerID?
    private var lastRound: UInt64?
    /// Whether the response will be sent soon to report a new high watermark to the follower.
    private var isHurried = false
    /// The next step when another thread has read the pending records; nil if there are none.
    private var afterPending: Step?

    /// The step after a read.
    private enum Step {
        /// Respond or start to wait.
        case begin
        /// Respond or continue to wait.
        case goOn
        case answer
    }

    init(
        _ request: Request, services: BrokerServices, loop: ServingLoop, reader: FetchReader, access: FetchAccess,
        context: FetchContext, partitions: [FetchSessionPartition]
    ) {
        var request = request.withoutBytes()
        if reader.isFollower { request.throttle = nil }
        self.request = request
        self.services = services
        self.loop = loop
        self.reader = reader
        self.context = context
        self.partitions = partitions
        self.access = access
        self.replicas.reserveCapacity(partitions.count)
        self.replies.reserveCapacity(partitions.count)
        self.findReplicas()
    }

    /// Finds the replicas of partitions that were added.
    private func findReplicas() {
        for partition in self.partitions[self.replicas.count...] {
            let key = partition.request.key
            if let denial = self.access.denial(of: key, for: self.request, services: self.services) {
                self.replicas.append(.missing(denial))
            } else if self.reader.session.usesTopicIDs {
                self.replicas.append(
                    self.services.replica(TopicIDPartition(topicID: key.topicID, partition: key.partition)))
            } else {
                self.replicas.append(self.services.replica(TopicPartition(topic: key.topic, partition: key.partition)))
            }
        }
    }

    /// Reads for the first time and updates the follower's state on the leader.
    func begin() {
        self.read(isFirst: true, then: .begin)
    }

    private func answerOrWait() {
        if self.isSatisfied || self.reader.maxWait == .zero || self.isEmpty {
            self.answer()
            return
        }
        let id = self.registered()
        self.request.connection.endWhenClosed(ConnectionFetch(id: id, loop: self.loop))
        self.isHurried = self.hasHighWatermarkToTell
        self.schedule(after: self.isHurried ? min(Self.highWatermarkPatience, self.waitMax) : self.waitMax)
        // If a partition has changed since the read or has too many waiting fetches, read again immediately.
        if !self.registerWaits(id) { self.wake() }
    }

    /// Whether the request has no partitions. A session without partitions does not exist.
    private var isEmpty: Bool {
        if case .incremental = self.context { return false }
        return self.partitions.isEmpty
    }

    /// The id under which the loop finds this request.
    private func registered() -> FetchWaiterID {
        if let id = self.id { return id }
        let id = FetchWaiterID(rawValue: self.loop.confined.nextWaiterNumber())
        self.id = id
        self.loop.confined.fetches[id] = self
        return id
    }

    /// Partitions have changed. Reads all of them, but only once in each round of the loop.
    func wake(inRound round: UInt64) {
        guard round != self.lastRound else { return }
        self.lastRound = round
        self.wake()
    }

    /// Reads again, then responds or continues to wait.
    private func wake() {
        guard self.id != nil, self.afterPending == nil else { return }
        self.cancelWaits()
        if case .incremental(let turn) = self.context {
            self.services.loops.fetchSessions.withLock { $0.listChanges(turn, into: &self.partitions) }
            self.findReplicas()
        }
        self.read(isFirst: false, then: .goOn)
    }

    private func answerOrGoOn() {
        guard let id = self.id else { return }
        if self.isSatisfied { return self.answer() }
        if !self.isHurried, self.hasHighWatermarkToTell {
            self.isHurried = true
            self.schedule(after: Self.highWatermarkPatience)
        }
        if !self.registerWaits(id) { self.answer() }
    }

    /// Responds after `interval` with the data available then.
    private func schedule(after interval: Interval) {
        if let timer = self.timer { self.loop.loop.cancel(timer) }
        let deadline = self.loop.loop.now + interval
        self.timer = self.loop.loop.schedule(at: interval < Self.longWaitMin ? deadline : Self.rounded(deadline)) {
            self.timer = nil
            self.answerSoon()
        }
    }

    /// Longer waits end at multiples of `longWaitStep`, at most 2 % late, so that the loop wakes up once for many idle
    /// consumers.
    private static let longWaitMin = Interval.seconds(5)
    private static let longWaitStep = Interval.milliseconds(100)

    private static func rounded(_ deadline: Instant) -> Instant {
        let step = Self.longWaitStep.nanoseconds
        return deadline + Interval(nanoseconds: (step - deadline.nanoseconds % step) % step)
    }

    /// Responds with the data available now.
    func answerSoon() {
        guard self.afterPending == nil else { return self.afterPending = .answer }
        self.cancelWaits()
        self.read(isFirst: false, then: .answer)
    }

    // MARK: - High watermarks for followers with consumers

    /// If consumers read from followers (KIP-392), followers receive a new high watermark after this time at the
    /// latest. Otherwise they would receive it only with the next records or after the maximum wait. Under load, the
    /// next records arrive earlier than this.
    private static let highWatermarkPatience = Interval.milliseconds(5)

    private var tellsHighWatermarks: Bool {
        self.reader.isFollower && self.services.configuration.replication.selectsReplicaByRack
    }

    private var hasHighWatermarkToTell: Bool {
        guard self.tellsHighWatermarks else { return false }
        return zip(self.replies, self.partitions).contains { $0.highWatermark > $1.toldHighWatermark }
    }

    /// The maximum wait. It is shorter while a broker is suspected to have failed: leaders will change soon, and a
    /// follower can add a partition to its fetch session only after its request in flight has returned.
    private var waitMax: Interval {
        guard self.reader.isFollower, !self.services.replication.suspicions.current(now: self.loop.loop.now).isEmpty
        else {
            return self.reader.maxWait
        }
        return min(self.reader.maxWait, Self.unsettledWaitMax)
    }

    private static let unsettledWaitMax = Interval.milliseconds(20)

    /// Responds to a follower immediately, because its partitions may change soon.
    func releaseFollower() {
        guard self.reader.isFollower, self.id != nil else { return }
        self.answerSoon()
    }

    // MARK: - Reading

    private var isSatisfied: Bool {
        var bytes = 0
        for reply in self.replies {
            if reply.error != .noError || reply.divergence != nil || reply.preferredReadReplica != .none {
                return true
            }
            bytes += reply.byteCount
        }
        return bytes >= self.reader.minBytes
    }

    /// Reads all partitions, then continues with `step`, immediately or when another thread has read pending records.
    private func read(isFirst: Bool, then step: Step) {
        guard self.read(isFirst: isFirst) else { return self.proceed(step) }
        var pending: [(index: Int, records: PendingRecords)] = []
        for (index, reply) in self.replies.enumerated() {
            if case .pending(let records) = reply.records { pending.append((index, records)) }
        }
        self.afterPending = step
        let (id, loop, work) = (self.registered(), self.loop, pending)
        self.services.storageWork.perform {
            let found = work.map { (index: $0.index, records: $0.records.perform()) }
            loop.loop.execute { loop.confined.fetches[id]?.found(found) }
        }
    }

    private func found(_ found: [(index: Int, records: Result<FoundRecords, RecordsUnavailable>)]) {
        guard let step = self.afterPending else { return }
        self.afterPending = nil
        for (index, result) in found {
            switch result {
            case .success(let found):
                self.replies[index].records = found.records
                if self.replies[index].abortedTransactions != nil {
                    self.replies[index].abortedTransactions = found.abortedTransactions
                }
            case .failure(let error):
                self.replies[index].records = .none
                self.replies[index].error = error.code
            }
        }
        self.proceed(step)
    }

    private func proceed(_ step: Step) {
        switch step {
        case .begin: self.answerOrWait()
        case .goOn: self.answerOrGoOn()
        case .answer: self.answer()
        }
    }

    /// Returns whether there are pending records.
    private func read(isFirst: Bool) -> Bool {
        self.replies.removeAll(keepingCapacity: true)
        var bytesLeft =
            self.reader.isFollower
            ? self.reader.maxBytes : min(self.reader.maxBytes, self.services.fetchBytesMax)
        var isEmpty = true
        var hasPending = false
        for (index, partition) in self.partitions.enumerated() {
            var reply = FetchReply()
            switch self.replicas[index] {
            case .missing(let error):
                reply.error = error
            case .here(let replica):
                let budget = FetchBudget(
                    bytesMax: min(bytesLeft, Int(max(0, partition.request.maxBytes))), minOneBatch: isEmpty)
                reply = self.read(partition.request, replica, budget: budget, isFirst: isFirst)
            }
            bytesLeft = max(0, bytesLeft - reply.byteCount)
            if reply.byteCount > 0 { isEmpty = false }
            if case .pending = reply.records { hasPending = true }
            self.replies.append(reply)
        }
        return hasPending
    }

    private func read(
        _ wanted: FetchPartitionRequest, _ replica: Partition, budget: FetchBudget, isFirst: Bool
    ) -> FetchReply {
        let epoch = wanted.currentLeaderEpoch >= 0 ? wanted.currentLeaderEpoch : nil
        let lastEpoch = wanted.lastFetchedEpoch >= 0 ? wanted.lastFetchedEpoch : nil
        guard self.reader.isFollower else {
            if let rack = self.reader.rack,
                let preferred = self.services.preferredReadReplica(of: replica, rack: rack, offset: wanted.fetchOffset)
            {
                var reply = FetchReply()
                reply.preferredReadReplica = preferred
                return reply
            }
            let fetch = ConsumerFetch(
                fetchOffset: wanted.fetchOffset, currentLeaderEpoch: epoch, lastFetchedEpoch: lastEpoch,
                isolation: self.reader.isolation, mayReadFollower: self.reader.version >= 11)
            if !self.reader.knowsZstd, replica.storesZstd { return .refusal(.unsupportedCompressionType) }
            guard let magic = self.reader.legacyMagic else { return replica.fetch(fetch, budget: budget) }
            return self.legacyReply(fetch, replica, magic: magic, budget: budget)
        }
        let fetch = FollowerFetch(
            replicaID: self.reader.replicaID, brokerEpoch: self.reader.brokerEpoch, fetchOffset: wanted.fetchOffset,
            logStartOffset: wanted.logStartOffset, currentLeaderEpoch: epoch, lastFetchedEpoch: lastEpoch)
        let allowed = self.isHeldBack(replica) ? FetchBudget(bytesMax: 0, minOneBatch: false) : budget
        guard isFirst else { return replica.fetchAgain(fetch, budget: allowed) }
        return replica.fetch(fetch, budget: allowed, now: self.loop.loop.now)
    }

    /// Whether the follower gets no records of `replica` now, because replication is throttled. Replicas in the ISR are
    /// never throttled.
    private func isHeldBack(_ replica: Partition) -> Bool {
        guard let throttle = self.services.replication.leaderThrottle.whereNeeded, replica.isThrottledAsLeader,
            throttle.wait(now: self.loop.loop.now) > .zero
        else { return false }
        let isr = self.services.metadata.current.image.partition(replica.id)?.isr ?? []
        return !isr.contains(self.reader.replicaID)
    }

    /// Counts the bytes of throttled partitions that a follower gets, including those of replicas in the ISR.
    private func countThrottled() {
        guard self.reader.isFollower, let throttle = self.services.replication.leaderThrottle.whereNeeded else {
            return
        }
        var bytes = 0
        for (index, lookup) in self.replicas.enumerated() where self.replies[index].byteCount > 0 {
            if case .here(let replica) = lookup, replica.isThrottledAsLeader { bytes += self.replies[index].byteCount }
        }
        if bytes > 0 { throttle.copied(bytes, now: self.loop.loop.now) }
    }

    /// The result for a client that does not support record batches. If there are records, another thread converts
    /// them.
    private func legacyReply(
        _ fetch: ConsumerFetch, _ replica: Partition, magic: Int8, budget: FetchBudget
    ) -> FetchReply {
        let isHard = self.reader.hasHardLimits
        var budget = budget
        if isHard { budget.minOneBatch = budget.bytesMax > 0 }
        var reply = replica.fetch(fetch, budget: budget)
        guard reply.byteCount > 0 else { return reply }
        let reader = LegacyRecordsWriter.Reader(
            magic: magic, firstOffset: fetch.fetchOffset, bytesMax: budget.bytesMax,
            largeMessage: isHard ? .cut : budget.minOneBatch ? .whole : .leftOut)
        reply.records = .pending(
            .conversion(
                RecordConversion(partition: replica, fetch: fetch, reader: reader), storedBytes: reply.byteCount))
        return reply
    }

    // MARK: - Waiting

    /// Registers a wait for every partition. Returns false if one has changed meanwhile or has too many waiting
    /// fetches.
    private func registerWaits(_ id: FetchWaiterID) -> Bool {
        let watchesHighWatermark = !self.isHurried && self.tellsHighWatermarks
        for (index, lookup) in self.replicas.enumerated() {
            guard case .here(let replica) = lookup else { continue }
            let end = max(self.replies[index].endOffset, self.partitions[index].request.fetchOffset)
            guard let token = replica.awaitFetch(id, isolation: self.reader.isolation, endOffset: end) else {
                return false
            }
            self.tokens.append((replica, token))
            guard watchesHighWatermark else { continue }
            let told = self.replies[index].highWatermark
            guard let token = replica.awaitFetch(id, isolation: .highWatermark, endOffset: told) else { return false }
            self.tokens.append((replica, token))
        }
        guard case .incremental(let turn) = self.context else { return true }
        return self.services.loops.fetchSessions.withLock { $0.awaitChange(turn, id) }
    }

    private func cancelWaits() {
        for (partition, token) in self.tokens { partition.cancelFetch(token) }
        self.tokens.removeAll(keepingCapacity: true)
    }

    // MARK: - Responding

    private func answer() {
        self.cancelWaits()
        if let timer = self.timer { self.loop.loop.cancel(timer) }
        self.timer = nil
        if let id = self.id { self.loop.confined.fetches.removeValue(forKey: id) }
        self.id = nil

        if self.request.throttle != nil {
            let wait = self.request.fetched(self.answerSize)
            guard wait == .zero else { return self.answerNothing(wait) }
        }
        self.countThrottled()
        var answers = self.replies.indices.map { self.sessionAnswer($0) }
        var response = FetchResponse()
        switch self.context {
        case .refused, .sessionless:
            break
        case .full:
            response.sessionId = self.services.loops.fetchSessions.withLock {
                $0.open(
                    self.reader.session, partitions: self.partitions.map(\.request), answers: answers,
                    now: self.loop.loop.now)
            }
        case .incremental(let turn):
            response.errorCode = self.services.loops.fetchSessions.withLock { $0.finish(turn, answers: &answers) }
            response.sessionId = turn.sessionID
            if response.errorCode == .noError { self.awaitChanges(of: answers, turn) }
        }
        if response.errorCode == .noError { self.fill(&response, answers) }
        self.count(response)
        self.request.respond(response)
    }

    /// The approximate size of the response.
    private var answerSize: Int { self.replies.reduce(16) { $0 + 48 + $1.byteCount } }

    /// Responds without records because the client is throttled. Its fetch session is unchanged, so the next response
    /// contains everything.
    private func answerNothing(_ wait: Interval) {
        var response = FetchResponse()
        response.throttleTimeMs = Int32(clamping: wait.milliseconds)
        if case .incremental(let turn) = self.context {
            var answers: [FetchPartitionAnswer] = []
            response.errorCode = self.services.loops.fetchSessions.withLock { $0.finish(turn, answers: &answers) }
            response.sessionId = turn.sessionID
        }
        self.request.respond(response)
    }

    /// Counts the records of the response in the broker's traffic.
    private func count(_ response: FetchResponse) {
        let size = response.responses.reduce(0) { size, topic in
            topic.partitions.reduce(size) { $0 + $1.records.count }
        }
        guard size > 0 else { return }
        let ownZone = self.services.configuration.rack
        guard self.reader.isFollower else {
            return self.services.traffic.consumed.add(size, zone: self.reader.rack, ownZone: ownZone)
        }
        // A follower's request does not contain its rack, but its registration does.
        let zone = ownZone == nil ? nil : self.services.metadata.current.image.brokers[self.reader.replicaID]?.rack
        self.services.traffic.replicated.add(size, zone: zone, ownZone: ownZone)
    }

    private func sessionAnswer(_ index: Int) -> FetchPartitionAnswer {
        let reply = self.replies[index]
        return FetchPartitionAnswer(
            slot: self.partitions[index].slot, highWatermark: reply.highWatermark,
            logStartOffset: reply.logStartOffset, recordsSize: reply.byteCount, error: reply.error,
            hasRedirection: reply.divergence != nil || reply.preferredReadReplica != .none,
            isUpToDate: self.reader.isFollower && reply.error == .noError && reply.byteCount == 0
                && reply.divergence == nil && reply.highWatermark == reply.endOffset
                && self.partitions[index].request.fetchOffset == reply.endOffset)
    }

    /// Settles the partitions that the follower has read completely. Later requests do not read them until they change.
    private func awaitChanges(of answers: [FetchPartitionAnswer], _ turn: FetchSessionTurn) {
        var changed: [FetchSessionSlot] = []
        for (index, answer) in answers.enumerated() where answer.isUpToDate {
            let slot = FetchSessionSlot(sessionID: turn.sessionID, slot: answer.slot)
            guard case .here(let replica) = self.replicas[index] else { continue }
            if !replica.awaitChange(slot, of: self.reader.replicaID, since: self.replies[index]) {
                changed.append(slot)
            }
        }
        // No request of the session is waiting now.
        if !changed.isEmpty { _ = self.services.loops.fetchSessions.withLock { $0.partitionsChanged(changed) } }
    }

    private func fill(_ response: inout FetchResponse, _ answers: [FetchPartitionAnswer]) {
        var leaders: [NodeID] = []
        for (index, answer) in answers.enumerated() where answer.isIncluded {
            let key = self.partitions[index].request.key
            let data = self.partitionData(index, key)
            if data.currentLeader.leaderId != .none { leaders.append(data.currentLeader.leaderId) }
            if let last = response.responses.indices.last, response.responses[last].topic == key.topic,
                response.responses[last].topicId == key.topicID
            {
                response.responses[last].partitions.append(data)
            } else {
                var topic = FetchResponse.FetchableTopicResponse()
                topic.topic = key.topic
                topic.topicId = key.topicID
                topic.partitions = [data]
                response.responses.append(topic)
            }
        }
        guard self.reader.version >= 16, !leaders.isEmpty else { return }
        response.nodeEndpoints = self.services.endpoints(
            of: leaders, listener: self.request.connection.listenerName
        ).map { node in
            var endpoint = FetchResponse.NodeEndpoint()
            endpoint.nodeId = node.id
            endpoint.host = node.host
            endpoint.port = node.port
            endpoint.rack = node.rack
            return endpoint
        }
    }

    private func partitionData(_ index: Int, _ key: FetchPartitionKey) -> FetchResponse.PartitionData {
        let reply = self.replies[index]
        var data = FetchResponse.PartitionData()
        data.partitionIndex = key.partition
        // Older clients do not know this error code and would not refresh their metadata.
        let isUnknown = reply.error == .kafkaStorageError && self.reader.version <= 5
        data.errorCode = isUnknown ? .notLeaderOrFollower : reply.error
        data.highWatermark = reply.highWatermark
        data.lastStableOffset = reply.lastStableOffset
        data.logStartOffset = reply.logStartOffset
        data.preferredReadReplica = reply.preferredReadReplica
        switch reply.records {
        case .file(let region): data.records = .file(region)
        case .bytes(let bytes): data.records = .bytes(bytes)
        case .none, .pending: data.records = .bytes(.empty)
        }
        data.abortedTransactions = reply.abortedTransactions?.map { aborted in
            var transaction = FetchResponse.AbortedTransaction()
            transaction.producerId = aborted.producerID
            transaction.firstOffset = aborted.firstOffset
            return transaction
        }
        if let divergence = reply.divergence {
            data.divergingEpoch.epoch = divergence.leaderEpoch
            data.divergingEpoch.endOffset = divergence.endOffset
        }
        if reply.error == .notLeaderOrFollower || reply.error == .fencedLeaderEpoch {
            data.currentLeader.leaderId = reply.leader
            data.currentLeader.leaderEpoch = reply.leaderEpoch
        }
        return data
    }
}
