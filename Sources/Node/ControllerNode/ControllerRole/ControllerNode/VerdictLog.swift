import Core
import Metadata
import System

/// Logs and counts the verdicts of the controller once they are committed.
struct VerdictLog {
    private let log: Logger
    private var counters: [Verdict.Cause: Counter] = [:]

    init(log: Logger, metrics: MetricRegistry) {
        self.log = log
        for cause in Verdict.Cause.allCases {
            self.counters[cause] = metrics.counter(
                "apus_failover_verdicts_total",
                "Decisions of this controller about brokers that hang or do not answer.",
                ["action": cause.action.rawValue, "cause": cause.rawValue])
        }
    }

    func add(_ verdict: Verdict) {
        self.counters[verdict.cause]?.increment()
        let fields: LogFields = [
            "broker": LogValue(verdict.broker), "cause": LogValue(verdict.cause.rawValue),
            "evidence": LogValue(verdict.evidence),
        ]
        switch verdict.cause.action {
        case .fence: self.log.warn("fenced a broker", fields)
        case .demote: self.log.warn("demoted a broker", fields)
        case .relieve: self.log.warn("took the cloud partitions from a broker", fields)
        case .acquit: self.log.info("a broker is no longer suspected", fields)
        }
    }
}
