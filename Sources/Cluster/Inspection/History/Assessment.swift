import Core
package import Metadata

/// The client traffic of one broker since its previous sample.
package struct TrafficSample: Hashable, Sendable {
    package var bytesIn: Int64
    package var bytesOut: Int64

    package init(bytesIn: Int64, bytesOut: Int64) {
        self.bytesIn = bytesIn
        self.bytesOut = bytesOut
    }

    static func += (sum: inout TrafficSample, part: TrafficSample) {
        sum = TrafficSample(
            bytesIn: sum.bytesIn.addingClamped(part.bytesIn), bytesOut: sum.bytesOut.addingClamped(part.bytesOut))
    }
}

/// The records that a group has not read.
package struct GroupBacklog: Hashable, Sendable {
    package var group: String
    package var records: Int64

    /// The ten groups with the largest backlog, each once.
    static func largest(_ backlogs: [GroupBacklog]) -> [GroupBacklog] {
        var seen: Set<ExactText> = []
        let sorted = backlogs.filter { $0.records > 0 }.sorted {
            ($1.records, ExactText($0.group)) < ($0.records, ExactText($1.group))
        }
        return Array(sorted.filter { seen.insert(ExactText($0.group)).inserted }.prefix(10))
    }
}

/// What the inspector notes for the daily report besides findings.
package struct Assessment: Hashable, Sendable {
    package var disks: [DiskForecast] = []
    package var lags: [GroupBacklog] = []
    package var advice: [Advice] = []
}

/// Makes the assessment of an inspection. It remembers since when topics have had no new records.
package struct Adviser: Sendable {
    private var ends: [TopicID: (sum: Int64, since: Timestamp)] = [:]
    /// The largest lags since the last assessment.
    private var lags: [GroupBacklog] = []

    private static let idleMilliseconds: Int64 = 86_400_000
    /// An imbalance of less than this is not worth a move.
    private static let (leadersMin, bytesMin): (Int64, Int64) = (5, 1_000_000_000)

    package init() {}

    /// Takes the groups of each inspection.
    package mutating func take(_ view: GroupsView) {
        let now = view.groups.map { group in
            GroupBacklog(
                group: Wording.clipped(group.id, to: Observation.subjectBytesMax),
                records: group.positions.reduce(0) { $0.addingClamped($1.unread?.records ?? 0) })
        }
        self.lags = GroupBacklog.largest(self.lags + now)
    }

    /// - Parameter endOffsets: the sum of a topic's end offsets; nil if a leader has not reported.
    package mutating func assessment(of view: ClusterView, endOffsets: (TopicImage) -> Int64?) -> Assessment {
        let (image, healths) = (view.image, view.healths)
        var leaders = Dictionary(uniqueKeysWithValues: image.brokerIDs.filter(image.isActive).map { ($0, Int64(0)) })
        var (single, idle, ends): ([String], [String], [TopicID: (sum: Int64, since: Timestamp)]) = ([], [], [:])
        for (id, topic) in image.topics where !InternalTopic.isInternal(topic.name) {
            for state in topic.partitions { leaders[state.leader]? += 1 }
            // A topic in the object store has one replica by design.
            let isLocal = image.configuration(of: .topic(topic.name))["apus.storage"] != "cloud"
            if image.brokers.count > 1, isLocal, topic.partitions.contains(where: { $0.replicas.count == 1 }) {
                single.append(topic.name)
            }
            let (before, sum) = (self.ends[id], endOffsets(topic))
            ends[id] = if let sum, sum != before?.sum { (sum, view.time) } else { before }
            if let since = ends[id]?.since, view.time - since >= Self.idleMilliseconds { idle.append(topic.name) }
        }
        var assessment = Assessment()
        (assessment.disks, assessment.lags) = (healths.flatMap(\.health.disks), self.lags)
        (self.ends, self.lags) = (ends, [])
        let sizes = Dictionary(uniqueKeysWithValues: healths.map { ($0.broker, $0.health.logBytes) })
        assessment.advice =
            [
                Self.imbalance(leaders, atLeast: Self.leadersMin, kind: "leader_imbalance") {
                    "leads \(Wording.count($0, "partition"))"
                },
                Self.imbalance(sizes, atLeast: Self.bytesMin, kind: "size_imbalance") { "stores \(Wording.bytes($0))" },
                Self.advice(
                    "single_replica", single, "with one replica, which one lost disk destroys",
                    "Add replicas with apus reassign."),
                Self.advice(
                    "idle_topics", idle, "without a new record for a day", "Delete those that are no longer used."),
            ].compactMap(\.self) + healths.flatMap(\.health.advice).prefix(20)
        return assessment
    }

    private static func imbalance(_ loads: [NodeID: Int64], atLeast: Int64, kind: String, load: (Int64) -> String)
        -> Advice?
    {
        guard let (broker, most) = loads.max(by: { ($0.value, $1.key) < ($1.value, $0.key) }) else { return nil }
        let mean = loads.values.reduce(0) { $0.addingClamped($1) } / Int64(loads.count)
        guard mean > 0, most - mean >= max(atLeast, mean / 5) else { return nil }
        return Advice(
            kind: kind,
            text:
                "Broker \(broker) \(load(most)), \(Wording.percent(Double(most - mean) / Double(mean))) above the mean. "
                + "apus balancer plan shows how to even that out.")
    }

    private static func advice(_ kind: String, _ topics: [String], _ state: String, _ remedy: String) -> Advice? {
        guard !topics.isEmpty else { return nil }
        let named = Array(topics.sorted().prefix(3))
        let list = Wording.list(named.map(Wording.topic), total: topics.count)
        return Advice(
            kind: kind, text: "\(Wording.count(topics.count, "topic")) \(state): \(list). \(remedy)", topics: named)
    }
}
