import Administration
import Client
import Configuration
package import Core
import Inspection
import Metadata

// What `apus groups describe` learns from the route of a group, and shows only for share groups and streams groups.
extension GroupReport {
    /// What the leader of a partition is delivering to a share group.
    struct Delivery: Hashable, Sendable {
        var inFlight: Int64?
        var redelivered: Int64?
        var givenUp: Int64?
        var lastGivenUp: Int64?
        /// For how many milliseconds newer records have waited for the one at the start offset.
        var stalledFor: Int64?
        /// The counts of the route's `jobs`, by their names there.
        var jobs: [String: Int64] = [:]
        var letterProblem: String?
    }

    private static let outcomes = ["accepted", "released", "rejected", "dead"]

    /// Adds what no Kafka API tells, from the JSON of the route `GET group`.
    package mutating func add(details: JSONValue) {
        self.obstacle = details.text("not_ready")
        var deliveries: [TopicPartition: Delivery] = [:]
        var lags: [TopicPartition: PartitionLag] = [:]
        for entry in details["offsets"]?.array ?? [] {
            guard let topic = entry.text("topic"), let index = entry.count("partition") else { continue }
            let partition = TopicPartition(topic: topic, partition: PartitionIndex(Int32(clamping: index)))
            lags[partition] = entry["lag"].map { lag in
                PartitionLag(
                    records: nil, bytes: lag.text("bytes").flatMap { Int64($0) },
                    milliseconds: Self.milliseconds(lag["seconds"]))
            }
            guard self.group.kind == .share else { continue }
            var jobs: [String: Int64] = [:]
            for name in Self.outcomes + ["delayed", "awaiting_letter"] {
                if let count = entry["jobs"]?.text(name) { jobs[name] = Int64(count) }
            }
            deliveries[partition] = Delivery(
                inFlight: entry.text("in_flight").flatMap { Int64($0) },
                redelivered: entry.text("redelivered").flatMap { Int64($0) },
                givenUp: entry.text("given_up").flatMap { Int64($0) },
                lastGivenUp: entry.text("last_given_up").flatMap { Int64($0) },
                stalledFor: Self.milliseconds(entry["stalled_seconds"]),
                jobs: jobs, letterProblem: entry["jobs"]?.text("letter_problem"))
        }
        for index in self.rows.indices {
            self.rows[index].delivery = deliveries[self.rows[index].partition]
            self.rows[index].reported = lags[self.rows[index].partition]
        }
    }

    private static func milliseconds(_ seconds: JSONValue?) -> Int64? {
        seconds?.number.flatMap { Int64(exactly: ($0 * 1000).rounded()) }
    }

    /// The line with the outcomes of a share group's jobs; empty if the brokers do not tell them.
    var jobsText: String {
        let parts = Self.outcomes.compactMap { name -> String? in
            let counts: [Int64] = self.rows.compactMap { $0.delivery?.jobs[name] }
            let sum: Int64 = counts.reduce(0) { $0.addingClamped($1) }
            return counts.isEmpty ? nil : "\(name) \(sum)"
        }
        return parts.isEmpty ? "" : "Jobs \(parts.joined(separator: ", "))\n"
    }

    static func json(jobsOf delivery: Delivery?) -> JSONValue {
        guard let delivery, !delivery.jobs.isEmpty else { return .null }
        func count(_ name: String) -> JSONValue { AdminOutput.json(count: delivery.jobs[name]) }
        return .object([
            "accepted": count("accepted"), "released": count("released"), "rejected": count("rejected"),
            "dead": count("dead"), "delayed": count("delayed"), "awaitingLetter": count("awaiting_letter"),
            "letterProblem": AdminOutput.json(text: delivery.letterProblem),
        ])
    }

    /// The line that says why a streams group has no tasks; empty if it has them.
    var obstacleText: String {
        guard self.group.isNotReady else { return "" }
        let fallback = "Its topics are missing or do not fit. The log of the application names them."
        return "Not ready: \(self.obstacle ?? fallback)".printable + "\n"
    }

    /// The subtopologies as a table; empty unless it is a streams group.
    var topologyText: String {
        guard let topology = self.group.topology, !topology.isEmpty else { return "" }
        var table = TextTable([.init("Subtopology"), .init("Reads"), .init("Repartitions to"), .init("Changelogs")])
        for part in topology {
            let lists = [part.sourceTopics + part.repartitionSources, part.repartitionSinks, part.changelogs]
            table.add([part.id] + lists.map(Self.cell))
        }
        return "\n" + table.text
    }

    /// The members of a streams group with their tasks.
    var tasksTable: TextTable {
        let titles = ["Member", "Process", "Client", "Host", "Active", "Standby"]
        var table = TextTable(titles.map { TextTable.Column($0) })
        for member in self.group.members {
            let tasks = [member.tasks?.active, member.tasks?.standby].map { Self.cell(($0 ?? []).map(\.description)) }
            table.add([member.id, member.tasks?.processID ?? "-", member.clientID, member.host] + tasks)
        }
        return table
    }

    private static func cell(_ items: [String]) -> String { items.isEmpty ? "-" : items.joined(separator: ",") }

    var topologyJSON: JSONValue {
        guard let topology = self.group.topology else { return .null }
        return .array(
            topology.map {
                .object([
                    "subtopology": .string($0.id), "sourceTopics": Stored.texts($0.sourceTopics),
                    "repartitionSources": Stored.texts($0.repartitionSources),
                    "repartitionSinks": Stored.texts($0.repartitionSinks), "changelogs": Stored.texts($0.changelogs),
                ])
            })
    }

    static func json(_ tasks: DescribedGroup.Tasks?) -> JSONValue {
        guard let tasks else { return .null }
        return .object([
            "process": .string(tasks.processID), "active": Stored.texts(tasks.active.map(\.description)),
            "standby": Stored.texts(tasks.standby.map(\.description)),
        ])
    }
}
