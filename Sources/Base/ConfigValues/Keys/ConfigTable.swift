/// A set of declared configs.
package struct ConfigTable: Sendable {
    /// The keys, sorted by name.
    package let keys: [ConfigKey]
    private let byName: [String: Int]
    /// The keys for several configs.
    private let families: [(family: ConfigFamily, index: Int)]

    package init(_ keys: [ConfigKey]) {
        self.keys = keys.sorted { $0.name < $1.name }
        self.byName = Dictionary(
            self.keys.enumerated().map { ($0.element.name, $0.offset) },
            uniquingKeysWith: { first, _ in preconditionFailure("a config is declared twice: \(first)") })
        self.families = self.keys.enumerated().filter { $0.element.name.contains("*") }
            .map { (ConfigFamily($0.element.name), $0.offset) }
    }

    /// The config with this name.
    package subscript(name: String) -> ConfigKey? {
        if let index = self.byName[name] { return self.keys[index] }
        guard let match = self.families.first(where: { $0.family.member(in: name) != nil }) else { return nil }
        var key = self.keys[match.index]
        key.name = name
        return key
    }

    /// Why `text` is not a value of the config `name`; nil if it is one.
    package func problem(of name: String, _ text: String) -> String? {
        guard let key = self[name] else { return "Unknown config name: \(name)" }
        do throws(ConfigValueError) {
            _ = try key.parse(text)
            return nil
        } catch {
            return error.message
        }
    }
}

/// Configs whose names differ in one part: `apus.account.*.allow.addresses` has a config for each account.
package struct ConfigFamily: Hashable, Sendable {
    private let prefix: Substring
    private let suffix: Substring

    package init(_ name: String) {
        guard let star = name.firstIndex(of: "*") else { preconditionFailure("\(name) has no variable part") }
        self.prefix = name[..<star]
        self.suffix = name[name.index(after: star)...]
    }

    /// The variable part of `name`; nil if `name` does not belong to the family.
    package func member(in name: String) -> Substring? {
        guard name.hasPrefix(self.prefix), name.hasSuffix(self.suffix),
            name.utf8.count > self.prefix.utf8.count + self.suffix.utf8.count
        else { return nil }
        return name.dropFirst(self.prefix.count).dropLast(self.suffix.count)
    }
}
