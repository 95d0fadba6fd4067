import Administration
import Client
import Configuration
import Core
import Metadata

extension GroupReport {
    /// The line with the state of the group.
    var heading: String {
        var text = "Group \(self.group.id)  state \(self.group.state)  members \(self.group.members.count)"
        text += "  coordinator \(self.group.coordinator)"
        if !self.group.protocolName.isEmpty { text += "  assignment \(self.group.protocolName)" }
        if [.share, .streams].contains(self.group.kind) { text += "  type \(self.group.kind.rawValue)" }
        return text.printable + "\n" + self.obstacleText
    }

    /// The members as a table.
    package var membersText: String {
        guard !self.group.members.isEmpty else { return self.heading }
        guard self.group.kind != .streams else { return self.heading + self.tasksTable.text }
        var table = TextTable([.init("Member"), .init("Instance"), .init("Client"), .init("Host"), .init("Partitions")])
        for member in self.group.members {
            let partitions = member.partitions.map { "\($0)" }.joined(separator: ",")
            table.add([member.id, member.instanceID ?? "-", member.clientID, member.host, partitions])
        }
        return self.heading + table.text
    }

    /// The report as a table. Estimated values begin with `~`, unknown values are `-`.
    package var text: String {
        var text = self.heading
        let isQueue = self.group.kind == .share
        let numbers = ["Partition", isQueue ? "Start" : "Committed", "End", "Lag", "Bytes", "Waiting"]
        let readers: [TextTable.Column] =
            isQueue ? [.init("In flight", .right), .init("Redelivered", .right)] : [.init("Client"), .init("Host")]
        let places = [TextTable.Column("Topic")] + numbers.map { TextTable.Column($0, .right) }
        var table = TextTable(places + readers + [TextTable.Column("Note")])
        for row in self.rows {
            let reading =
                isQueue
                ? [row.delivery?.inFlight, row.delivery?.redelivered].map { $0?.description ?? "-" }
                : [row.owner.map { $0.instanceID ?? $0.clientID } ?? "", row.owner?.host ?? ""]
            let cells: [String] = [
                row.partition.topic, "\(row.partition.partition)", row.committed?.description ?? "-",
                row.end >= 0 ? "\(row.end)" : "-", row.lag?.description ?? "-",
                row.lagBytes.map { $0 == 0 ? "0" : "~\(Self.size($0))" } ?? "-",
                row.lagTime(now: self.now).map { row.lag == 0 ? "0" : Self.duration($0) } ?? "-",
            ]
            table.add(cells + reading + [self.note(row)])
        }
        if !self.rows.isEmpty { text += table.text }
        return text + self.total + self.jobsText + self.topologyText
    }

    private var total: String {
        var text = "Total lag \(self.rows.compactMap(\.lag).reduce(Int64(0)) { $0.addingClamped($1) })"
        let bytes = self.rows.compactMap(\.lagBytes).reduce(Int64(0)) { $0.addingClamped($1) }
        if bytes > 0 { text += ", about \(Self.size(bytes))" }
        if let longest = self.rows.compactMap({ $0.lagTime(now: self.now) }).max(), longest > 0 {
            text += ", waiting for \(Self.duration(longest))"
        }
        if !self.idleMembers.isEmpty { text += ", members without a partition \(self.idleMembers.count)" }
        return text + "\n"
    }

