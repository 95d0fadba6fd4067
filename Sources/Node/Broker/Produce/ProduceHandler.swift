import ApusCore
import Authorization
import ClusterMetadata
import Configuration
import Coordinators
import EventLoop
import KafkaPrimitives
import KafkaProtocol
import KafkaRecords
import LogStorage
import Networking
import Replicas
import Replication
import Serving
import Telemetry

/// Produce, key 0, versions 0-13: appends one batch to each partition.
///
/// Versions 0-2: messages with magic 0 and 1, which are converted to one batch with magic 2. 1:
/// throttle time. 2: log append time. 3: one batch with magic 2 per partition. 4: KAFKA_STORAGE_ERROR. 5: log start
/// offset. 7: zstd. 8: record errors. 10: current leader. 11: TRANSACTION_ABORTABLE. 12: the leader adds partitions to
/// transactions (KIP-890). 13: topic ids.
struct ProduceHandler: Sendable {
    let services: BrokerServices
    let gate: TransactionGate

    static let versions: ClosedRange<Int16> = 0...13

    /// The client id of Kafka's tools that repair internal topics.
    private static let administratorID = "__admin_client"

    typealias Outcome = ProduceResponse.PartitionProduceResponse

    func handle(_ request: Request) throws {
        // Stays on the loop of its connection, so that batches stay in order. Many partitions take several turns.
        let message = try request.limited(toElements: RequestDispatcher.elementsMax).decode(ProduceRequest.self)
        let loop = self.services.loops.servingLoop(of: request.connection.loop)
        let call = ProduceCall(
            services: self.services, gate: self.gate, loop: loop, version: request.apiVersion, acks: message.acks,
            requestBytes: request.frame.count,
            deadline: loop.loop.now + .milliseconds(Int64(max(0, message.timeoutMs))),
            transactionalID: message.transactionalId, urgency: self.urgency(of: request, message),
            writer: self.writer(of: request))
        let produce = WaitingProduce(
            request, services: self.services, loop: loop, response: Self.places(for: message))
        let turn = Turn(
            first: WaitingProduce.Place(topic: 0, partition: 0), denial: Self.transactionDenial(message, request))
        self.append(message, turn, call, for: produce, request)
    }

    private func writer(of request: Request) -> ProduceCall.Writer {
        if request.caller.clientID == Self.administratorID { return .administrator }
        return request.isFromInspection ? .inspector : .client
    }

    private func urgency(of request: Request, _ message: ProduceRequest) -> AppendUrgency {
        // A transaction continues with further requests.
        guard message.transactionalId == nil, let served = request.connection.served else { return .immediate }
        defer { served.producedAt = request.receivedAt }
        return AppendUrgency(
            requestBytes: request.frame.count, pause: served.producedAt.map { request.receivedAt - $0 },
            linger: self.services.configuration.replication.linger)
    }

    /// The number of received and decompressed bytes after which other connections of the loop are served.
    private static let decompressedBytesMax = 8 << 20
    /// The number of partitions and rejected records after which other connections of the loop are served.
    private static let partitionsMax = 5000

    /// The state of a request between two turns on its loop.
    private struct Turn {
        /// The first partition without an append.
        var first: WaitingProduce.Place
        /// The error for all partitions, if the request as a whole is denied.
        let denial: ErrorCode?
    }

