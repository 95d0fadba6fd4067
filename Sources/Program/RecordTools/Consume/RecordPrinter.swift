package import Client
package import Configuration
package import Coordination
package import Core
package import System
import Wire

/// Prints the records of a consumer or a group member on its loop until the command ends.
///
/// A member must send heartbeats and renew locks, so it waits for a slow output only in short turns. It commits or accepts
/// exactly the records that are written.
package final class RecordPrinter: ConsumerHandler, @unchecked Sendable {
    // Unchecked: the state is accessed on the loop; `output` is also read after the end, when it no longer changes.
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
    private var left: Set<TopicPartition> = []
    private var lastArrival = Instant(nanoseconds: 0)
    private var output: PendingOutput
    /// The batch in `output`: the offset after its records, and the result of the command if it is the last.
    private var current: (partition: TopicPartition, end: Offset, outcome: Result<Void, ClientError>?)?
    private var isTurnScheduled = false
    /// At most one response of each broker, in the order of printing.
    private var held: [HeldDelivery] = []
    /// When a member of a share group that leaves stops waiting for the output.
    private var printBy = Instant.distantFuture
    /// The offsets after printed records that a member of a consumer group has yet to commit.
    private var uncommitted: [TopicPartition: Offset] = [:]
    /// Whether the last batch was written, or a batch could not be read or written.
    private var hasStopped = false
    /// Whether the group may not know of a printed record.
    private var mayRepeat = false
    private var hasTimedOut = false
    private var hasReportedStall = false
    private var reportedObstacle: String?
    private var reportedErrors: Set<ClientError> = []

    package var printedCount: Int { self.output.printedCount }
    /// Why the output could not be written. A member has then left its group without the records of that write.
    package var outputError: CInt? { self.output.error }

    private static let errorCheckPause = Interval.milliseconds(500)
    private static let outputCheckPause = Interval.milliseconds(100)
    /// How long an iteration of a member's loop waits for the output.
    private static let turnMax = Interval.milliseconds(50)
    private static let lastPrintMax = Interval.seconds(1)
    /// A reader that fails at its start has closed the pipe within this time.
    private static let stallMax = Interval.seconds(2)

    private enum Reader: Sendable {
        case partitions(Consumer)
        case group(GroupConsumer)
        case queue(ShareConsumer)

        var readErrors: [ClientError] {
            switch self {
            case .partitions(let consumer): consumer.readErrors
            case .group(let member): member.readErrors
            case .queue(let member): member.readErrors
            }
        }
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
        self.output = PendingOutput(terminal)
        self.loop = loop
    }

    /// Prints records until the end. Returns the error if it ends too early.
    package func print(
        _ starts: [TopicPartition: StartPosition], _ configuration: ConsumerConfiguration, _ cluster: ClusterClient
    ) -> ClientError? {
        let consumer = Consumer(configuration, cluster: cluster, handler: self)
        self.loop.execute {
            self.reader = .partitions(consumer)
            self.left = Set(starts.keys)
            self.lastArrival = self.loop.now
            consumer.assign(starts)
            self.watch()
            self.watchErrors()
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
            member.recordsLeft = self.recordsLeft
            member.start()
        }
    }

    private func print(as reader: Reader, start: @escaping @Sendable () -> Void) -> ClientError? {
        self.loop.execute {
            self.reader = reader
            self.output.awaitReader()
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
            self.watchErrors()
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
        guard self.outcome == nil else { return }
        self.load(batch)
        _ = self.write(until: nil)
    }

    private func load(_ batch: FetchedBatch) {
        let partition = TopicPartition(topic: batch.topic, partition: batch.partition)
        self.load(batch.batch, of: partition, from: batch.firstOffset) { $0 >= batch.firstOffset }
    }

    /// Formats the records of a batch, and makes it the current one.
    private func load(
        _ batch: RecordBatchView, of partition: TopicPartition, from first: Offset, where isWanted: (Offset) -> Bool
    ) {
        var end: Offset = max(first, batch.header.baseOffset)
        var count = self.printedCount
        var outcome: Result<Void, ClientError>?
        do {
            var records = try RecordIterator(batch, scratch: self.scratch)
            while outcome == nil, let record = try records.next() {
                guard isWanted(record.offset),
                    let record = try self.content.shown(
                        record, of: partition.topic, self.format, report: self.terminal.complain)
                else { continue }
                self.format.append(
                    record, partition: partition.partition, type: batch.header.timestampType, to: &self.output.bytes)
                self.output.endLine(of: record.offset)
                end = record.offset + 1
                count += 1
                if count == self.limit { outcome = .success(()) }
            }
            if outcome == nil { end = batch.header.nextOffset }
        } catch {
            outcome = .failure(
                error as? ClientError ?? ClientError(.malformed, "partition \(partition.partition): \(error)"))
        }
        self.current = (partition, end, outcome)
    }

    /// Continues to write the current batch, if any. Returns the offset after its written records.
    private func write(until deadline: Instant?) -> Offset? {
        let countBefore = self.printedCount
        self.output.write(until: deadline)
        // `watchReader` limits a wait for the output.
        self.lastArrival = self.loop.clock.monotonic
        let next = self.progress(self.output.firstUnwritten, countBefore: countBefore)
        if let code = self.output.error {
            self.current = nil
            self.loseOutput(code)
        } else if !self.output.isEmpty {
            self.scheduleTurn()
        } else if let outcome = self.current.take()?.outcome {
            self.hasStopped = true
            self.end(outcome)
        }
        return next
    }

    /// Leaves the rest of the current batch to the group. Returns the offset after its written records.
    private func cut() -> Offset? {
        guard let partition = self.current?.partition else { return nil }
        let countBefore = self.printedCount
        let unwritten = self.output.cut()
        let next = self.progress(unwritten, countBefore: countBefore)
        self.current = nil
        if !self.output.isEmpty, self.output.error == nil {
            self.reportRepeat("\(partition): the reader has not taken the last records, which are delivered again")
        }
        if case .group(let member) = self.reader, let next { member.consumed(partition, upTo: next) }
        if self.printedCount == self.limit {
            self.hasStopped = true
            self.end(.success(()))
        }
        return next
    }

    private func progress(_ unwritten: Offset?, countBefore: Int) -> Offset? {
        guard let current = self.current else { return nil }
        let next = unwritten ?? current.end
        if case .group = self.reader, self.printedCount > countBefore { self.uncommitted[current.partition] = next }
        return next
    }

    private func reportRepeat(_ text: String) {
        self.mayRepeat = true
        self.terminal.complain(text)
    }

    private func scheduleTurn() {
        guard !self.isTurnScheduled else { return }
        self.isTurnScheduled = true
        _ = self.loop.schedule(after: .milliseconds(1)) { [weak self] in self?.takeTurn() }
    }

    private func takeTurn() {
        self.isTurnScheduled = false
        guard let reader = self.reader else { return }
        // The rest of a line that was cut belongs to no batch.
        if self.current == nil { _ = self.write(until: self.loop.now + Self.turnMax) }
        switch reader {
        case .partitions: break
        case .queue(let member): self.printHeld(member)
        case .group(let member):
            guard let partition = self.current?.partition, let next = self.write(until: self.loop.now + Self.turnMax)
            else { return }
            member.consumed(partition, upTo: next)
            if self.current == nil { member.resume() }
        }
    }

    /// A member with nothing to print would not notice that its reader has gone, and would keep its partitions.
    private func watchOutput() {
        guard self.outcome == nil else { return }
        if let code = self.terminal.outputError { return self.loseOutput(code) }
        if case .queue(let member) = self.reader, member.obstacle != self.reportedObstacle {
            self.reportedObstacle = member.obstacle
            if let obstacle = member.obstacle { self.terminal.complain("the share group waits: \(obstacle)") }
        }
        self.watchReader()
        _ = self.loop.schedule(after: Self.outputCheckPause) { [weak self] in self?.watchOutput() }
    }

    /// A parent that reads only after the command has ended would wait for ever.
    private func watchReader() {
        let stall = self.output.stall(now: self.loop.now)
        let isOverdue = self.quiet.map { stall >= $0 } ?? false
        guard isOverdue || stall >= Self.stallMax else { return }
        if self.limit == 1, self.output.isInPipe {
            // Unlike one of several, the only record cannot be more than the reader wants.
            self.output.trustsReader = true
        } else if isOverdue {
            self.end(.failure(ClientError(.timedOut, "the reader of the output has taken nothing within --timeout-ms")))
        } else if !self.hasReportedStall, !self.terminal.blocksErrors {
            self.hasReportedStall = true
            self.terminal.complain(
                "waiting for the reader of the output to take a record; if it reads only after this command has ended, "
                    + "write to a file instead")
        }
    }

    /// Names each error that the reader retries, once.
    private func watchErrors() {
        guard self.outcome == nil, let errors = self.reader?.readErrors else { return }
        for error in errors where !self.reportedErrors.contains(error) {
            self.terminal.complain("\(error); trying again")
        }
        self.reportedErrors = Set(errors)
        _ = self.loop.schedule(after: Self.errorCheckPause) { [weak self] in self?.watchErrors() }
    }

    private func loseOutput(_ code: CInt) {
        self.output.error = code
        self.hasStopped = true
        self.end(.success(()))
    }

    package func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        switch event {
        case .began: break
        case .reachedEnd:
            self.left.remove(TopicPartition(topic: topic, partition: partition))
            if self.endsAtEnd, self.left.isEmpty { self.end(.success(())) }
        case .reset(let from):
            self.uncommitted[TopicPartition(topic: topic, partition: partition)] = nil
            self.terminal.complain("\(topic)-\(partition): offset \(from) is out of range; resetting the position")
        case .outOfRange(let offset):
            self.end(
                .failure(ClientError(.refused(.offsetOutOfRange), "\(topic)-\(partition) has no offset \(offset)")))
        case .truncated(let from, let to):
            self.uncommitted[TopicPartition(topic: topic, partition: partition)] = nil
            self.terminal.complain("\(topic)-\(partition): the log was truncated from \(from) to \(to)")
        case .failed(let error):
            self.end(.failure(error))
        }
    }

    private func watch() {
        guard let quiet = self.quiet, self.outcome == nil else { return }
        if self.current != nil || !self.held.isEmpty { self.lastArrival = self.loop.now }
        let due = self.lastArrival + quiet
        self.hasTimedOut = due <= self.loop.now
        if self.hasTimedOut, let error = self.reader?.readErrors.first { return self.end(.failure(error)) }
        if self.hasTimedOut { return self.end(.success(())) }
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
            _ = self.cut()
            // The command ends when the member has left.
            member.leave()
        case .queue(let member):
            self.printBy = self.loop.now + Self.lastPrintMax
            member.leave()
        }
    }
}

