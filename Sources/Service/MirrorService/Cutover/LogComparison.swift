import Administration
import Client
import Core
import Messages
import Metadata
import Mirroring
import Wire

/// Reads all committed records of a partition on both sides, and compares them.
struct LogComparison: Sendable {
    let link: MirrorLink
    /// Nothing else uses them meanwhile: a broker that throttles a connection reads no request from it.
    let clients: LinkClients
    let partition: TopicPartition
    let endOffset: Offset
    let isCompacted: Bool
    /// Where the copy has begun.
    var firstOffset: Offset = 0
    /// Whether anyone still waits for the result.
    let isWanted: @Sendable () -> Bool

    private static let bytesMax = 4 << 20

    /// Retention has deleted records while they were compared.
    private struct Overtaken: Error {}

    private static let attemptsMax = 5

    /// Nil if they are equal.
    func difference() async -> Difference? {
        func found(_ reason: String, cause: MirrorCause? = nil) -> Difference {
            Difference(self.partition.topic, self.partition.partition, reason, cause: cause)
        }
        for attempt in 0..<Self.attemptsMax {
            do {
                // Ours first, because it follows that of the source. It matters only once a side has lacked an offset.
                let ourStart = attempt == 0 ? 0 : try await self.start(self.clients.ours, "its leader here")
                let start = max(try await self.start(self.clients.source, "the source"), self.firstOffset)
                guard ourStart <= start else {
                    return found(
                        "the source begins at offset \(start), and the copy at \(ourStart), as after a deletion that "
                            + "a new leader there has missed; delete the records before \(ourStart) at the source, or "
                            + "promote without --verify all", cause: .earlierStart)
                }
                async let source = self.digest(self.clients.source, from: start, producer: self.link.producerID)
                async let ours = self.digest(self.clients.ours, from: start) { $0 }
                return try await ours.difference(from: source).map {
                    found(
                        "\($0); if a second promotion finds this too, keep the copy with 'apus mirror failover --topics', "
                            + "or, if the source is right, delete the topic here to have it copied anew")
                }
            } catch is Overtaken {
                continue
            } catch {
                return found("its records cannot be compared: \(error)")
            }
        }
        return found("its records are deleted faster than they can be compared")
    }

    private func start(_ admin: Admin, _ side: String) async throws -> Offset {
        let request = ListOffsetsRequest(.start, of: [(self.partition, .unknown)])
        guard let leader = try await admin.leaders(of: [self.partition])[self.partition], leader != .none,
            let start = try await admin.cluster.request(request, to: .broker(leader), timeout: admin.timeout).offsets[
                self.partition]
        else { throw MirrorProblem("\(side) does not tell its start") }
        return start
    }

    private func digest(_ admin: Admin, from start: Offset, producer: (ProducerID) -> ProducerID) async throws
        -> LogDigest
    {
        var digest = LogDigest(isCompacted: self.isCompacted)
        let scratch = CompressionScratch()
        var position = start
        var bytesMax = Self.bytesMax
        var leader = NodeID.none
        var patience = ComparisonPatience(isCompacted: self.isCompacted, now: admin.cluster.now)
        while position < self.endOffset {
            guard self.isWanted(), !digest.isFull else {
                throw MirrorProblem(
                    digest.isFull ? "it has more than \(LogDigest.keysMax) keys" : "its command has ended")
            }
            if leader == .none { leader = try await admin.leaders(of: [self.partition])[self.partition] ?? .none }
            var request = FetchRequest(self.partition, from: position, bytesMax: bytesMax)
            (request.isolationLevel, request.maxWaitMs, request.minBytes) = (1, 500, 1)
            let askedAt = admin.cluster.now
            let response = try await admin.cluster.request(
                request, newest: FetchRequest.newestByName, to: leader == .none ? .anyBroker : .broker(leader),
                timeout: ComparisonPatience.silenceMax)
            let pause = Interval.milliseconds(Int64(max(response.throttleTimeMs, 0)))
            let data = response.responses.first?.partitions.first
            let next =
                try data.map { try self.add($0, from: position, to: &digest, producer: producer, scratch) } ?? position
            bytesMax = min(max(Self.bytesMax, data?.bytes.sizeOfFragment ?? 0), MirroredBatches.batchBytesMax)
            if next > position {
                try await self.wait(min(pause, ComparisonPatience.throttleMax), admin)
                position = next
                patience = ComparisonPatience(isCompacted: self.isCompacted, now: admin.cluster.now)
                continue
            }
            let step = try patience.receivedNothing(
                data?.errorCode, pause: pause, askedAt: askedAt, now: admin.cluster.now)
            try await self.wait(pause, admin)
            switch step {
            case .fetchAgain: continue
            case .findLeader:
                leader = .none
                try await admin.cluster.pause(for: .milliseconds(100))
            case .finish: return digest
            case .startOver: throw Overtaken()
            case .fail(let error): throw MirrorProblem("offset \(position) is answered with \(error) and no records")
            }
        }
        return digest
    }

    /// Returns early if the command ends.
    private func wait(_ time: Interval, _ admin: Admin) async throws {
        let end = admin.cluster.now + time
        while self.isWanted(), case let rest = end - admin.cluster.now, rest > .zero {
            try await admin.cluster.pause(for: min(rest, .seconds(1)))
        }
    }

    /// Returns the offset after the last whole batch.
    private func add(
        _ data: FetchResponse.PartitionData, from position: Offset, to digest: inout LogDigest,
        producer: (ProducerID) -> ProducerID, _ scratch: CompressionScratch
    ) throws(RecordError) -> Offset {
        var filter = AbortedTransactionFilter(
            (data.abortedTransactions ?? []).map { .init(producerID: $0.producerId, firstOffset: $0.firstOffset) })
        var (scanner, next) = (LogEntryScanner(data.bytes), position)
        while let batch = try scanner.next()?.asBatch(scratch: scratch) {
            guard batch.hasValidChecksum else {
                throw RecordError(.corruptBatch, "the batch at offset \(batch.header.baseOffset) is damaged")
            }
            next = max(next, batch.header.nextOffset)
            var records = try RecordIterator(batch, scratch: scratch)
            let control = batch.header.isControl ? try records.next()?.key.flatMap { ControlRecordType(key: $0) } : nil
            guard filter.accepts(batch.header, control: control) else { continue }
            while let record = try records.next() {
                guard record.offset >= position, record.offset < self.endOffset else { continue }
                digest.add(record, producer: self.link.comparedProducer(producer(batch.header.producerID)))
            }
        }
        return next
    }
}