    /// Appends to one partition after the other, then waits for the replicas. This may take several turns.
    private func append(
        _ message: ProduceRequest, _ turn: Turn, _ call: ProduceCall, for produce: WaitingProduce, _ request: Request
    ) {
        let first = turn.first
        let scratch = call.loop.confined.scratch
        var limit = scratch.decompressedBytes + Self.decompressedBytesMax
        let countLimit = produce.rejectionCount + Self.partitionsMax
        var triedCount = 0
        for topicIndex in first.topic..<message.topicData.count {
            let topic = message.topicData[topicIndex]
            let denial =
                turn.denial ?? self.services.denial(of: topic.topicId, named: topic.name, request, usesIDs: 13...)
            let start = topicIndex == first.topic ? first.partition : 0
            for partitionIndex in start..<topic.partitionData.count {
                let place = WaitingProduce.Place(topic: topicIndex, partition: partitionIndex)
                guard scratch.decompressedBytes < limit, triedCount + produce.rejectionCount < countLimit else {
                    let next = Turn(first: place, denial: turn.denial)
                    _ = call.loop.loop.schedule(after: .zero) {
                        self.append(message, next, call, for: produce, request)
                    }
                    return
                }
                triedCount += 1
                limit -= topic.partitionData[partitionIndex].records.count
                if let denial {
                    produce.refused(place, Self.refusal(denial, topic.partitionData[partitionIndex].index))
                    continue
                }
                switch call.append(topic.partitionData[partitionIndex], of: topic, for: produce, at: place) {
                case nil:
                    continue
                case .takeover(let wait):
                    let again = Turn(first: place, denial: turn.denial)
                    wait.start { self.append(message, again, call, for: produce, request) }
                case .preparation(let slow):
                    let next = Turn(
                        first: WaitingProduce.Place(topic: topicIndex, partition: partitionIndex + 1),
                        denial: turn.denial)
                    call.prepare(slow) { batch in
                        call.append(slow, batch, for: produce)
                        self.append(message, next, call, for: produce, request)
                    }
                }
                return
            }
        }
        produce.filled(deadline: call.deadline, acks: message.acks)
    }

    /// Transactional records require permission to write with the transactional id. This depends on the records,
    /// because a request without the id must not bypass the check (CVE-2018-17196).
    private static func transactionDenial(_ message: ProduceRequest, _ request: Request) -> ErrorCode? {
        let isTransactional = message.topicData.contains { topic in
            topic.partitionData.contains { ProduceCall.header(ofUnchecked: $0.records)?.isTransactional == true }
        }
        guard isTransactional else { return nil }
        guard let id = message.transactionalId else { return .transactionalIDAuthorizationFailed }
        return request.denial(.transactionalID, id)
    }

    private static func refusal(_ error: ErrorCode, _ partition: PartitionIndex) -> Outcome {
        var outcome = Outcome()
        outcome.index = partition
        outcome.baseOffset = .unknown
        outcome.errorCode = error
        return outcome
    }

    /// A response with an entry for every partition of the request.
    private static func places(for message: ProduceRequest) -> ProduceResponse {
        var response = ProduceResponse()
        response.responses = message.topicData.map { topic in
            var answer = ProduceResponse.TopicProduceResponse()
            answer.name = topic.name
            answer.topicId = topic.topicId
            answer.partitionResponses = topic.partitionData.map { partition in
                var outcome = Outcome()
                outcome.index = partition.index
                outcome.baseOffset = .unknown
                return outcome
            }
            return answer
        }
        return response
    }
}

/// Appends the partitions of a produce request.
struct ProduceCall {
    let services: BrokerServices
    let gate: TransactionGate
    let loop: ServingLoop
    let version: Int16
    let acks: Int16
    let requestBytes: Int
    let deadline: Instant
    let transactionalID: String?
    let urgency: AppendUrgency
    let writer: Writer

    /// Who sent the request. Records of clients could prevent a coordinator from loading an internal topic.
    enum Writer {
        case client
        /// One of Kafka's tools that repair internal topics.
        case administrator
        /// A broker that probes or writes history.
        case inspector

        func mayWrite(internalTopic name: String) -> Bool {
            switch self {
            case .client: false
            case .administrator: !InternalTopic.isOwn(name)
            case .inspector: name == InternalTopic.probe || name == InternalTopic.history
            }
        }
    }

    /// What a batch waits for before its append. The later batches and requests of its connection wait behind it.
    enum Delay {
        /// Another thread must prepare the batch.
        case preparation(SlowBatch)
        case takeover(TakeoverWait)
    }

