import Coordination
import Core
import Log
import Messages
import Metadata
import Replicas
import Serving
import System
import Wire

extension ProduceCall {
    /// Before the first batch of a producer in the partition, the coordinator verifies the transaction. Later batches of
    /// the producer wait too, so that they are appended in order. If the verification fails, they are refused until the
    /// first batch is appended.
    ///
    /// - Returns: whether the batch waits. The answer of the coordinator then appends or refuses it.
    func awaitTransaction(of batch: ProducedBatch) throws(ProduceRefusal) -> Bool {
        // Kafka reports a missing transactional id as a missing authorization.
        guard let transactionalID = self.message.transactionalId else {
            throw ProduceRefusal.code(.transactionalIDAuthorizationFailed)
        }
        let producer = TransactionalProducer(id: batch.header.producerID, epoch: batch.header.producerEpoch)
        // As in Kafka. Each further producer would take a request to the coordinator.
        guard self.results.producer ?? producer == producer else {
            throw ProduceRefusal.code(.invalidProducerIDMapping)
        }
        self.results.producer = producer

        let partition = batch.partition
        let client = TransactionClient.produce(version: self.request.apiVersion)
        let admission = ProduceAdmission(partition: partition.id, transactionalID: transactionalID, producer: producer)
        let admissions = self.handler.admissions[self.loop.index]
        if admissions.waiting[admission] != nil {
            self.hold(batch, for: admission, raisesEpoch: client.isAddition)
            return true
        }
        guard let token = partition.transactionGuard(for: producer, isAddition: client.isAddition) else { return false }
        guard !partition.hasFenced(producer) else {
            partition.release(token)
            throw ProduceRefusal.code(.invalidProducerEpoch)
        }
        self.hold(batch, for: admission, raisesEpoch: client.isAddition)
        let question = TransactionGate.Question(
            transactionalID: transactionalID, producer: producer, partition: partition, client: client)
        let loop = self.loop.loop
        self.handler.transactions.ask(question, guardedBy: token, on: loop) { answer in
            loop.execute {
                for proceed in admissions.waiting.removeValue(forKey: admission) ?? [] { proceed(answer) }
                if case .confirmed(let token?) = answer { partition.release(token) }
            }
        }
        return true
    }

    /// Queues the batch for the answer of the coordinator.
    private func hold(_ batch: ProducedBatch, for admission: ProduceAdmission, raisesEpoch: Bool) {
        batch.partition.expect(batch.header, time: self.handler.replication.clock.wall)
        self.results.hold()
        let proceed = { (answer: TransactionGate.Answer) in
            switch answer {
            case .confirmed(let token):
                self.append(batch, in: token.map { ConfirmedTransaction(token: $0, raisesEpoch: raisesEpoch) })
            case .refused(let error):
                self.results.refused(batch.place, .code(error))
            }
            self.results.release()
        }
        self.handler.admissions[self.loop.index].waiting[admission, default: []].append(proceed)
    }

    /// Notes a batch that is invalid or not validated yet. If it is a producer's first in a transaction, later ones must
    /// not be appended before it: the client may send its records again, for example in smaller batches.
    func expect(unchecked records: RecordsPayload, in partition: Partition) {
        guard let header = records.uncheckedHeader, header.isTransactional else { return }
        partition.expect(header, time: self.handler.replication.clock.wall)
    }
}
