import Core
import Metadata

/// Finds recent unclean elections that have lost records, or may have. All of them are one finding.
enum LossCheck {
    static let name = "data-loss"

    /// Nothing can undo a loss, so its finding ends this long after the last news of it.
    static let minutes: Int64 = 60
    /// Keeps the finding readable.
    static let consequencesMax = 10

    static func observation(in image: MetadataImage, at time: Timestamp, pace: Pace) -> Observation? {
        let reports = image.lossReports.all
        // The many partitions of internal topics must not hide those of users.
        let all =
            reports.filter { !InternalTopic.isInternal($0.topic) }
            + reports.filter { InternalTopic.isInternal($0.topic) }
        let recent = all.filter { $0.isAlarming && time - $0.changedAt < pace.minutes(Self.minutes).milliseconds }
        guard !recent.isEmpty else { return nil }
        let certain = recent.filter { $0.verdict == .certain }
        let count =
            (image.lossReports.isFull ? "at least " : "")
            + Wording.count(Set((certain.isEmpty ? recent : certain).map(\.partition)).count, "partition")
        let shown = (certain + recent.filter { $0.verdict != .certain }).prefix(Self.consequencesMax)
        let isWaiting = recent.contains { !image.brokers(awaitedBy: $0).isEmpty }
        var seen = Observation(
            check: Self.name, subject: "unclean elections", severity: certain.isEmpty ? .warning : .critical,
            value: certain.isEmpty
                ? "acknowledged records may be lost in \(count)"
                : "acknowledged records are lost in \(count)",
            cause: "No replica with all records was available, so another one became the leader.",
            remedy: "`apus leaders losses` shows the offsets, and the groups and transactions that are affected. "
                + "In a compacted topic, write each key that lost a record again, because replicas may have "
                + "different values for it."
                + (isWaiting ? " Replicas that return set the lost records aside and complete the reports." : ""))
        seen.consequences = shown.map { "\(Wording.partition($0.name)): \(Self.loss(of: $0))" }
        seen.topics = Set(shown.map(\.topic)).sorted()
        return seen
    }

    private static func loss(of report: LossReport) -> String {
        if let lost = report.certain { return "offsets \(lost.lowerBound) to \(lost.upperBound - 1) are lost" }
        return report.possible?.firstOffset.map { "offsets from \($0) on may be lost" } ?? "records may be lost"
    }
}
