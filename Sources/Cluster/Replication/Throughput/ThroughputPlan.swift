package import Configuration
package import Core

/// The limits of a cluster as a function of the time. It has no timers, so a restart changes nothing.
package struct ThroughputPlan: Sendable {
    package let configuration: ThroughputConfiguration
    private let zones: [String: TimeZoneRules]

    /// In bytes per second.
    package struct Limit: Equatable, Sendable {
        package var reserved: Int64?
        /// Nil if nothing is throttled. Never below `reserved`.
        package var ceiling: Int64?
        /// The schedule that has raised `reserved`.
        package var schedule: String?

        package init(reserved: Int64? = nil, ceiling: Int64? = nil, schedule: String? = nil) {
            (self.reserved, self.ceiling, self.schedule) = (reserved, ceiling, schedule)
        }
    }

    /// - Parameter zones: the rules of the schedules' zones other than UTC. A schedule without them never applies.
    package init(_ configuration: ThroughputConfiguration, zones: [String: TimeZoneRules] = [:]) {
        self.configuration = configuration
        self.zones = zones.merging(["UTC": .utc]) { $1 }
    }

    /// The schedules whose time zone is unknown.
    package var ignoredSchedules: [ThroughputSchedule] {
        self.configuration.schedules.filter { self.zones[$0.zone] == nil }
    }

    /// Of the schedules that overlap, the highest applies.
    package func limits(at time: Timestamp) -> ByDirection<Limit> {
        let running = self.configuration.schedules.filter { schedule in
            self.period(of: schedule, at: time).map { $0.lowerBound <= time } ?? false
        }
        return ByDirection { direction in
            let rates = direction == .produce ? self.configuration.produce : self.configuration.fetch
            var limit = Limit(reserved: rates.reserved)
            for schedule in running {
                guard let rate = direction == .produce ? schedule.produce : schedule.fetch else { continue }
                if rate > limit.reserved ?? 0 { (limit.reserved, limit.schedule) = (rate, schedule.name) }
            }
            // A schedule only raises. It gives no ceiling to a direction that has none at other times.
            let ofEdition =
                rates.reserved == nil ? nil : self.configuration.edition?.ceiling(reserved: limit.reserved ?? 0)
            limit.ceiling = (rates.ceiling ?? ofEdition).map { max($0, limit.reserved ?? 0) }
            return limit
        }
    }

    /// The first period of a schedule that has not ended at `time`; nil if there is none, or if its zone is unknown.
    package func period(of schedule: ThroughputSchedule, at time: Timestamp) -> Range<Timestamp>? {
        guard let zone = self.zones[schedule.zone] else { return nil }
        let (now, length) = (time.rawValue / 1000, Int64(schedule.minutes) * 60)
        let earliest = zone.date(at: now - length)
        let candidates = (-1...8).lazy.map(earliest.adding)
        let dates: [CivilDate] =
            switch schedule.days {
            case .once(let date): [date]
            case .daily: Array(candidates.prefix(4))
            case .weekly(let weekdays): candidates.filter { weekdays.contains($0.weekday) }
            }
        let start = dates.lazy.map { zone.instant(of: $0, second: schedule.startMinute * 60) }.first {
            $0 + length > now
        }
        return start.map { Timestamp($0 * 1000)..<Timestamp(($0 + length) * 1000) }
    }
}
