import Configuration
import Coordination
import Core
import Log
import Metadata
import Networking
import Replicas
import Replication
import Serving
import Synchronization
import System

/// A share partition that this broker leads: its `SharePartition` behind a lock, and the driver of its effects. Thread-safe.
final class ShareQueue: Sendable {
    private struct State: Sendable {
        var machine: SharePartition
        var workers = ShareWorkers()

        mutating func note(_ caller: Caller, as holder: ShareHolder, mayWrite: Bool) {
            if self.workers.callers.count.isMultiple(of: ShareQueue.pruningStep), self.workers.callers[holder] == nil {
                let needed: Set<ShareHolder> = self.machine.letterHolders
                self.workers.callers = self.workers.callers.filter { needed.contains($0.key) }
                self.machine.letterWriters.formIntersection(needed)
            }
            self.workers.callers[holder] = caller
            if mayWrite || self.workers.latest == nil { self.workers.latest = caller }
            if mayWrite {
                self.machine.letterWriters.insert(holder)
            } else if !self.machine.letterWriters.isEmpty {
                self.machine.letterWriters.remove(holder)
            }
        }
    }

    let key: SharePartitionKey
    let replica: Partition
    private let state: Mutex<State>
    private let leader: ShareLeader
    /// The owner of the first session, whose share of the memory a search in the object store takes.
    private let account: Account
    /// The stored bytes for each offset in the last read, and of its largest batch.
    private let density = Mutex<(offsetBytes: Int, batchBytes: Int)?>(nil)

    /// How long one call looks for the coordinator. The leadership is checked between calls.
    private static let patience = Interval.milliseconds(500)
    private static let searchTimeout = Interval.seconds(30)
    /// Ended sessions are forgotten after at most this many new ones, because that takes a pass over all.
    private static let pruningStep = 16

    init(_ key: SharePartitionKey, replica: Partition, epoch: LeaderEpoch, account: Account, leader: ShareLeader) {
        self.key = key
        self.replica = replica
        self.leader = leader
        self.account = account
        let machine = SharePartition(leaderEpoch: epoch, policy: leader.settings(of: key.group).policy)
        self.state = Mutex(State(machine: machine))
    }

    private var source: FetchSource { self.leader.source }

    /// Calls `body` with the lock held. The caller must `execute` the effects.
    func withMachine<Result: Sendable>(_ body: (inout SharePartition) -> Result) -> Result {
        self.state.withLock { body(&$0.machine) }
    }

    /// Like `withMachine`, and notes the client of a session that may read the partition. A group without a dead-letter
    /// topic needs that too, because it can get one while the session holds records.
    ///
    /// - Parameter mayWrite: whether the group has that topic, and the client may write to it.
    func serve<Result: Sendable>(
        _ caller: Caller, as holder: ShareHolder, mayWrite: Bool, _ body: (inout SharePartition) -> Result
    ) -> Result {
        self.state.withLock { state -> Result in
            state.note(caller, as: holder, mayWrite: mayWrite)
            return body(&state.machine)
        }
    }

    /// Calls `body` with the lock held, and then executes the effects.
    func change<Result: Sendable>(_ body: (inout SharePartition, inout ShareEffects) -> Result) -> Result {
        var effects = ShareEffects()
        let result = self.state.withLock { body(&$0.machine, &effects) }
        self.execute(effects)
        return result
    }

    func execute(_ effects: ShareEffects) {
        if effects.hasEnded { self.leader.forget(self) }
        self.leader.metrics.add(effects.tally, of: self.key, account: self.account)
        for offset in effects.tally.givenUp {
            self.leader.log.warn(
                ShareWarning.givenUp,
                [
                    "group": LogValue(self.key.group.text), "partition": LogValue(self.replica.topicPartition),
                    "offset": LogValue(offset),
                ])
        }
        if !effects.woken.isEmpty || !effects.completions.isEmpty {
            self.source.loops.wake(
                fetches: effects.woken.map { FetchWaiterID(rawValue: $0) },
                produces: SmallArray(
                    effects.completions.lazy.map {
                        ProduceCompletion(waiter: ProduceWaiterID(rawValue: $0.waiter), error: $0.error)
                    }))
        }
        if let notice = effects.notice { self.log(notice) }
        if let instant = effects.timer { self.setTimer(instant) }
        if !effects.letters.isEmpty { self.write(effects.letters) }
        switch effects.call {
        case nil: break
        case .chooseStart: self.source.replication.storageWork.perform(on: self.replica) { self.chooseStart() }
        case .coordinator(let operation, let argument):
            self.leader.coordinators.send(operation, self.key, argument, patience: Self.patience) { answer in
                self.resume { machine, logEnd, now, effects in
                    machine.coordinatorAnswered(answer, logEnd: logEnd, now: now, effects: &effects)
                }
            }
        }
    }

