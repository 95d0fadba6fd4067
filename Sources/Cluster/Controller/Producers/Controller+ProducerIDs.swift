import Core
package import Messages
package import Metadata

extension Controller {
    /// The number of producer ids in a block.
    static let producerIDBlockSize: Int32 = 1000

    /// AllocateProducerIds, key 67, version 0: allocates a block of new producer ids to a broker.
    package mutating func allocateProducerIDs(
        _ request: AllocateProducerIdsRequest, context: ControllerContext
    ) -> CommandResult<MetadataRecord, AllocateProducerIdsResponse> {
        guard self.currentRegistration(of: request.brokerId, epoch: request.brokerEpoch) != nil else {
            return .answer(AllocateProducerIdsResponse(error: .staleBrokerEpoch))
        }
        var response = AllocateProducerIdsResponse()
        let hasStore = self.image.brokers.values.contains(where: \.hasObjectStore)
        let first = hasStore ? self.image.nextProducerID(at: context.time) : self.image.nextProducerID ?? 0
        guard first.rawValue <= Int64.max - Int64(Self.producerIDBlockSize) else {
            response.errorCode = .unknownServerError
            return CommandResult(records: [], response: response)
        }
        var record = ProducerIdsRecord()
        record.brokerId = request.brokerId
        record.brokerEpoch = request.brokerEpoch
        record.nextProducerId = first + Int64(Self.producerIDBlockSize)
        var draft = self.draft(at: context.appendOffset)
        draft.append(.producerIds(record))
        response.producerIdStart = first
        response.producerIdLen = Self.producerIDBlockSize
        return self.finish(draft, response, now: context.now)
    }
}
