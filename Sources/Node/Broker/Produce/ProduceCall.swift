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

/// Takes the batches of a produce request through their steps, one partition after the other.
///
/// The steps are listed in `check`, `admit` and `append`. A batch can wait between these lists: for another thread that
/// validates it, and for the coordinator of its transaction. Runs on the data loop of the connection.
struct ProduceCall {
    let handler: ProduceHandler
    let request: Request
    let message: ProduceRequest
    let loop: ServingLoop
    /// Collects the results and responds. It outlives this call, and does not keep the records.
    let results: WaitingProduce
    let deadline: Instant
    let urgency: AppendUrgency
    let writer: ProduceWriter
    /// The error for all partitions, if the request as a whole is denied.
    private let denial: ErrorCode?

    /// What the call waits for. Its later batches and the later requests of its connection wait too.
    private enum Pause {
        case nextTurn
        case takeover(TakeoverWait)
        case preparation(SlowBatch, Partition)
    }

    /// The number of received and decompressed bytes after which other connections of the loop are served.
    private static let decompressedBytesMax = 8 << 20
    /// The number of partitions and rejected records after which other connections of the loop are served.
    private static let partitionsMax = 5000

    init(_ request: Request, _ message: ProduceRequest, on loop: ServingLoop, handler: ProduceHandler) {
        self.handler = handler
        self.request = request
        self.message = message
        self.loop = loop
        self.deadline = loop.loop.now + .milliseconds(Int64(max(0, message.timeoutMs)))
        self.urgency = Self.urgency(of: request, message, handler)
        self.writer = ProduceWriter(of: request)
        self.results = WaitingProduce(request, message, on: loop, meters: handler.meters, metadata: handler.metadata)
        self.denial = Self.transactionDenial(message, request)
    }

    // MARK: - The steps

    /// The steps of an authorized batch. Returns nil unless the batch must wait.
    private func check(
        _ data: ProduceRequest.PartitionProduceData, of topic: ProduceRequest.TopicProduceData, at place: ProducePlace
    ) throws(ProduceRefusal) -> Pause? {
        let partition = try self.findPartition(data.index, of: topic, at: place)
        try self.writer.checkAccess(to: partition)
        if let wait = self.awaitTakeover(of: partition) { return .takeover(wait) }
        try self.checkRedrive(data.records)
        switch try self.validate(data.records, for: partition) {
        case .ready(let batch): try self.admit(ProducedBatch(content: batch, partition: partition, place: place))
        case .slow(let slow): return .preparation(slow, partition)
        case .empty: break
        }
        return nil
    }

    /// The steps of a valid batch.
    private func admit(_ batch: ProducedBatch) throws(ProduceRefusal) {
        try self.results.checkPredecessor(of: batch)
        if batch.header.isTransactional, try self.awaitTransaction(of: batch) { return }
        self.append(batch, in: nil)
    }

    /// The steps of an admitted batch, with the durability of `Partition.append`.
    ///
    /// - Parameter transaction: the result of the verification, for a batch that starts a transaction in the partition.
    func append(_ batch: ProducedBatch, in transaction: ConfirmedTransaction?) {
        let acks = batch.partition.acks(for: self.message.acks)
        let waiter = acks == -1 ? self.waiter(for: batch) : nil
        let reply = batch.partition.append(
            batch.content, requiredAcks: acks, waiter: waiter, transaction: transaction,
            urgency: self.urgency, now: self.loop.loop.now, time: self.handler.replication.clock.wall)
        self.countTraffic(of: batch, reply)
        self.checkRetry(of: batch, reply)
        self.handler.replication.storageWork.follow(reply, of: batch.partition)
        self.paceConnection(after: batch, reply.writes)
        if reply.mayBeRepeated { self.handler.replication.reportRepeat(in: batch.partition, at: reply.baseOffset) }
        if reply.mayHaveExpired {
            self.handler.retries.warnOfExpiry(of: batch.header.producerID, in: batch.partition, at: reply.baseOffset)
        }
        self.results.appended(batch, reply, waiter: waiter?.id ?? self.awaitFlush(of: batch, reply))
    }

    /// Refuses the batch of a redrive that has stalled. Another redrive may have sent the same batch, and the log detects
    /// that only until the producer expires. Two redrives can stall in turn, so each gets half of that time.
    private func checkRedrive(_ records: RecordsPayload) throws(ProduceRefusal) {
        guard let id = self.message.transactionalId, let header = records.uncheckedHeader, !header.isTransactional,
            RedriveGroup.matches(id)
        else { return }
        let expiration: Interval = self.handler.replication.dynamic.withLock { $0.producerExpiration }
        let ageMs: Int64 = self.handler.replication.clock.wall - header.maxTimestamp
        guard ageMs < expiration.milliseconds / 2 else { throw ProduceRefusal.code(.invalidTxnState) }
    }

    // MARK: - Turns on the loop

