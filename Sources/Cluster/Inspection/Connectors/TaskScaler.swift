import Core

/// Decides the number of tasks of one sink. It is not stored, so a new inspector measures again.
///
/// The lag is the time that the sink needs for its backlog at its current rate. Timestamps play no part, because
/// producers set them.
///
/// Steps:
/// - Double: the lag was above the target for two minutes, and will not reach it within 15.
/// - Undo: the lag is still above the target, and the rate has not risen. The next attempt waits 30 minutes, and each
///   further one twice as long.
/// - One less: for 15 minutes the lag was below half the target, and fewer tasks could have carried the load.
struct TaskScaler: Sendable {
    struct Step {
        let tasks: Int
        let reason: String
    }

    /// Sums over the partitions of a group. Clients choose the offsets, so integers could overflow.
    private struct Sample {
        let time: Instant
        let partitions: Int
        var consumed = 0.0
        var backlog = 0.0

        /// Nil if the lag is unknown.
        init?(_ group: GroupsView.Group, at time: Instant) {
            let positions = group.positions.filter { !group.leftTopics.contains($0.partition.topic) }
            guard group.hasAllPositions, !positions.isEmpty else { return nil }
            self.time = time
            self.partitions = positions.count
            for position in positions {
                guard let unread = position.unread else { return nil }
                self.consumed += Double(position.committed.rawValue)
                self.backlog += Double(unread.records)
            }
        }
    }

    /// The last two minutes. Rates are in records per millisecond.
    private struct Window {
        let rate: Double
        /// Of the backlog.
        let growth: Double
        /// The smallest one, because a backlog seems to grow between commits.
        let backlog: Double
        let lastBacklog: Double
        let partitions: Int
    }

    /// The rate of one task, measured while the sink was behind.
    private struct Capacity {
        var rate: Double
        let expiresAt: Instant
        /// Whether a step down had left too few tasks. Better rates then do not count: with uneven partitions, they
        /// would lead to the same step again.
        let isFinal: Bool
    }

    private let pace: Pace
    /// `tasks.max` at the last poll.
    private var tasks = 0
    private var samples: [Sample] = []
    /// Each change restarts all tasks, so samples before this time do not count.
    private var settledAt = Instant(nanoseconds: .min)
    private var calmSince: Instant?
    /// A doubling whose effect is not known yet, with the rate before it.
    private var trial: (from: Int, to: Int, rate: Double)?
    /// The wait after a doubling that did not help.
    private var hold: (minutes: Int64, until: Instant)?
    private var capacity: Capacity?
    private var wasLastStepDown = false

    private static let minutesPerDay: Int64 = 1440

    init(pace: Pace) { self.pace = pace }

    /// Takes a poll. If a step does not reach the workers, it is decided again from new samples.
    ///
    /// - Parameter group: nil unless all tasks run.
    mutating func take(tasks: Int, _ bounds: TaskBounds, group: GroupsView.Group?, now: Instant) -> Step? {
        if exchange(&self.tasks, with: tasks) != tasks { self.settle(now) }
        guard now >= self.settledAt else { return nil }
        var step: Step?
        if !bounds.tasks.contains(tasks) {
            let nearest = min(max(tasks, bounds.tasks.lowerBound), bounds.tasks.upperBound)
            step = Step(tasks: nearest, reason: "it was outside its bounds")
        } else if let window = self.window(adding: group.flatMap { Sample($0, at: now) }) {
            step = self.decide(window, bounds, now: now)
        }
        guard let step else { return nil }
        precondition(bounds.tasks.contains(step.tasks) && step.tasks != tasks, "a step is a change within the bounds")
        self.settle(now)
        return step
    }

    private mutating func settle(_ now: Instant) {
        self.settledAt = now + self.pace.minutes(1)
        self.forgetSamples()
    }

    /// The sink was interrupted, or not observed.
    mutating func forgetSamples() {
        self.samples = []
        self.calmSince = nil
    }

