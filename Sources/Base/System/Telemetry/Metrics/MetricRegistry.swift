import Synchronization

/// All metrics of a process by name and labels. Any thread may register metrics. Recording values does not use the
/// registry.
package final class MetricRegistry: Sendable {
    /// The maximum number of series. Further ones are counted in `apus_metric_series_refused_total`.
    package static let seriesMax = 200_000

    struct Family: Sendable {
        var help: String
        var type: String
        var series: [MetricLabels: Metric]
    }

    private struct Content: Sendable {
        var families: [String: Family] = [:]
        var seriesCount = 0
    }

    private let content = Mutex(Content())
    private let refused = Counter()

    package init() {
        let refused = self.refused
        self.register(
            "apus_metric_series_refused_total", "Series dropped because there are too many.", [:],
            .counter(refused))
    }

    /// The counter with this name and these labels. Created if it does not exist.
    package func counter(_ name: MetricName, _ help: String, _ labels: MetricLabels = [:]) -> Counter {
        precondition(name.text.hasSuffix("_total"), "the name of a counter must end with _total")
        let registered = self.register(name, help, labels, .counter(Counter()))
        guard case .counter(let counter) = registered else { preconditionFailure("\(name.text) is not a counter") }
        return counter
    }

    /// The gauge with this name and these labels. Created if it does not exist.
    package func gauge(_ name: MetricName, _ help: String, _ labels: MetricLabels = [:]) -> Gauge {
        let registered = self.register(name, help, labels, .gauge(Gauge()))
        guard case .gauge(let gauge) = registered else { preconditionFailure("\(name.text) is not a gauge") }
        return gauge
    }

    /// The histogram with this name and these labels. Created if it does not exist.
    package func histogram(
        _ name: MetricName, _ help: String, unit: Histogram.Unit, _ labels: MetricLabels = [:]
    ) -> Histogram {
        let registered = self.register(name, help, labels, .histogram(Histogram(unit: unit)))
        guard case .histogram(let histogram) = registered, histogram.unit == unit else {
            preconditionFailure("\(name.text) is not a histogram of \(unit)")
        }
        return histogram
    }

    /// A gauge whose value is computed when the metrics are read, on the reader's thread.
    package func gauge(
        _ name: MetricName, _ help: String, _ labels: MetricLabels = [:], value: @escaping @Sendable () -> Double
    ) {
        self.register(name, help, labels, .computedGauge(value))
    }

    package typealias Sample = (labels: MetricLabels, value: Double)

    /// Gauges whose labels change, such as the partitions of groups. They are computed when the metrics are read, on the
    /// reader's thread. `samples` limits their number; they do not count towards `seriesMax`.
    package func gauges(_ name: MetricName, _ help: String, samples: @escaping @Sendable () -> [Sample]) {
        self.register(name, help, [:], .computedGauges(samples))
    }

    /// Counters whose labels change, like `gauges`.
    package func counters(_ name: MetricName, _ help: String, samples: @escaping @Sendable () -> [Sample]) {
        precondition(name.text.hasSuffix("_total"), "the name of a counter must end with _total")
        self.register(name, help, [:], .computedCounters(samples))
    }

    /// A counter whose value is computed when the metrics are read, on the reader's thread.
    package func counter(
        _ name: MetricName, _ help: String, _ labels: MetricLabels = [:], value: @escaping @Sendable () -> Double
    ) {
        precondition(name.text.hasSuffix("_total"), "the name of a counter must end with _total")
        self.register(name, help, labels, .computedCounter(value))
    }

    /// Removes a series, for example of a deleted topic.
    package func remove(_ name: MetricName, _ labels: MetricLabels = [:]) {
        self.content.withLock { content in
            if content.families[name.text]?.series.removeValue(forKey: labels) != nil { content.seriesCount -= 1 }
        }
    }

    /// The metrics by name. Their values are read after the lock was released.
    var families: [(name: String, family: Family)] {
        let families = self.content.withLock { $0.families }
        return families.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    func series(of name: MetricName) -> [MetricLabels: Metric] {
        self.content.withLock { $0.families[name.text]?.series ?? [:] }
    }

    @discardableResult
    private func register(_ name: MetricName, _ help: String, _ labels: MetricLabels, _ metric: Metric) -> Metric {
        self.content.withLock { content in
            if let family = content.families[name.text] {
                precondition(family.type == metric.type, "\(name.text) is registered as a \(family.type)")
                if let existing = family.series[labels] { return existing }
            }
            guard content.seriesCount < Self.seriesMax else {
                self.refused.increment()
                return metric
            }
            content.seriesCount += 1
            // In place, because a copy of the family would copy all its series.
            content.families[name.text, default: Family(help: help, type: metric.type, series: [:])].series[labels] =
                metric
            return metric
        }
    }
}

/// The name of a metric.
package struct MetricName: Hashable, Sendable, ExpressibleByStringLiteral {
    package var text: String

    /// `name` has only lower-case letters, digits and underscores, and begins with a letter. Counters end with
    /// `_total`, after the unit: `_seconds`, `_bytes`.
    package init(_ name: String) {
        let isValid = name.utf8.allSatisfy { byte in
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) || byte == UInt8(ascii: "_")
                || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
        }
        precondition(isValid && name.first?.isLetter == true, "\(name) is not a valid metric name")
        self.text = name
    }

    package init(stringLiteral value: String) {
        self.init(value)
    }
}

/// The labels of a series, fixed at registration.
package struct MetricLabels: Hashable, Sendable, ExpressibleByDictionaryLiteral {
    /// Sorted by name.
    package let pairs: [Pair]

    package struct Pair: Hashable, Sendable {
        package var name: String
        package var value: String
    }

    package init(dictionaryLiteral elements: (String, String)...) { self.init(elements) }

    /// The names are distinct, and follow the rules of `MetricName`. The values may be any text.
    package init(_ elements: [(String, String)]) {
        self.pairs = elements.map { Pair(name: MetricName($0.0).text, value: $0.1) }.sorted { $0.name < $1.name }
    }

    /// `{a="b",c="d"}` with escaped values, or empty without labels. `extra` is added at the end.
    func rendered(extra: String = "") -> String {
        var parts = self.pairs.map { "\($0.name)=\"\(MetricText.escaped($0.value, isQuoted: true))\"" }
        if !extra.isEmpty { parts.append(extra) }
        return parts.isEmpty ? "" : "{" + parts.joined(separator: ",") + "}"
    }
}