    /// Validates and appends the batch of one partition, and reports the result to `produce`.
    ///
    /// - Returns: nil unless the batch must wait first.
    func append(
        _ data: ProduceRequest.PartitionProduceData, of topic: ProduceRequest.TopicProduceData,
        for produce: WaitingProduce, at place: WaitingProduce.Place
    ) -> Delay? {
        var outcome = ProduceResponse.PartitionProduceResponse()
        outcome.index = data.index
        outcome.baseOffset = .unknown
        var lookup =
            self.version >= 13
            ? self.services.replica(TopicIDPartition(topicID: topic.topicId, partition: data.index))
            : self.services.replica(TopicPartition(topic: topic.name, partition: data.index))
        if let steering = self.services.steering.whereNeeded, case .here(let partition) = lookup,
            steering.refusesProduce(
                to: partition, on: produce.connection, mayNudge: self.acks != 0 && self.writer == .client)
        {
            lookup = .missing(.notLeaderOrFollower)
        }
        guard case .here(let partition) = lookup else {
            if case .missing(let error) = lookup { outcome.errorCode = error }
            if let header = Self.header(ofUnchecked: data.records) {
                produce.note(outcome.errorCode, of: header, at: place)
            }
            produce.refused(place, outcome)
            return nil
        }
        guard !partition.isInternal || self.writer.mayWrite(internalTopic: partition.topicPartition.topic) else {
            outcome.errorCode = .invalidTopicException
            produce.refused(place, outcome)
            return nil
        }
        if self.services.tier != nil, let end = partition.takeoverDeadline(now: self.loop.loop.now),
            let wait = TakeoverWait(for: partition, on: self.loop, until: min(end, self.deadline))
        {
            return .takeover(wait)
        }
        do throws(RecordError) {
            let time = self.services.clock.wall
            switch try self.checked(data.records, for: partition, time: time) {
            case .ready(let batch): self.append(checked: batch, to: partition, for: produce, at: place, outcome)
            case .empty: produce.refused(place, outcome)
            case .slow(let work):
                self.expect(unchecked: data.records, in: partition)
                let header = Self.header(ofUnchecked: data.records)
                return .preparation(
                    SlowBatch(work: work, header: header, partition: partition, place: place, outcome: outcome))
            }
        } catch {
            self.expect(unchecked: data.records, in: partition)
            self.refuse(error, for: produce, at: place, outcome)
        }
        return nil
    }

    /// Prepares a batch on another thread, then calls `completion` on the loop.
    func prepare(_ slow: SlowBatch, _ completion: @escaping (Result<LeaderBatch, RecordError>) -> Void) {
        let (loop, work) = (self.loop, slow.work)
        let number = loop.confined.nextWaiterNumber()
        loop.confined.preparations[number] = completion
        let finish: @Sendable (Result<LeaderBatch, RecordError>) -> Void = { batch in
            loop.loop.execute { loop.confined.preparations.removeValue(forKey: number)?(batch) }
        }
        self.services.threads.compute { [schemas = self.services.schemas, partition = slow.partition] in
            let result = work.perform()
            guard let rules = partition.validator.rules.schemas, case .success(let batch) = result else {
                return finish(result)
            }
            schemas.verify(batch, of: partition.topicPartition.topic, rules, completion: finish)
        }
    }

    /// Appends a batch that another thread has prepared.
    func append(_ slow: SlowBatch, _ batch: Result<LeaderBatch, RecordError>, for produce: WaitingProduce) {
        switch batch {
        case .success(let batch):
            self.append(checked: batch, to: slow.partition, for: produce, at: slow.place, slow.outcome)
        case .failure(let error):
            // The producer sends it again, so the batches behind it must not pass it.
            if error.code == .unverified, let header = slow.header {
                produce.note(error.code.errorCode, of: header, at: slow.place)
            }
            self.refuse(error, for: produce, at: slow.place, slow.outcome)
        }
    }

