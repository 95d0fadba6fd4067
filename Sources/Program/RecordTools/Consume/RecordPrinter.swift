package import ApusCore
package import CommandLineArguments
package import EventLoop
package import KafkaClient
import KafkaRecords
package import Shares

/// Prints the records of a consumer or a group member on its loop until the command ends.
package final class RecordPrinter: ConsumerHandler, @unchecked Sendable {
    // Unchecked: the state is accessed on the loop; `printedCount` and `outputError` are read after the end.
    private let format: RecordFormat
    private var content: RecordContent
    private let limit: Int?
    private let quiet: Interval?
    private let endsAtEnd: Bool
    private let terminal: Terminal
    private let scratch = CompressionScratch()
    private let result = OneShot<Result<Void, ClientError>>()
    private var reader: Reader?
    /// The result of the command; nil while it reads.
    private var outcome: Result<Void, ClientError>?
    private let loop: EventLoop
    private var left: Set<PartitionIndex> = []
    private var lastArrival = Instant(nanoseconds: 0)
    package private(set) var printedCount = 0
    /// Why the output could not be written. A member has then left its group without the records of that write.
    package private(set) var outputError: CInt?
    /// Whether a batch could not be read or written.
    private var hasFailed = false

    private static let outputCheckPause = Interval.milliseconds(100)

    private enum Reader: Sendable {
        case partitions(Consumer)
        case group(GroupConsumer)
        case queue(ShareConsumer)
    }

    package init(
        format: RecordFormat, content: RecordContent = RecordContent(), limit: Int?, quiet: Interval?, endsAtEnd: Bool,
        terminal: Terminal, loop: EventLoop
    ) {
        self.format = format
        self.content = content
        self.limit = limit
        self.quiet = quiet
        self.endsAtEnd = endsAtEnd
        self.terminal = terminal
        self.loop = loop
    }

    /// Prints records until the end. Returns the error if it ends too early.
    package func print(
        _ starts: [TopicPartition: StartPosition], _ configuration: ConsumerConfiguration, _ cluster: ClusterClient
    ) -> ClientError? {
        let consumer = Consumer(configuration, cluster: cluster, handler: self)
        self.loop.execute {
            self.reader = .partitions(consumer)
            self.left = Set(starts.keys.map(\.partition))
            self.lastArrival = self.loop.now
            consumer.assign(starts)
            self.watch()
        }
        return self.waitForEnd()
    }

    /// Prints records as a group member until the end or a signal. Returns the error if it ends too early.
    ///
    /// `ProcessSignal.takeOver` must have been called.
    package func print(
        _ configuration: GroupConsumerConfiguration, coordination: ClusterClient, fetching: ClusterClient
    ) -> ClientError? {
        let member = GroupConsumer(configuration, coordination: coordination, fetching: fetching, handler: self)
        return self.print(as: .group(member)) { member.start() }
    }

    /// The same as a member of a share group, which accepts the records that it prints.
    package func print(
        _ configuration: ShareConsumerConfiguration, coordination: ClusterClient, fetching: ClusterClient
    ) -> ClientError? {
        var random = SystemRandomNumberGenerator()
        let member = ShareConsumer(
            configuration, memberID: .random(using: &random), coordination: coordination, fetching: fetching,
            handler: self)
        return self.print(as: .queue(member)) {
            member.recordsLeft = self.limit
            member.start()
        }
    }

    private func print(as reader: Reader, start: @escaping @Sendable () -> Void) -> ClientError? {
        self.loop.execute {
            self.reader = reader
            self.lastArrival = self.loop.now
            do throws(SystemError) {
                try SignalWatch.begin(on: self.loop) { [weak self] signal in
                    if signal != .hangUp { self?.end(.success(())) }
                }
            } catch {
                // Without signals, the member could not leave its group.
                return self.end(.failure(ClientError(.system, "\(error)")))
            }
            start()
            self.watch()
            self.watchOutput()
        }
        return self.waitForEnd()
    }

    private func waitForEnd() -> ClientError? {
        switch self.result.wait() {
        case .success: return nil
        case .failure(let error): return error
        }
    }

    package func received(_ batch: FetchedBatch) {
        self.write(batch)
    }

    /// Prints the records of a batch. Returns the offset after the last printed record.
    @discardableResult
    private func write(_ batch: FetchedBatch) -> Offset {
        guard self.outcome == nil else { return batch.firstOffset }
        return self.write(batch.batch, of: batch.partition) { $0 >= batch.firstOffset } ?? batch.firstOffset
    }

    /// Returns the offset after the last printed record, or nil if the batch cannot be read or written.
    private func write(_ batch: RecordBatchView, of partition: PartitionIndex, where isWanted: (Offset) -> Bool)
        -> Offset?
    {
        self.lastArrival = self.loop.now
        var next: Offset? = batch.header.nextOffset
        var output: [UInt8] = []
        do {
            var records = try RecordIterator(batch, scratch: self.scratch)
            while let record = try records.next() {
                guard isWanted(record.offset),
                    let record = try self.content.shown(record, report: self.terminal.complain)
                else { continue }
                self.format.append(record, partition: partition, type: batch.header.timestampType, to: &output)
                self.printedCount += 1
                if self.printedCount == self.limit {
                    next = record.offset + 1
                    self.end(.success(()))
                    break
                }
            }
        } catch {
            next = nil
            self.end(.failure(error as? ClientError ?? ClientError(.malformed, "partition \(partition): \(error)")))
        }
        if let code = self.terminal.tryWriting(output) {
            next = nil
            self.loseOutput(code)
        }
        if next == nil { self.hasFailed = true }
        return next
    }

    /// A member with nothing to print would not notice that its reader has gone, and would keep its partitions.
    private func watchOutput() {
        guard self.outcome == nil else { return }
        if let code = self.terminal.outputError { return self.loseOutput(code) }
        _ = self.loop.schedule(after: Self.outputCheckPause) { [weak self] in self?.watchOutput() }
    }

    private func loseOutput(_ code: CInt) {
        self.outputError = code
        self.end(.success(()))
    }

    package func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        switch event {
        case .began: break
        case .reachedEnd:
            self.left.remove(partition)
            if self.endsAtEnd, self.left.isEmpty { self.end(.success(())) }
        case .reset(let from):
            self.terminal.complain("\(topic)-\(partition): offset \(from) is out of range; resetting the position")
        case .outOfRange(let offset):
            self.end(
                .failure(ClientError(.refused(.offsetOutOfRange), "\(topic)-\(partition) has no offset \(offset)")))
        case .truncated(let from, let to):
            self.terminal.complain("\(topic)-\(partition): the log was truncated from \(from) to \(to)")
        case .failed(let error):
            self.end(.failure(error))
        }
    }

    private func watch() {
        guard let quiet = self.quiet, self.outcome == nil else { return }
        let due = self.lastArrival + quiet
        if due <= self.loop.now { return self.end(.success(())) }
        _ = self.loop.schedule(at: due) { [weak self] in self?.watch() }
    }

    private func end(_ result: Result<Void, ClientError>) {
        guard let reader = self.reader, self.outcome == nil else { return }
        self.outcome = result
        switch reader {
        case .partitions(let consumer):
            consumer.close()
            // The records of this call are printed before the command ends.
            let ended = self.result
            self.loop.execute { ended.give(result) }
        case .group(let member):
            // The command ends when the member has left.
            member.leave()
        case .queue(let member): member.leave()
        }
    }
}

