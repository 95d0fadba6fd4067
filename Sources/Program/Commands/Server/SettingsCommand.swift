import Configuration
import Core

/// `apus settings`
enum SettingsCommand {
    static let command = Command(
        CommandDeclaration(
            "settings", "List all configs and whether they are supported.",
            discussion: "Prints docs/reference/configuration.md.", options: [ClientSession.jsonOption],
            examples: ["apus settings | grep retention"]),
        run: Self.run)

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) -> Int32 {
        terminal.write(parsed.has("--json") ? self.json.indentedText + "\n" : ConfigurationPage.text)
        return 0
    }

    private static var json: JSONValue {
        let scopes: [(String, ConfigTable)] = [
            ("broker", .broker), ("broker", .dynamicBroker), ("topic", .topic), ("group", .group),
        ]
        return .array(
            scopes.flatMap { scope, table in table.keys.filter { !$0.isInternal }.map { self.json($0, scope) } })
    }

    private static func json(_ key: ConfigKey, _ scope: String) -> JSONValue {
        let (support, reason): (String, String?) =
            switch ConfigTreatment.of(key) {
            case .honoured: ("honoured", nil)
            case .meaningless(let reason): ("ignored", reason)
            case .refused(let reason): ("refused", reason)
            }
        return .object([
            "name": .string(key.name), "scope": .string(scope), "type": .string(key.type.name),
            "default": AdminOutput.json(text: key.defaultText), "description": .string(key.documentation),
            "support": .string(support), "reason": AdminOutput.json(text: reason),
        ])
    }
}
