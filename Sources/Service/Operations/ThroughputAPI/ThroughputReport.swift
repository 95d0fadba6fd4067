package import API
package import Configuration
package import Core
package import Replication

/// The limits of a cluster at one time, and how much of them clients use.
package struct ThroughputReport: Sendable {
    package let edition: Edition?
    package let limits: ByDirection<ThroughputPlan.Limit>
    /// Bytes per second; nil if they are unknown.
    package let rates: ByDirection<Int64>?
    package let schedules: [Schedule]

    package struct Schedule: Sendable {
        package let rule: ThroughputSchedule
        /// The running or the next period; nil if none will come.
        package let period: Range<Timestamp>?
        package let isRunning: Bool
    }

    package init(_ plan: ThroughputPlan, rates: ByDirection<Int64>?, at time: Timestamp) {
        self.edition = plan.configuration.edition
        self.limits = plan.limits(at: time)
        self.rates = rates
        self.schedules = plan.configuration.schedules.map { rule in
            let period = plan.period(of: rule, at: time)
            return Schedule(rule: rule, period: period, isRunning: period?.contains(time) ?? false)
        }
    }

    package static let output = Output<ThroughputReport>.object("Throughput") { o in
        o.field("edition", Output<Edition>.cases().orNull) { $0.edition }
        o.field("produce", Self.limit) { ($0.limits.produce, $0.rates?.produce) }
        o.field("fetch", Self.limit) { ($0.limits.fetch, $0.rates?.fetch) }
        o.field("schedules", Self.schedule.list) { $0.schedules }
    }

    private static let limit = Output<(ThroughputPlan.Limit, Int64?)>.object("ThroughputLimit") { o in
        o.field("reserved", .int64.orNull, "Bytes per second now, with the schedules.") { $0.0.reserved }
        o.field("ceiling", .int64.orNull, "Bytes per second now; null if nothing is throttled.") { $0.0.ceiling }
        o.field("schedule", .string.orNull, "The schedule that has raised the reserved rate.") { $0.0.schedule }
        o.field("used", .int64.orNull, "Bytes per second of all clients, if the cluster has a rate.") { $0.1 }
    }

    private static let schedule = Output<Schedule>.object("ThroughputSchedule") { o in
        o.field("name", .string) { $0.rule.name }
        o.field("on", .string) { $0.rule.days.description }
        o.field("at", .string) { $0.rule.start }
        o.field("minutes", .int) { $0.rule.minutes }
        o.field("zone", .string) { $0.rule.zone }
        o.field("produce", .int64.orNull) { $0.rule.produce }
        o.field("fetch", .int64.orNull) { $0.rule.fetch }
        o.field("running", .bool) { $0.isRunning }
        o.field("starts_at", .time.orNull, "Of the running or the next period.") { $0.period?.lowerBound }
        o.field("ends_at", .time.orNull) { $0.period?.upperBound }
    }
}
