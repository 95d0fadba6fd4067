package import Core

/// A sign that records of a replica are lost or repeated. Only its broker sees it, so there is no `LossReport`.
package struct LogIncident: Hashable, Sendable {
    package var kind: Kind
    package var partition: TopicPartition
    /// The first offset that may be affected.
    package var offset: Offset
    package var time: Timestamp

    /// The raw values are stored, also in the subjects of findings.
    package enum Kind: String, CaseIterable, Sendable {
        /// The only replica ends before records that were committed.
        case lostEnd = "lost-end"
        case missingRecords = "missing-records"
        /// A follower has set aside committed records that its leader lacks, and no loss report names them.
        case shorterLeader = "shorter-leader"
        case undeletedRecords = "undeleted-records"
        /// A tiered log has neither its first producer snapshot nor the spare.
        case lostSnapshot = "lost-snapshot"
        /// A batch had the sequence numbers of a stored one, but another timestamp.
        case doubtfulRetry = "doubtful-retry"
        /// A leader has stored what may be the retry of a batch that it never copied.
        case repeatedBatch = "repeated-batch"
    }

    package init(_ kind: Kind, in partition: TopicPartition, from offset: Offset, at time: Timestamp) {
        self.kind = kind
        self.partition = partition
        self.offset = offset
        self.time = time
    }
}

/// The latest incidents of a broker.
///
/// As text, each is a line `0 KIND TOPIC PARTITION OFFSET TIME`, where 0 is the version.
package struct LogIncidents: Equatable, Sendable {
    /// At most one for each kind and partition.
    package private(set) var all: [LogIncident] = []

    /// For each kind, so that a client's retries cannot displace a loss.
    package static let countMax = 100
    /// Limits the writes that a repeating incident causes.
    private static let pauseMilliseconds: Int64 = 60_000
    /// While an incident is a finding, a later one must not hide its offset.
    private static let findingMilliseconds: Int64 = 3_600_000

    /// Skips the lines that are not incidents.
    package init(text: String = "") {
        for line in text.split(whereSeparator: \.isNewline) {
            let words = line.split(separator: " ").map { String($0) }
            guard words.count == 6, words[0] == "0", let kind = LogIncident.Kind(rawValue: words[1]),
                words[2].utf8.count <= TopicPartition.topicLengthMax, let index = Int32(words[3]),
                let offset = Int64(words[4]), let time = Int64(words[5])
            else { continue }
            let partition = TopicPartition(topic: words[2], partition: PartitionIndex(index))
            _ = self.add(LogIncident(kind, in: partition, from: Offset(offset), at: Timestamp(time)))
        }
    }

    package var text: String {
        self.all.map { (incident: LogIncident) -> String in
            let name = incident.partition
            return "0 \(incident.kind.rawValue) \(name.topic) \(name.partition) \(incident.offset) \(incident.time)\n"
        }.joined()
    }

    /// Returns false if nothing changes. At the limit, the oldest incident makes room, first that of an internal topic.
    package mutating func add(_ incident: LogIncident) -> Bool {
        guard incident.partition.topic != InternalTopic.probe else { return false }
        var incident = incident
        if let index = self.all.firstIndex(where: { $0.kind == incident.kind && $0.partition == incident.partition }) {
            let known = self.all[index]
            let age: Int64 = incident.time - known.time
            // Each start finds a gap again.
            let isSameGap = incident.kind == .missingRecords && incident.offset == known.offset
            guard age >= Self.pauseMilliseconds || incident.offset < known.offset, !isSameGap else { return false }
            if age < Self.findingMilliseconds { incident.offset = min(incident.offset, known.offset) }
            self.all.remove(at: index)
        }
        self.all.append(incident)
        let peers = self.all.filter { $0.kind == incident.kind }
        guard peers.count > Self.countMax, let time = peers.map(\.time).min() else { return true }
        let oldest = peers.filter { $0.time == time }
        let dropped = oldest.first(where: { InternalTopic.isInternal($0.partition.topic) }) ?? oldest[0]
        self.all.removeAll { $0 == dropped }
        return true
    }
}
