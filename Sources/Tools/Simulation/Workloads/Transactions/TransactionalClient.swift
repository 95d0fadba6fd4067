import Chaos
import Client
import Core
import Messages
import Networking
import System
import Wire

/// A transactional producer that writes to several partitions and commits an offset in each transaction, like an
/// application that reads, processes and writes. It has one request in flight. Sometimes it aborts a transaction or
/// pauses for longer than the transaction timeout.
///
/// Transitions: finding the coordinator -> initializing -> adding partitions -> writing -> committing offsets -> ending
/// -> adding partitions ... After a fatal error it initializes again, which aborts the open transaction.
final class TransactionalClient: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    struct Behavior {
        var pause: Interval
        var timeout: Interval
        /// Whether it uses the protocol of KIP-890: writing adds the partitions, and each transaction has its own
        /// epoch.
        var isModern: Bool
    }

    /// A transaction in progress.
    private struct Work {
        var number: TransactionLedger.Number
        var partitions: [TopicPartition]
        var offset: Offset?
        var isCommit: Bool
    }

    let id: String
    var group: String { "\(self.id)-group" }
    private let client: SimulatedClient
    private let table: TransactionTable
    private let behavior: Behavior
    private var random: SeededRandom
    private var cluster: ClusterClient?
    private var life = 0
    private var producer = (id: ProducerID.none, epoch: ProducerEpoch.none)
    private var sequences: [TopicPartition: Int32] = [:]
    private var nextOffset: Int64 = 0
    private let scratch = CompressionScratch()
    /// Whether a request in this epoch got no response. It may still arrive, and end or begin a transaction.
    private var hasStrayRequest = false
    private var isWinding = false
    private(set) var isQuiet = true

    private static let retryPause = Interval.milliseconds(20)
    private static let requestTimeout = Interval.seconds(3)
    private static let triesMax = 20

    init(_ client: SimulatedClient, _ id: String, table: TransactionTable, behavior: Behavior, random: SeededRandom) {
        self.client = client
        self.id = id
        self.table = table
        self.behavior = behavior
        self.random = random
    }

    func begin() {
        self.life += 1
        self.isQuiet = false
        let life = self.life
        self.client.run {
            guard life == self.life else { return }
            let cluster = self.client.makeCluster()
            cluster.track(self.table.topic.name)
            self.cluster = cluster
            self.initialize()
        }
    }

    /// Kills the process and starts another one. Must not be called within an iteration of its loop.
    func restart() {
        self.life += 1
        self.cluster = nil
        self.client.restart()
        self.begin()
    }

    func windDown() { self.isWinding = true }

    private func later(_ pause: Interval = TransactionalClient.retryPause, _ next: @escaping () -> Void) {
        let life = self.life
        _ = self.client.loop.schedule(after: pause) {
            if life == self.life { next() }
        }
    }

    // MARK: - Asking

    private enum Coordinator: Int8 {
        case group = 0
        case transaction = 1
    }

    /// Sends a request to the current coordinator, and retries until `isFinal` accepts a response or the maximum number
    /// of attempts is reached.
    private func ask<Message: KafkaRequest>(
        _ message: Message, newest: Int16, of kind: Coordinator, triesLeft: Int = TransactionalClient.triesMax,
        isFinal: @escaping (Message.Response) -> Bool, _ answered: @escaping (Message.Response?) -> Void
    ) {
        guard triesLeft > 0, let cluster = self.cluster else { return answered(nil) }
        let again = {
            self.later {
                self.ask(
                    message, newest: newest, of: kind, triesLeft: triesLeft - 1, isFinal: isFinal, answered)
            }
        }
        var question = FindCoordinatorRequest()
        question.keyType = kind.rawValue
        question.coordinatorKeys = [kind == .group ? self.group : self.id]
        let life = self.life
        cluster.ask(question, of: .anyBroker, deadline: self.client.loop.now + Self.requestTimeout) { result in
            guard life == self.life else { return }
            guard case .success(let response) = result, let found = response.coordinators.first,
                found.errorCode == .noError
            else { return again() }
            cluster.learn([BrokerEndpoint(node: found.nodeId, host: found.host, port: found.port)])
            self.send(message, newest: newest, to: found.nodeId) { response in
                guard let response, isFinal(response) else { return again() }
                answered(response)
            }
        }
    }

    /// Sends a request to a broker once. The result is nil if there is no response.
    private func send<Message: KafkaRequest>(
        _ message: Message, newest: Int16, to node: NodeID, triesLeft: Int = 10,
        _ answered: @escaping (Message.Response?) -> Void
    ) {
        guard let cluster = self.cluster, triesLeft > 0 else { return answered(nil) }
        guard let channel = cluster.channel(to: node) else {
            return self.later { self.send(message, newest: newest, to: node, triesLeft: triesLeft - 1, answered) }
        }
        let life = self.life
        channel.send(message, newest: newest, timeout: Self.requestTimeout) { result in
            guard life == self.life else { return }
            if case .success(let response) = result { return answered(response) }
            self.hasStrayRequest = true
            answered(nil)
        }
    }

    private static func isTransient(_ error: ErrorCode) -> Bool {
        switch error {
        case .notCoordinator, .coordinatorNotAvailable, .coordinatorLoadInProgress, .concurrentTransactions,
            .notLeaderOrFollower, .requestTimedOut, .notEnoughReplicas, .notEnoughReplicasAfterAppend,
            .unknownTopicOrPartition, .leaderNotAvailable, .networkException, .kafkaStorageError:
            true
        default: false
        }
    }

    // MARK: - Transactions

    private func initialize() {
        // A new process does not know the open transaction. Initializing aborts it.
        if self.isWinding {
            self.isQuiet = true
            return
        }
        var request = InitProducerIdRequest()
        request.transactionalId = self.id
        request.transactionTimeoutMs = Int32(clamping: self.behavior.timeout.milliseconds)
        self.ask(request, newest: 5, of: .transaction, isFinal: { !Self.isTransient($0.errorCode) }) { response in
            guard let response, response.errorCode == .noError else { return self.later { self.initialize() } }
            self.become(response.producerId, response.producerEpoch)
            // The sequence numbers start again at 0.
            self.sequences = [:]
            self.next()
        }
    }

    /// Initializes again after an error of the transaction coordinator, or without its response. A fatal error must have a
    /// cause. Epochs only increase, so the producer was not fenced if the coordinator still has its epoch afterwards.
    private func recover(from error: ErrorCode?) {
        let fences: [ErrorCode] = [.producerFenced, .invalidProducerEpoch, .invalidProducerIDMapping]
        guard let error, fences.contains(error) || error == .invalidTxnState && !self.hasStrayRequest else {
            return self.initialize()
        }
        var request = DescribeTransactionsRequest()
        request.transactionalIds = [self.id]
        self.ask(
            request, newest: 0, of: .transaction,
            isFinal: { !$0.transactionStates.contains { Self.isTransient($0.errorCode) } }
        ) { response in
            if let state = response?.transactionStates.first, (state.producerId, state.producerEpoch) == self.producer,
                state.errorCode == .noError, !self.table.excusesFatalError(of: self.id)
            {
                let detail = "\(self.id) got \(error), but is \(state.transactionState) in epoch \(state.producerEpoch)"
                self.table.context.watch.report(Violation(.noFalseFatalError, detail))
            }
            self.initialize()
        }
    }

    private func become(_ id: ProducerID, _ epoch: ProducerEpoch) {
        guard id >= 0, (id, epoch) != self.producer else { return }
        self.producer = (id, epoch)
        self.hasStrayRequest = false
        self.table.producers[self.id, default: []].insert(id)
        self.sequences = [:]
    }

    private func next() {
        if self.isWinding {
            self.isQuiet = true
            return
        }
        let pause = Interval(
            nanoseconds: Int64.random(in: 1...(2 * self.behavior.pause.nanoseconds), using: &self.random))
        self.later(pause) {
            self.nextOffset += 1
            let count = Int.random(in: 1...Int(self.table.topic.partitionCount), using: &self.random)
            var work = Work(
                number: self.table.ledger.begin(as: self.id),
                partitions: Array(self.table.topic.partitions.shuffled(using: &self.random).prefix(count)).sorted(),
                isCommit: Int.random(in: 0..<4, using: &self.random) > 0)
            if Bool.random(using: &self.random) { work.offset = Offset(self.nextOffset) }
            if self.behavior.isModern { self.write(work, place: 0) } else { self.addPartitions(work) }
        }
    }

    private func addPartitions(_ work: Work) {
        var topic = AddPartitionsToTxnRequest.AddPartitionsToTxnTopic()
        topic.name = self.table.topic.name
        topic.partitions = work.partitions.map(\.partition)
        var request = AddPartitionsToTxnRequest()
        request.v3AndBelowTransactionalId = self.id
        request.v3AndBelowProducerId = self.producer.id
        request.v3AndBelowProducerEpoch = self.producer.epoch
        request.v3AndBelowTopics = [topic]
        let codes = { (response: AddPartitionsToTxnResponse) in
            response.resultsByTopicV3AndBelow.flatMap(\.resultsByPartition).map(\.partitionErrorCode)
        }
        self.ask(request, newest: 3, of: .transaction, isFinal: { !codes($0).contains(where: Self.isTransient) }) {
            guard let response = $0 else { return self.initialize() }
            if let error = codes(response).first(where: { $0 != .noError }) { return self.recover(from: error) }
            self.write(work, place: 0)
        }
    }

    /// Writes to the partitions of the transaction, one after the other.
    private func write(_ work: Work, place: Int) {
        guard place < work.partitions.count else { return self.commitOffset(work) }
        if !self.isWinding, Int.random(in: 0..<50, using: &self.random) == 0 {
            // The producer pauses for longer than the transaction timeout and continues without noticing.
            return self.later(self.behavior.timeout + self.behavior.timeout) { self.write(work, place: place) }
        }
        let key = work.partitions[place]
        var options = RecordBatchBuilder.Options()
        options.producerID = self.producer.id
        options.producerEpoch = self.producer.epoch
        options.baseSequence = SequenceNumber(self.sequences[key, default: 0])
        options.isTransactional = true
        var builder = RecordBatchBuilder(options)
        let count = Int32.random(in: 1...3, using: &self.random)
        for _ in 0..<count {
            let value = self.table.context.makeValue()
            self.table.ledger.write(value, in: work.number)
            let bytes = StoredRecord.withBytes(of: value, filling: 0) { ByteSlice(copying: $0) }
            builder.append(timestamp: self.client.loop.clock.wall, key: nil, value: bytes)
        }
        self.sequences[key, default: 0] += count
        do throws(RecordError) {
            guard let batch = try builder.finish(scratch: self.scratch) else { return self.initialize() }
            self.produce(batch, to: key, triesLeft: Self.triesMax) { isStored in
                if isStored { self.write(work, place: place + 1) } else { self.initialize() }
            }
        } catch {
            preconditionFailure("cannot build an uncompressed batch: \(error)")
        }
    }

    private func produce(
        _ batch: ByteSlice, to key: TopicPartition, triesLeft: Int, _ completion: @escaping (Bool) -> Void
    ) {
        guard triesLeft > 0, let cluster = self.cluster else { return completion(false) }
        let again = {
            cluster.requestRefresh()
            self.later { self.produce(batch, to: key, triesLeft: triesLeft - 1, completion) }
        }
        guard let leader = cluster.metadata.partition(key.topic, key.partition)?.leader, leader >= 0 else {
            return again()
        }
        var entry = ProduceRequest.PartitionProduceData()
        entry.index = key.partition
        entry.records = .bytes(batch)
        var topic = ProduceRequest.TopicProduceData()
        topic.name = key.topic
        topic.partitionData = [entry]
        var request = ProduceRequest()
        request.transactionalId = self.id
        request.acks = -1
        request.timeoutMs = Int32(clamping: Self.requestTimeout.milliseconds)
        request.topicData = [topic]
        self.send(request, newest: self.behavior.isModern ? 12 : 11, to: leader) { response in
            switch response?.responses.first?.partitionResponses.first?.errorCode {
            case .noError?, .duplicateSequenceNumber?: completion(true)
            case let error? where !Self.isTransient(error): completion(false)
            default: again()
            }
        }
    }

    private func commitOffset(_ work: Work) {
        guard let offset = work.offset else { return self.end(work) }
        self.table.ledger.commit(offset, of: self.group, in: work.number)
        guard !self.behavior.isModern else { return self.sendOffset(offset, work) }
        var request = AddOffsetsToTxnRequest()
        request.transactionalId = self.id
        request.producerId = self.producer.id
        request.producerEpoch = self.producer.epoch
        request.groupId = self.group
        self.ask(request, newest: 3, of: .transaction, isFinal: { !Self.isTransient($0.errorCode) }) { response in
            guard response?.errorCode == .noError else { return self.recover(from: response?.errorCode) }
            self.sendOffset(offset, work)
        }
    }

    private func sendOffset(_ offset: Offset, _ work: Work) {
        var partition = TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition()
        partition.committedOffset = offset
        var topic = TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic()
        topic.name = self.table.topic.name
        topic.partitions = [partition]
        var request = TxnOffsetCommitRequest()
        request.transactionalId = self.id
        request.groupId = self.group
        request.producerId = self.producer.id
        request.producerEpoch = self.producer.epoch
        request.topics = [topic]
        let code = { (response: TxnOffsetCommitResponse) in response.topics.first?.partitions.first?.errorCode }
        self.ask(
            request, newest: self.behavior.isModern ? 5 : 4, of: .group,
            isFinal: { !(code($0).map(Self.isTransient) ?? true) }
        ) {
            guard let response = $0, code(response) == .noError else { return self.initialize() }
            self.end(work)
        }
    }

    private func end(_ work: Work) {
        if self.isWinding, Int.random(in: 0..<3, using: &self.random) == 0 {
            // The producer ends without a request. The coordinator must abort the open transaction.
            self.isQuiet = true
            return
        }
        var request = EndTxnRequest()
        request.transactionalId = self.id
        request.producerId = self.producer.id
        request.producerEpoch = self.producer.epoch
        request.committed = work.isCommit
        if work.isCommit { self.table.ledger.askForCommit(of: work.number) }
        self.ask(
            request, newest: self.behavior.isModern ? 5 : 4, of: .transaction,
            isFinal: { !Self.isTransient($0.errorCode) }
        ) { response in
            // An earlier attempt may have committed the transaction although its response was lost.
            guard let response, response.errorCode == .noError else { return self.recover(from: response?.errorCode) }
            if work.isCommit { self.table.ledger.decided(work.number, isCommitted: true) }
            self.become(response.producerId, response.producerEpoch)
            self.next()
        }
    }
}
