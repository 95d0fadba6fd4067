package import Core
import Metadata
import Replication
import Wire

/// Decides what is read next, from the source and from our own logs.
extension LinkCopy {
    struct TailReads {
        var count = 0
        /// The partitions that wait for a read to end.
        var queue: [TopicPartition] = []

        /// Each read holds a whole batch in memory.
        var isFull: Bool { self.count >= 32 }
    }

    struct Throttle {
        var limit = ByteRateLimit()
        var until = Instant(nanoseconds: 0)
    }

    /// How long a broker may hold a fetch without records.
    package static let waitMax = Interval.milliseconds(500)
    /// The same for an idle session with many partitions. The source reads them all for each fetch.
    package static let idleWaitMax = Interval.seconds(2)
    /// The same while a partition is about to join the session.
    private static let waitMin = Interval.milliseconds(10)
    /// The same during rounds of commits, each of which needs a new response.
    private static let roundWait = Interval.milliseconds(50)
    /// The pause after our log or the source's session has refused.
    static let refusalPause = Interval.milliseconds(250)
    /// For a request to a leader of the source, and for a read of our own log.
    private static let responseTimeout = Interval.seconds(30)

    /// Makes all requests that are due, and asks for a wake-up for the rest.
    package mutating func advance(_ view: some CopyView) {
        guard self.hasClient else { return }
        let now = view.now
        let lookupAt = self.findLeaders(now: now) ?? .distantFuture
        for name in self.waiting.filter({ $0.value <= now }).keys.sorted() { self.place(name, view) }
        let joinAt = self.waiting.values.min() ?? .distantFuture
        let waitMax = self.commits.round == nil ? Self.waitMax : Self.roundWait
        let wait = self.tailReads.count > 0 ? Self.waitMin : min(max(joinAt - now, Self.waitMin), waitMax)
        let importAt = self.schemas.beginImport(now: now, effects: &self.effects) ?? .distantFuture
        var wakeAt = min(lookupAt, joinAt, importAt)
        for node in self.leaders {
            guard let due = self.lines[node]?.nextRequestAt(throttledUntil: self.throttle.until) else { continue }
            if due > now { wakeAt = min(wakeAt, due) } else { self.send(to: node, wait: wait, view) }
        }
        if wakeAt < .distantFuture { self.effects.append(.wake(at: wakeAt)) }
    }

    private mutating func send(to node: NodeID, wait: Interval, _ view: some CopyView) {
        let partitions = self.partitions
        let throttle = self.link.throttle
        var wait = wait
        // A long fetch would delay the partitions that join, and the first round of commits after a pause.
        if wait == Self.waitMax, self.isSteady, self.commits.releases.isEmpty,
            let session = self.lines[node]?.session, session.isUnchanged
        {
            wait = min(max(.microseconds(500 * Int64(session.count)), wait), Self.idleWaitMax)
        }
        guard let id = self.lines[node]?.id,
            let request = self.lines[node]?.nextRequest(partitions, wait: wait, throttle: throttle, view)
        else { return }
        self.effects.append(.send(request, on: id, timeout: Self.responseTimeout))
    }

    /// Puts a partition where its next step belongs. It stays in the fetch session only if that step is a fetch.
    mutating func place(_ name: TopicPartition, _ view: some CopyView) {
        self.waiting[name] = nil
        guard let route = self.partitions[name]?.route else { return }
        guard self.partitions[name]?.isWanted == true else { return self.unroute(name, view) }
        let log = self.settle(name, view)
        if let schema = self.schemas.unknown[name] { self.partitions[name]?.awaitGaps(unknownSchema: schema) }
        let lacksSchemas = self.schemas.holds(name)
        guard let step = self.partitions[name]?.nextStep(on: route, log, lacksSchemas: lacksSchemas, view) else {
            return
        }
        switch step {
        case .fetch(let position):
            self.lines[route.leader]?.session.set(position, of: name)
            return
        case .locate: self.lines[route.leader]?.locating.insert(name)
        case .readTail(let id, let endOffset): self.readTail(of: id, endOffset: endOffset, now: view.now)
        case .wait(let pause): self.waiting[name] = view.now + pause
        case .idle: break
        }
        self.lines[route.leader]?.session.set(nil, of: name)
        self.partitions[name]?.isAnswered = false
    }

    /// Notes what our log has committed, and follows the source's start. Returns the log.
    @discardableResult
    mutating func settle(_ name: TopicPartition, _ view: some CopyView) -> MirroredLog? {
        guard let id = self.partitions[name]?.id, let log = view.log(of: id) else { return nil }
        let confirmedAt = self.partitions[name]?.route.flatMap { self.lines[$0.leader]?.answeredAt }
        if let start = self.partitions[name]?.settle(log, confirmedAt: confirmedAt) {
            self.effects.append(.followStart(start, of: id))
        }
        return log
    }

    // MARK: - The tails of our logs

    private mutating func readTail(of id: CopyID, endOffset: Offset, now: Instant) {
        guard !self.tailReads.isFull else { return self.tailReads.queue.append(id.name) }
        self.tailReads.count += 1
        self.partitions[id.name]?.isReadingTail = true
        self.effects.append(.readTail(id, endOffset: endOffset, deadline: now + Self.responseTimeout))
    }

    /// Takes the last batch of our log. The last of many reads advances the machine, so the driver need not.
    package mutating func tailRead(
        _ result: Result<ByteSlice, any Error>, of id: CopyID, endOffset: Offset, _ view: some CopyView
    ) {
        precondition(self.tailReads.count > 0, "no tail is being read")
        self.tailReads.count -= 1
        if self.partitions[id.name]?.id == id {
            self.partitions[id.name]?.tailRead(result, endOffset: endOffset, scratch: view.scratch)
            let pause = self.partitions[id.name]?.copy.phase == .preparing ? Self.refusalPause : .zero
            if self.partitions[id.name]?.route != nil { self.waiting[id.name] = view.now + pause }
        }
        while !self.tailReads.isFull, let next = self.tailReads.queue.popLast() { self.place(next, view) }
        if self.tailReads.count == 0 { self.advance(view) }
    }
}