    private func note(_ row: Row) -> String {
        if !row.hasLeader { return "no leader" }
        if row.end < 0 { return "partition does not exist" }
        var notes = row.owner == nil ? ["no member"] : []
        if row.owner?.hasStopped == true { notes.append("member has stopped") }
        if let time = row.unownedSince.flatMap({ PartitionLag.age(of: $0, now: self.now) }) {
            notes.append("last commit \(Self.duration(time)) ago")
        }
        if let time = row.delivery?.stalledFor {
            // Where jobs can wait, more locks do not help.
            let kinds: [String] = ["delayed", "awaiting_letter"]
            let hasKept: Bool = row.delivery?.lastGivenUp != nil
            let hasWaiting = hasKept || kinds.contains { (kind: String) -> Bool in (row.delivery?.jobs[kind] ?? 0) > 0 }
            notes.append("at the limit of \(hasWaiting ? "unfinished jobs" : "locks") for \(Self.duration(time))")
        }
        if let count = row.delivery?.givenUp, let last = row.delivery?.lastGivenUp {
            notes.append("\(count) failed and kept (the last at offset \(last))")
        }
        if let count = row.delivery?.jobs["delayed"], count > 0 { notes.append("\(count) awaiting a retry") }
        if let count = row.delivery?.jobs["awaiting_letter"], count > 0 {
            let cause: String = row.delivery?.letterProblem.map { " (\($0))" } ?? ""
            notes.append("\(count) awaiting a dead letter\(cause)")
        }
        if row.lag == 0 {
            let time = row.idleSince.flatMap { PartitionLag.age(of: $0, now: self.now) }
            notes.append(time.map { "idle for \(Self.duration($0))" } ?? "idle")
        }
        return notes.joined(separator: ", ")
    }

    /// Formats milliseconds: `95 s`, `12 min`, `30 h`, `100 d`.
    static func duration(_ milliseconds: Int64) -> String {
        let seconds = milliseconds / 1000
        if seconds < 100 { return "\(seconds) s" }
        if seconds < 6000 { return "\(seconds / 60) min" }
        if seconds < 48 * 3600 { return "\(seconds / 3600) h" }
        return "\(seconds / 86_400) d"
    }

    /// Formats bytes with up to four digits: `950 B`, `1200 kB`, `12 MB`.
    static func size(_ bytes: Int64) -> String { SizeFormat.whole.text(bytes: Double(bytes)) }

    private static func number(_ value: Int64?) -> JSONValue { value.map { .integer($0) } ?? .null }

    private static func seconds(_ milliseconds: Int64?) -> JSONValue {
        milliseconds.map { .double(Double($0) / 1000) } ?? .null
    }

    /// Durations are in seconds, timestamps in milliseconds since 1970. Unknown values are null.
    var json: JSONValue {
        let rows = self.rows.map { row in
            JSONValue.object([
                "topic": .string(row.partition.topic), "partition": .integer(Int64(row.partition.partition.rawValue)),
                "committed": Self.number(row.committed?.rawValue),
                "end": Self.number(row.end >= 0 ? row.end.rawValue : nil),
                "lag": Self.number(row.lag),
                "estimatedLagBytes": Self.number(row.lagBytes),
                "lagSeconds": Self.seconds(row.lagTime(now: self.now)),
                "isIdle": .boolean(row.lag == 0),
                "idleSince": Self.number(row.lag == 0 ? row.idleSince?.rawValue : nil),
                "unownedSince": Self.number(row.unownedSince?.rawValue),
                "member": AdminOutput.json(text: self.group.kind == .share ? nil : row.owner?.id),
                "inFlight": Self.number(row.delivery?.inFlight), "redelivered": Self.number(row.delivery?.redelivered),
                "givenUp": Self.number(row.delivery?.givenUp), "lastGivenUp": Self.number(row.delivery?.lastGivenUp),
                "stalledSeconds": Self.seconds(row.delivery?.stalledFor), "jobs": Self.json(jobsOf: row.delivery),
            ])
        }
        let members = self.group.members.map { member in
            JSONValue.object([
                "member": .string(member.id), "instance": member.instanceID.map { .string($0) } ?? .null,
                "client": .string(member.clientID), "host": .string(member.host),
                "partitionCount": .integer(Int64(member.partitions.count)), "tasks": Self.json(member.tasks),
            ])
        }
        return .object([
            "group": .string(self.group.id), "state": .string(self.group.state),
            "protocolType": .string(self.group.protocolType), "assignment": .string(self.group.protocolName),
            "coordinator": .integer(Int64(self.group.coordinator.rawValue)), "members": .array(members),
            "partitions": .array(rows), "type": .string(self.group.kind.rawValue), "topology": self.topologyJSON,
            "notReady": AdminOutput.json(text: self.obstacle),
        ])
    }
}
