package import Core

/// Divides the ceilings among the brokers, by their latest demands.
package struct LeaseDivision: Sendable {
    private var demands: [NodeID: (figures: ByDirection<LeaseFigures>, at: Instant)] = [:]

    /// This part is divided equally, so that an idle broker can serve its first requests at once.
    private static let floors = 0.05

    package init() {}

    /// Answers a request.
    ///
    /// - Parameter brokers: the active brokers. One that has not asked recently is assumed to use an equal share.
    package mutating func grant(_ request: LeaseMessage, among brokers: [NodeID], now: Instant) -> LeaseMessage {
        let others = brokers.filter { $0 != request.broker }
        self.demands = self.demands.filter { now - $0.value.at < LeaseHolder.patience }
        if others.count < brokers.count { self.demands[request.broker] = (request.figures, now) }
        let unknown = LeaseFigures(share: 1 / Double(others.count + 1), rate: 0)
        let figures = ByDirection { direction in
            let all = [request.figures[direction]] + others.map { self.demands[$0]?.figures[direction] ?? unknown }
            return LeaseFigures(
                share: Self.shares(for: all.map(\.share))[0],
                rate: all.reduce(0) { min($0 + $1.rate, LeaseFigures.rateMax) },
                wasThrottled: all.contains(where: \.wasThrottled))
        }
        return LeaseMessage(broker: request.broker, figures)
    }

    /// Max-min fairness: small demands are met, and the large ones get equal shares. What no broker demands is spread
    /// equally.
    package static func shares(for demands: [Double]) -> [Double] {
        precondition(!demands.isEmpty, "a ceiling is divided among no brokers")
        let count = Double(demands.count)
        var shares = demands.map { max($0, Self.floors / count) }
        var rest = 1.0
        for (served, index) in shares.indices.sorted(by: { shares[$0] < shares[$1] }).enumerated() {
            shares[index] = min(shares[index], rest / (count - Double(served)))
            rest -= shares[index]
        }
        precondition(rest >= 0, "the shares exceed the ceiling")
        return shares.map { $0 + rest / count }
    }
}
