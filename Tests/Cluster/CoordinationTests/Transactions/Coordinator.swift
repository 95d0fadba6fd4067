import Coordination
import Core
import Metadata

/// A coordinator with a log and a clock. All returned records are appended, encoded and applied.
struct Coordinator {
    private(set) var machine: TransactionCoordinator
    private(set) var log: [TransactionRecord] = []
    /// The requested markers in order.
    private(set) var markers: [TransactionMarkers] = []
    private(set) var stuck: [ErrorCode] = []
    /// The responses to the requests of `endInCloud`.
    private(set) var cloudAnswers: [TransactionAnswer] = []
    var context = MachineContext(
        now: Instant(nanoseconds: 0), time: 1_000_000, appendOffset: 0, leaderEpoch: 1)
    var isLogFull = false
    var hasProducerIDs = true
    private var nextProducerID: ProducerID = 1000

    typealias Decision = TransactionCoordinator.Decision

    private static let cloudCall = CallID(rawValue: 9)

    init(policy: TransactionPolicy = TransactionPolicy()) {
        self.machine = TransactionCoordinator(policy: policy)
        _ = self.take(self.machine.activated(self.context))
    }

    /// A new coordinator loads the log.
    mutating func failOver() throws {
        self.machine = TransactionCoordinator(policy: self.machine.policy)
        self.markers = []
        self.context.leaderEpoch += 1
        for (offset, record) in self.log.enumerated() {
            guard let stored = try TransactionRecord.decode(record.encoded(), producer: nil) else { continue }
            self.machine.apply(stored, at: Offset(Int64(offset)), epoch: self.context.leaderEpoch)
        }
        _ = self.take(self.machine.activated(self.context))
    }

    /// Loads a transactional id as an earlier coordinator has stored it.
    mutating func load(_ id: String, _ transaction: Transaction) throws {
        self.log.append(TransactionRecord(id, transaction))
        try self.failOver()
    }

    mutating func advance(milliseconds: Int64) {
        self.context.now = self.context.now + .milliseconds(milliseconds)
        self.context.time += milliseconds
        self.tick()
    }

    private mutating func tick() {
        while self.machine.nextDeadline <= self.context.now { _ = self.take(self.machine.tick(self.context)) }
    }

    mutating func takeMarkers() -> [TransactionMarkers] {
        defer { self.markers = [] }
        return self.markers
    }

    // MARK: - Requests

    mutating func initialize(_ id: String, _ producer: TransactionalProducer = .unknown, timeout: Int32 = 60_000)
        -> TransactionAnswer?
    {
        self.run { machine, call, context, new in
            machine.initializeProducer(
                call,
                ProducerInitialization(
                    transactionalID: id, timeoutMilliseconds: timeout, producer: producer, newProducerID: new),
                context)
        }
    }

    mutating func add(
        _ id: String, _ producer: TransactionalProducer, _ partitions: TopicPartition..., version: Int16 = 2,
        isVerification: Bool = false
    ) -> TransactionAnswer? {
        self.run { machine, call, context, _ in
            machine.addPartitions(
                call,
                [
                    PartitionAddition(
                        transactionalID: id, producer: producer, partitions: partitions,
                        isVerification: isVerification, clientVersion: version)
                ], context)
        }
    }

    mutating func end(_ id: String, _ producer: TransactionalProducer, isCommit: Bool, version: Int16 = 2)
        -> TransactionAnswer?
    {
        self.run { machine, call, context, new in
            machine.endTransaction(
                call,
                TransactionDecision(
                    transactionalID: id, producer: producer, isCommit: isCommit, clientVersion: version,
                    newProducerID: new), context)
        }
    }

    /// Ends a transaction that has a cloud partition. The response is added to `cloudAnswers`, now or later.
    mutating func endInCloud(_ id: String, _ producer: TransactionalProducer, isCommit: Bool = true, version: Int16) {
        var request = TransactionDecision(
            transactionalID: id, producer: producer, isCommit: isCommit, clientVersion: version, newProducerID: 2000)
        request.hasCloudPartition = true
        _ = self.run { machine, _, context, _ in machine.endTransaction(Self.cloudCall, request, context) }
    }

    /// All markers are answered successfully.
    mutating func answerMarkers(_ outcome: MarkerResult.Outcome = .answered(.noError)) {
        let results = self.takeMarkers().flatMap { markers in
            markers.partitions.map { partition in
                MarkerResult(
                    transactionalID: markers.transactionalID, producer: markers.producer,
                    coordinatorEpoch: markers.coordinatorEpoch, partition: partition, outcome: outcome)
            }
        }
        _ = self.run { machine, call, context, _ in machine.markersAnswered(call, results, context) }
    }

    mutating func run(
        _ command: (inout TransactionCoordinator, CallID, MachineContext, ProducerID?) -> Decision
    ) -> TransactionAnswer? {
        defer { self.tick() }
        let answer = self.take(command(&self.machine, CallID(rawValue: 7), self.context, nil))
        guard answer == .needsProducerID else { return answer }
        self.nextProducerID += 1
        return self.take(command(&self.machine, CallID(rawValue: 7), self.context, self.nextProducerID))
    }

    private mutating func take(_ decision: Decision) -> TransactionAnswer? {
        if self.isLogFull, !decision.records.isEmpty {
            _ = self.machine.refused(decision.records, .notEnoughReplicas, self.context)
            return .refused(.notEnoughReplicas)
        }
        for record in decision.records {
            self.machine.apply(record, at: self.context.appendOffset, epoch: self.context.leaderEpoch)
            self.log.append(record)
            self.context.appendOffset += 1
        }
        var answer: TransactionAnswer?
        for effect in decision.response {
            switch effect {
            case .answer(Self.cloudCall, let given): self.cloudAnswers.append(given)
            case .answer(_, let given): answer = given
            case .writeMarkers(let markers): self.markers.append(markers)
            case .abortWithNewProducerID(let id):
                guard self.hasProducerIDs else { break }
                self.nextProducerID += 1
                _ = self.take(
                    self.machine.abortTimedOut(
                        CallID(rawValue: 8), transactionalID: id, newProducerID: self.nextProducerID, self.context))
            case .reportStuck(_, _, let error): self.stuck.append(error)
            }
        }
        return answer
    }
}

extension TransactionalProducer {
    static let unknown = TransactionalProducer(id: .none, epoch: .none)

    static func of(_ id: ProducerID, _ epoch: ProducerEpoch) -> TransactionalProducer {
        TransactionalProducer(id: id, epoch: epoch)
    }
}

extension TopicPartition {
    static let a0 = TopicPartition(topic: "a", partition: 0)
    static let a1 = TopicPartition(topic: "a", partition: 1)
    static let b0 = TopicPartition(topic: "b", partition: 0)
}
