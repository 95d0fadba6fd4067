/// The limits of the metrics that clients push to a broker.
package struct TelemetryConfiguration: Hashable, Sendable {
    /// The maximum size of one push, both before and after decompression.
    package var pushBytesMax: Int32
    package var instancesMax: Int
    package var seriesMax: Int

    package init(_ settings: ConfigSettings) {
        self.pushBytesMax = Int32(clamping: settings.int("telemetry.max.bytes"))
        self.instancesMax = settings.int("apus.telemetry.instances.max")
        self.seriesMax = settings.int("apus.telemetry.series.max")
    }
}
