package import Core

/// The parsed values of all declared configs of a node.
///
/// It is a programming error to read an undeclared config or to use the wrong type.
package struct ConfigSettings: Hashable, Sendable {
    let values: [String: ConfigValue]

    /// The value of `name`.
    package subscript(name: String) -> ConfigValue {
        guard let value = self.values[name] else { preconditionFailure("undeclared config \(name)") }
        return value
    }

    /// The value of an `INT`, `SHORT` or `LONG` config that is set or has a default.
    package func integer(_ name: String) -> Int64 {
        guard let value = self.optionalInteger(name) else { preconditionFailure("\(name) has no value") }
        return value
    }

    /// The value as `Int`.
    package func int(_ name: String) -> Int { Int(self.integer(name)) }

    /// The value of an integer config, or nil if it is not set.
    package func optionalInteger(_ name: String) -> Int64? {
        switch self[name] {
        case .integer(let value): return value
        case .null: return nil
        case .boolean, .double, .string, .list: preconditionFailure("\(name) is not an integer")
        }
    }

    package func boolean(_ name: String) -> Bool {
        guard case .boolean(let value) = self[name] else { preconditionFailure("\(name) is not a boolean") }
        return value
    }

    package func double(_ name: String) -> Double {
        guard case .double(let value) = self[name] else { preconditionFailure("\(name) is not a double") }
        return value
    }

    /// The value of a `STRING`, `CLASS` or `PASSWORD` config, or nil if it is not set.
    package func string(_ name: String) -> String? {
        switch self[name] {
        case .string(let value): return value
        case .null: return nil
        case .boolean, .double, .integer, .list: preconditionFailure("\(name) is not a string")
        }
    }

    /// The entries of a `LIST` config; empty if it is not set.
    package func list(_ name: String) -> [String] {
        switch self[name] {
        case .list(let values): return values
        case .null: return []
        case .boolean, .double, .integer, .string: preconditionFailure("\(name) is not a list")
        }
    }

    /// The value of a config in milliseconds.
    package func interval(_ name: String) -> Interval { .milliseconds(self.integer(name)) }
}

extension ConfigSettings {
    /// Parses the values of all configs of `table`.
    ///
    /// - Throws: `ConfigurationError` with one line for each invalid value: origin, key, value and the expected value.
    static func load(_ layers: ConfigLayers, table: ConfigTable) throws(ConfigurationError) -> ConfigSettings {
        let (settings, refused) = Self.read(layers, table: table)
        guard refused.isEmpty else { throw ConfigurationError(.invalidValue, refused.joined(separator: "\n")) }
        return settings
    }

    /// A list without empty and repeated entries, which Kafka 3 accepts in a file.
    private static func tidied(_ list: String) -> String {
        var seen: Set<String> = []
        return ConfigValue.entries(list).filter { seen.insert($0).inserted }.joined(separator: ",")
    }

    /// Parses the values and replaces invalid ones by their defaults.
    ///
    /// - Returns: the values, and one line for each invalid value.
    static func read(_ layers: ConfigLayers, table: ConfigTable) -> (settings: ConfigSettings, refused: [String]) {
        var values: [String: ConfigValue] = [:]
        var refused: [String] = []
        func value(of name: String, _ key: ConfigKey) -> ConfigValue {
            guard let text = layers.text(name) else { return key.defaultValue }
            do throws(ConfigValueError) {
                return try key.parse(key.type == .list ? Self.tidied(text) : text)
            } catch {
                // Config providers read files with secrets.
                let isSecret = key.isSensitive || layers.properties[name]?.unresolved.isEmpty == false
                let shown = isSecret ? "[hidden]" : text
                let detail = isSecret ? "" : error.detail.map { "; \($0)" } ?? ""
                refused.append("\(layers.origin(name)): \(name)=\(shown): expected \(key.expectation)\(detail)")
                return key.defaultValue
            }
        }
        for key in table.keys { values[key.name] = value(of: key.name, key) }
        // The values of single listeners are only checked here.
        for name in layers.properties.effective.map(\.key) {
            if let key = ListenerConfig.suffix(of: name).flatMap({ table[$0] }) { _ = value(of: name, key) }
        }
        return (ConfigSettings(values: values), refused)
    }
}
