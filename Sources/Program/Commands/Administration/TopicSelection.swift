import Administration
import Client
import Configuration
import Core

/// The values of an option that takes names of topics or, like Kafka's tools, regular expressions.
///
/// A valid name means only that topic, also in a list of names, so `a.b` does not select `a-b`.
struct TopicSelection: Sendable {
    let names: [String]
    private let patterns: [JavaPattern]

    /// - Parameter isAlwaysPattern: whether a valid name is a regular expression too.
    init(_ option: String, _ parsed: ParsedCommand, isAlwaysPattern: Bool = false) throws(CommandLineError) {
        let values = parsed.values(option).flatMap { text in
            let parts = text.split(separator: ",").map(\.trimmed)
            return isAlwaysPattern || parts.isEmpty || parts.contains(where: Self.isPattern) ? [text] : parts
        }
        self.names = isAlwaysPattern ? [] : values.filter { !Self.isPattern($0) }
        var patterns: [JavaPattern] = []
        for text in values where isAlwaysPattern || Self.isPattern(text) {
            do {
                // Kafka takes a list with commas as alternatives.
                patterns.append(try JavaPattern(text.filter { !" \"'".contains($0) }.replacing(",", with: "|")))
            } catch {
                throw parsed.misuse("\(option) \(text): expected a name or a regular expression: \(error)")
            }
        }
        self.patterns = patterns
    }

    static func isPattern(_ text: String) -> Bool { text.contains { "*+?|,()[]{}^$\\".contains($0) } }

    var hasPatterns: Bool { !self.patterns.isEmpty }

    /// The selected topics that exist, sorted by name; all of them if the option is not given.
    func topics(_ admin: Admin) async throws -> [TopicMetadata] {
        guard self.hasPatterns else { return try await admin.topics(self.names.isEmpty ? nil : self.names) }
        return try await admin.topics().filter { topic in
            try self.names.contains(topic.name) || self.patterns.contains { try $0.matches(topic.name) }
        }
    }
}
