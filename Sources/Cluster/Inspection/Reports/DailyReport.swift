package import Core
import Metadata

/// The report of one day.
package struct DailyReport: Hashable, Sendable {
    /// The figures of a quarter of an hour.
    package struct Point: Hashable, Sendable {
        package var time: Timestamp
        package var availability = Availability()
        /// The mean and the maximum time of the probes that completed.
        package var probeMilliseconds: Double?
        package var probeMillisecondsMax: Int?
        /// Bytes per second; nil before inspection began, and in the future.
        package var bytesIn: Double?
        package var bytesOut: Double?

        package static let milliseconds: Int64 = 900_000
    }

    /// The availability as the prober of one zone has measured it.
    package struct Zone: Hashable, Sendable {
        package var name: String
        package var availability: Availability
    }

    package var date: CivilDate
    package var timeZone: String
    package var clusterID: String
    package var start: Timestamp
    /// The end of the day, or the time of the report if the day is not over.
    package var end: Timestamp
    package var isComplete: Bool
    package var target: AvailabilityTarget?
    package var availability = Availability()
    package var zones: [Zone] = []
    /// For the whole day.
    package var points: [Point] = []
    package var traffic = TrafficSample(bytesIn: 0, bytesOut: 0)
    /// The most important of the findings that were open at some time of the day, as they were at its end.
    package var findings: [Finding] = []
    package var omittedFindings = 0
    package var assessment = Assessment()

    static let findingsMax = 100

    /// The report without the groups and topics that a reader may not describe.
    package func redacted(_ user: Visibility) -> DailyReport {
        var shown = self
        shown.findings = self.findings.compactMap { $0.redacted(user) }
        shown.assessment.lags.removeAll { !user.mayDescribe(.group, $0.group) }
        shown.assessment.advice = self.assessment.advice.map { advice in
            let hidden = Set(advice.topics.filter { !user.mayDescribe(.topic, $0) })
            return Advice(kind: advice.kind, text: Wording.hiding(hidden, in: advice.text))
        }
        return shown
    }
}

/// The availability of a month, from the reports of its days.
package struct MonthlyAvailability: Sendable {
    package let days: [DailyReport]
    package let target: AvailabilityTarget?
    package private(set) var total = Availability()
    package private(set) var zones: [DailyReport.Zone] = []
    private let milliseconds: Int64

    /// - Parameter milliseconds: the length of the whole month.
    package init(days: [DailyReport], target: AvailabilityTarget?, milliseconds: Int64) {
        self.days = days
        self.target = target
        self.milliseconds = milliseconds
        var zones: [String: Availability] = [:]
        for day in days {
            self.total += day.availability
            for zone in day.zones { zones[zone.name, default: Availability()] += zone.availability }
        }
        self.zones = zones.sorted { $0.key < $1.key }.map { DailyReport.Zone(name: $0.key, availability: $0.value) }
    }

    /// The downtime that the target still allows in the month; negative if it is missed.
    package var allowedDowntimeMilliseconds: Int64? {
        self.target?.allowedDowntime(inMilliseconds: self.milliseconds).subtractingClamped(
            self.total.downtimeMilliseconds)
    }
}
