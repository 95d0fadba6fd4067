import Core

/// The times of the controller's periodic tasks.
struct Schedule: Sendable {
    private let idleInterval: Interval?
    private let balanceInterval: Interval
    private let uncleanElectionInterval: Interval
    private let tokenSweepInterval: Interval
    private(set) var idleDeadline: Instant
    private(set) var balanceDeadline: Instant
    private(set) var uncleanElectionDeadline: Instant
    private(set) var tokenSweepDeadline: Instant
    /// When to check for leaders in zones that should not lead.
    private(set) var relocationDeadline: Instant = .distantFuture
    /// When to check the owners of cloud partitions.
    private(set) var cloudDeadline: Instant = .distantFuture
    /// When to check for demoted brokers that lead or are in sync.
    private(set) var demotionDeadline: Instant = .distantFuture
    /// When to check the bin. It counts only while the bin has entries.
    private(set) var binDeadline = Instant(nanoseconds: .min)

    init(_ configuration: ControllerConfiguration, now: Instant) {
        self.idleInterval = configuration.idleIntervalMax > .zero ? configuration.idleIntervalMax : nil
        self.balanceInterval = configuration.leaderImbalanceCheckInterval
        self.uncleanElectionInterval = configuration.uncleanElectionInterval
        self.idleDeadline = self.idleInterval.map { now + $0 } ?? .distantFuture
        self.balanceDeadline =
            configuration.isLeaderBalancingEnabled ? now + self.balanceInterval : .distantFuture
        self.uncleanElectionDeadline = now + self.uncleanElectionInterval
        self.tokenSweepInterval = configuration.delegationTokens?.sweepInterval ?? .zero
        self.tokenSweepDeadline = configuration.delegationTokens == nil ? .distantFuture : now + self.tokenSweepInterval
    }

    var nextDeadline: Instant {
        min(
            self.idleDeadline, self.balanceDeadline, self.uncleanElectionDeadline, self.relocationDeadline,
            self.tokenSweepDeadline, self.cloudDeadline, self.demotionDeadline)
    }

    /// Records were written, so the log is not idle.
    mutating func wrote(now: Instant) {
        if let idleInterval { self.idleDeadline = now + idleInterval }
    }

    /// - Parameter isComplete: false if there is more to do immediately.
    mutating func balanced(now: Instant, isComplete: Bool) {
        self.balanceDeadline = isComplete ? now + self.balanceInterval : now
    }

    /// - Parameter next: when elections that wait continue; nil if none waits.
    mutating func electedUncleanly(now: Instant, next: Instant?) {
        self.uncleanElectionDeadline = min(next ?? .distantFuture, now + self.uncleanElectionInterval)
    }

    mutating func sweptBin(now: Instant, isComplete: Bool) {
        self.binDeadline = isComplete ? now + .seconds(1) : now
    }

    /// Expired delegation tokens were removed.
    mutating func removedTokens(now: Instant, isComplete: Bool) {
        self.tokenSweepDeadline = isComplete ? now + self.tokenSweepInterval : now
    }

    /// - Parameter isDraining: true while zones are drained, because other replicas may join the ISR.
    mutating func relocated(now: Instant, isComplete: Bool, isDraining: Bool) {
        if isComplete {
            self.relocationDeadline = isDraining ? now + Self.drainCheckInterval : .distantFuture
        } else {
            self.relocationDeadline = now
        }
    }

    /// How often drained zones are checked for leaders that could not move before.
    static let drainCheckInterval = Interval.seconds(1)

    /// Checks the zones of leaders with the next tick, because the preferred zones have changed.
    mutating func relocate() {
        self.relocationDeadline = Instant(nanoseconds: .min)
    }

    /// Checks the partitions of demoted brokers with the next tick.
    mutating func demote() {
        self.demotionDeadline = Instant(nanoseconds: .min)
    }

    /// - Parameter isOver: true if no broker is demoted. Until then, others may catch up and stand in.
    mutating func demoted(now: Instant, isComplete: Bool, isOver: Bool) {
        self.demotionDeadline = isOver ? .distantFuture : isComplete ? now + Self.drainCheckInterval : now
    }

    /// Checks the owners of cloud partitions with the next tick.
    mutating func placeCloudPartitions() {
        self.cloudDeadline = Instant(nanoseconds: .min)
    }

    /// Checks them after a broker that is to be emptied has had time to upload what only its disk has.
    mutating func placeCloudPartitionsSoon(now: Instant) {
        self.cloudDeadline = min(self.cloudDeadline, now + .seconds(30))
    }

    mutating func placedCloudPartitions(now: Instant, isComplete: Bool) {
        self.cloudDeadline = isComplete ? .distantFuture : now
    }

    /// Checks the leader balance with the next tick, if it is enabled.
    mutating func balance() {
        if self.balanceDeadline != .distantFuture { self.balanceDeadline = Instant(nanoseconds: .min) }
    }

    /// Checks partitions without a leader with the next tick, because an unclean election may be due.
    mutating func electUncleanly() {
        self.uncleanElectionDeadline = Instant(nanoseconds: .min)
    }
}
