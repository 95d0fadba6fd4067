import Configuration
import Core
package import Metadata
package import Replicas
import Replication
import Serving
import System

/// A partition of an internal topic with its state machine, while this broker is its leader. Runs on one data loop.
///
/// Transitions: idle -> loading (leader in a new epoch) -> active (log loaded) -> idle (no longer leader). A new epoch
/// with the same leader changes nothing. While this broker is the leader, it tries again to load a log that cannot be read.
/// Every request gets exactly one reply.
package final class CoordinatorShard<Machine: CoordinatorMachine>: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the home loop only; entry points assert that.

    package typealias Reply = @Sendable (CoordinatorReply<Machine.Effect.Answer>) -> Void
    package typealias Command =
        @Sendable (inout Machine, CallID, MachineContext) -> CommandResult<Machine.Record, [Machine.Effect]>

    package let partition: Partition
    let home: ServingLoop
    private let services: CoordinatorServices
    private let journal: PartitionJournal<Machine.Record>
    /// Prepares a loaded state machine before its first command.
    private let prepare: @Sendable (inout Machine) -> Void
    /// Executes effects that are not responses.
    private let perform: @Sendable (Machine.Effect, CoordinatorShard) -> Void
    private var runtime: CoordinatorRuntime<Machine, PartitionJournal<Machine.Record>>?
    private var makeMachine: (@Sendable () -> Machine)?
    /// The epoch in which the log is being loaded.
    private var loadingEpoch: LeaderEpoch?
    /// The latest epoch in which this broker is known to be leader.
    private var latestEpoch: LeaderEpoch = .unknown
    /// Attempts to read the log that have failed in `loadingEpoch`.
    private var failedLoads = 0
    private var calls: [CallID: Reply] = [:]
    private var nextCall: UInt64 = 0
    /// Commands that wait for earlier ones with the same key. A key has a line while its commands are executed.
    private var lines: [String: [LineEntry]] = [:]
    /// The answers that wait until the followers confirm the leadership.
    private var unconfirmed: [CallID: UnconfirmedAnswer] = [:]

    private struct UnconfirmedAnswer {
        var answer: Machine.Effect.Answer
        var timeout: TimerID
        var poll: LeadershipPoll?
    }

    private struct LineEntry {
        var command: Command
        var reply: Reply
    }

    init(
        partition: Partition, home: ServingLoop, services: CoordinatorServices,
        prepare: @escaping @Sendable (inout Machine) -> Void,
        perform: @escaping @Sendable (Machine.Effect, CoordinatorShard) -> Void
    ) {
        self.partition = partition
        self.home = home
        self.services = services
        self.prepare = prepare
        self.perform = perform
        self.journal = PartitionJournal(partition: partition, home: home, services: services)
    }

    // MARK: - Leadership

    /// The epoch in which the active state machine was loaded.
    var leaderEpoch: LeaderEpoch { self.journal.leaderEpoch }

    /// This broker is leader of the partition in `epoch`. Unless it keeps its state machine, it loads the log into `machine`
    /// on a thread that may block on the disk.
    func lead(in epoch: LeaderEpoch, machine: @escaping @Sendable () -> Machine) {
        self.home.loop.assertInEventLoop()
        let keepsMachine = self.keepsMachine(in: epoch)
        self.latestEpoch = epoch
        guard !keepsMachine else { return }
        self.resign()
        self.makeMachine = machine
        self.failedLoads = 0
        self.load(in: epoch, into: machine)
    }

    /// Whether the state machine that is active or loading continues in `epoch`. Loading again would lose what the log does
    /// not have, such as the member ids of a rebalance.
    private func keepsMachine(in epoch: LeaderEpoch) -> Bool {
        guard let first = self.loadingEpoch ?? (self.isActive ? self.journal.leaderEpoch : nil),
            self.partition.leads(since: first), self.partition.leads(since: epoch)
        else { return false }
        // Transaction markers carry the first epoch. Another coordinator may have fenced it in an epoch that this broker
        // has not seen. All state of transactions is in the log, so loading it again loses nothing.
        let writesMarkers = self.partition.topicPartition.topic == InternalTopic.transactions
        return !writesMarkers || epoch == self.latestEpoch || epoch == self.latestEpoch + 1
    }

    private func load(in epoch: LeaderEpoch, into machine: @escaping @Sendable () -> Machine) {
        self.loadingEpoch = epoch
        let loader = CoordinatorLoader<Machine>(partition: self.partition, log: self.services.log)
        self.services.storageWork.perform(on: self.partition) {
            do throws(CoordinatorLoadError) {
                let loaded = try loader.load(into: machine())
                self.home.loop.execute { self.loaded(loaded, in: epoch) }
            } catch {
                self.home.loop.execute { self.loadFailed(error, in: epoch) }
            }
        }
    }

    /// Other replicas may have the lost records. If the damage persists, the log directory is marked as failed, and
    /// another broker becomes leader. If there is no other replica in sync, this one continues to retry.
    private func loadFailed(_ error: CoordinatorLoadError, in epoch: LeaderEpoch) {
        guard self.loadingEpoch == epoch else { return }
        guard error != .unknownRecord else {
            self.loadingEpoch = nil
            return
        }
        let doublings = min(self.failedLoads, Self.reloadDoublingsMax)
        self.failedLoads += 1
        if error == .damaged, doublings == Self.reloadDoublingsMax, self.partition.hasSuccessor {
            self.services.storageWork.failures.report(self.partition)
        }
        let delay = Interval(nanoseconds: Self.reloadDelay.nanoseconds << doublings)
        _ = self.home.loop.schedule(after: delay) { [weak self] in
            guard let self, let machine = self.makeMachine, self.loadingEpoch == epoch else { return }
            self.load(in: epoch, into: machine)
        }
    }

    private func loaded(_ loaded: CoordinatorLoader<Machine>.Loaded, in epoch: LeaderEpoch) {
        guard self.loadingEpoch == epoch else { return }
        self.loadingEpoch = nil
        self.failedLoads = 0
        self.journal.begin(epoch, endOffset: loaded.endOffset)
        let runtime = CoordinatorRuntime<Machine, _>(
            loop: self.home.loop, journal: self.journal, commitTimeout: self.commitTimeout,
            concludeTick: { [weak self] in self?.conclude([$0], $1) },
            resigned: { [weak self] in self?.logLost(in: epoch) })
        self.runtime = runtime
        self.journal.progress = { [weak self] endOffset in
            if let endOffset { self?.runtime?.committed(upTo: endOffset) } else { self?.resign() }
        }
        runtime.activate(loaded.machine, uncommittedUpTo: loaded.endOffset)
        self.journal.awaitCommitOfWhatWasRead()
        runtime.update(self.prepare)
        runtime.run {
            $0.activated($1)
        } conclude: { [weak self] in
            self?.conclude($0, $1)
        }
    }

    /// The state machine was dropped, because another broker is leader or because only some of the records could be
    /// appended. In the second case this broker is still leader and loads the log again.
    private func logLost(in epoch: LeaderEpoch) {
        self.journal.end()
        self.refuseAll()
        _ = self.home.loop.schedule(after: Self.reloadDelay) { [weak self] in
            guard let self, let machine = self.makeMachine, self.loadingEpoch == nil, self.runtime?.isActive == false,
                self.partition.leads(since: epoch)
            else { return }
            self.runtime = nil
            self.load(in: epoch, into: machine)
        }
    }

    private static var reloadDelay: Interval { .milliseconds(100) }
    /// The delay is doubled at most this often: to 6.4 s.
    private static var reloadDoublingsMax: Int { 6 }

    /// How long a request waits until its records are committed.
    private var commitTimeout: Interval {
        let isOfShares = self.partition.topicPartition.topic == InternalTopic.shares
        return self.services.configuration.settings.interval(
            isOfShares ? "share.coordinator.write.timeout.ms" : "offsets.commit.timeout.ms")
    }

    /// This broker is no longer leader of the partition.
    func resign() {
        self.home.loop.assertInEventLoop()
        self.loadingEpoch = nil
        self.journal.end()
        self.runtime?.resign()
        self.runtime = nil
        self.refuseAll()
    }

    private func refuseAll() {
        let calls = self.calls
        self.calls = [:]
        for id in calls.keys.sorted() { calls[id]?(.refused(.notCoordinator)) }
    }

    /// The loop was stopped. Releases the state machine and all pending requests.
    func abandon() {
        self.runtime?.abandon()
        self.runtime = nil
        self.calls = [:]
        self.lines = [:]
        self.unconfirmed = [:]
        self.journal.progress = { _ in }
    }

    package var isActive: Bool { self.runtime?.isActive ?? false }

    // MARK: - Requests

    /// Executes a command for a request.
    func run(_ command: Command, reply: @escaping Reply) {
        self.home.loop.assertInEventLoop()
        guard let runtime = self.runtime, runtime.isActive else {
            reply(.refused(self.loadingEpoch == nil ? .notCoordinator : .coordinatorLoadInProgress))
            return
        }
        let id = CallID(rawValue: self.nextCall)
        self.nextCall += 1
        self.calls[id] = reply
        runtime.run { machine, context in
            let result = command(&machine, id, context)
            let needsPoll = result.needsLeadership && result.records.isEmpty
            return result.replacing(response: (effects: result.response, needsPoll: needsPoll))
        } conclude: { [weak self] response, conclusion in
            self?.conclude(response.effects, conclusion, needsPoll: response.needsPoll)
            // If the append failed, the state machine may not know about the pending request.
            if case .refused(let error) = conclusion { self?.reply(to: id, .refused(error)) }
        }
    }

    /// Executes one command in each iteration of the loop, so that other clients are served in between. Later commands with
    /// the same key are executed afterwards.
    ///
    /// - Parameter reply: called once for each command, with its index.
    func run(
        _ commands: [Command], inLineFor key: String,
        reply: @escaping @Sendable (Int, CoordinatorReply<Machine.Effect.Answer>) -> Void
    ) {
        self.home.loop.assertInEventLoop()
        let isFree = self.lines.isEmpty || self.lines[key] == nil
        if isFree, commands.count == 1 { return self.run(commands[0]) { reply(0, $0) } }
        self.lines[key, default: []] += commands.enumerated().map { index, command in
            LineEntry(command: command) { reply(index, $0) }
        }
        if isFree { self.runNext(inLineFor: key) }
    }

    private func runNext(inLineFor key: String) {
        guard let next = self.lines[key]?.first else {
            self.lines[key] = nil
            return
        }
        self.lines[key]?.removeFirst()
        self.run(next.command, reply: next.reply)
        self.home.loop.execute { self.runNext(inLineFor: key) }
    }

    /// Calls `body` with the state machine, including appended but uncommitted records; with nil if it is not active.
    func read(_ body: (Machine?) -> Void) {
        self.home.loop.assertInEventLoop()
        guard let runtime = self.runtime, runtime.isActive else { return body(nil) }
        _ = runtime.read { body(copy $0) }
    }

    /// Changes volatile state of the state machine, such as its metadata.
    func update(_ change: (inout Machine) -> Void) { self.runtime?.update(change) }

    /// Appends a transaction marker, and replies when it is committed.
    func end(_ marker: TransactionMarker, reply: @escaping @Sendable (ErrorCode) -> Void) {
        self.home.loop.assertInEventLoop()
        guard let runtime = self.runtime, runtime.isActive,
            let record = Machine.Record.marker(marker.producer, isCommit: marker.isCommit)
        else {
            reply(self.loadingEpoch == nil ? .notCoordinator : .coordinatorLoadInProgress)
            return
        }
        self.journal.writing(marker) {
            runtime.run { _, _ in
                CommandResult(records: [record], response: ())
            } conclude: { _, conclusion in
                switch conclusion {
                case .committed(isLate: false): reply(.noError)
                case .committed(isLate: true): break
                case .refused(let error): reply(error)
                }
            }
        }
    }

    private func conclude(_ effects: [Machine.Effect], _ conclusion: CommandConclusion, needsPoll: Bool = false) {
        for effect in effects {
            switch (effect.answer, conclusion) {
            case (let answer?, .committed) where needsPoll: self.replyIfLeading(to: answer.call, answer.answer)
            case (let answer?, .committed): self.reply(to: answer.call, .answer(answer.answer))
            case (let answer?, .refused(let error)): self.reply(to: answer.call, .refused(error))
            case (nil, .committed): self.perform(effect, self)
            case (nil, .refused): break
            }
        }
    }

    /// Replies to a pending request, unless it already timed out.
    private func reply(to call: CallID, _ reply: CoordinatorReply<Machine.Effect.Answer>) {
        self.calls.removeValue(forKey: call)?(reply)
    }
}