extension RecordPrinter: GroupConsumerHandler {
    package func consume(_ batch: FetchedBatch) -> Offset {
        guard self.outcome == nil, case .group(let member) = self.reader else { return batch.firstOffset }
        self.load(batch)
        let next = self.write(until: self.loop.now + Self.turnMax)
        if self.current != nil { member.pause() }
        return next ?? batch.firstOffset
    }

    package func noticed(_ event: GroupConsumerEvent) {
        switch event {
        case .assigned(let partitions, _):
            self.reportUncommitted()
            self.left = Set(partitions)
            if self.endsAtEnd, partitions.isEmpty { self.end(.success(())) }
        case .released: _ = self.cut()
        case .committed(let offsets):
            for (partition, offset) in offsets {
                if let end = self.uncommitted[partition], end <= offset { self.uncommitted[partition] = nil }
            }
        case .ended(let error):
            self.reportUncommitted()
            self.ended(error)
        }
    }

    private func reportUncommitted() {
        for (partition, offset) in self.uncommitted.sorted(by: { $0.key < $1.key }) {
            self.reportRepeat("\(partition): records before \(offset) may be delivered again: their commit has failed")
        }
        self.uncommitted = [:]
    }
}

extension RecordPrinter: ShareConsumerHandler {
    package func received(_ deliveries: [ShareDelivery], from node: NodeID) {
        guard case .queue(let member) = self.reader else { return }
        // Records that arrive after a signal or a timeout are printed too, or they would lose a delivery.
        for delivery in deliveries { self.held.append(HeldDelivery(delivery, now: self.loop.now)) }
        self.printHeld(member)
        member.proceed(at: node)
    }

