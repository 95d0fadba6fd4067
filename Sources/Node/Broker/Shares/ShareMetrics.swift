import Shares
import Telemetry

/// Counts what happens to the records of the share partitions that this broker leads.
final class ShareMetrics: Sendable {
    private let delivered = Counter()
    private let redelivered = Counter()
    private let accepted = Counter()
    private let rejected = Counter()
    private let released = Counter()
    private let expired = Counter()
    private let exhausted = Counter()

    func add(_ tally: ShareTally) {
        guard tally != ShareTally() else { return }
        self.delivered.increment(by: Int(tally.delivered))
        self.redelivered.increment(by: Int(tally.redelivered))
        self.accepted.increment(by: Int(tally.accepted))
        self.rejected.increment(by: Int(tally.rejected))
        self.released.increment(by: Int(tally.released))
        self.expired.increment(by: Int(tally.expired))
        self.exhausted.increment(by: tally.givenUp.count)
    }

    func register(_ registry: MetricRegistry) {
        registry.counter("apus_share_deliveries_total", "Records that share consumers have acquired.") {
            Double(self.delivered.value)
        }
        registry.counter("apus_share_redeliveries_total", "Records that were delivered to share consumers again.") {
            Double(self.redelivered.value)
        }
        let outcomes = [
            ("accepted", self.accepted), ("rejected", self.rejected), ("released", self.released),
            ("expired", self.expired),
        ]
        for (outcome, counter) in outcomes {
            registry.counter("apus_share_outcomes_total", "Deliveries that have ended.", ["outcome": outcome]) {
                Double(counter.value)
            }
        }
        registry.counter("apus_share_exhausted_total", "Records that were archived at the limit of deliveries.") {
            Double(self.exhausted.value)
        }
    }
}
