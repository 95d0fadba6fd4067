extension BrokerConfigs {
    /// Metrics.
    static let metrics: [ConfigKey] = [
        ConfigKey(
            "metric.reporters", .list, "org.apache.kafka.common.metrics.JmxReporter", valid: .list(), .low,
            update: .clusterWide,
            "Classes that report metrics."),
        ConfigKey(
            "metrics.num.samples", .int, "2", valid: .atLeast(1), .low,
            "Samples kept for each metric."),
        ConfigKey(
            "metrics.recording.level", .string, "INFO", .low,
            "The level of detail of recorded metrics."),
        ConfigKey(
            "metrics.sample.window.ms", .long, "30000", valid: .atLeast(1), .low,
            "The length of a sample."),
        ConfigKey(
            "kafka.metrics.reporters", .list, "", valid: .list(), .low,
            "Classes that report Yammer metrics."),
        ConfigKey(
            "kafka.metrics.polling.interval.secs", .int, "10", valid: .atLeast(1), .low,
            "How often Yammer metrics are reported."),
        ConfigKey(
            "telemetry.max.bytes", .int, "1048576", valid: .atLeast(1), .low,
            "The maximum size of metrics that a client pushes, before and after decompression."),
        ConfigKey(
            "apus.metrics.topics.max", .int, "1000", valid: .atLeast(0), .low,
            "How many topics of the cluster have metrics of their own. 0 turns the metrics by topic off."),
        ConfigKey(
            "apus.metrics.kafka.exporter.enable", .boolean, "false", .low,
            "Whether a broker serves the series of kafka_exporter at /metrics/kafka-exporter of apus.http.listener."),
    ]
}
