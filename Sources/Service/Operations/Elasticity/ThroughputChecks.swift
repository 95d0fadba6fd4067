import Configuration
package import Core
package import Inspection
import Replication

/// Reports a cluster that needs more than its reservation for long, or that runs at its ceiling.
package struct ThroughputChecks: FindingSource {
    private let leases: LeaseDriver
    private let pace: Pace

    package let checks = ["throughput"]

    package init(leases: LeaseDriver, pace: Pace) { (self.leases, self.pace) = (leases, pace) }

    package var availabilityTarget: AvailabilityTarget? {
        self.leases.status.plan.configuration.edition.map {
            AvailabilityTarget(edition: $0.rawValue, partsPerMillion: $0.availabilityPartsPerMillion)
        }
    }

    package func observe(at time: Timestamp) -> [Observation]? {
        let status = self.leases.status
        guard let rates = status.rates else { return status.plan.configuration.hasRates ? nil : [] }
        let limits = status.plan.limits(at: time)
        return Direction.allCases.flatMap {
            self.observe($0, rate: rates[$0], isThrottled: status.throttles[$0], limits[$0])
        }
    }

    private func observe(_ direction: Direction, rate: Int64, isThrottled: Bool, _ limit: ThroughputPlan.Limit)
        -> [Observation]
    {
        let (clients, name) = (direction == .produce ? "Producers" : "Consumers", direction.rawValue)
        var found: [Observation] = []
        if let reserved = limit.reserved, rate > reserved, limit.ceiling != reserved {
            found.append(
                Observation(
                    check: self.checks[0], subject: "\(name) reservation", severity: .warning,
                    value: "\(Wording.bytes(rate))/s exceeds the reserved \(Wording.bytes(reserved))/s",
                    cause:
                        "\(clients) need more than is reserved, and the rest is metered as elastic. 'apus usage' shows who.",
                    remedy:
                        "Raise it with 'apus throughput set --\(name)-reserved', or for set times with 'apus throughput schedule'.",
                    after: self.pace.minutes(60)))
        }
        // Idle brokers keep up to 5 % of the ceiling.
        if let ceiling = limit.ceiling, rate >= ceiling - ceiling / 10 {
            found.append(
                Observation(
                    check: self.checks[0], subject: "\(name) ceiling", severity: isThrottled ? .critical : .warning,
                    value:
                        "\(Wording.bytes(rate))/s is \(isThrottled ? "at" : "near") the ceiling of \(Wording.bytes(ceiling))/s",
                    cause: isThrottled
                        ? "\(clients) are throttled, because they need more than the cluster allows. 'apus usage' shows who."
                        : "\(clients) will be throttled if they need more. 'apus usage' shows who uses it.",
                    remedy:
                        "Raise it with 'apus throughput set --\(name)-ceiling', or give the largest clients a quota.",
                    after: self.pace.minutes(5)))
        }
        return found
    }
}
