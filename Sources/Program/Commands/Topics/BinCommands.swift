import API
import Administration
import AdministrationAPI
import Client
import Configuration
import Core
import Metadata

/// `apus topics bin`, `undelete` and `purge`.
enum BinCommands {
    static var all: [Command] {
        [
            Command(self.listDeclaration) { try self.list($0, $1) },
            Command(self.undeleteDeclaration) { try self.change($0.has("--replace") ? .replace : .restore, $0, $1) },
            Command(self.purgeDeclaration) { try self.change(.purge, $0, $1) },
        ]
    }

    private static let options =
        [
            OptionDeclaration("--topic", short: "-t", value: "NAME", required: true, "The name of the topic."),
            OptionDeclaration("--topic-id", value: "ID", "Only this one of the topics with the name."),
        ] + AdminOutput.options

    private static let listDeclaration = CommandDeclaration(
        "bin", "List the deleted topics and the lowered retentions that can be undone.", options: AdminOutput.options)

    private static let undeleteDeclaration = CommandDeclaration(
        "undelete", "Bring back a deleted topic, or what its lowered retention has removed.",
        discussion: "A topic returns with its configs, its table and the offsets of its groups.",
        options: [.flag("--replace", "If another topic has the name now, move that one to the bin.")] + Self.options)

    private static let purgeDeclaration = CommandDeclaration(
        "purge", "Erase what the bin has of a topic. This cannot be undone.", options: Self.options)

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let entries = try ClientSession.administer(parsed) { try await $0.bin() }
        var table = TextTable([.init("Topic"), .init("Id"), .init("Cause"), .init("Since"), .init("Until")])
        for entry in entries {
            let times = [entry.time, entry.expiry].map { UTCTime($0).wholeSeconds }
            table.add([entry.name, entry.topicID.description, entry.cause] + times)
        }
        let text = entries.isEmpty ? "The bin is empty.\n" : table.text
        APIView(entries, as: BinRoutes.entry.list).print(or: text, parsed, terminal)
        return 0
    }

    private static func change(_ action: BinEntry.Action, _ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32
    {
        let name = parsed.required("--topic")
        let id = parsed.value("--topic-id")
        let entries = try ClientSession.administer(parsed) { try await $0.changeBin(action, topic: name, id: id) }
        let verb = action == .purge ? "Purged" : "Brought back"
        var lines = entries.map { "\(verb) \($0.retention == nil ? "topic" : "the old records of topic") \(name).\n" }
        if action == .replace { lines.append("If another topic had this name, it is in the bin now.\n") }
        if action != .purge, entries.contains(where: { $0.retention != nil }) {
            lines.append("If a group has skipped them meanwhile, use 'apus groups reset-offsets'.\n")
        }
        APIView(entries, as: BinRoutes.entry.list).print(or: lines.joined(), parsed, terminal)
        return 0
    }
}
