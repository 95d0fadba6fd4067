import ApusCore
import ClusterMetadata
import Configuration
import EventLoop
import KafkaProtocol
import KafkaRecords
import LogStorage
import Networking
import Replicas
import Replication
import Serving
import Telemetry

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

    /// Beside a newer store, older disks can give a producer id or epoch out again. A refusal would make an honest producer
    /// write its batch twice, so a retry that lacks the timestamp of its first try is logged and becomes a finding.
    func logDoubtfulRetry(of batch: ProducedBatch, _ reply: AppendReply) {
        guard reply.isDuplicate, reply.logAppendTime != Timestamp.none, batch.partition.storage != .local else {
            return
        }
        let header = batch.header
        let isDoubtful =
            header.timestampType == .createTime
            || Self.isUnlikeRetry(created: header.baseTimestamp, stored: reply.logAppendTime, now: header.maxTimestamp)
        // A redrive has a transactional id but no transaction, and repeats a batch with new timestamps.
        if isDoubtful, self.message.transactionalId == nil || header.isTransactional {
            self.handler.replication.report(.doubtfulRetry, in: batch.partition, from: reply.baseOffset)
        }
        guard let omitted = self.handler.doubtfulRetryLines.admit(now: self.loop.loop.now) else { return }
        var fields: LogFields = [
            "partition": LogValue(batch.partition.topicPartition), "offset": LogValue(reply.baseOffset),
            "producer": LogValue(batch.header.producerID),
        ]
        fields.add(omitted: omitted, as: "lines_left_out")
        self.handler.replication.log.log(
            isDoubtful ? .warn : .info,
            "took a batch for a retry by its sequence numbers alone; if nodes were started from older disks, "
                + "check that this offset has the producer's records", fields)
    }

    /// With log append times, the producer state lacks the create time of the stored batch. But a true retry was created before
    /// its first try was stored, and follows it soon. A create time in the future shows only that a clock is wrong.
    static func isUnlikeRetry(created: Timestamp, stored: Timestamp, now: Timestamp) -> Bool {
        let skewMaxMs: Int64 = 5000
        // Three times the default delivery timeout of librdkafka, which is longer than Java's.
        let ageMaxMs: Int64 = 900_000
        let ageMs: Int64 = now - stored
        let laterMs: Int64 = created - stored
        let aheadMs: Int64 = created - now
        return ageMs > ageMaxMs || (laterMs > skewMaxMs && aheadMs <= skewMaxMs)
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
        guard self.message.acks != -1, let end = reply.writes.unflushedEnd else { return nil }
        let waiter = self.waiter(for: batch)
        batch.partition.awaitFlush(waiter, requiredOffset: end, appendEpoch: reply.leader?.epoch ?? .unknown)
        return waiter.id
    }
}
