package import Core

/// The probes of a period: one for each round and partition.
package struct Availability: Hashable, Sendable {
    package var good = 0
    package var due = 0
    /// The time of the rounds, each weighted by the share of its partitions that failed.
    package var downtimeMilliseconds: Int64 = 0

    package init() {}

    package init(good: Int, due: Int, interval: Interval) {
        self.good = good
        self.due = due
        self.downtimeMilliseconds = due == 0 ? 0 : interval.milliseconds * Int64(due - good) / Int64(due)
    }

    /// Nil if no round was due.
    package var percent: Double? { self.due == 0 ? nil : Double(self.good) * 100 / Double(self.due) }

    /// `99.987 %`. It is rounded down, so that a period with a failure never shows as 100 %.
    package var text: String {
        guard self.due > 0 else { return "no data" }
        if self.good == self.due { return "100 %" }
        return "\((Double(self.good * 100_000 / self.due) / 1000).text(places: 3)) %"
    }

    /// Refuses counts that are impossible, or whose products would overflow.
    func checkDecoded() -> Bool { (0..<1 << 40).contains(self.due) && (0...self.due).contains(self.good) }

    package static func += (sum: inout Availability, part: Availability) {
        sum.good += part.good
        sum.due += part.due
        sum.downtimeMilliseconds = sum.downtimeMilliseconds.addingClamped(part.downtimeMilliseconds)
    }
}

/// The availability that an edition promises for a month.
package struct AvailabilityTarget: Hashable, Sendable {
    package var edition: String
    /// 999_500 for 99.95 %.
    package var partsPerMillion: Int

    package init(edition: String, partsPerMillion: Int) {
        self.edition = edition
        self.partsPerMillion = min(max(0, partsPerMillion), 1_000_000)
    }

    package var percent: Double { Double(self.partsPerMillion) / 10_000 }

    package func isMet(by availability: Availability) -> Bool {
        availability.good * 1_000_000 >= availability.due * self.partsPerMillion
    }

    /// The downtime that the target allows in a period.
    package func allowedDowntime(inMilliseconds period: Int64) -> Int64 {
        period / 1000 * Int64(1_000_000 - self.partsPerMillion) / 1000
    }
}
