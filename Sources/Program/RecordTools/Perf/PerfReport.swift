import Configuration
package import Core

/// The results of a measurement.
package struct PerfReport: Sendable {
    var records = 0
    var bytes = 0
    package var failed = 0
    package var firstError: ErrorCode?
    /// The broker's message for that error.
    package var firstMessage: String?
    var seconds: Double = 0
    var latency: LatencyHistogram?
    var pauses: PauseWatch?
    package var brokerCPUSeconds: Double?
    package var clientCPUSeconds: Double = 0

    private var recordsPerSecond: Double { self.seconds > 0 ? Double(self.records) / self.seconds : 0 }
    private var megabytesPerSecond: Double { self.seconds > 0 ? Double(self.bytes) / self.seconds / 1e6 : 0 }
    private var gigabytes: Double { Double(self.bytes) / 1e9 }

    private static let percentiles: [(name: String, fraction: Double)] = [
        ("p50", 0.5), ("p95", 0.95), ("p99", 0.99), ("p99.9", 0.999),
    ]

    package static func milliseconds(_ interval: Interval) -> Double { Double(interval.nanoseconds) / 1e6 }

    private static func text(_ interval: Interval, _ places: Int) -> String {
        self.milliseconds(interval).text(places: places)
    }

    /// One line during the measurement.
    package var progress: String {
        var text =
            "\(self.records) records, \(self.recordsPerSecond.text(places: 0)) records/s, "
            + "\(self.megabytesPerSecond.text(places: 1)) MB/s"
        if let latency = self.latency, latency.count > 0 {
            text +=
                ", p50 \(Self.text(latency.percentile(0.5), 1)) ms, p99 \(Self.text(latency.percentile(0.99), 1)) ms, "
                + "max \(Self.text(latency.max, 1)) ms"
        }
        return text
    }

    package var text: String {
        var lines = [
            "\(self.records) records (\((Double(self.bytes) / 1e6).text(places: 1)) MB) in "
                + "\(self.seconds.text(places: 2)) s: \(self.recordsPerSecond.text(places: 0)) records/s, "
                + "\(self.megabytesPerSecond.text(places: 1)) MB/s"
        ]
        if self.failed > 0 { lines.append("\(self.failed) records failed") }
        if let latency = self.latency, latency.count > 0 {
            let parts = Self.percentiles.map { name, fraction in
                "\(name) \(Self.text(latency.percentile(fraction), 2))"
            }
            lines.append(
                "latency in ms: \(parts.joined(separator: ", "))"
                    + ", max \(Self.text(latency.max, 2)), mean \(Self.text(latency.mean, 2))")
        }
        if let pauses = self.pauses {
            lines.append(
                "longest pause between successes: \(Self.text(pauses.longest, 1)) ms, of one partition "
                    + "\(Self.text(pauses.longestOfPartition, 1)) ms")
        }
        lines.append(self.cost("client", self.clientCPUSeconds))
        if let broker = self.brokerCPUSeconds { lines.append(self.cost("brokers", broker)) }
        return lines.joined(separator: "\n") + "\n"
    }

    private func cost(_ who: String, _ seconds: Double) -> String {
        let perGigabyte = self.gigabytes > 0 ? seconds / self.gigabytes : 0
        return "CPU of the \(who): \(seconds.text(places: 2)) s, \(perGigabyte.text(places: 3)) s per GB"
    }

    package var json: JSONValue {
        var members: [JSONValue.Member] = [
            .init(name: "records", value: .integer(Int64(self.records))),
            .init(name: "bytes", value: .integer(Int64(self.bytes))),
            .init(name: "failed", value: .integer(Int64(self.failed))),
            .init(name: "seconds", value: .double(self.seconds)),
            .init(name: "recordsPerSecond", value: .double(self.recordsPerSecond)),
            .init(name: "megabytesPerSecond", value: .double(self.megabytesPerSecond)),
            .init(name: "clientCpuSeconds", value: .double(self.clientCPUSeconds)),
        ]
        if let latency = self.latency {
            var parts = Self.percentiles.map { name, fraction in
                JSONValue.Member(name: name, value: .double(Self.milliseconds(latency.percentile(fraction))))
            }
            parts.append(.init(name: "max", value: .double(Self.milliseconds(latency.max))))
            parts.append(.init(name: "mean", value: .double(Self.milliseconds(latency.mean))))
            members.append(.init(name: "latencyMs", value: .object(parts)))
        }
        if let pauses = self.pauses {
            members.append(.init(name: "longestPauseMs", value: .double(Self.milliseconds(pauses.longest))))
            members.append(
                .init(name: "longestPartitionPauseMs", value: .double(Self.milliseconds(pauses.longestOfPartition))))
        }
        if let broker = self.brokerCPUSeconds {
            members.append(.init(name: "brokerCpuSeconds", value: .double(broker)))
            members.append(
                .init(
                    name: "brokerCpuSecondsPerGB",
                    value: .double(self.gigabytes > 0 ? broker / self.gigabytes : 0)))
        }
        return .object(members)
    }
}

/// A measurement in progress.
struct PerfMeasurement {
    var report = PerfReport()
    var began: Instant?
    var last: Instant?

    /// The report with the time from the start to the last record.
    var timedReport: PerfReport {
        var report = self.report
        if let began = self.began, let last = self.last {
            report.seconds = Double((last - began).nanoseconds) / 1e9
        }
        return report
    }
}