    /// Handles the partitions from `first` on, until the call must pause or has reached its end.
    func run(from first: ProducePlace) {
        let scratch = self.loop.confined.scratch
        var byteLimit = scratch.decompressedBytes + Self.decompressedBytesMax
        var countLimit = self.results.rejectionCount + Self.partitionsMax
        for topicIndex in first.topic..<self.message.topicData.count {
            let topic = self.message.topicData[topicIndex]
            let denial =
                self.denial
                ?? self.handler.metadata.denial(of: topic.topicId, named: topic.name, self.request, usesIDs: 13...)
            let start = topicIndex == first.topic ? first.partition : 0
            for partitionIndex in start..<topic.partitionData.count {
                let place = ProducePlace(topic: topicIndex, partition: partitionIndex)
                guard scratch.decompressedBytes < byteLimit, self.results.rejectionCount < countLimit else {
                    return self.suspend(for: .nextTurn, at: place)
                }
                let data = topic.partitionData[partitionIndex]
                countLimit -= 1
                byteLimit -= data.records.count
                do throws(ProduceRefusal) {
                    if let denial { throw ProduceRefusal.code(denial) }
                    if let pause = try self.check(data, of: topic, at: place) {
                        return self.suspend(for: pause, at: place)
                    }
                } catch {
                    self.results.refused(place, error)
                }
            }
        }
        self.results.filled(deadline: self.deadline)
    }

    /// Runs the call again after `pause`: behind a batch that was prepared meanwhile, and otherwise at the same place.
    private func suspend(for pause: Pause, at place: ProducePlace) {
        switch pause {
        case .nextTurn:
            _ = self.loop.loop.schedule(after: .zero) { self.run(from: place) }
        case .takeover(let wait):
            wait.start { self.run(from: place) }
        case .preparation(let slow, let partition):
            self.prepare(slow, for: partition) { result in
                self.prepared(result, for: partition, at: place)
                self.run(from: ProducePlace(topic: place.topic, partition: place.partition + 1))
            }
        }
    }

    private func prepared(_ result: Result<LeaderBatch, RecordError>, for partition: Partition, at place: ProducePlace)
    {
        do throws(ProduceRefusal) {
            switch result {
            case .success(let batch):
                try self.admit(ProducedBatch(content: batch, partition: partition, place: place))
            case .failure(let failure):
                if failure.code == .unverified { self.holdBackSuccessors(of: place, with: failure.code.errorCode) }
                throw ProduceRefusal.records(failure)
            }
        } catch {
            self.results.refused(place, error)
        }
    }

    // MARK: - The partition

    /// The local replica, unless this broker steers the client away from it.
    private func findPartition(
        _ index: PartitionIndex, of topic: ProduceRequest.TopicProduceData, at place: ProducePlace
    ) throws(ProduceRefusal) -> Partition {
        let lookup =
            self.request.apiVersion >= 13
            ? self.handler.replicas.replica(TopicIDPartition(topicID: topic.topicId, partition: index))
            : self.handler.replicas.replica(TopicPartition(topic: topic.name, partition: index))
        let error: ErrorCode
        switch lookup {
        case .here(let partition):
            guard let steering = self.handler.steering.whereNeeded,
                steering.refusesProduce(to: partition, on: self.request.connection, mayNudge: self.mayNudge(at: place))
            else { return partition }
            error = .notLeaderOrFollower
        case .missing(let code):
            error = code
        }
        self.holdBackSuccessors(of: place, with: error)
        throw ProduceRefusal.code(error)
    }

    /// Later batches may be on their way. Only their sequence numbers keep them from passing a refused batch.
    private func mayNudge(at place: ProducePlace) -> Bool {
        let records = self.message.topicData[place.topic].partitionData[place.partition].records
        return self.message.acks != 0 && self.writer == .client && records.uncheckedHeader?.hasProducerID == true
    }

    /// The producer will send a refused batch again, so its next batches must not pass the refused batch.
    private func holdBackSuccessors(of place: ProducePlace, with error: ErrorCode) {
        let records = self.message.topicData[place.topic].partitionData[place.partition].records
        if let header = records.uncheckedHeader { self.results.note(error, of: header, at: place) }
    }

    private func awaitTakeover(of partition: Partition) -> TakeoverWait? {
        guard self.handler.hasObjectStore, let end = partition.takeoverDeadline(now: self.loop.loop.now) else {
            return nil
        }
        return TakeoverWait(for: partition, on: self.loop, until: min(end, self.deadline))
    }

    // MARK: - The request as a whole

    private static func urgency(of request: Request, _ message: ProduceRequest, _ handler: ProduceHandler)
        -> AppendUrgency
    {
        // A transaction continues with further requests.
        guard message.transactionalId == nil, let served = request.connection.served else { return .immediate }
        defer { served.producedAt = request.receivedAt }
        return AppendUrgency(
            requestBytes: request.frame.count, pause: served.producedAt.map { request.receivedAt - $0 },
            linger: handler.replication.configuration.replication.linger)
    }

    /// Transactional records require permission to write with the transactional id. This depends on the records,
    /// because a request without the id must not bypass the check (CVE-2018-17196).
    private static func transactionDenial(_ message: ProduceRequest, _ request: Request) -> ErrorCode? {
        let isTransactional = message.topicData.contains { topic in
            topic.partitionData.contains { $0.records.uncheckedHeader?.isTransactional == true }
        }
        guard isTransactional else { return nil }
        guard let id = message.transactionalId else { return .transactionalIDAuthorizationFailed }
        return request.denial(.transactionalID, id)
    }
}