    /// Each record that the reader of a pipe leaves uses up a delivery, so the fetches grow only with what it has read.
    private var recordsLeft: Int? {
        let left: Int? = self.limit.map { $0 - self.printedCount }
        return self.output.awaitsReader ? min(left ?? Int.max, max(1, self.printedCount)) : left
    }

    private func printHeld(_ member: ShareConsumer) {
        let now = self.loop.now
        // The current batch belongs to the first delivery that has batches left.
        var isFirst = true
        for index in self.held.indices {
            let delivery = self.held[index].delivery
            let isLost = self.held[index].isLost(now: now) || !member.hasSession(of: delivery)
            if isFirst, !isLost { self.writeDelivery(at: index) }
            if !self.held[index].batches.isEmpty, isLost || self.hasStopped || now >= self.printBy {
                self.abandonDelivery(at: index, isFirst: isFirst)
            }
            if !self.held[index].batches.isEmpty { isFirst = false }
            let acknowledgements = self.held[index].next(now: now)
            if !acknowledgements.isEmpty { member.acknowledge(acknowledgements, of: delivery) }
        }
        self.held.removeAll { $0.isFinished }
        if !self.held.isEmpty { self.scheduleTurn() }
        member.recordsLeft = self.recordsLeft
        member.hold(self.held.map(\.delivery))
    }

