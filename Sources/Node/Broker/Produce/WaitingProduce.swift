import Core
import Messages
import Metadata
import Networking
import Replicas
import Replication
import Serving
import System
import Wire

/// A produce request that is being processed. It collects the results of its partitions, some of which may wait for
/// their replicas.
///
/// Runs on the data loop of its connection.
final class WaitingProduce: DelayedProduce {
    private let request: Request
    private let meters: TrafficMeters
    private let metadata: PublishedMetadata
    private let loop: ServingLoop
    private var response = ProduceResponse()
    private let acks: Int16
    private var outstanding = 0
    /// The number of batches that wait for their append.
    private var heldCount = 0
    private var isFilled = false
    /// The result of `ProducerWindow.began`; nil unless an idempotent batch waits for the store.
    private var isProducerBlocked: Bool?
    private var timer: TimerID?
    /// The waiting partitions, which must be notified when the request times out.
    private var waiting = SmallArray<Partition>()
    /// The batches to meter when their result is known. A request with one batch allocates nothing for them.
    private var firstMetered: (place: Place, batch: UsageMeter.AppendedBatch)?
    private var laterMetered: [(place: Place, batch: UsageMeter.AppendedBatch)] = []
    /// The producer of the first transactional batch.
    var producer: TransactionalProducer?
    /// The number of records for which a reason of their rejection was made.
    private(set) var rejectionCount = 0

    typealias Place = ProducePlace

    init(
        _ request: Request, _ message: ProduceRequest, on loop: ServingLoop, meters: TrafficMeters,
        metadata: PublishedMetadata
    ) {
        self.request = request.withoutBytes()
        self.meters = meters
        self.metadata = metadata
        self.loop = loop
        self.acks = message.acks
        self.response.responses = message.topicData.map { topic in
            var answer = ProduceResponse.TopicProduceResponse()
            answer.name = topic.name
            answer.topicId = topic.topicId
            answer.partitionResponses = topic.partitionData.map { partition in
                var outcome = ProduceResponse.PartitionProduceResponse()
                outcome.index = partition.index
                outcome.baseOffset = .unknown
                return outcome
            }
            return answer
        }
        // Counted now, because further requests would begin before the response.
        if request.throttle != nil {
            self.response.throttleTimeMs = Int32(clamping: request.produced(request.frame.count).milliseconds)
        }
    }

    private subscript(place: Place) -> ProduceResponse.PartitionProduceResponse {
        get { self.response.responses[place.topic].partitionResponses[place.partition] }
        set { self.response.responses[place.topic].partitionResponses[place.partition] = newValue }
    }

    /// Registers a partition as waiting. Must be called before the append.
    func expect(_ place: Place) -> ProduceWaiterID {
        let confined = self.loop.confined
        let id = ProduceWaiterID(rawValue: confined.nextWaiterNumber())
        confined.produces[id] = .produce(self, place)
        self.outstanding += 1
        return id
    }

    /// Delays the response and the next request until `release`, for a batch that is not appended yet.
    func hold() {
        self.outstanding += 1
        self.heldCount += 1
    }

    /// Must be called when the batch was appended or rejected.
    func release() {
        precondition(self.heldCount > 0, "only a held batch is released")
        self.outstanding -= 1
        self.heldCount -= 1
        guard self.isFilled else { return }
        self.allowNextProduce()
        if self.outstanding == 0 {
            self.answer()
        } else if self.timer == nil {
            // The request timed out before the batch was appended.
            self.expire()
        }
    }

    /// An idempotent batch waits for the store. Shortens the linger if its producer can send no more.
    func hurryIfBlocked(_ partition: Partition) {
        if self.isProducerBlocked == nil {
            self.isProducerBlocked = self.request.connection.served?.producerWindow.began(now: self.request.receivedAt)
        }
        if self.isProducerBlocked == true { partition.hurryWriteAhead() }
    }

