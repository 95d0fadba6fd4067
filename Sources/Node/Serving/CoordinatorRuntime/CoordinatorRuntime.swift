package import Core
package import Metadata
package import System

/// The result of a command.
package enum CommandConclusion: Equatable, Sendable {
    /// All records up to those of the command are committed. If `isLate` is true, the caller has already received a
    /// timeout.
    case committed(isLate: Bool)
    /// The records could not be appended, were not committed in time, or this node is no longer leader. In the last
    /// two cases they may still be committed.
    case refused(ErrorCode)
}

/// A command whose records are not committed yet. It is outside of the runtime, so that its arrays are not generic.
private struct Waiter {
    /// The offset of the last record that the response depends on.
    let offset: Offset
    let deadline: Instant
    let conclude: (CommandConclusion) -> Void
}

/// Runs a state machine on its log while this node is leader: executes commands, appends their records, and sends the
/// responses when the records are committed. Runs on one event loop.
///
/// Transitions: idle -> active (`activate` with a state machine that has applied the whole log) -> idle (`resign`, or
/// because the log reports that leadership is lost). Commands are completed in the order of their execution.
package final class CoordinatorRuntime<Machine: ReplicatedStateMachine, Log: Journal>
where Log.Record == Machine.Record {

    /// Keeps the state machine in one place. In generic code, each use of an optional struct would copy it.
    private final class Active {
        var machine: Machine

        init(_ machine: consuming Machine) {
            self.machine = machine
        }

        var nextDeadline: Instant { Self.nextDeadline(of: &self.machine) }

        /// Without `inout`, the state machine would be copied for reading.
        @inline(never)
        private static func nextDeadline(of machine: inout Machine) -> Instant { machine.nextDeadline }
    }

    package let loop: EventLoop
    package let journal: Log
    private let commitTimeout: Interval?
    private let concludeTick: (Machine.Effect, CommandConclusion) -> Void
    private let resigned: () -> Void
    private var active: Active?
    /// In ascending order of offsets and deadlines.
    private var waiters: [Waiter] = []
    /// The number of commands at the start of `waiters` that already timed out.
    private var lateCount = 0
    private var timer: TimerID?
    private var timerDeadline = Instant.distantFuture

    /// Both closures are called on the loop.
    ///
    /// - Parameters:
    ///   - commitTimeout: the time after which an uncommitted command fails with REQUEST_TIMED_OUT. With nil, it waits
    ///     as long as this node is leader.
    ///   - concludeTick: receives the effects of the state machine's periodic work.
    ///   - resigned: called when this node is no longer leader, after all pending commands have failed.
    package init(
        loop: EventLoop, journal: Log, commitTimeout: Interval?,
        concludeTick: @escaping (Machine.Effect, CommandConclusion) -> Void, resigned: @escaping () -> Void
    ) {
        self.loop = loop
        self.journal = journal
        self.commitTimeout = commitTimeout
        self.concludeTick = concludeTick
        self.resigned = resigned
    }

    package var isActive: Bool { self.active != nil }

    /// Reads the state machine, including uncommitted records; nil if this node is not leader. Call it on the loop, or
    /// while a simulated loop is not running.
    package func read<Result>(_ body: (borrowing Machine) -> Result) -> Result? {
        guard let machine = self.active?.machine else { return nil }
        return body(machine)
    }

    // MARK: - Leadership

    /// Takes a state machine that has applied all records of the log.
    ///
    /// - Parameter endOffset: the end of the applied records that may be uncommitted. A new leader may still lose them,
    ///   so responses and effects that depend on them must wait until they are committed. Nil if all applied records
    ///   are committed.
    package func activate(_ machine: consuming Machine, uncommittedUpTo endOffset: Offset? = nil) {
        self.loop.assertInEventLoop()
        precondition(self.active == nil && self.waiters.isEmpty, "the previous state machine is still active")
        self.active = Active(machine)
        if let endOffset, endOffset > 0 { self.wait(for: endOffset - 1, self.context) { _ in } }
        self.schedule()
    }

    /// This node is no longer leader. Drops the state machine, and all pending commands fail with NOT_COORDINATOR.
    package func resign() {
        self.loop.assertInEventLoop()
        guard self.active != nil else { return }
        self.active = nil
        self.schedule()
        let waiters = self.waiters.dropFirst(self.lateCount)
        self.waiters = []
        self.lateCount = 0
        for waiter in waiters { waiter.conclude(.refused(.notCoordinator)) }
        self.resigned()
    }

    /// The loop was stopped. Releases the state machine and all pending commands.
    package func abandon() {
        self.active = nil
        self.waiters = []
        self.lateCount = 0
    }

    /// All records below `endOffset` are committed.
    package func committed(upTo endOffset: Offset) {
        self.loop.assertInEventLoop()
        var count = 0
        while count < self.waiters.count, self.waiters[count].offset < endOffset { count += 1 }
        guard count > 0 else { return }
        let done = self.waiters.prefix(count)
        let late = min(count, self.lateCount)
        self.waiters.removeFirst(count)
        self.lateCount -= late
        for (index, waiter) in done.enumerated() { waiter.conclude(.committed(isLate: index < late)) }
    }

    // MARK: - Commands

    /// Changes volatile state of the state machine, such as the state of connections. Has no effect if this node is not
    /// leader.
    package func update(_ change: (inout Machine) -> Void) {
        self.loop.assertInEventLoop()
        guard self.active != nil else { return }
        self.changing(change)
        self.schedule()
    }

    /// Executes a command and appends its records. `conclude` receives its response when the records are committed, or
    /// the error.
    ///
    /// - Returns: false if this node is not leader. The command was not executed, and `conclude` is not called.
    @discardableResult
    package func run<Response>(
        _ command: (inout Machine, MachineContext) -> CommandResult<Machine.Record, Response>,
        conclude: @escaping (Response, CommandConclusion) -> Void
    ) -> Bool {
        self.loop.assertInEventLoop()
        guard self.active != nil else { return false }
        let context = self.context
        let result = self.changing { command(&$0, context) }
        self.append(result, context) { [response = result.response] in conclude(response, $0) }
        self.schedule()
        return true
    }

    private var context: MachineContext {
        MachineContext(
            now: self.loop.now, time: self.loop.clock.wall, appendOffset: self.journal.endOffset,
            leaderEpoch: self.journal.leaderEpoch)
    }

    /// Calls `body` with the state machine, which is mutated in place.
    private func changing<Result>(_ body: (inout Machine) -> Result) -> Result {
        guard let active = self.active.take() else {
            preconditionFailure("this node is not leader, or another command is running")
        }
        let result = body(&active.machine)
        self.active = active
        return result
    }

    private func append<Response>(
        _ result: CommandResult<Machine.Record, Response>, _ context: MachineContext,
        _ conclude: @escaping (CommandConclusion) -> Void
    ) {
        guard !result.records.isEmpty else {
            // A response that depends on earlier uncommitted records must wait for them.
            if let last = self.waiters.last, !result.isImmediate {
                self.wait(for: last.offset, context, conclude)
            } else {
                conclude(.committed(isLate: false))
            }
            return
        }
        let outcome = self.journal.append(result.records, isAtomic: result.isAtomic)
        // During the append, the log may have detected that this node is no longer leader. `resign` has then dropped
        // the state machine.
        guard self.active != nil else {
            conclude(.refused(.notCoordinator))
            return
        }
        switch outcome {
        case .appended(let first):
            self.apply(result.records, from: first)
            self.wait(for: first + Int64(result.records.count - 1), context, conclude)
        case .refused(let error):
            let effects = self.changing { $0.refused(result.records, error, context) }
            conclude(.refused(error))
            for effect in effects { self.concludeTick(effect, .committed(isLate: false)) }
        case .lost:
            conclude(.refused(.notCoordinator))
            self.resign()
        }
    }

    private func apply(_ records: [Machine.Record], from first: Offset) {
        let epoch = self.journal.leaderEpoch
        self.changing { machine in
            for index in 0..<records.count {
                let record = records[index]
                do {
                    try machine.apply(record, at: first + Int64(index), epoch: epoch)
                } catch {
                    // The state machine cannot apply its own record. Continuing would spread the corruption.
                    preconditionFailure("the state machine cannot apply its own record \(record): \(error)")
                }
            }
        }
    }

    private func wait(for offset: Offset, _ context: MachineContext, _ conclude: @escaping (CommandConclusion) -> Void)
    {
        let deadline = self.commitTimeout.map { context.now + $0 } ?? .distantFuture
        self.waiters.append(Waiter(offset: offset, deadline: deadline, conclude: conclude))
    }
}

