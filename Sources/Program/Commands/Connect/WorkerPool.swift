package import Core

/// Decides which workers of a Connect cluster run on this machine. Workers are numbered from 0.
///
/// | From | To | Cause |
/// |---|---|---|
/// | down | running | it is needed, and its back-off has passed |
/// | running | down | it has exited; it is killed if it hangs |
/// | running | stopping | it is the last one, and fewer were wanted for `surplusDelay` |
/// | stopping | down | it has exited; it is killed after `stopTimeout` |
package struct WorkerPool {
    private let bounds: ClosedRange<Int>
    private let healthTimeout: Interval
    private var states: [State]
    private var neededCount: Int
    private var surplusSince: Instant?

    package enum OnTick: Equatable, Sendable {
        case start(Int)
        case stop(Int)
        case kill(Int)
        case reportExit(Int, restartDelay: Interval)
    }

    /// The result of a health check.
    package enum Health: Sendable {
        case healthy
        case failing
        /// The check has failed, but so have the brokers. A restart would not help.
        case unknown
    }

    private struct Run {
        let since: Instant
        let backoff: Interval
        var wasHealthy = false
        var failingSince: Instant?
    }

    private enum State {
        case down(until: Instant, backoff: Interval)
        case running(Run)
        case stopping(until: Instant)
    }

    /// A worker commits its offsets and leaves its group within this time, unless a task hangs.
    static let stopTimeout = Interval.seconds(60)
    /// A worker that leaves pauses its tasks for half a minute, so a short dip must not stop one.
    private static let surplusDelay = Interval.seconds(60)
    private static let backoffMax = Interval.seconds(60)
    /// Longer than a worker takes to give up on brokers that are down.
    private static let healthyRun = Interval.seconds(300)
    /// A new worker reads its three topics before it is healthy, and would begin again after a restart.
    private static let startTimeout = Interval.seconds(1800)

    package init(bounds: ClosedRange<Int>, healthTimeout: Interval, now: Instant) {
        precondition(bounds.lowerBound >= 1, "without a worker, the number of tasks is unknown")
        self.bounds = bounds
        self.healthTimeout = healthTimeout
        self.states = Array(repeating: State.down(until: now, backoff: .zero), count: bounds.upperBound)
        self.neededCount = bounds.lowerBound
    }

    /// - Parameter wanted: the number that the brokers ask for; nil if it is unknown, which changes nothing.
    package mutating func tick(alive: Set<Int>, wanted: Int?, now: Instant) -> [OnTick] {
        self.follow(wanted ?? self.neededCount, now: now)
        var effects: [OnTick] = []
        for worker in 0..<self.states.count {
            switch self.states[worker] {
            case .down(let until, let backoff):
                precondition(!alive.contains(worker), "a worker runs that was not started")
                guard worker < self.neededCount, now >= until else { continue }
                self.states[worker] = .running(Run(since: now, backoff: backoff))
                effects.append(.start(worker))
            case .running(let run):
                if !alive.contains(worker) {
                    let doubled: Interval = now - run.since >= Self.healthyRun ? .zero : run.backoff + run.backoff
                    let delay = min(max(doubled, Interval.seconds(1)), Self.backoffMax)
                    self.states[worker] = .down(until: now + delay, backoff: delay)
                    effects.append(.reportExit(worker, restartDelay: delay))
                } else if worker >= self.neededCount {
                    self.states[worker] = .stopping(until: now + Self.stopTimeout)
                    effects.append(.stop(worker))
                }
            case .stopping(let until):
                if !alive.contains(worker) {
                    self.states[worker] = .down(until: now, backoff: .zero)
                } else if now >= until {
                    self.states[worker] = .stopping(until: .distantFuture)
                    effects.append(.kill(worker))
                }
            }
        }
        return effects
    }

    /// - Returns: whether the worker hangs, and must be killed. A clean stop would need the thread that hangs.
    package mutating func take(_ health: Health, of worker: Int, now: Instant) -> Bool {
        guard case .running(var run) = self.states[worker] else { return false }
        if health == .healthy { run.wasHealthy = true }
        run.failingSince = health == .failing ? run.failingSince ?? now : nil
        self.states[worker] = .running(run)
        guard let since = run.failingSince else { return false }
        let timeout: Interval = run.wasHealthy ? self.healthTimeout : max(self.healthTimeout, Self.startTimeout)
        return now - since >= timeout
    }

    private mutating func follow(_ wanted: Int, now: Instant) {
        let count = min(max(wanted, self.bounds.lowerBound), self.bounds.upperBound)
        guard count < self.neededCount else {
            self.neededCount = count
            self.surplusSince = nil
            return
        }
        let since = self.surplusSince ?? now
        self.surplusSince = since
        guard now >= since + Self.surplusDelay else { return }
        self.neededCount -= 1
        self.surplusSince = now
    }
}
