import Configuration
import Core

/// Small JSON files.
enum JSONFileDump {
    /// `quorum-state`. Source: QuorumStateData; version 0 of KIP-595, version 1 of KIP-853.
    static func quorumState(_ text: String, _ report: inout DumpReport) {
        let integers = ["data_version", "leaderId", "leaderEpoch", "votedId"]
        guard let content = self.content(text, integers: integers, &report) else { return }
        func integer(_ name: String) -> Int64 { content[name]?.integer ?? 0 }
        let version = integer("data_version")
        let votedDirectory = content["votedDirectoryId"]?.string
        let voters = content["currentVoters"]?.array?.compactMap { $0["voterId"]?.integer }
        report.row(
            "quorumState",
            [
                .number("version", version), .number("leaderId", title: "leader", integer("leaderId")),
                .number("leaderEpoch", title: "epoch", integer("leaderEpoch")),
                .number("votedId", title: "voted", integer("votedId")),
                DumpField(
                    "votedDirectoryId", title: "voted-directory", votedDirectory.map { .string($0) } ?? .null,
                    cell: votedDirectory ?? "-"),
                DumpField(
                    "voters", voters.map { .array($0.map { .integer($0) }) } ?? .null,
                    cell: voters?.map { "\($0)" }.joined(separator: ",") ?? "-"),
            ])
        if !(0...1).contains(version) { report.problem("version \(version) is unknown") }
        if integer("leaderEpoch") < 0 { report.problem("the leader epoch is negative") }
        if version == 1, votedDirectory.flatMap({ KafkaUUID($0) }) == nil {
            report.problem("votedDirectoryId is not a valid id")
        }
    }

    /// `.kafka_cleanshutdown`. Source: KIP-966. Before Kafka 3.7 the file was empty.
    static func cleanShutdown(_ text: String, _ report: inout DumpReport) {
        guard !text.isEmpty, let content = self.content(text, integers: ["version", "brokerEpoch"], &report),
            let version = content["version"]?.integer, let epoch = content["brokerEpoch"]?.integer
        else { return }
        report.row(
            "cleanShutdown", [.number("version", version), .number("brokerEpoch", title: "broker-epoch", epoch)])
        if version != 0 { report.problem("version \(version) is unknown") }
    }

    /// Parses a file. Reports a problem and returns nil if it is not a JSON object with these integers.
    private static func content(_ text: String, integers: [String], _ report: inout DumpReport) -> JSONValue? {
        guard let content = JSONValue(Array(text.utf8)), case .object = content else {
            report.problem("invalid JSON")
            return nil
        }
        for name in integers where content[name]?.integer == nil {
            report.problem("\(name) is missing or not an integer")
            return nil
        }
        return content
    }
}