    /// Writes records of a delivery until the output is full.
    private func writeDelivery(at index: Int) {
        let delivery = self.held[index].delivery
        while !self.hasStopped, let batch = self.held[index].batches.first {
            if self.current == nil {
                self.load(batch, of: delivery.partition, from: 0) { offset in
                    !batch.header.isControl && delivery.range(of: offset) != nil
                }
            }
            if let next = self.write(until: self.loop.now + Self.turnMax) { self.held[index].printedEnd = next }
            guard self.current == nil else { return }
            self.held[index].batches.removeFirst()
        }
    }

    /// Leaves the unwritten records of a delivery to the group.
    private func abandonDelivery(at index: Int, isFirst: Bool) {
        if isFirst, let next = self.cut() { self.held[index].printedEnd = next }
        self.held[index].batches = []
        // Each further delivery could wait for a line of its own.
        if self.loop.now >= self.printBy { self.hasStopped = true }
        guard !self.held[index].isRenewable else { return }
        let remedy = "set share.renew.acknowledge.enable=true for the group, or take fewer records with --max-messages"
        self.end(.failure(.refused(.invalidRecordState, remedy, "renewing locks for a slow output")))
    }

    package func answered(_ acknowledgements: [ShareAcknowledgement], of partition: TopicPartition, error: ErrorCode?) {
        for index in self.held.indices { self.held[index].answered(acknowledgements, of: partition, error: error) }
        guard error != .noError, let first = acknowledgements.first, first.kind == .accept else { return }
        self.reportRepeat(
            "\(partition): the records from \(first.firstOffset) on may be delivered again: "
                + (error.map { "\($0)" } ?? "the session with their leader has ended"))
    }

    package func ended(_ error: ClientError?) {
        for held in self.held { self.answered(held.acceptances, of: held.delivery.partition, error: nil) }
        var failure = error
        if failure == nil, case .failure(let own)? = self.outcome { failure = own }
        if failure == nil, self.hasTimedOut, case .queue(let member) = self.reader, let obstacle = member.obstacle {
            failure = ClientError.refused(.coordinatorNotAvailable, obstacle, "reading as a share group")
        }
        if failure == nil, self.mayRepeat {
            failure = ClientError(
                .disconnected, "the group has not confirmed all printed records, and may deliver them again")
        }
        self.reader = nil
        let result: Result<Void, ClientError> = failure.map { .failure($0) } ?? .success(())
        self.outcome = result
        self.result.give(result)
    }
}