// MARK: - Confirming the leadership

extension CoordinatorShard {
    /// Followers disagree for a moment while a metadata change spreads, or while they restart.
    private static var pollPause: Interval { .milliseconds(50) }

    /// Sends the answer if the followers confirm this leader in the time of a commit, and otherwise NOT_COORDINATOR.
    private func replyIfLeading(to call: CallID, _ answer: Machine.Effect.Answer) {
        guard self.calls[call] != nil, self.unconfirmed[call] == nil else { return }
        let timeout = self.home.loop.schedule(after: self.commitTimeout) { [weak self] in
            self?.endPolls(for: call, isConfirmed: false)
        }
        self.unconfirmed[call] = UnconfirmedAnswer(answer: answer, timeout: timeout)
        self.beginPoll(for: call)
    }

    private func beginPoll(for call: CallID) {
        guard self.unconfirmed[call] != nil, let poll = self.partition.leadershipPoll(since: self.leaderEpoch) else {
            return self.endPolls(for: call, isConfirmed: false)
        }
        if poll.isConfirmed == true { return self.endPolls(for: call, isConfirmed: true) }
        self.unconfirmed[call]?.poll = poll
        let image = self.services.metadata.current.image
        for follower in poll.awaited {
            let question = EpochQuestions.Item(partition: self.partition.topicPartition, epoch: poll.epoch) {
                [weak self] agrees in
                guard let self else { return }
                self.home.loop.execute { self.polled(follower, agrees: agrees, for: call) }
            }
            if !self.services.epochQuestions.add(question, to: follower, image) { question.completion(false) }
        }
    }

    private func polled(_ follower: NodeID, agrees: Bool, for call: CallID) {
        self.unconfirmed[call]?.poll?.answered(by: follower, agrees: agrees)
        guard let isConfirmed = self.unconfirmed[call]?.poll?.isConfirmed else { return }
        if isConfirmed { return self.endPolls(for: call, isConfirmed: true) }
        _ = self.home.loop.schedule(after: Self.pollPause) { [weak self] in self?.beginPoll(for: call) }
    }

    private func endPolls(for call: CallID, isConfirmed: Bool) {
        guard let ended = self.unconfirmed.removeValue(forKey: call) else { return }
        self.home.loop.cancel(ended.timeout)
        self.reply(to: call, isConfirmed ? .answer(ended.answer) : .refused(.notCoordinator))
    }
}
