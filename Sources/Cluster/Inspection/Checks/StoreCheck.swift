package import Core

/// Judges the object store as one broker sees it.
package struct StoreCheck: Sendable {
    private let broker: NodeID
    private let pace: Pace
    /// The upload lag when it was last zero or falling, and the latest one.
    private var low: (bytes: Int64, at: Instant)?
    private var lag: Int64 = 0
    private var untestedSince: [NodeID: Instant] = [:]

    package init(broker: NodeID, pace: Pace) {
        self.broker = broker
        self.pace = pace
    }

    /// A store that fails has the same subject on all brokers, so it is one finding.
    ///
    /// - Parameters:
    ///   - failure: nil if the store works.
    ///   - uploadLag: the bytes of closed segments that are not uploaded yet.
    package mutating func take(store: String, failure: String?, uploadLag: Int64, now: Instant) -> [Observation] {
        if self.low == nil || uploadLag == 0 || uploadLag < self.lag { self.low = (uploadLag, now) }
        self.lag = uploadLag
        if let failure {
            var seen = Observation(
                check: "store", subject: "object store", severity: .critical, value: "\(store) cannot be used",
                cause: "On broker \(self.broker), \(failure).",
                remedy:
                    "See /health of each broker. If requests fail, check the store, its credentials and the network.",
                after: self.pace.minutes(1))
            seen.consequences = [
                "If requests fail, cloud topics take no records, and tiered topics keep their segments on local disks",
                "Consumers stop at records that the store cannot deliver",
            ]
            return [seen]
        }
        guard let low = self.low, uploadLag > low.bytes, now - low.at >= self.pace.minutes(10) else { return [] }
        var seen = Observation(
            check: "store", subject: "uploads of broker \(self.broker)", severity: .warning,
            value: "\(Wording.bytes(uploadLag)) wait for their upload",
            cause:
                "The upload lag has not fallen for \(Wording.duration(milliseconds: (now - low.at).milliseconds)), so local disks fill.",
            remedy: "Raise remote.log.manager.copy.max.bytes.per.second, or the bandwidth to the store.")
        seen.witness = self.broker
        return [seen]
    }

    /// Reports the peers that stay untested. Each has its own time, so that a rolling restart raises no finding.
    package mutating func take(untestedPeers: [NodeID], now: Instant) -> [Observation] {
        let before = exchange(&self.untestedSince, with: [:])
        var late: [String] = []
        for peer in untestedPeers {
            let since: Instant = before[peer] ?? now
            self.untestedSince[peer] = since
            if now - since >= self.pace.minutes(10) { late.append("broker \(peer)") }
        }
        guard !late.isEmpty else { return [] }
        var seen = Observation(
            check: "store", subject: "consistency tests of broker \(self.broker)", severity: .warning,
            value: "no test was answered by \(Wording.list(late))",
            cause: "It is unknown whether these brokers see each other's objects. If not, a failover loses records.",
            remedy: "Check their /health and the network between them.")
        seen.witness = self.broker
        return [seen]
    }
}
