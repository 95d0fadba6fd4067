import CSystem
package import Core
import Glibc
import Synchronization

/// A thread that waits for descriptors, timers and work from other threads, and runs their handlers one after the
/// other.
///
/// States: created -> running (`start`) -> stopping (`stop`) -> ended (after the queued work has run). A waiting loop
/// uses no CPU: it wakes up only for ready descriptors, the earliest timer and `execute`.
///
/// Each iteration runs, in this order: ready descriptors, due timers, queued work, and the iteration-end handlers, in
/// which connections send their responses.
///
/// A virtual loop (`init(name:host:)`) has no thread; see `turn`. Otherwise it behaves the same, except that `stop`
/// discards queued work.
package final class EventLoop: Sendable {
    package typealias Work = @Sendable () -> Void

    private struct Inbox {
        var work: [QueuedWork] = []
        /// Virtual sources that may be ready.
        var signals: [Registration] = []
        /// The loop sleeps or is about to. Threads that add work must signal it.
        var isWakeNeeded = false
        var isStopRequested = false
        var hasEnded = false
    }

    /// Like `QueuedWork`, but it stays on the loop.
    struct TimerAction {
        let run: () -> Void
    }

    /// State that only the loop's thread accesses.
    final class Confined {
        var now: Instant
        var registrations = RegistrationTable()
        /// The sources of a virtual loop.
        var watches = VirtualWatches()
        var timers = TimerHeap<TimerAction>()
        var work: [QueuedWork] = []
        /// What an iteration has left of its work for the next one.
        var postponed: ArraySlice<QueuedWork> = []
        var iterationEndHandlers: [any IterationEndHandler] = []
        /// Empty arrays, kept for their capacity, so that an iteration allocates nothing.
        var spareWork: [QueuedWork] = []
        var spareHandlers: [any IterationEndHandler] = []
        /// The loop has ended, or the virtual loop was stopped, and runs nothing more.
        var hasHalted = false
        var maySleep = false

        init(now: Instant) {
            self.now = now
        }

        var hasWork: Bool { !self.work.isEmpty || !self.postponed.isEmpty }
    }

    package let name: String
    /// The clock of timers and of `now`.
    package let clock: NodeClock
    /// -1 on a virtual loop.
    let epoll: Int32
    private let wake: Int32
    private let inbox = Mutex(Inbox())
    private let threadIdentity = Atomic<UInt>(0)
    private let thread = Mutex<WorkerThread?>(nil)
    private let stalls = Mutex(StallMeter())
    // Unsafe: only the loop's thread accesses it, and every access asserts that.
    nonisolated(unsafe) let confined: Confined

    private static let wakeToken = UInt64.max
    private static let eventCountMax = 512
    /// Pieces of queued work that an iteration runs before descriptors and timers have their turn again.
    package static let workPerIterationMax = 1000

    /// - Throws: if no descriptors are left.
    package init(name: String) throws(SystemError) {
        self.name = name
        self.clock = .system
        self.confined = Confined(now: MonotonicClock.now())
        self.epoll = try SystemError.check(apus_epoll_create(), "epoll_create1")
        self.wake = try SystemError.check(apus_eventfd(), "eventfd")
        // Edge-triggered and never read: each signal is one event.
        let events = apus_epoll_in | apus_epoll_edge
        _ = try SystemError.check(
            apus_epoll_control(self.epoll, EPOLL_CTL_ADD, self.wake, events, Self.wakeToken), "epoll_ctl")
    }

    /// Creates a loop without a thread. Its owner calls `turn`.
    package init(name: String, host: any VirtualHost) {
        self.name = name
        self.clock = NodeClock(host)
        self.confined = Confined(now: host.now)
        self.epoll = -1
        self.wake = -1
        self.inbox.withLock { $0.isWakeNeeded = true }
    }

    deinit {
        guard self.epoll >= 0 else { return }
        _ = apus_close(self.wake)
        _ = apus_close(self.epoll)
    }

    /// Lets the loop make file calls, because no client waits for it. Only before its first iteration.
    package func allowSleeping() { self.confined.maySleep = true }

    /// The time in long iterations so far, including the running iteration. Zero on a virtual loop. Thread-safe.
    package var stalledTime: Interval {
        guard self.clock.host == nil else { return .zero }
        return self.stalls.withLock { $0.total(now: MonotonicClock.now()) }
    }

    /// Starts the thread. Previously queued work runs first.
    package func start() throws(SystemError) {
        precondition(self.clock.host == nil, "a virtual loop cannot be started")
        // Writing to a closed socket must return an error instead of ending the process.
        apus_signal_ignore(SIGPIPE)
        let thread = try WorkerThread(name: self.name) { self.run() }
        self.thread.withLock { (slot: inout WorkerThread?) in
            precondition(slot == nil, "the loop was already started")
            slot = thread
        }
    }

    /// Stops the loop after the queued work; returns immediately. Registered handlers are released.
    ///
    /// A virtual loop stops immediately, even during a turn, and discards queued work and timers.
    package func stop() {
        guard self.clock.host == nil else {
            self.halt()
            return
        }
        let wake = self.inbox.withLock { inbox in
            inbox.isStopRequested = true
            defer { inbox.isWakeNeeded = false }
            return inbox.isWakeNeeded
        }
        if wake { _ = apus_eventfd_signal(self.wake) }
    }

    /// Waits until the thread has ended. Do not call it on the loop itself.
    package func join() {
        precondition(!self.isInEventLoop, "a loop cannot wait for itself")
        self.thread.withLock { $0 }?.join()
    }

    /// Whether the caller runs on the loop's thread.
    package var isInEventLoop: Bool { self.threadIdentity.load(ordering: .relaxed) == apus_thread_current() }

    @inline(__always)
    package func assertInEventLoop() {
        assert(self.isInEventLoop, "must be called on the event loop")
    }

    /// The time at which the current iteration began. Only on the loop.
    package var now: Instant {
        self.assertInEventLoop()
        return self.confined.now
    }

    /// Runs `work` on the loop after the work that is already queued, never during this call. Any thread may call it.
    ///
    /// - Returns: false after the loop has ended; the work does not run then.
    @discardableResult
    package func execute(_ work: @escaping Work) -> Bool {
        if self.isInEventLoop {
            guard !self.confined.hasHalted else { return false }
            self.confined.work.append(QueuedWork(work))
            return true
        }
        enum Outcome { case refused, queued, queuedAsleep }
        let outcome = self.inbox.withLock { inbox -> Outcome in
            if inbox.hasEnded { return .refused }
            inbox.work.append(QueuedWork(work))
            guard inbox.isWakeNeeded else { return .queued }
            inbox.isWakeNeeded = false
            return .queuedAsleep
        }
        if outcome == .queuedAsleep { self.wakeUp() }
        return outcome != .refused
    }

    private func wakeUp() {
        if let host = self.clock.host { host.wake(self) } else { _ = apus_eventfd_signal(self.wake) }
    }

    /// Calls `handler` once at the end of this iteration. Only on the loop.
    package func callAtIterationEnd(_ handler: any IterationEndHandler) {
        self.assertInEventLoop()
        self.confined.iterationEndHandlers.append(handler)
    }
}