    /// About twice the bytes that an offer needs. Reads of cold and compacted logs cost as much as their budget.
    func bytesToRead(for offer: ShareOffer) -> Int {
        guard let density = self.density.withLock({ $0 }) else { return .max }
        return 2 * (Int(min(offer.span, Int64(Int32.max))) * density.offsetBytes + density.batchBytes)
    }

    func learn(from read: ShareRead) {
        // If the budget was too small for one batch, the next read has none.
        self.density.withLock { $0 = read.density }
    }

    /// Ends the share partition if this broker has lost the leadership.
    func checkLeadership() { self.resume { _, _, _, _ in } }

    /// Passes an event that no request brings, unless this broker has lost the leadership.
    private func resume(_ body: (inout SharePartition, _ logEnd: Offset, Instant, inout ShareEffects) -> Void) {
        let bounds = self.replica.leaderBounds(.logEnd)
        let now = self.leader.clock.monotonic
        self.change { machine, effects in
            guard machine.continues(in: bounds?.epoch, effects: &effects), let bounds else { return }
            body(&machine, bounds.log.endOffset, now, &effects)
        }
    }

    private func setTimer(_ instant: Instant) {
        let loop = self.source.loops.largeRequests.loop
        loop.execute { [weak self] in
            _ = loop.schedule(at: instant) { [weak self] in
                self?.resume { machine, _, now, effects in machine.tick(now: now, effects: &effects) }
            }
        }
    }

    // MARK: - Dead letters

    private func write(_ letters: [DeadLetter]) {
        let finish: DeadLetterWriter.Completion = { answer in
            self.resume { machine, _, now, effects in machine.lettersAnswered(answer, now: now, effects: &effects) }
        }
        let isAccepted = self.source.disks.queue(of: self.replica).submit {
            let workers = self.state.withLock { $0.workers }
            self.leader.letters.write(
                letters, of: self.key.group.text, from: self.replica, by: workers, completion: finish)
        }
        if !isAccepted { finish(.postponed) }
    }

    // MARK: - The start offset

    /// May block on the disk.
    private func chooseStart() {
        let settings = self.leader.settings(of: self.key.group)
        let timestamp =
            switch settings.reset {
            case .earliest: ListOffsetsTimestamp.earliest
            case .latest: ListOffsetsTimestamp.latest
            case .byDuration(let age): max(self.leader.clock.wall - age.milliseconds, 0)
            }
        // The end is read first, so that no record falls between it and a search that finds nothing.
        let end = self.replica.offset(for: Self.query(ListOffsetsTimestamp.latest))
        let query = Self.query(timestamp)
        let local = self.replica.offset(for: query)
        let finish: @Sendable (Result<Offset, OffsetQueryError>) -> Void = { found in
            let result = found.flatMap { $0 >= 0 ? .success($0) : end.map(\.offset) }
            let offset: Offset? = if case .success(let offset) = result { offset } else { nil }
            self.resume { machine, _, now, effects in machine.startChosen(offset, now: now, effects: &effects) }
        }
        guard self.replica.needsRemoteSearch(for: query, local: local), let store = self.source.coldReads else {
            return finish(local.map(\.offset))
        }
        store.search(.notOlderThan(timestamp), in: self.replica, for: self.account, timeout: Self.searchTimeout) {
            finish($0.flatMap { self.replica.offset(for: query, local: local, remote: $0) }.map(\.offset))
        }
    }

    private static func query(_ timestamp: Timestamp) -> OffsetQuery {
        OffsetQuery(timestamp: timestamp, currentLeaderEpoch: nil, isolation: .highWatermark, leaderOnly: true)
    }

    private func log(_ notice: ShareEffects.Notice) {
        let log = self.leader.log
        let group = LogValue(self.key.group.text)
        let partition = LogValue(self.replica.topicPartition)
        switch notice {
        case .rewinding(let from, let to):
            log.warn(
                "a share group is beyond the end of the log, as after an unclean election, and is moved back",
                ["group": group, "partition": partition, "from": LogValue(from), "to": LogValue(to)])
        case .skipped(let from, let to):
            log.warn(
                "records were deleted before a share group had finished them",
                ["group": group, "partition": partition, "from": LogValue(from), "to": LogValue(to)])
        case .stateless:
            guard self.leader.mayWarn(of: self.key.group) else { return }
            log.warn(
                "a share group has no state for a partition that it fetches; if that lasts, reset its offsets",
                ["group": group, "partition": partition])
        case .lettersWait(let problem):
            guard self.leader.mayWarn(of: self.key.group) else { return }
            log.warn(ShareWarning.lettersWait, ["group": group, "partition": partition, "reason": LogValue(problem)])
        case .coordinatorFailed(let error, let message):
            log.warn(
                "a share partition waits for its share coordinator",
                ["group": group, "partition": partition, "error": LogValue(error), "reason": LogValue(message ?? "")])
        }
    }
}
