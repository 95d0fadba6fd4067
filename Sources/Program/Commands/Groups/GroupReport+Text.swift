import ApusCore
import CommandLineArguments
import KafkaClient
import Lag

extension GroupReport {
    /// The line with the state of the group.
    var heading: String {
        var text = "Group \(self.group.id)  state \(self.group.state)  members \(self.group.members.count)"
        text += "  coordinator \(self.group.coordinator)"
        if !self.group.protocolName.isEmpty { text += "  assignment \(self.group.protocolName)" }
        return text.printable + "\n"
    }

    /// The members as a table.
    var membersText: String {
        var table = TextTable([.init("Member"), .init("Instance"), .init("Client"), .init("Host"), .init("Partitions")])
        for member in self.group.members {
            let partitions = member.partitions.map { "\($0)" }.joined(separator: ",")
            table.add([member.id, member.instanceID ?? "-", member.clientID, member.host, partitions])
        }
        return self.heading + (self.group.members.isEmpty ? "" : table.text)
    }

    /// The report as a table. Estimated values begin with `~`, unknown values are `-`.
    package var text: String {
        var text = self.heading
        var table = TextTable([
            .init("Topic"), .init("Partition", .right), .init("Committed", .right), .init("End", .right),
            .init("Lag", .right), .init("Bytes", .right), .init("Waiting", .right), .init("Client"), .init("Host"),
            .init("Note"),
        ])
        for row in self.rows {
            table.add([
                row.partition.topic, "\(row.partition.partition)", row.committed?.description ?? "-",
                row.end >= 0 ? "\(row.end)" : "-", row.lag?.description ?? "-",
                row.lagBytes.map { $0 == 0 ? "0" : "~\(Self.size($0))" } ?? "-",
                row.lagTime(now: self.now).map { row.lag == 0 ? "0" : Self.duration($0) } ?? "-",
                row.owner.map { $0.instanceID ?? $0.clientID } ?? "", row.owner?.host ?? "", self.note(row),
            ])
        }
        if !self.rows.isEmpty { text += table.text }
        return text + self.total
    }

    private var total: String {
        var text = "Total lag \(self.rows.compactMap(\.lag).reduce(0, +))"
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
        if let time = row.unownedSince.flatMap({ PartitionLag.age(of: $0, now: self.now) }) {
            notes.append("last commit \(Self.duration(time)) ago")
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

    /// Durations are in seconds, timestamps in milliseconds since 1970. Unknown values are null.
    var json: JSONValue {
        let rows = self.rows.map { row in
            JSONValue.object([
                "topic": .string(row.partition.topic), "partition": .integer(Int64(row.partition.partition.rawValue)),
                "committed": Self.number(row.committed?.rawValue),
                "end": Self.number(row.end >= 0 ? row.end.rawValue : nil),
                "lag": Self.number(row.lag),
                "estimatedLagBytes": Self.number(row.lagBytes),
                "lagSeconds": row.lagTime(now: self.now).map { .double(Double($0) / 1000) } ?? .null,
                "isIdle": .boolean(row.lag == 0),
                "idleSince": Self.number(row.lag == 0 ? row.idleSince?.rawValue : nil),
                "unownedSince": Self.number(row.unownedSince?.rawValue),
                "member": row.owner.map { .string($0.id) } ?? .null,
            ])
        }
        let members = self.group.members.map { member in
            JSONValue.object([
                "member": .string(member.id), "instance": member.instanceID.map { .string($0) } ?? .null,
                "client": .string(member.clientID), "host": .string(member.host),
                "partitionCount": .integer(Int64(member.partitions.count)),
            ])
        }
        return .object([
            "group": .string(self.group.id), "state": .string(self.group.state),
            "protocolType": .string(self.group.protocolType), "assignment": .string(self.group.protocolName),
            "coordinator": .integer(Int64(self.group.coordinator.rawValue)), "members": .array(members),
            "partitions": .array(rows),
        ])
    }
}
