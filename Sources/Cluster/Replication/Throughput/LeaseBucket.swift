package import Core

/// The rate that a broker may serve in one direction, in bytes per second.
package struct Lease: Equatable, Sendable {
    /// At least 1.
    package let rate: Double
    /// What the broker gets at least with its next lease, if it throttles now.
    package let assuredRate: Double

    package init(rate: Double, assuredRate: Double) {
        precondition(rate.isFinite && assuredRate.isFinite, "a lease has no limit")
        self.rate = max(rate, 1)
        self.assuredRate = max(assuredRate, rate, 1)
    }
}

/// Enforces a lease with a token bucket that holds one second of it.
///
/// Bytes are always served, and a client then waits until the debt is paid. Unlike the windows of client quotas, the
/// bucket forgets traffic that was within an earlier, larger lease.
///
/// An account waits no longer than its own part of the debt takes at an equal share of the lease, so the account that causes
/// the debt pays it.
package struct LeaseBucket: Sendable {
    package private(set) var lease: Lease?
    /// Negative while the broker is in debt.
    private var tokens = 0.0
    private var filledAt = Instant(nanoseconds: 0)
    private var use = Use()
    /// What each debtor has been credited since the debt began, and the credit at which its part is paid.
    private var credit = 0.0
    private var debtors: [Account: Double] = [:]

    /// The traffic between two renewals.
    package struct Use: Equatable, Sendable {
        package var bytes: Int64
        package var wasThrottled: Bool

        package init(bytes: Int64 = 0, wasThrottled: Bool = false) {
            (self.bytes, self.wasThrottled) = (bytes, wasThrottled)
        }
    }

    /// Clients give up on a request after 30 seconds. Their next request finds the rest of the debt.
    private static let waitSecondsMax = 10.0
    /// In seconds of the assured rate. A larger debt would not make a wait longer, but delay clients long after the load.
    private static let debtSecondsMax = 15.0

    package init() {}

    /// The largest response to a consumer; nil without a lease. It is a quarter of a second of the lease, so that consumers
    /// take turns. It shrinks with the debt, because the longest wait alone cannot hold many consumers to the lease.
    package func responseBytesMax(for account: Account) -> Int? {
        self.lease.map { Int(max($0.assuredRate - self.debt(of: account) / Self.waitSecondsMax, 0) / 4) + 1 }
    }

    /// - Parameter lease: nil only counts.
    package mutating func follow(_ lease: Lease?, now: Instant) {
        self.fill(now)
        self.tokens =
            lease.map { self.lease == nil ? $0.rate : max(min(self.tokens, $0.rate), Self.floor(of: $0)) } ?? 0
        self.lease = lease
        self.checkInvariants()
    }

    /// Counts served bytes. Returns how long their client must wait.
    package mutating func charge(_ bytes: Int, to account: Account, now: Instant) -> Interval {
        self.use.bytes += Int64(bytes)
        guard let lease else { return .zero }
        self.fill(now)
        self.tokens = max(self.tokens - Double(bytes), Self.floor(of: lease))
        guard self.tokens < 0 else { return .zero }
        self.use.wasThrottled = true
        let owed = max(self.debtors[account, default: 0] - self.credit, 0) + Double(bytes)
        self.debtors[account] = self.credit + min(owed, -self.tokens)
        return self.wait(of: account, now: now)
    }

    /// How long the clients of an account must wait for what was served so far.
    package mutating func wait(of account: Account, now: Instant) -> Interval {
        guard let lease else { return .zero }
        self.fill(now)
        // The lease of a broker that was idle is small, but only for one more second.
        let debt = self.debt(of: account)
        let seconds = debt <= lease.rate ? debt / lease.rate : 1 + (debt - lease.rate) / lease.assuredRate
        return .milliseconds(Int64((min(seconds, Self.waitSecondsMax) * 1000).rounded(.up)))
    }

    /// The traffic since the previous call.
    package mutating func takeUse(now: Instant) -> Use {
        self.fill(now)
        self.checkInvariants()
        defer { self.use = Use(wasThrottled: self.tokens < 0) }
        return self.use
    }

    /// The bytes that the whole lease pays while the account waits.
    private func debt(of account: Account) -> Double {
        guard self.tokens < 0, let end = self.debtors[account] else { return 0 }
        // Whole bytes add up to the same sum in any order.
        return min(-self.tokens, self.debtors.values.reduce(0) { $0 + (min($1, end) - self.credit).rounded(.up) })
    }

    /// Divides `earned` equally among the debtors. What one does not need goes to the others.
    private mutating func repay(_ earned: Double) {
        var rest = earned
        while let first = self.debtors.min(by: { $0.value < $1.value }) {
            let needed = (first.value - self.credit) * Double(self.debtors.count)
            guard needed <= rest else {
                self.credit += rest / Double(self.debtors.count)
                return
            }
            rest -= needed
            self.credit = first.value
            self.debtors[first.key] = nil
        }
    }

    private func checkInvariants() {
        guard let lease else { return precondition(self.tokens == 0, "tokens or debts outlive their lease") }
        precondition(self.tokens <= lease.rate, "the bucket holds more than a second of the lease")
        precondition(self.tokens >= Self.floor(of: lease), "the debt exceeds its limit")
    }

    private static func floor(of lease: Lease) -> Double { -Self.debtSecondsMax * lease.assuredRate }

    private mutating func fill(_ now: Instant) {
        guard now > self.filledAt else { return }
        if let lease {
            let earned = now.seconds(since: self.filledAt) * lease.rate
            self.tokens = min(self.tokens + earned, lease.rate)
            self.repay(earned)
        }
        if self.tokens >= 0 {
            self.credit = 0
            if !self.debtors.isEmpty { self.debtors.removeAll(keepingCapacity: true) }
        }
        self.filledAt = now
    }
}

extension Instant {
    func seconds(since earlier: Instant) -> Double { Double((self - earlier).nanoseconds) / 1e9 }
}
