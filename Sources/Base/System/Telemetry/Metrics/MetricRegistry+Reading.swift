extension MetricRegistry {
    /// The current values of all series of a counter or a gauge, in no particular order. Computed values are computed on
    /// the caller's thread.
    package func samples(of name: MetricName) -> [Sample] {
        self.series(of: name).flatMap { labels, metric -> [Sample] in
            switch metric {
            case .counter(let counter): [(labels, Double(counter.value))]
            case .gauge(let gauge): [(labels, Double(gauge.value))]
            case .computedGauge(let value), .computedCounter(let value): [(labels, value())]
            case .computedGauges(let samples), .computedCounters(let samples): samples()
            case .histogram: []
            }
        }
    }
}

extension MetricLabels {
    /// The value of a label; nil if the series does not have it.
    package subscript(name: String) -> String? { self.pairs.first { $0.name == name }?.value }
}