    /// Charges an appended batch to the throughput of the cluster, and keeps it for the ledger.
    func account(_ header: RecordBatchHeader, _ reply: AppendReply, to partition: Partition, at place: Place) {
        if let gate = self.meters.throughput.whereNeeded {
            if let delay = gate.delay(of: self.request, .produce) {
                // Only the response waits. A waiting batch would hold its memory, and another connection could overtake it.
                self.outstanding += 1
                _ = self.loop.loop.schedule(after: delay) { self.completed(place, .noError) }
            }
            let wait = gate.charge(
                header.sizeInBytes, .produce, to: self.request.caller.account, now: self.loop.loop.now)
            self.response.throttleTimeMs = max(self.response.throttleTimeMs, Int32(clamping: wait.milliseconds))
            self.request.leaveUnread(for: wait)
        }
        guard self.meters.usage.whereNeeded != nil, !reply.isDuplicate else { return }
        let batch = UsageMeter.AppendedBatch(
            partition: partition, byteCount: header.sizeInBytes, baseOffset: reply.baseOffset,
            epoch: reply.leader?.epoch ?? .unknown)
        if self.firstMetered == nil {
            self.firstMetered = (place, batch)
        } else {
            self.laterMetered.append((place, batch))
        }
    }

    /// Notes the error of a batch for those that follow it on the connection.
    func note(_ error: ErrorCode, of header: RecordBatchHeader, at place: Place) {
        self.request.connection.served?.refusedBatches.note(
            error, of: header, in: self.partitionHash(at: place), now: self.loop.loop.now)
    }

    /// Throws the error of the producer's previous batch on the connection, if the previous batch was refused.
    func checkPredecessor(of batch: ProducedBatch) throws(ProduceRefusal) {
        let error = self.request.connection.served?.refusedBatches.error(
            for: batch.header, in: self.partitionHash(at: batch.place), now: self.loop.loop.now)
        if let error { throw ProduceRefusal.code(error) }
    }

    private func partitionHash(at place: Place) -> Int {
        let topic = self.response.responses[place.topic]
        var hasher = Hasher()
        hasher.combine(topic.name)
        hasher.combine(topic.topicId)
        hasher.combine(topic.partitionResponses[place.partition].index)
        return hasher.finalize()
    }

    /// Sets the result of a partition without an append.
    func refused(_ place: Place, _ refusal: ProduceRefusal) {
        switch refusal {
        case .code(let error):
            self[place].errorCode = error
        case .records(let error):
            self[place].errorCode = error.code.errorCode
            self[place].errorMessage = error.message
            // The reasons are much larger than compressed records, so their limit applies to the whole request.
            let room = max(0, RecordError.rejectionCountMax - self.rejectionCount)
            self.rejectionCount += error.rejections.count
            self[place].recordErrors = error.rejections.prefix(room).map { rejection in
                var record = ProduceResponse.BatchIndexAndErrorMessage()
                record.batchIndex = rejection.index
                record.batchIndexErrorMessage = rejection.message
                return record
            }
        }
    }

    /// Sets the result of an append. If it failed, the partition does not wait.
    func appended(_ batch: ProducedBatch, _ reply: AppendReply, waiter: ProduceWaiterID?) {
        if reply.error != .noError { self.note(reply.error, of: batch.header, at: batch.place) }
        var outcome = self[batch.place]
        outcome.errorCode = reply.error
        outcome.baseOffset = reply.baseOffset
        outcome.logStartOffset = reply.error == .noError ? reply.logStartOffset : .unknown
        outcome.logAppendTimeMs = reply.logAppendTime.rawValue
        outcome.errorMessage = reply.errorMessage
        if reply.error == .notLeaderOrFollower, let leader = reply.leader {
            outcome.currentLeader.leaderId = leader.id
            outcome.currentLeader.leaderEpoch = leader.epoch
        }
        self[batch.place] = outcome
        guard let waiter else { return }
        if outcome.errorCode != .noError {
            self.loop.confined.produces.removeValue(forKey: waiter)
            self.outstanding -= 1
        } else {
            self.waiting.append(batch.partition)
        }
    }

