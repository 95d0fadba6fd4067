import Configuration
import Coordination
import Core
import Messages
import Metadata
import Serving

/// InitProducerId, key 22, versions 0-5: the id and epoch of an idempotent or transactional producer.
///
/// Version 2: flexible. 3: the current id and epoch of a transactional producer (KIP-360). 4: PRODUCER_FENCED. Version
/// 6 (two-phase commit) is not stable in Kafka 4.3 and is not supported.
struct InitProducerIdHandler: Sendable {
    let producerIDs: ProducerIDBlocks
    let transactions: TransactionService

    static let versions: ClosedRange<Int16> = 0...5

    func handle(_ request: Request) throws {
        let message = try request.decode(InitProducerIdRequest.self)
        var refusal = InitProducerIdResponse()
        refusal.producerId = .none
        refusal.producerEpoch = .none
        if let denial = Self.denial(message, request) {
            refusal.errorCode = denial
            request.respond(refusal)
            return
        }
        guard (message.producerId == .none) == (message.producerEpoch == .none) else {
            refusal.errorCode = .invalidRequest
            request.respond(refusal)
            return
        }
        if let transactionalID = message.transactionalId {
            self.initialize(transactionalID, message, request)
            return
        }
        self.producerIDs.next { [refusal] result in
            var response = refusal
            switch result {
            case .success(let id):
                response.producerId = id
                response.producerEpoch = 0
            case .failure(let error):
                response.errorCode = error.code
            }
            request.respond(response)
        }
    }

    private func initialize(_ transactionalID: String, _ message: InitProducerIdRequest, _ request: Request) {
        self.transactions.run(transactionalID) { machine, call, context, newProducerID in
            machine.initializeProducer(
                call,
                ProducerInitialization(
                    transactionalID: transactionalID, timeoutMilliseconds: message.transactionTimeoutMs,
                    producer: TransactionalProducer(id: message.producerId, epoch: message.producerEpoch),
                    newProducerID: newProducerID), context)
        } reply: { reply in
            var response = InitProducerIdResponse()
            response.producerId = .none
            response.producerEpoch = .none
            if case .answer(.producer(let producer)) = reply {
                response.producerId = producer.id
                response.producerEpoch = producer.epoch
            } else {
                response.errorCode = (reply.refusal ?? .unknownServerError).knownToProducer(request.apiVersion >= 4)
            }
            request.respond(response)
        }
    }

    /// An idempotent producer does not name the topics it will write to, so permission to write to any topic is
    /// sufficient.
    private static func denial(_ message: InitProducerIdRequest, _ request: Request) -> ErrorCode? {
        if let id = message.transactionalId { return request.denial(.transactionalID, id) }
        return request.allowsAny(.write, on: .topic) ? nil : request.clusterDenial()
    }
}
