import Core
import Metadata
import Mirroring
import System

extension MirrorService {
    /// All but the topics count the partitions that this broker leads.
    func register(in metrics: MetricRegistry) {
        func samples(_ value: @escaping @Sendable (Figures, MirrorLag) -> Double)
            -> @Sendable () -> [MetricRegistry.Sample]
        {
            { [weak self] in
                (self?.figures ?? []).map {
                    (["mirror": $0.link.name], value($0, MirrorLag($0.report.partitions)))
                }
            }
        }
        metrics.gauges(
            "apus_mirror_lag_records",
            "Offsets that the source had at its last answer, and that are not committed here.",
            samples: samples { _, lag in Double(lag.lastKnownRecords) })
        metrics.gauges(
            "apus_mirror_lag_seconds", "How many seconds the mirror's complete copy is behind the source.",
            samples: samples { _, lag in Double(lag.behind.milliseconds) / 1000 })
        metrics.gauges(
            "apus_mirror_source_silence_seconds", "The longest time since the source has answered for a partition.",
            samples: samples { _, lag in Double(lag.silentMilliseconds) / 1000 })
        metrics.gauges(
            "apus_mirror_skipped_records",
            "Offsets that the source has deleted before they were copied.",
            samples: samples { _, lag in Double(lag.skippedRecords) })
        metrics.counters(
            "apus_mirror_copied_bytes_total", "Bytes that this broker has copied from the source.",
            samples: samples { figures, _ in Double(figures.copied.bytes) })
        metrics.counters(
            "apus_mirror_copied_records_total", "Records that this broker has copied from the source.",
            samples: samples { figures, _ in Double(figures.copied.records) })
        metrics.gauges("apus_mirror_topics", "The topics of a mirror in the whole cluster, by their state.") {
            [mirrors] in
            let image = mirrors.image
            return image.mirrorLinks.flatMap { link in
                let topics = MirrorStatus(link, image: image).topics
                return MirrorStatus.Condition.allCases.map { state -> MetricRegistry.Sample in
                    (["mirror": link.name, "state": state.rawValue], Double(topics.count { $0.condition == state }))
                }
            }
        }
    }
}
