import Configuration
import Core
import Inspection

/// Keeps connectors away from the workers' own topics, whose configs, offsets and traces contain secrets.
///
/// It cannot know where a plugin sends records. ACLs cover that, if connectors have another login than their workers.
struct WorkerTopics: Sendable {
    private let names: [String]

    /// The ends of the keys that name topics to read or write.
    private static let keyEnds = ["topic", "topics", "topic.name", "topics.regex"]
    /// Some milliseconds.
    private static let workMax = 1_000_000

    /// The topics have the registered names, or those that `apus connect up` and the chart give them.
    init(_ cluster: ConnectCluster) {
        let usual: [String] = ["configs", "offsets", "status"].map { "connect-\(cluster.name)-\($0)" }
        self.names = cluster.topics + usual
    }

    /// Why changed values are refused, by key.
    func problems(of change: ConnectorChange) -> [String: String] {
        var problems: [String: String] = [:]
        for key in change.changed {
            guard Self.keyEnds.contains(where: { key.hasSuffix($0) }), let value = change.config[key]?.string else {
                continue
            }
            if value.utf8.firstRange(of: "${".utf8) != nil, value.utf8.contains(UInt8(ascii: ":")) {
                problems[key] = "has a reference, which could stand for the workers' own topics; name the topics here"
            } else if key.hasSuffix(".regex") {
                problems[key] = self.problem(ofPattern: value.trimmed)
            } else {
                let listed: [String] = value.split(separator: ",").map { $0.trimmed }
                guard let name = self.names.first(where: { listed.contains($0) }) else { continue }
                problems[key] = "names \(name), in which the workers keep secrets; use another topic"
            }
        }
        return problems
    }

    private func problem(ofPattern pattern: String) -> String? {
        let unknown = "is invalid, or too complex to check that it leaves out the workers' own topics; simplify it"
        // `\E` ends an open quotation.
        guard !Self.combinesClasses(pattern),
            let expression = BacktrackingExpression("\\A(?:\(pattern)\\E)\\z", itemLengthMax: 256)
        else { return unknown }
        for name in self.names {
            guard let result = expression.search(name, workMax: Self.workMax) else { return unknown }
            if result.isMatch { return "matches \(name), in which the workers keep secrets; narrow it" }
        }
        return nil
    }

    /// PCRE2 accepts Java's `[a[b]]` and `[a&&b]`, but with another meaning.
    private static func combinesClasses(_ pattern: String) -> Bool {
        let brackets: String = pattern.filter { $0 == "[" || $0 == "]" }
        return brackets.contains("[[") || brackets.contains("]]") || pattern.contains("&&")
    }
}
