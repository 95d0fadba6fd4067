import Synchronization

/// A registered metric.
enum Metric: Sendable {
    case counter(Counter)
    case gauge(Gauge)
    case histogram(Histogram)
    /// A gauge whose value is computed when it is read.
    case computedGauge(@Sendable () -> Double)
    /// Gauges whose labels and values are computed when they are read.
    case computedGauges(@Sendable () -> [MetricRegistry.Sample])
    /// A counter whose value is computed when it is read.
    case computedCounter(@Sendable () -> Double)
    /// Counters whose labels and values are computed when they are read.
    case computedCounters(@Sendable () -> [MetricRegistry.Sample])

    /// The type in the output.
    var type: String {
        switch self {
        case .counter, .computedCounter, .computedCounters: "counter"
        case .gauge, .computedGauge, .computedGauges: "gauge"
        case .histogram: "histogram"
        }
    }
}

/// A value that only increases. Any thread may use it.
package final class Counter: Sendable {
    private let total = Atomic<UInt64>(0)

    package init() {}

    /// Adds `amount`. The value wraps to 0 at its maximum, which scrapers handle.
    package func increment(by amount: Int = 1) {
        precondition(amount >= 0, "a counter cannot decrease")
        self.total.wrappingAdd(UInt64(amount), ordering: .relaxed)
    }

    package var value: UInt64 { self.total.load(ordering: .relaxed) }
}

/// A value that increases and decreases. Any thread may use it.
package final class Gauge: Sendable {
    private let current = Atomic<Int64>(0)

    package init() {}

    package func set(_ value: Int64) {
        self.current.store(value, ordering: .relaxed)
    }

    package func add(_ amount: Int64) {
        self.current.wrappingAdd(amount, ordering: .relaxed)
    }

    package var value: Int64 { self.current.load(ordering: .relaxed) }
}