    private mutating func window(adding sample: Sample?) -> Window? {
        guard let sample else {
            self.forgetSamples()
            return nil
        }
        if let last = self.samples.last {
            // Rates are measured up to a commit. More tasks do not help a sink that commits nothing.
            if sample.consumed == last.consumed, sample.backlog > 0 { return nil }
            if sample.consumed < last.consumed || sample.partitions != last.partitions { self.forgetSamples() }
        }
        self.samples.append(sample)
        let start = sample.time - self.pace.minutes(2)
        guard let index = self.samples.lastIndex(where: { $0.time <= start }) else { return nil }
        self.samples.removeFirst(index)
        let first = self.samples[0]
        let span = Double((sample.time - first.time).milliseconds)
        return Window(
            rate: (sample.consumed - first.consumed) / span, growth: (sample.backlog - first.backlog) / span,
            backlog: self.samples.map(\.backlog).min() ?? 0, lastBacklog: sample.backlog,
            partitions: sample.partitions)
    }

    private mutating func decide(_ window: Window, _ bounds: TaskBounds, now: Instant) -> Step? {
        if let capacity = self.capacity {
            if !capacity.isFinal { self.capacity?.rate = max(capacity.rate, window.rate / Double(self.tasks)) }
            if now >= capacity.expiresAt { self.capacity = nil }
        }
        let allowed = window.rate * Double(bounds.lagTarget.milliseconds)
        if window.backlog > allowed {
            self.calmSince = nil
            if let step = self.undo(window, now: now), bounds.tasks.contains(step.tasks) { return step }
            self.trial = nil
            let expected = window.backlog + window.growth * Double(self.pace.minutes(15).milliseconds)
            return expected > allowed ? self.double(window, bounds, now: now) : nil
        }
        self.trial = nil
        let fewer = self.tasks - 1
        // A tenth is left for the noise of the measurements.
        let loadMax: Double = self.capacity.map { $0.rate * Double(fewer) * 0.9 } ?? .infinity
        let isCalm = window.backlog <= allowed / 2 && window.rate + window.growth <= loadMax
        self.calmSince = isCalm ? self.calmSince ?? now : nil
        guard let since = self.calmSince, now - since >= self.pace.minutes(15) else { return nil }
        // After a time without commits, the smallest backlog is the one from before it.
        guard window.lastBacklog <= allowed / 2 else { return nil }
        self.hold = nil
        guard bounds.tasks.contains(fewer) else { return nil }
        self.wasLastStepDown = true
        return Step(tasks: fewer, reason: "its lag stayed low")
    }

    private mutating func double(_ window: Window, _ bounds: TaskBounds, now: Instant) -> Step? {
        if let hold = self.hold, now < hold.until { return nil }
        let more = min(self.tasks * 2, bounds.tasks.upperBound, window.partitions)
        guard more > self.tasks else { return nil }
        self.trial = (from: self.tasks, to: more, rate: window.rate)
        self.capacity = Capacity(
            rate: window.rate / Double(self.tasks), expiresAt: now + self.pace.minutes(Self.minutesPerDay),
            isFinal: self.wasLastStepDown)
        self.wasLastStepDown = false
        return Step(tasks: more, reason: "its lag stayed above the target")
    }

    private mutating func undo(_ window: Window, now: Instant) -> Step? {
        guard let trial = self.trial, trial.to == self.tasks else { return nil }
        // The new tasks have helped if they do a fifth of what they could.
        let possibleGain = trial.rate * Double(trial.to - trial.from) / Double(trial.from)
        guard window.rate - trial.rate < possibleGain / 5 else { return nil }
        let minutes = min((self.hold?.minutes ?? 15) * 2, Self.minutesPerDay)
        self.hold = (minutes: minutes, until: now + self.pace.minutes(minutes))
        self.capacity = nil
        return Step(tasks: trial.from, reason: "more tasks did not raise its rate")
    }
}