    private func append(
        checked batch: LeaderBatch, to partition: Partition, for produce: WaitingProduce,
        at place: WaitingProduce.Place, _ outcome: ProduceResponse.PartitionProduceResponse
    ) {
        if let error = produce.errorOfPredecessor(of: batch.header, at: place) {
            var refusal = outcome
            refusal.errorCode = error
            produce.refused(place, refusal)
        } else if batch.header.isTransactional {
            self.admit(batch, to: partition, for: produce, at: place, outcome)
        } else {
            self.append(batch, to: partition, for: produce, at: place, outcome)
        }
    }

    private func refuse(
        _ error: RecordError, for produce: WaitingProduce, at place: WaitingProduce.Place,
        _ given: ProduceResponse.PartitionProduceResponse
    ) {
        var outcome = given
        outcome.errorCode = error.code.errorCode
        outcome.errorMessage = error.message
        // The reasons are much larger than compressed records, so their limit applies to the whole request.
        let room = max(0, RecordError.rejectionCountMax - produce.rejectionCount)
        produce.rejectionCount += error.rejections.count
        outcome.recordErrors = error.rejections.prefix(room).map { rejection in
            var record = ProduceResponse.BatchIndexAndErrorMessage()
            record.batchIndex = rejection.index
            record.batchIndexErrorMessage = rejection.message
            return record
        }
        produce.refused(place, outcome)
    }

    /// The header of a batch that is not validated; nil if the records do not begin with one, as in older message formats.
    static func header(ofUnchecked records: RecordsPayload) -> RecordBatchHeader? {
        guard case .bytes(let bytes) = records, bytes.count >= RecordBatchHeader.size else { return nil }
        let header = withExtendedLifetime(bytes) { RecordBatchHeader(reading: bytes.pointer) }
        return header.magic == RecordBatchHeader.currentMagic ? header : nil
    }

    private enum Checked {
        case ready(LeaderBatch)
        case slow(SlowBatch.Work)
        /// A message set without messages, which is not an error.
        case empty
    }

    /// Validates a batch with the rules of its topic, unless that would take too long on this loop.
    private func checked(_ records: RecordsPayload, for partition: Partition, time: Timestamp) throws(RecordError)
        -> Checked
    {
        let validator = partition.validator
        let checked = try self.checked(records, validator: validator, time: time)
        guard let rules = validator.rules.schemas, case .ready(let batch) = checked, case .bytes(let bytes) = records,
            try !self.services.schemas.passes(
                batch, of: partition.topicPartition.topic, rules, self.loop.confined.scratch)
        else { return checked }
        return .slow(
            self.version >= 3
                ? .validate(bytes, validator, version: self.version, time: time)
                : .convert(bytes, validator, time: time))
    }

    /// The same without the schemas of the records.
    private func checked(
        _ records: RecordsPayload, validator: BatchValidator, time: Timestamp
    ) throws(RecordError) -> Checked {
        guard self.version >= 3 else { return try self.converted(records, validator: validator, time: time) }
        guard case .bytes(let bytes) = records else {
            throw RecordError(.invalidRecord, "the request has no records for the partition")
        }
        let scratch = self.loop.confined.scratch
        do throws(RecordError) {
            switch try validator.validate(
                produced: bytes, version: self.version, now: time, scratch: scratch,
                decompressedBytesMax: SlowBatch.decompressedOnLoopMax)
            {
            case .append(let batch): return .ready(LeaderBatch(batch))
            case .rewrite(let rewrite) where rewrite.recordBytes > SlowBatch.compressedOnLoopMax:
                return .slow(.rewrite(rewrite))
            case .rewrite(let rewrite): return .ready(LeaderBatch(try rewrite.run(scratch: scratch)))
            }
        } catch {
            guard error.code == .decompressedTooLarge else { throw error }
            return .slow(.validate(bytes, validator, version: self.version, time: time))
        }
    }

