package import Core

/// The leases of one broker. Its driver calls `renew` each second, and sends the request to `LeaseDivision`.
package struct LeaseHolder: Sendable {
    private let localID: NodeID
    private var ceilings = ByDirection<Int64?>(produce: nil, fetch: nil)
    private var equalShare = 1.0
    private var renewedAt: Instant?
    /// The latest answers, with the newest last.
    private var grants: [(figures: ByDirection<LeaseFigures>, at: Instant)] = []

    package static let interval = Interval.seconds(1)
    /// How long a lease or a demand counts.
    package static let patience = Interval.seconds(5)
    /// A broker that was not throttled asks for more than it used, so that its load can grow.
    private static let headroom = 1.25

    package init(localID: NodeID) { self.localID = localID }

    /// - Parameters:
    ///   - used: the traffic since the previous call.
    ///   - brokers: the active brokers.
    /// - Returns: the request, and the broker that divides the ceilings; nil if there is none.
    package mutating func renew(
        ceilings: ByDirection<Int64?>, used: ByDirection<LeaseBucket.Use>, brokers: [NodeID], now: Instant
    ) -> (request: LeaseMessage, to: NodeID)? {
        for direction in Direction.allCases { precondition(ceilings[direction] != 0, "a ceiling allows no traffic") }
        let seconds = max(now.seconds(since: self.renewedAt ?? now - Self.interval), 0.1)
        (self.ceilings, self.renewedAt) = (ceilings, now)
        self.equalShare = 1 / Double(max(brokers.count, 1))
        let figures = ByDirection { direction in
            let rate = min(Double(used[direction].bytes) / seconds, Double(LeaseFigures.rateMax))
            let demand = ceilings[direction].map { min(rate * Self.headroom / Double($0), 1) } ?? 0
            let wasThrottled = used[direction].wasThrottled
            return LeaseFigures(share: wasThrottled ? 1 : demand, rate: Int64(rate), wasThrottled: wasThrottled)
        }
        return brokers.min().map { (LeaseMessage(broker: self.localID, figures), $0) }
    }

    package mutating func granted(_ answer: LeaseMessage, now: Instant) {
        self.grants = self.grants.filter { now - $0.at < Self.patience } + [(answer.figures, now)]
    }

    /// The rates that this broker may serve now; nil without a ceiling.
    package func leases(at now: Instant) -> ByDirection<Lease?> {
        ByDirection { direction in
            guard let ceiling = self.ceilings[direction].map(Double.init) else { return nil }
            var share = self.grants.last?.figures[direction].share ?? 0
            if self.grants.last.map({ now - $0.at >= Self.patience }) ?? true { share = max(share, self.equalShare) }
            return Lease(rate: share * ceiling, assuredRate: self.equalShare * ceiling)
        }
    }

    /// The bytes per second of the whole cluster over the last five seconds; nil if they are unknown.
    package func clusterRates(at now: Instant) -> ByDirection<Int64>? {
        let recent = self.grants.filter { now - $0.at < Self.patience }.suffix(16)
        guard !recent.isEmpty else { return nil }
        return ByDirection { direction in recent.reduce(0) { $0 + $1.figures[direction].rate } / Int64(recent.count) }
    }

    /// Whether any broker has throttled clients in the five seconds before the last answer.
    package var clusterThrottles: ByDirection<Bool> {
        ByDirection { direction in self.grants.contains { $0.figures[direction].wasThrottled } }
    }
}