// MARK: The thread

extension EventLoop {
    private func run() {
        self.threadIdentity.store(apus_thread_current(), ordering: .relaxed)
        let events = UnsafeMutablePointer<epoll_event>.allocate(capacity: Self.eventCountMax)
        defer { events.deallocate() }
        var isStopping = false
        if !self.confined.maySleep { apus_no_sleep_begin() }
        while !isStopping {
            let now = MonotonicClock.now()
            self.stalls.withLock { $0.end(now: now) }
            let timeout = self.timeoutBeforeSleep(now: now)
            let count = apus_epoll_wait(self.epoll, events, Int32(Self.eventCountMax), timeout)
            precondition(count >= 0, "epoll_wait failed: \(SystemError.text(of: -count))")
            // `runWork` will find the work that other threads add during the handlers, so they need not signal the loop.
            self.inbox.withLock { $0.isWakeNeeded = false }
            let start = MonotonicClock.now()
            self.confined.now = start
            self.stalls.withLock { $0.begin(now: start) }
            for index in 0..<Int(count) {
                self.dispatch(token: apus_epoll_token(events + index), events: apus_epoll_events(events + index))
            }
            isStopping = self.iterate()
        }
        self.stalls.withLock { $0.end(now: MonotonicClock.now()) }
        if !self.confined.maySleep { apus_no_sleep_end() }
        self.end()
    }

    /// Runs the part of an iteration after the ready descriptors. Returns whether the loop must end.
    func iterate() -> Bool {
        self.runTimers()
        let isStopping = self.runWork()
        self.runIterationEnd()
        return isStopping
    }

    private func dispatch(token: UInt64, events: UInt32) {
        guard token != Self.wakeToken, let entry = self.confined.registrations[Registration(token: token)] else {
            return
        }
        entry.handler.descriptorReady(Readiness(rawValue: events))
    }