    /// The same for messages of the old formats, which may have to be compressed again.
    private func converted(
        _ records: RecordsPayload, validator: BatchValidator, time: Timestamp
    ) throws(RecordError) -> Checked {
        guard case .bytes(let bytes) = records else { return .empty }
        let slow = Checked.slow(.convert(bytes, validator, time: time))
        guard bytes.isEmpty || self.requestBytes <= SlowBatch.compressedOnLoopMax else { return slow }
        do throws(RecordError) {
            let batch = try validator.validate(
                legacy: bytes, now: time, scratch: self.loop.confined.scratch,
                decompressedBytesMax: SlowBatch.compressedOnLoopMax)
            return batch.map { .ready(LeaderBatch($0)) } ?? .empty
        } catch {
            guard error.code == .decompressedTooLarge else { throw error }
            return slow
        }
    }

    /// - Parameter transaction: the result of the verification, for a batch that starts a transaction in the partition.
    func append(
        _ batch: LeaderBatch, to partition: Partition, for produce: WaitingProduce, at place: WaitingProduce.Place,
        _ given: ProduceResponse.PartitionProduceResponse, transaction: ConfirmedTransaction? = nil
    ) {
        var outcome = given
        let waiter =
            self.acks == -1
            ? AppendWaiter(id: produce.expect(place), deadline: self.deadline) : nil
        let reply = partition.append(
            batch, requiredAcks: self.acks, waiter: waiter, transaction: transaction, urgency: self.urgency,
            now: self.loop.loop.now,
            time: self.services.clock.wall)
        if reply.error == .noError, self.writer != .inspector || !partition.isInternal {
            let traffic = self.services.traffic
            traffic.producedBatches.increment()
            traffic.producedRecords.increment(by: Int(batch.header.recordCount))
            traffic.producedBytes.increment(by: batch.header.sizeInBytes)
            partition.traffic.produced(bytes: batch.header.sizeInBytes, records: Int(batch.header.recordCount))
            produce.account(batch.header, reply, to: partition, at: place)
        }
        if reply.isDuplicate { self.logIfDoubtful(retry: batch.header, reply, of: partition) }
        self.services.storageWork.follow(reply, of: partition)
        produce.pace(reply, to: partition)
        if reply.isWrittenAhead, batch.header.hasProducerID { produce.hurryIfBlocked(partition) }
        if reply.error != .noError { produce.note(reply.error, of: batch.header, at: place) }
        outcome.errorCode = reply.error
        outcome.baseOffset = reply.baseOffset
        outcome.logStartOffset = reply.error == .noError ? reply.logStartOffset : .unknown
        outcome.logAppendTimeMs = reply.logAppendTime.rawValue
        outcome.errorMessage = reply.errorMessage
        if reply.error == .notLeaderOrFollower, reply.leader != .none {
            outcome.currentLeader.leaderId = reply.leader
            outcome.currentLeader.leaderEpoch = reply.leaderEpoch
        }
        var waiting = waiter?.id
        if self.acks == 1, let end = reply.unflushedEnd {
            let waiter = AppendWaiter(id: produce.expect(place), deadline: self.deadline)
            partition.awaitFlush(waiter, requiredOffset: end, appendEpoch: reply.leaderEpoch)
            waiting = waiter.id
        }
        produce.appended(place, waiter: waiting, outcome, to: partition)
    }

    /// Beside a newer store, older disks can give a producer id or epoch out again. A refusal would make an honest producer
    /// write its batch twice, so a retry that lacks the timestamp of its first try is only logged.
    private func logIfDoubtful(retry header: RecordBatchHeader, _ reply: AppendReply, of partition: Partition) {
        guard reply.logAppendTime != Timestamp.none, partition.storage != .local,
            let omitted = self.services.doubtfulRetryLines.admit(now: self.loop.loop.now)
        else { return }
        var fields: LogFields = [
            "partition": LogValue(partition.topicPartition), "offset": LogValue(reply.baseOffset),
            "producer": LogValue(header.producerID),
        ]
        fields.add(omitted: omitted, as: "lines_left_out")
        // With log append times, every retry looks like this.
        self.services.replication.log.log(
            header.timestampType == .createTime ? .warn : .info,
            "took a batch for a retry by its sequence numbers alone; if nodes were started from older disks, "
                + "check that this offset has the producer's records", fields)
    }
}