extension RecordPrinter: GroupConsumerHandler {
    package func consume(_ batch: FetchedBatch) -> Offset { self.write(batch) }

    package func noticed(_ event: GroupConsumerEvent) {
        switch event {
        case .assigned(let partitions, _):
            self.left = Set(partitions.map(\.partition))
            if self.endsAtEnd, partitions.isEmpty { self.end(.success(())) }
        case .released, .committed: break
        case .ended(let error): self.ended(error)
        }
    }
}

extension RecordPrinter: ShareConsumerHandler {
    package func received(_ deliveries: [ShareDelivery], from node: NodeID) {
        guard case .queue(let member) = self.reader else { return }
        for delivery in deliveries {
            var end: Offset = 0
            // Records that arrive after a signal or a timeout are printed too, or they would lose a delivery.
            for batch in delivery.batches where !self.hasFailed && self.printedCount != self.limit {
                let isWanted = { (offset: Offset) in !batch.header.isControl && delivery.range(of: offset) != nil }
                end = self.write(batch, of: delivery.partition.partition, where: isWanted) ?? end
            }
            let printed = delivery.acquired.prefix { $0.firstOffset < end }
            member.acknowledge(
                printed.map { ShareAcknowledgement($0.firstOffset, min($0.lastOffset, end - 1), .accept) }, of: delivery
            )
        }
        member.recordsLeft = self.limit.map { $0 - self.printedCount }
        member.proceed(at: node)
    }

    package func answered(_ acknowledgements: [ShareAcknowledgement], of partition: TopicPartition, error: ErrorCode?) {
        guard error != .noError, let first = acknowledgements.first else { return }
        self.terminal.complain(
            "\(partition): the records from \(first.firstOffset) on may be delivered again: "
                + (error.map { "\($0)" } ?? "the session with their leader has ended"))
    }

    package func ended(_ error: ClientError?) {
        self.result.give(error.map { .failure($0) } ?? self.outcome ?? .success(()))
    }
}
