package import Core
package import Inspection
package import Metadata

/// The findings about one link, as one broker sees it.
package struct MirrorChecks {
    package static let name = "mirror"

    private let link: MirrorLink
    private let pace: Pace

    /// A copy that is this far behind and does not catch up is a finding.
    private static let lagMax = Interval.seconds(60)

    package init(_ link: MirrorLink, pace: Pace) { (self.link, self.pace) = (link, pace) }

    package func observe(_ report: MirrorReport, image: MetadataImage, at time: Timestamp) -> [Observation] {
        let failed = image.mirrorTopics(of: self.link.name).filter { $0.mirror.state == .failed }
        // A failed topic falls behind because it has failed, which is a finding of its own.
        let failedIDs = Set(failed.map(\.topic.id))
        var copying = report
        copying.partitions.removeAll { failedIDs.contains($0.id.topicID) }
        return [
            self.failure(failed.map { ($0.topic.name, $0.mirror.reason ?? "") }), self.brokers(image), self.turn(image),
            self.progress(copying), report.round.flatMap(self.omissions), report.round.flatMap(self.lateWrites),
            self.skipped(image, at: time), self.lateStart(image, at: time),
        ].compactMap(\.self)
    }

    private var status: String { "'apus mirror status \(self.link.name)'" }

    private func observation(
        _ aspect: String, _ severity: Severity, value: String, cause: String, remedy: String, minutes: Int64 = 0,
        topics: [String] = []
    ) -> Observation {
        var observation = Observation(
            check: Self.name, subject: "mirror \(self.link.name): \(aspect)", severity: severity, value: value,
            cause: cause, remedy: remedy, after: self.pace.minutes(minutes))
        observation.topics = Array(topics.prefix(10))
        return observation
    }

    private static func listed(_ topics: [String]) -> String {
        Wording.list(topics.prefix(10).map(Wording.topic), total: topics.count)
    }

    private func failure(_ topics: [(name: String, reason: String)]) -> Observation? {
        guard let first = topics.first else { return nil }
        return self.observation(
            "failed", .critical, value: "\(Self.listed(topics.map(\.name))) no longer copied",
            cause: "In \(Wording.topic(first.name)), \(first.reason).",
            remedy: "Delete the topic here to copy it anew, or keep it with 'apus mirror failover --topics'. If the "
                + "cause is gone, use 'apus mirror resume'.", topics: topics.map(\.name))
    }

    /// The topics whose `gap` was noticed within the last day. A finding ends then, because a gap cannot be undone.
    private func topics(in image: MetadataImage, at time: Timestamp, with gap: (CopyGaps) -> Timestamp?) -> [String] {
        let since: Int64 = time.rawValue - self.pace.minutes(24 * 60).milliseconds
        var topics: [String] = []
        for (topic, mirror) in image.mirrorTopics(of: self.link.name) {
            if let noticedAt = gap(mirror.gaps), noticedAt.rawValue > since { topics.append(topic.name) }
        }
        return topics
    }

    private func skipped(_ image: MetadataImage, at time: Timestamp) -> Observation? {
        let topics = self.topics(in: image, at: time) { $0.skippedAt }
        guard !topics.isEmpty else { return nil }
        return self.observation(
            "skipped", .warning, value: "records of \(Self.listed(topics)) are missing in the copy",
            cause: "The source deleted them before they were copied.",
            remedy: "\(self.status) counts them. To prevent gaps, raise the throttle or the source's retention, "
                + "and keep pauses short.", topics: topics)
    }

    private func lateStart(_ image: MetadataImage, at time: Timestamp) -> Observation? {
        let topics = self.topics(in: image, at: time) { $0.lateStartAt }
        guard !topics.isEmpty else { return nil }
        return self.observation(
            "late start", .warning, value: "records of \(Self.listed(topics)) may be missing in the copy",
            cause: "The copy began late, and cannot tell whether the source deleted its oldest records before or after "
                + "the mirror began.",
            remedy: "Find the offsets in the log line 'a mirror cannot tell'. If you do not need the records below "
                + "them, do nothing.", topics: topics)
    }

    private func brokers(_ image: MetadataImage) -> Observation? {
        guard self.link.state != .ended, let broker = MirrorFeature.lacking(in: image).first else { return nil }
        return self.observation(
            "brokers", .critical, value: "broker \(broker) cannot mirror",
            cause:
                "It copies none of the partitions that it leads. With Kafka it also accepts writes to them.",
            remedy: "Run it with Apus and apus.mirror.credentials.dir.")
    }

    private func turn(_ image: MetadataImage) -> Observation? {
        guard self.link.isReversing || !self.link.formerIDs.isEmpty else { return nil }
        let name = self.link.name
        let topics = image.mirrorTopics(of: name).map(\.mirror)
        let hasFailedOver = self.link.state == .ended && topics.contains { $0.promotedEnds == nil }
        let remedy: String
        if self.link.state == .turning {
            remedy = "Repeat 'apus mirror failback \(name)' here, or 'apus mirror reverse \(name)' on the other side."
        } else if self.link.isReversing, !hasFailedOver {
            remedy = "Continue with 'apus mirror reverse \(name)', or go back with --undo."
        } else if topics.contains(where: { $0.state == .stopping }) {
            remedy = "Repeat 'apus mirror failover \(name)'."
        } else {
            return nil
        }
        return self.observation(
            "turn", .critical, value: "a change of direction is not finished",
            cause:
                "Its command still runs, or was interrupted. Topics may be read-only on both sides, or have no copy.",
            remedy: remedy, minutes: 2)
    }

    private func progress(_ report: MirrorReport) -> Observation? {
        guard self.link.state == .active else { return nil }
        let problems =
            [report.problem, report.round?.problem].compactMap(\.self) + report.partitions.compactMap(\.problem)
        if let refusal = problems.first(where: \.isRefusal) {
            return self.observation(
                "refused", .critical, value: "the source refuses the mirror", cause: "\(refusal.text).",
                remedy: "Correct \(self.link.file) in apus.mirror.credentials.dir, or give its user Read, Describe and "
                    + "DescribeConfigs at the source.", minutes: 1)
        }
        let lag = MirrorLag(report.partitions)
        let isBehind = lag.behind > self.pace.minutes(Self.lagMax.milliseconds / 60_000)
        guard isBehind && (lag.records == nil || report.timeLeft == nil) || report.round?.problem != nil else {
            return nil
        }
        let behind = Wording.duration(milliseconds: lag.behind.milliseconds)
        let cause =
            lag.records == nil
            ? "The source has not answered for some partitions."
            : "The source gets records faster than they are copied."
        return self.observation(
            "lag", .warning,
            value: isBehind ? "\(behind) behind, and not catching up" : "new topics and offsets do not follow",
            cause: problems.first.map { "\($0.text)." } ?? cause,
            remedy: "See \(self.status). Check the source and the way to it, or raise the throttle.", minutes: 2)
    }

    private func omissions(_ round: RoundReport) -> Observation? {
        let faults = round.omissions.filter(\.isFault)
        guard let first = faults.first else { return nil }
        let name = first.kind == .topic ? Wording.topic(first.name) : "a \(first.kind.rawValue)"
        return self.observation(
            "incomplete", .warning, value: "\(Wording.count(faults.count, "item")) not copied",
            cause: "For \(name): \(first.reason).", remedy: "\(self.status) lists them.", minutes: 2,
            topics: first.kind == .topic ? [first.name] : [])
    }

    private func lateWrites(_ round: RoundReport) -> Observation? {
        guard !round.lateTopics.isEmpty else { return nil }
        return self.observation(
            "late writes", .critical,
            value: "\(Self.listed(round.lateTopics)) written at the source after the promotion",
            cause: "The source has records beyond those that were copied, and a producer may still use it.",
            remedy:
                "Move the producer. If the source is Apus, 'apus mirror failback \(self.link.name)' there sets the records "
                + "aside; otherwise copy them yourself. 'apus mirror delete \(self.link.name)' ends the watch, and rules out a failback.",
            topics: round.lateTopics)
    }
}
