/// Properties in their original order. If a key occurs twice, the last value applies.
package struct Properties: Hashable, Sendable {
    /// All properties, including overridden ones.
    package private(set) var entries: [Property] = []
    private var latest: [String: Int] = [:]

    package init() {}

    /// Creates properties from `entries`. Later entries override earlier ones.
    package init(_ entries: [Property]) {
        for entry in entries {
            self.set(entry)
        }
    }

    /// Sets `property` and overrides earlier values of its key.
    package mutating func set(_ property: Property) {
        self.latest[property.key] = self.entries.count
        self.entries.append(property)
    }

    /// Sets `key=value` from the command line.
    ///
    /// - Throws: `ConfigurationError` if there is no `=` or no key. The error does not quote the text, which may be secret.
    package mutating func override(_ assignment: String) throws(ConfigurationError) {
        guard let equals = assignment.firstIndex(of: "="), equals != assignment.startIndex else {
            throw ConfigurationError(
                .malformedOverride, "each config on the command line must have the form NAME=VALUE")
        }
        let key = assignment[..<equals].split(whereSeparator: \.isWhitespace).joined(separator: " ")
        let value = String(assignment[assignment.index(after: equals)...])
        self.set(Property(key: key, value: value, origin: .commandLine))
    }

    /// The last property with this key.
    package subscript(key: String) -> Property? {
        self.latest[key].map { self.entries[$0] }
    }

    /// The properties without overridden ones, sorted by key.
    package var effective: [Property] {
        self.latest.values.map { self.entries[$0] }.sorted { $0.key < $1.key }
    }

    /// The values without overridden ones.
    package var values: [String: String] {
        self.latest.mapValues { self.entries[$0].value }
    }
}

/// A key with its value.
package struct Property: Hashable, Sendable {
    package var key: String
    package var value: String
    package var origin: PropertyOrigin
    /// What an editor shows, if the value was saved as UTF-8 and is read as ISO-8859-1.
    package var unicodeValue: String?
    /// If the value has come from config providers: their configs, and this property with its variables.
    package var unresolved: [Property] = []

    package init(key: String, value: String, origin: PropertyOrigin) {
        self.key = key
        self.value = value
        self.origin = origin
    }
}

/// Where a property was set, for error messages.
package enum PropertyOrigin: Hashable, Sendable, CustomStringConvertible {
    /// Line `line`, counted from 1, of `file`.
    case file(String, line: Int)
    /// An argument, such as the value of `--override` or `--command-property`.
    case commandLine
    /// A variable of the environment.
    case variable(String)
    /// A default of `apus server --from-environment`.
    case imageDefault

    package var description: String {
        switch self {
        case .file(let file, let line): "\(file):\(line)"
        case .commandLine: "command line"
        case .variable(let name): name
        case .imageDefault: "default of --from-environment"
        }
    }
}
