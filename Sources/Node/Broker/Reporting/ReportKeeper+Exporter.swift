import Configuration
import Core
import Metadata
import Serving
package import System

extension ReportKeeper {
    /// Prometheus gives up after ten seconds by default.
    private static let exporterPatience = Interval.seconds(8)
    /// Keeps a response below some tens of megabytes.
    private static let exporterSeriesMax = 150_000

    /// The series of kafka_exporter; nil if the reports take too long. Blocks, so it must not be called on a loop.
    ///
    /// - Parameter listener: the name of the listener whose addresses are shown.
    package func exporterMetrics(listener: String) -> MetricRegistry? {
        let awaited = AwaitedValues<ClusterFigures>(count: 1)
        // Successive scrapes may reach different brokers. With kept reports, an offset could then go back, which
        // `rate` takes for a restart at 0.
        Task { awaited.add(await self.collect()) }
        guard let figures = awaited.wait(atMost: Self.exporterPatience).first else { return nil }
        let image = self.metadata.current.image
        let addresses = image.brokers.filter { !$0.value.isFenced }.mapValues { broker -> String in
            broker.endpoint(listener: listener).map { HostPort(host: $0.host, port: $0.port).description } ?? ""
        }
        let series = ExporterSeries(
            figures.report, image: image, addresses: addresses, seriesMax: Self.exporterSeriesMax)
        let registry = MetricRegistry()
        registry.remove("apus_metric_series_refused_total")
        for (name, family) in series.families {
            registry.gauges(MetricName(name), family.help) {
                family.samples.map { (labels: MetricLabels($0.labels), value: Double($0.value)) }
            }
        }
        return registry
    }
}
