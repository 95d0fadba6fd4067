import Core

/// Replaces variables in values, so that secrets need not be in the configuration (KIP-297, KIP-421).
///
/// `config.providers` lists names, and `config.providers.NAME.class` has one of Kafka's three classes for each. A variable is
/// `${NAME:PATH:KEY}` or `${NAME:KEY}`. Text with another name is left as it is.
package struct ConfigProviders {
    private let file: (_ path: String) throws(ConfigurationError) -> [UInt8]
    private let environment: (_ name: String) -> String?
    private let realPath: (_ path: String) -> String

    private struct Provider {
        var kind: Kind
        /// `param.allowed.paths` or `param.allowlist.pattern`.
        var restriction: String?
    }

    private enum Kind: String {
        /// The value of the key in the properties file at the path.
        case file = "org.apache.kafka.common.config.provider.FileConfigProvider"
        /// The content of the file with the name of the key in the directory at the path.
        case directory = "org.apache.kafka.common.config.provider.DirectoryConfigProvider"
        case environment = "org.apache.kafka.common.config.provider.EnvVarConfigProvider"
    }

    /// - Parameters:
    ///   - file: returns the bytes of a file. Kafka reads these files as UTF-8.
    ///   - environment: returns an environment variable.
    ///   - realPath: follows the symbolic links in a path.
    package init(
        file: @escaping (_ path: String) throws(ConfigurationError) -> [UInt8],
        environment: @escaping (_ name: String) -> String?, realPath: @escaping (_ path: String) -> String = { $0 }
    ) {
        self.file = file
        self.environment = environment
        self.realPath = realPath
    }

    /// The properties with the values of their variables, and without the configs of the providers.
    ///
    /// - Throws: `ConfigurationError` for a variable whose provider has another class, and for a variable without a value.
    ///   Kafka would use the text of that variable, also as a password.
    package func resolve(_ properties: Properties) throws(ConfigurationError) -> Properties {
        var providers: [String: Result<Provider, ConfigurationError>] = [:]
        var ownKeys: Set<String> = []
        for name in ConfigValue.entries(properties["config.providers"]?.value) {
            let key = "config.providers.\(name).class"
            // Operators declare providers that the file does not use.
            guard let given = properties[key] else {
                providers[name] = .failure(ConfigurationError(.missingKey, "\(key) is missing"))
                continue
            }
            guard let kind = Kind(rawValue: given.value.trimmed) else {
                providers[name] = .failure(
                    ConfigurationError(.unsupported, "\(key): Java classes are not supported"))
                continue
            }
            let restriction =
                "config.providers.\(name).param.\(kind == .environment ? "allowlist.pattern" : "allowed.paths")"
            providers[name] = .success(Provider(kind: kind, restriction: properties[restriction]?.value.trimmed))
            ownKeys.formUnion([key, restriction])
        }
        guard !providers.isEmpty else { return properties }
        var resolved = Properties()
        let own = properties.effective.filter { ownKeys.contains($0.key) || $0.key == "config.providers" }
        for var property in properties.effective where !ownKeys.contains(property.key) {
            do throws(ConfigurationError) {
                let given = property
                property.value = try self.resolve(property.value, providers)
                if property.value != given.value { property.unresolved = own + [given] }
            } catch {
                throw ConfigurationError(error.code, "\(property.origin): \(property.key): \(error.message)")
            }
            resolved.set(property)
        }
        return resolved
    }

    /// A property that `resolve` has returned, with the values that its variables have now.
    package func refreshed(_ property: Property) throws(ConfigurationError) -> Property {
        try self.resolve(Properties(property.unresolved))[property.key] ?? property
    }

    /// The files from which `resolve` has taken the value of `property`.
    package static func paths(of property: Property) -> [String] {
        let given = Properties(property.unresolved)
        let text = given[property.key]?.value ?? ""
        var paths: [String] = []
        for start in text.ranges(of: "${") {
            let variable: Substring = text[start.upperBound...].prefix { $0 != "}" }
            let parts: [Substring] = variable.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard parts.count == 3, let name = given["config.providers.\(parts[0]).class"] else { continue }
            let isDirectory = Kind(rawValue: name.value.trimmed) == .directory
            paths.append(isDirectory ? "\(parts[1])/\(parts[2])" : String(parts[1]))
        }
        return paths
    }

    private func resolve(_ text: String, _ providers: [String: Result<Provider, ConfigurationError>])
        throws(ConfigurationError) -> String
    {
        var result = ""
        var rest = text[...]
        while let start = rest.firstRange(of: "${"), let end = rest[start.upperBound...].firstIndex(of: "}") {
            let parts = rest[start.upperBound..<end].split(
                separator: ":", maxSplits: 2, omittingEmptySubsequences: false
            )
            .map(String.init)
            if parts.count > 1, let provider = try providers[parts[0]]?.get() {
                let path = parts.count > 2 ? parts[1] : ""
                guard let value = try self.value(of: parts[parts.count - 1], at: path, provider) else {
                    // A variable that has lost its brace extends over the next options, which may be secret.
                    let variable = rest[start.lowerBound...end].prefix { !$0.isWhitespace && $0 != "\"" }
                    throw ConfigurationError(.missingKey, "\(variable) has no value or is not allowed")
                }
                result += rest[..<start.lowerBound] + value
            } else {
                result += rest[...end]
            }
            rest = rest[rest.index(after: end)...]
        }
        return result + rest
    }

    private func value(of key: String, at path: String, _ provider: Provider) throws(ConfigurationError) -> String? {
        switch provider.kind {
        case .file:
            guard self.isAllowed(path, by: provider.restriction) else { return nil }
            return try PropertyFile.parse(FileText.decode(self.file(path), file: path), file: path)[key]?.value
        case .directory:
            let file = "\(path)/\(key)"
            guard !path.isEmpty, !key.contains("/"), self.isAllowed(file, by: provider.restriction) else { return nil }
            return try FileText.decode(self.file(file), file: file)
        case .environment:
            do {
                let isAllowed = try provider.restriction.map { try JavaPattern($0).matches(key) } ?? true
                return path.isEmpty && isAllowed ? self.environment(key) : nil
            } catch {
                throw ConfigurationError(.invalidValue, "allowlist.pattern is invalid: \(error)")
            }
        }
    }

    /// Whether `path` leads to one of the paths in the list or below one. An empty list allows all.
    private func isAllowed(_ path: String, by list: String?) -> Bool {
        let allowed = ConfigValue.entries(list)
        let parts = self.realPath(path).split(separator: "/")
        return allowed.isEmpty
            || path.hasPrefix("/") && !parts.contains("..")
                && allowed.contains { parts.starts(with: self.realPath($0).split(separator: "/")) }
    }
}
