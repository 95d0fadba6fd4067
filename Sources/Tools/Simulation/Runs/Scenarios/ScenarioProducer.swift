package import Core
import Messages
import Metadata
import Wire

/// A transactional producer of a scenario. Its steps retry until they succeed.
package final class ScenarioProducer {
    /// The only partition of `__transaction_state`. Its leader is the coordinator.
    package let log: TopicPartition
    private let scenario: Scenario
    private let isModern: Bool
    private var producer = (id: ProducerID.none, epoch: ProducerEpoch.none)
    private var sequences: [TopicPartition: Int32] = [:]

    private static let id = "producer"

    fileprivate init(_ scenario: Scenario, on replicas: [NodeID], isModern: Bool) throws(Violation) {
        self.scenario = scenario
        self.isModern = isModern
        self.log = try scenario.topic(InternalTopic.transactions, on: replicas, ["cleanup.policy": "compact"])
        var request = InitProducerIdRequest()
        (request.transactionalId, request.transactionTimeoutMs) = (Self.id, 60_000)
        try self.ask(request, newest: 4) { response in
            self.producer = (response.producerId, response.producerEpoch)
            return response.errorCode
        }
    }

    /// Writes a record in the open transaction, or in a new one.
    package func write(to partition: TopicPartition) throws(Violation) {
        if !self.isModern { try self.add(partition) }
        try self.scenario.insist(on: "writing to \(partition)") { () throws(Violation) in
            try self.beginWrite(to: partition)
        }
    }

    /// Sends a record once. Before KIP-890, the partition must be in the transaction already.
    package func beginWrite(to partition: TopicPartition) throws(Violation) -> PendingRequest<ErrorCode> {
        let context = self.scenario.context
        // The final reading does not expect transactions.
        context.doom(partition.topic)
        var options = RecordBatchBuilder.Options()
        (options.producerID, options.producerEpoch) = self.producer
        (options.baseSequence, options.isTransactional) = (SequenceNumber(self.sequences[partition, default: 0]), true)
        var request = ProduceRequest(
            context.makeValue(), padding: Scenario.padding, to: partition, at: self.scenario.client.host.wallClock,
            options: options)
        request.transactionalId = Self.id
        let leader = try self.scenario.leader(of: partition)
        return self.scenario.send(request, newest: self.isModern ? 12 : 11, to: leader) { response in
            let error = response?.responses.first?.partitionResponses.first?.errorCode ?? .networkException
            if error == .noError { self.sequences[partition, default: 0] += 1 }
            return error
        }
    }

    /// Commits the open transaction. Without a cloud partition, its markers may be written later.
    package func commit() throws(Violation) { try self.end(isCommit: true, expecting: .noError) }

    /// Asks to end the open transaction until the coordinator responds with `expected`.
    package func end(isCommit: Bool, expecting expected: ErrorCode) throws(Violation) {
        try self.ask(self.ending(isCommit: isCommit), newest: self.isModern ? 5 : 4) { response in
            if self.isModern, response.errorCode == .noError {
                (self.producer, self.sequences) = ((response.producerId, response.producerEpoch), [:])
            }
            if response.errorCode == expected { return ErrorCode.noError }
            return response.errorCode == .noError ? ErrorCode.invalidTxnState : response.errorCode
        }
    }

    /// Asks a broker once to commit the open transaction, and returns its response.
    package func commit(at broker: NodeID) throws(Violation) -> ErrorCode {
        try self.scenario.result(of: self.beginCommit(at: broker))
    }

    /// Asks a broker once to commit the open transaction, without waiting. The producer keeps its epoch.
    package func beginCommit(at broker: NodeID) -> PendingRequest<ErrorCode> {
        self.scenario.send(self.ending(isCommit: true), newest: self.isModern ? 5 : 4, to: broker) {
            $0?.errorCode ?? .networkException
        }
    }

    private func ending(isCommit: Bool) -> EndTxnRequest {
        var request = EndTxnRequest()
        (request.transactionalId, request.committed) = (Self.id, isCommit)
        (request.producerId, request.producerEpoch) = self.producer
        return request
    }

    private func add(_ partition: TopicPartition) throws(Violation) {
        var topic = AddPartitionsToTxnRequest.AddPartitionsToTxnTopic()
        (topic.name, topic.partitions) = (partition.topic, [partition.partition])
        var request = AddPartitionsToTxnRequest()
        (request.v3AndBelowTransactionalId, request.v3AndBelowTopics) = (Self.id, [topic])
        (request.v3AndBelowProducerId, request.v3AndBelowProducerEpoch) = self.producer
        try self.ask(request, newest: 3) {
            $0.resultsByTopicV3AndBelow.first?.resultsByPartition.first?.partitionErrorCode
        }
    }

    private func ask<Message: KafkaRequest>(
        _ message: Message, newest: Int16,
        _ code: @escaping (Message.Response) -> ErrorCode?
    ) throws(Violation) {
        try self.scenario.insist(on: "\(Message.self)") { () throws(Violation) in
            self.scenario.send(message, newest: newest, to: try self.scenario.leader(of: self.log)) {
                $0.flatMap(code) ?? .networkException
            }
        }
    }
}

extension Scenario {
    /// Creates the scenario's transactional producer. The first of `replicas` is its coordinator.
    ///
    /// - Parameter isModern: whether it uses the protocol of KIP-890.
    package func transactionalProducer(
        on replicas: [NodeID], isModern: Bool = false
    ) throws(Violation) -> ScenarioProducer {
        try ScenarioProducer(self, on: replicas, isModern: isModern)
    }
}