    /// Runs only the timers that exist when it begins: a timer that is scheduled for the same time runs in the next
    /// iteration.
    private func runTimers() {
        let count = self.confined.timers.insertionCount
        while let action = self.confined.timers.popDue(self.confined.now, insertedUpTo: count) { action.run() }
    }

    /// The maximum time to sleep in nanoseconds; -1 for no limit, 0 if there is work.
    private func timeoutBeforeSleep(now: Instant) -> Int64 {
        guard !self.confined.hasWork, self.confined.iterationEndHandlers.isEmpty else { return 0 }
        var timeout: Int64 = -1
        if let earliest = self.confined.timers.earliest {
            guard earliest > now else { return 0 }
            timeout = (earliest - now).nanoseconds
        }
        return self.beginWait() ? timeout : 0
    }

    /// From now on, threads that add work signal the loop. Returns false if there is work already.
    func beginWait() -> Bool {
        self.inbox.withLock { inbox in
            if !inbox.work.isEmpty || !inbox.signals.isEmpty || inbox.isStopRequested { return false }
            inbox.isWakeNeeded = true
            return true
        }
    }

    /// Runs the work that is queued when it begins, up to the limit of an iteration. Returns whether the loop must end.
    private func runWork() -> Bool {
        let confined = self.confined
        var queued: [QueuedWork] = []
        swap(&queued, &confined.spareWork)
        let isStopping = self.inbox.withLock { inbox in
            inbox.isWakeNeeded = false
            if !inbox.work.isEmpty { swap(&queued, &inbox.work) }
            return inbox.isStopRequested
        }
        if !confined.postponed.isEmpty {
            var batch: ArraySlice<QueuedWork> = []
            swap(&batch, &confined.postponed)
            batch += queued
            self.run(batch)
        } else if !queued.isEmpty {
            self.run(queued[...])
        }
        Self.clear(&queued)
        if !confined.work.isEmpty {
            swap(&queued, &confined.work)
            if confined.postponed.isEmpty { self.run(queued[...]) } else { confined.postponed += queued }
            Self.clear(&queued)
        }
        swap(&queued, &confined.spareWork)
        return isStopping
    }

    /// Empties an array and keeps its memory, unless a burst has made it large.
    private static func clear<Element>(_ array: inout [Element]) {
        if !array.isEmpty { array.removeAll(keepingCapacity: array.count <= Self.workPerIterationMax) }
    }

    private func run(_ batch: ArraySlice<QueuedWork>) {
        for work in batch.prefix(Self.workPerIterationMax) {
            if self.confined.hasHalted { return }
            work.run()
        }
        guard batch.count > Self.workPerIterationMax, !self.confined.hasHalted else { return }
        self.confined.postponed = batch.dropFirst(Self.workPerIterationMax)
    }

    /// A handler that requests another call runs in the next iteration, which does not sleep.
    private func runIterationEnd() {
        guard !self.confined.iterationEndHandlers.isEmpty else { return }
        var handlers: [any IterationEndHandler] = []
        swap(&handlers, &self.confined.spareHandlers)
        swap(&handlers, &self.confined.iterationEndHandlers)
        for handler in handlers {
            if self.confined.hasHalted { return }
            handler.iterationEnded()
        }
        Self.clear(&handlers)
        swap(&handlers, &self.confined.spareHandlers)
    }

    /// Runs the queued work and rejects new work.
    private func end() {
        while true {
            _ = self.runWork()
            self.runIterationEnd()
            guard !self.confined.hasWork, self.confined.iterationEndHandlers.isEmpty else { continue }
            let hasEnded = self.inbox.withLock { inbox in
                inbox.hasEnded = inbox.work.isEmpty
                return inbox.hasEnded
            }
            if hasEnded { break }
        }
        // Releasing handlers and timers may add work, which would never run.
        self.confined.hasHalted = true
        self.confined.registrations.removeAll()
        self.confined.timers = TimerHeap()
        self.threadIdentity.store(0, ordering: .relaxed)
    }
}

// MARK: Turns of a virtual loop

extension EventLoop {
    func beginTurn() {
        precondition(self.threadIdentity.load(ordering: .relaxed) == 0, "a turn must not run within another turn")
        self.threadIdentity.store(apus_thread_current(), ordering: .relaxed)
        if !self.confined.maySleep { apus_no_sleep_begin() }
    }

    func endTurn() {
        if !self.confined.maySleep { apus_no_sleep_end() }
        self.threadIdentity.store(0, ordering: .relaxed)
    }