// MARK: - Time

extension CoordinatorRuntime {
    /// Sets the timer to the next deadline of the state machine or of a pending command.
    private func schedule() {
        let waiting = self.lateCount < self.waiters.count ? self.waiters[self.lateCount].deadline : .distantFuture
        let deadline = if let active = self.active { min(active.nextDeadline, waiting) } else { Instant.distantFuture }
        // A timer that fires too early is set again, which costs less than moving it for every command.
        guard deadline < self.timerDeadline || self.active == nil else { return }
        if let timer = self.timer { self.loop.cancel(timer) }
        self.timer = nil
        self.timerDeadline = deadline
        guard deadline != .distantFuture else { return }
        self.timer = self.loop.schedule(at: deadline) { [weak self] in
            guard let self else { return }
            self.timer = nil
            self.timerDeadline = .distantFuture
            self.timerFired()
        }
    }

    private func timerFired() {
        let now = self.loop.now
        while self.lateCount < self.waiters.count, self.waiters[self.lateCount].deadline <= now {
            let waiter = self.waiters[self.lateCount]
            self.lateCount += 1
            waiter.conclude(.refused(.requestTimedOut))
        }
        guard let due = self.active?.nextDeadline else { return }
        guard due <= now else {
            self.schedule()
            return
        }
        self.run { machine, context in
            machine.tick(context)
        } conclude: { effects, conclusion in
            for effect in effects { self.concludeTick(effect, conclusion) }
        }
    }
}
