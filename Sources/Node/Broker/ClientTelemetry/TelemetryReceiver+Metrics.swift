import Core
import Metadata
import System

extension TelemetryReceiver {
    func register(in registry: MetricRegistry) {
        registry.gauges(
            "apus_client_value",
            "The gauges that clients push, with their attributes as labels that begin with attribute_."
        ) { [weak self] in self?.samples(ofCounters: false) ?? [] }
        registry.counters(
            "apus_client_cumulative_total",
            "The counters that clients push, with the same labels as apus_client_value."
        ) { [weak self] in self?.samples(ofCounters: true) ?? [] }
        registry.gauge(
            "apus_telemetry_instances", "Clients of which this broker requests metrics.",
            value: self.figure { $0.count })
        registry.gauge(
            "apus_telemetry_series", "Series that clients have pushed to this broker.",
            value: self.figure { $0.seriesCount })
        registry.counter(
            "apus_telemetry_instances_refused_total", "Requests of clients for whose metrics there was no room.",
            value: self.figure { $0.refusedCount })
        registry.counter(
            "apus_telemetry_points_dropped_total", "Pushed data points that broke a limit or had an unsupported type.",
            value: self.figure { $0.droppedCount })
    }

    private func figure(_ read: @escaping @Sendable (ClientInstances) -> Int) -> @Sendable () -> Double {
        { [weak self] in Double(self.map { read($0.instances) } ?? 0) }
    }

    private func samples(ofCounters: Bool) -> [MetricRegistry.Sample] {
        self.instances.pushingClients.flatMap { client in
            let identity = [
                ("client_id", client.clientID ?? ""), ("client_instance_id", client.instanceID.description),
                ("principal", client.principal),
            ]
            return client.series.filter { $0.isCounter == ofCounters }.map { series -> MetricRegistry.Sample in
                let attributes = series.key.attributes.map { ("attribute_\($0.name)", $0.value) }
                return (MetricLabels(identity + [("name", series.key.name)] + attributes), series.value)
            }
        }
    }
}
