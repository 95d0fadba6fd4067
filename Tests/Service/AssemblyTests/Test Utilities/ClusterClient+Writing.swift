import Client
import Core
import Messages
import System
import Testing
import Wire

/// Writes to partition 0 in a cluster with one broker.
extension ClusterClient {
    func append(count: Int, to topic: String, options: RecordBatchBuilder.Options = .init(), transaction: String? = nil)
        async throws
    {
        var batch = RecordBatchBuilder(options)
        for _ in 0..<count { batch.append(timestamp: self.loop.clock.wall, key: ByteSlice?.none, value: nil) }
        var data = ProduceRequest.TopicProduceData()
        (data.name, data.partitionData) = (topic, [ProduceRequest.PartitionProduceData()])
        data.partitionData[0].records = .bytes(try batch.finish(scratch: CompressionScratch()) ?? .empty)
        var produce = ProduceRequest()
        (produce.transactionalId, produce.acks, produce.timeoutMs, produce.topicData) = (transaction, -1, 5000, [data])
        _ = try await self.request(produce, newest: 12)
    }

    /// Writes one record in a transaction that stays open.
    func openTransaction(_ id: String, in topic: String) async throws {
        var find = FindCoordinatorRequest()
        (find.keyType, find.coordinatorKeys) = (1, [id])
        _ = try await self.request(find)
        var begin = InitProducerIdRequest()
        (begin.transactionalId, begin.transactionTimeoutMs) = (id, 600_000)
        var producer: InitProducerIdResponse
        repeat { producer = try await self.request(begin) } while producer.errorCode != .noError
        var options = RecordBatchBuilder.Options()
        (options.producerID, options.producerEpoch) = (producer.producerId, producer.producerEpoch)
        (options.baseSequence, options.isTransactional) = (SequenceNumber(0), true)
        try await self.append(count: 1, to: topic, options: options, transaction: id)
    }

    /// Commits the transaction that `openTransaction` has begun.
    func commitTransaction(_ id: String) async throws {
        var describe = DescribeTransactionsRequest()
        describe.transactionalIds = [id]
        let states = try await self.request(describe).transactionStates
        let state = try #require(states.first)
        var end = EndTxnRequest()
        end.transactionalId = id
        end.producerId = state.producerId
        end.producerEpoch = state.producerEpoch
        end.committed = true
        let error = try await self.request(end, newest: 5).errorCode
        #expect(error == .noError)
    }
}
