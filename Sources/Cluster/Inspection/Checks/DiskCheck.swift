import Core

/// Judges the log directories of one node, and forecasts when they are full.
struct DiskCheck: Sendable {
    private struct Sample {
        var time: Instant
        var usable: [String: Int64]
    }

    /// One for each `spacing`, the oldest first.
    private var samples: [Sample] = []
    /// The sizes of the topics between one and two `shortWindow`s ago, and those that replace them.
    private var topicSizes: [(time: Instant, bytes: [String: Int64])] = []
    /// The size of the replicas in each directory while it worked.
    private var logBytes: [String: Int64] = [:]
    /// The directories that have failed on a full volume, with its used bytes. They stay failed when space is freed.
    private var filled: [String: Int64] = [:]

    /// A write can fail while a file system still reports a little free space.
    private static let fullBelowBytes: Int64 = 16 << 20
    private static let spacing = Interval.seconds(300)
    /// A forecast needs this much time, so that a burst or the time between two deletions of segments is not a trend.
    private static let shortWindow = Interval.seconds(1800)
    private static let longWindow = Interval.seconds(6 * 3600)
    private static let silenceMax = Interval.seconds(30)
    private static let hour: Int64 = 3_600_000

    mutating func take(_ sample: NodeSample, now: Instant) {
        for directory in sample.directories {
            if !directory.hasFailed {
                self.logBytes[directory.path] = directory.logBytes
            } else if let (total, usable) = directory.volume, usable < min(Self.fullBelowBytes, total / 10) {
                self.filled[directory.path] = total - usable
            }
        }
        if self.samples.last.map({ now - $0.time >= Self.spacing }) ?? true {
            let usable = sample.directories.compactMap { directory in
                directory.volume.map { (directory.path, $0.usable) }
            }
            self.samples.append(Sample(time: now, usable: Dictionary(usable) { $1 }))
            self.samples.removeAll { now - $0.time > Self.longWindow }
        }
        if self.topicSizes.last.map({ now - $0.time >= Self.shortWindow }) ?? true {
            self.topicSizes = self.topicSizes.suffix(1) + [(now, sample.topicBytes)]
        }
    }

    /// The milliseconds until a directory is full, at the lower of its recent and its long-term growth; nil if it does not
    /// grow, or was not watched for long enough.
    func timeLeft(of directory: NodeSample.Directory, now: Instant) -> Int64? {
        guard let usable = directory.volume?.usable, let oldest = self.samples.first,
            let recent = self.samples.last(where: { now - $0.time >= Self.shortWindow })
        else { return nil }
        let rates = [oldest, recent].map { sample in
            Double((sample.usable[directory.path] ?? usable).subtractingClamped(usable))
                / Double((now - sample.time).milliseconds)
        }
        guard let rate = rates.min(), rate > 0 else { return nil }
        return Int64(exactly: (Double(usable) / rate).rounded())
    }

    func observation(
        of directory: NodeSample.Directory, on node: String, _ sample: NodeSample, now: Instant, pace: Pace
    ) -> Observation? {
        let subject = "\(node) directory \(directory.path)"
        guard var seen = self.failure(of: directory, subject: subject, on: node, pace: pace) else {
            return self.shortage(in: directory, subject: subject, sample, now: now)
        }
        seen.stopsReplicas = directory.hasReplicas
        if self.filled[directory.path] != nil { seen.volume = directory.volumeID }
        return seen
    }

    private func failure(of directory: NodeSample.Directory, subject: String, on node: String, pace: Pace)
        -> Observation?
    {
        if let used = self.filled[directory.path] {
            return Observation(
                check: "disk", subject: subject, severity: .critical,
                value: "the log directory has failed, because its disk was full",
                cause: "Its replicas are offline." + self.ownShare(of: directory, used: used),
                remedy: "Free space on the volume or enlarge it, then restart \(node).")
        }
        if directory.hasFailed {
            // A volume with free bytes may have been full a moment ago, or lack inodes or quota.
            return Observation(
                check: "disk", subject: subject, severity: .critical, value: "the log directory has failed",
                cause: "A read or write failed, so its replicas are offline. The broker's log has the error.",
                remedy: "If the error is a lack of space or quota, free some; otherwise repair or replace the disk. "
                    + "Then restart \(node).")
        }
        if directory.silence >= min(Self.silenceMax, pace.minutes(5)) {
            return Observation(
                check: "disk", subject: subject, severity: .critical,
                value:
                    "the disk has not answered for \(Wording.duration(milliseconds: directory.silence.milliseconds))",
                cause: "A flush does not return, so the logs on this disk fall behind.",
                remedy: "Check the device and the kernel's log. Stop \(node) if the disk does not recover.")
        }
        return nil
    }

    private func shortage(in directory: NodeSample.Directory, subject: String, _ sample: NodeSample, now: Instant)
        -> Observation?
    {
        guard let (total, usable) = directory.volume, total > 0 else { return nil }
        let (share, left) = (1 - Double(usable) / Double(total), self.timeLeft(of: directory, now: now) ?? .max)
        guard share >= 0.8 || left <= 24 * Self.hour else { return nil }
        // No retention helps if the replicas are a small part of a volume that is nearly full.
        let isForeign = share >= 0.8 && directory.logBytes < (total - usable) / 10
        let sizes = directory.hasReplicas && !isForeign ? sample.topicBytes : [:]
        let before = self.topicSizes.first?.bytes ?? [:]
        let growing = Self.largest(sizes.map { ($0.key, $0.value - (before[$0.key] ?? 0)) })
        let named = growing.isEmpty ? Self.largest(sizes.map { ($0.key, $0.value) }) : growing
        let topics = Wording.list(
            named.map { "\(Wording.topic($0.topic)) (\(growing.isEmpty ? "" : "+")\(Wording.bytes($0.bytes)))" })
        var seen = Observation(
            check: "disk", subject: subject, severity: share >= 0.9 || left <= 2 * Self.hour ? .critical : .warning,
            value: "\(Wording.percent(share)) used, \(Wording.bytes(usable)) free"
                + (left <= 24 * Self.hour ? ", full in \(Wording.duration(milliseconds: left))" : ""),
            cause: named.isEmpty
                ? (directory.hasReplicas
                    ? "Other files fill the volume." : "It has the metadata log, without which the node ends.")
                : "The \(growing.isEmpty ? "largest" : "growing") topics are \(topics).",
            remedy: named.isEmpty
                ? "Free space on the volume, or enlarge it."
                : "Lower the retention of these topics, move replicas to other disks, or enlarge the volume.")
        if directory.hasReplicas { seen.cause += self.ownShare(of: directory, used: total - usable) }
        seen.volume = directory.volumeID
        seen.topics = named.map(\.topic)
        return seen
    }

    /// A sentence with a space before it; empty if the directory has never worked.
    private func ownShare(of directory: NodeSample.Directory, used: Int64) -> String {
        guard let own = self.logBytes[directory.path] else { return "" }
        return " The replicas in this directory take \(Wording.bytes(own)) of the \(Wording.bytes(used)) in use."
    }

    private static func largest(_ sizes: [(topic: String, bytes: Int64)]) -> [(topic: String, bytes: Int64)] {
        Array(sizes.filter { $0.bytes > 0 }.sorted { ($1.bytes, $0.topic) < ($0.bytes, $1.topic) }.prefix(3))
    }
}