    func takeSignals() -> [Registration] {
        self.inbox.withLock { inbox in
            var taken: [Registration] = []
            swap(&taken, &inbox.signals)
            return taken
        }
    }

    func post(_ registration: Registration) {
        let isAsleep = self.inbox.withLock { inbox in
            if inbox.hasEnded { return false }
            inbox.signals.append(registration)
            defer { inbox.isWakeNeeded = false }
            return inbox.isWakeNeeded
        }
        if isAsleep { self.wakeUp() }
    }

    /// Discards everything. Nothing runs after this.
    private func halt() {
        let ended = self.inbox.withLock { inbox in
            let ended = inbox
            inbox = Inbox()
            inbox.hasEnded = true
            return ended
        }
        let dropped = self.confined.empty()
        // Releasing these objects may call the loop, so its state must be consistent by now.
        withExtendedLifetime((ended, dropped)) {}
    }
}

extension EventLoop.Confined {
    /// Removes everything.
    fileprivate func empty() -> [Any] {
        self.hasHalted = true
        let dropped: [Any] = [
            self.registrations, self.watches, self.timers, self.work, self.postponed, self.iterationEndHandlers,
        ]
        self.registrations = RegistrationTable()
        self.watches = VirtualWatches()
        self.timers = TimerHeap()
        self.work = []
        self.postponed = []
        self.iterationEndHandlers = []
        return dropped
    }
}

// MARK: Timers

extension EventLoop {
    /// Runs `action` on the loop at `deadline` or shortly after. Only on the loop.
    package func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
        self.assertInEventLoop()
        return self.confined.timers.insert(TimerAction(run: action), at: deadline)
    }

    /// Runs `action` on the loop after `interval`. Only on the loop.
    package func schedule(after interval: Interval, _ action: @escaping () -> Void) -> TimerID {
        self.schedule(at: self.now + interval, action)
    }

    /// Runs `action` on the loop at the next multiple of `interval` on the clock. Only on the loop.
    ///
    /// The wait can be much shorter than `interval`. Periodic work shares its wake-ups this way: on an idle node, a
    /// wake-up costs more than the work.
    package func schedule(atMultipleOf interval: Interval, _ action: @escaping () -> Void) -> TimerID {
        self.schedule(at: self.now.roundedDown(to: interval) + interval, action)
    }

    /// Does nothing if the timer has fired. Only on the loop.
    package func cancel(_ timer: TimerID) {
        self.assertInEventLoop()
        self.confined.timers.cancel(timer)
    }
}

// MARK: Descriptors

extension EventLoop {
    /// Watches `descriptor` and retains `handler` until `deregister`. Only on the loop.
    package func register(
        _ descriptor: Int32, for interest: Interest, handler: any ReadinessHandler
    ) throws(SystemError) -> Registration {
        self.assertInEventLoop()
        precondition(self.clock.host == nil, "a virtual loop watches no descriptors")
        let entry = RegistrationTable.Entry(handler: handler, descriptor: descriptor, interest: interest)
        let registration = self.confined.registrations.insert(entry)
        let result = apus_epoll_control(
            self.epoll, EPOLL_CTL_ADD, descriptor, interest.rawValue, registration.token)
        if result < 0 {
            self.confined.registrations.remove(registration)
            throw SystemError(number: -result, operation: "epoll_ctl")
        }
        return registration
    }

    /// Changes the events to watch for. Free if nothing changes. Only on the loop.
    package func setInterest(_ interest: Interest, of registration: Registration) {
        self.assertInEventLoop()
        guard let entry = self.confined.registrations[registration], entry.interest != interest else { return }
        self.confined.registrations.setInterest(interest, of: registration)
        if self.clock.host != nil {
            self.confined.watches.mayBeReady(registration)
            return
        }
        let result = apus_epoll_control(
            self.epoll, EPOLL_CTL_MOD, entry.descriptor, interest.rawValue, registration.token)
        precondition(result >= 0, "epoll_ctl failed: \(SystemError.text(of: -result))")
    }

    /// Stops watching. No event is delivered after this call. Call it before closing the descriptor. Only on the loop.
    package func deregister(_ registration: Registration) {
        self.assertInEventLoop()
        guard let entry = self.confined.registrations.remove(registration) else { return }
        if self.clock.host != nil {
            self.confined.watches.remove(registration)
            return
        }
        // This fails only if the descriptor was already closed, which ended the watch.
        _ = apus_epoll_control(self.epoll, EPOLL_CTL_DEL, entry.descriptor, 0, 0)
    }
}
