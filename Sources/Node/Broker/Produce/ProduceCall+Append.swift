import Configuration
import Core
import Log
import Messages
import Metadata
import Networking
import Replicas
import Replication
import Serving
import System
import Wire

/// The steps around the append to the log.
extension ProduceCall {
    /// Makes the response wait until the partition completes the returned waiter.
    func waiter(for batch: ProducedBatch) -> AppendWaiter {
        AppendWaiter(id: self.results.expect(batch.place), deadline: self.deadline)
    }

    /// Counts an appended batch, unless it is the inspection's own.
    func countTraffic(of batch: ProducedBatch, _ reply: AppendReply) {
        guard reply.error == .noError, self.writer != .inspector || !batch.partition.isInternal else { return }
        let traffic = self.handler.meters.traffic
        traffic.producedBatches.increment()
        traffic.producedRecords.increment(by: Int(batch.header.recordCount))
        traffic.producedBytes.increment(by: batch.header.sizeInBytes)
        batch.partition.traffic.produced(bytes: batch.header.sizeInBytes, records: Int(batch.header.recordCount))
        self.results.account(batch.header, reply, to: batch.partition, at: batch.place)
    }

    /// Passes a retry on to `RetryCheck`, unless the producer state shows that it has the timestamp of its first try.
    func checkRetry(of batch: ProducedBatch, _ reply: AppendReply) {
        guard reply.isDuplicate, reply.logAppendTime != Timestamp.none, batch.partition.storage != .local else {
            return
        }
        // A redrive has a transactional id but no transaction, and repeats a batch with new timestamps.
        guard self.message.transactionalId == nil || batch.header.isTransactional else { return }
        let retry = DoubtfulRetry(header: batch.header, offset: reply.baseOffset, storedAt: reply.logAppendTime)
        self.handler.retries.check(retry, in: batch.partition)
    }

    /// If the disk cannot keep up with the partition, delays the next requests of this connection only. If the batch
    /// waits for the store, lets more requests begin meanwhile.
    func paceConnection(after batch: ProducedBatch, _ writes: PendingWrites) {
        let connection = self.request.connection
        if writes.isWrittenAhead { connection.served?.wroteToStore(on: connection) }
        if self.handler.replication.storageWork.isDiskBehind(writes.cachedByteCount) {
            connection.holdForDisk()
            batch.partition.afterWriteOut { connection.releaseFromDisk() }
        }
        if writes.isWriterBehind {
            connection.holdForDisk()
            batch.partition.afterWrite { _ in connection.releaseFromDisk() }
        }
        if writes.isWrittenAhead, batch.header.hasProducerID { self.results.hurryIfBlocked(batch.partition) }
    }

    /// Without `acks=all`, makes the request wait for the write, and for a flush that the topic requires. Returns nil if it
    /// need not wait.
    func awaitFlush(of batch: ProducedBatch, _ reply: AppendReply) -> ProduceWaiterID? {
        guard let end = reply.writes.unflushedEnd else { return nil }
        let waiter = self.waiter(for: batch)
        batch.partition.awaitFlush(
            waiter, requiredOffset: end, acks: self.message.acks, appendEpoch: reply.leader?.epoch ?? .unknown,
            now: self.loop.loop.now)
        return waiter.id
    }
}