    /// All partitions were processed. Responds, or waits for the remaining ones until the deadline.
    func filled(deadline: Instant) {
        precondition(!self.isFilled, "a call reaches its end once")
        self.isFilled = true
        self.allowNextProduce()
        guard self.outstanding > 0 else {
            self.answer()
            return
        }
        self.timer = self.loop.loop.schedule(at: deadline) { self.expire() }
    }

    /// When all batches are appended, the next Produce need not wait for their replication. Other requests do.
    private func allowNextProduce() {
        if self.heldCount == 0 { self.request.connection.allowOverlap(ofKey: APIKey.produce.rawValue) }
    }

    private func expire() {
        self.timer = nil
        for partition in self.waiting { partition.tick(now: self.loop.loop.now) }
    }

    func completed(_ place: Place, _ error: ErrorCode) {
        self.outstanding -= 1
        if error != .noError {
            self[place].errorCode = error
            self[place].baseOffset = .unknown
        }
        if self.outstanding == 0, self.isFilled { self.answer() }
    }

    private func answer() {
        if let timer = self.timer { self.loop.loop.cancel(timer) }
        self.timer = nil
        if self.isProducerBlocked != nil {
            self.request.connection.served?.producerWindow.answered(now: self.loop.loop.now)
        }
        if let (place, batch) = self.firstMetered {
            self.meter(batch, at: place)
            for (place, batch) in self.laterMetered { self.meter(batch, at: place) }
        }
        guard self.acks != 0 else {
            self.answerNothing()
            return
        }
        if self.request.apiVersion >= 10 { self.addEndpoints() }
        if self.request.apiVersion <= 3 { self.replaceUnknownErrors() }
        self.request.respond(self.response)
    }

    private func meter(_ batch: UsageMeter.AppendedBatch, at place: Place) {
        let error = self[place].errorCode
        self.meters.usage.answered(
            batch, isAcknowledged: error == .noError, user: self.request.caller.principal.name, on: self.loop)
    }

    /// With `acks=0` there is no response. On an error the connection is closed, which makes the client refresh its
    /// metadata.
    private func answerNothing() {
        self.request.finishWithoutResponse()
        for topic in self.response.responses {
            for partition in topic.partitionResponses where partition.errorCode != .noError {
                // From version 13 on, a request has only the id of a topic.
                let known = self.metadata.current.image.topic(id: topic.topicId)?.name
                let name = topic.name.isEmpty ? known ?? topic.topicId.description : topic.name
                self.request.connection.close(
                    .requested("acks=0 and \(name)-\(partition.index) failed with \(partition.errorCode)"))
                return
            }
        }
    }

    /// Clients before version 4 do not know KAFKA_STORAGE_ERROR and would not refresh their metadata.
    private func replaceUnknownErrors() {
        for topic in self.response.responses.indices {
            for partition in self.response.responses[topic].partitionResponses.indices
            where self.response.responses[topic].partitionResponses[partition].errorCode == .kafkaStorageError {
                self.response.responses[topic].partitionResponses[partition].errorCode = .notLeaderOrFollower
            }
        }
    }

    private func addEndpoints() {
        var leaders: [NodeID] = []
        for topic in self.response.responses {
            for partition in topic.partitionResponses where partition.currentLeader.leaderId != .none {
                leaders.append(partition.currentLeader.leaderId)
            }
        }
        guard !leaders.isEmpty else { return }
        self.response.nodeEndpoints = self.metadata.endpoints(
            of: leaders, listener: self.request.connection.listenerName
        ).map { .init($0) }
    }
}

extension ProduceResponse.NodeEndpoint: NodeEndpointMessage {}
