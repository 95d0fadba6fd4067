import Configuration
import Core

/// A section of a scenario file, parsed key by key. Errors contain file, line, key, value and what is expected.
struct ScenarioSection {
    let file: String
    let line: Int
    /// The name for error messages: `workload`.
    let name: String
    private let entries: [YAMLNode.Entry]
    private let known: [String]

    /// - Parameter keys: the allowed keys.
    /// - Throws: `invalidValue` if `node` is not a map, `unknownKey` for other keys.
    init(_ node: YAMLNode, name: String, file: String, keys: [String]) throws(ScenarioError) {
        self.file = file
        self.line = node.line
        self.name = name
        self.known = keys
        guard case .map(let entries) = node.content else {
            throw ScenarioError(.invalidValue, file: file, line: node.line, "\(name) must be keys with values")
        }
        self.entries = entries
        for entry in entries where !keys.contains(entry.key) {
            let nearest = NearestName.of(entry.key, among: keys).map { "; is \($0) meant?" } ?? ""
            throw ScenarioError(
                .unknownKey, file: file, line: entry.line,
                "\(name) has no key '\(entry.key)'\(nearest) (it may have \(keys.joined(separator: ", ")))")
        }
    }

    func node(_ key: String) -> YAMLNode? {
        precondition(self.known.contains(key), "the key is not in the list of allowed keys")
        return self.entries.first { $0.key == key }?.value
    }

    func has(_ key: String) -> Bool { self.node(key) != nil }

    func required(_ key: String) throws(ScenarioError) -> YAMLNode {
        guard let node = self.node(key) else {
            throw ScenarioError(.missingKey, file: self.file, line: self.line, "\(self.name) needs '\(key)'")
        }
        return node
    }

    func invalid(_ key: String, _ node: YAMLNode, _ right: String) -> ScenarioError {
        let text = if case .scalar(let text) = node.content { "'\(text)'" } else { "a list or map" }
        return ScenarioError(
            .invalidValue, file: self.file, line: node.line, "\(self.name): \(key) is \(text), it must be \(right)")
    }

    func conflict(_ message: String) -> ScenarioError {
        ScenarioError(.conflict, file: self.file, line: self.line, "\(self.name): \(message)")
    }

    // MARK: Values

    func string(_ key: String) throws(ScenarioError) -> String? {
        try self.scalar(key, expecting: "a word or sentence") { $0.isEmpty ? nil : $0 }
    }

    func integer(_ key: String, in range: ClosedRange<Int>) throws(ScenarioError) -> Int? {
        try self.scalar(key, expecting: "a whole number from \(range.lowerBound) to \(range.upperBound)") { text in
            Int(text).flatMap { range.contains($0) ? $0 : nil }
        }
    }

    func boolean(_ key: String) throws(ScenarioError) -> Bool? {
        try self.scalar(key, expecting: "true or false") { Bool($0) }
    }

    func choice<Value: RawRepresentable & CaseIterable>(
        _ key: String, of type: Value.Type
    ) throws(ScenarioError) -> Value? where Value.RawValue == String {
        let names = Value.allCases.map(\.rawValue).joined(separator: ", ")
        return try self.scalar(key, expecting: "one of \(names)") { Value(rawValue: $0) }
    }

    /// - Parameter isSigned: whether negative values are allowed.
    func interval(_ key: String, isSigned: Bool = false) throws(ScenarioError) -> Interval? {
        let form = "a length of time such as 1500 ms or \(isSigned ? "-2 s" : "2 s")"
        return try self.scalar(key, expecting: form) { Interval(scenario: $0, isSigned: isSigned) }
    }

    func selector(_ key: String) throws(ScenarioError) -> NodeSelector? {
        try self.scalar(key, expecting: NodeSelector.forms) { NodeSelector($0) }
    }

    private func scalar<Value>(
        _ key: String, expecting form: String, parse: (String) -> Value?
    ) throws(ScenarioError) -> Value? {
        guard let node = self.node(key) else { return nil }
        guard case .scalar(let text) = node.content, let value = parse(text) else {
            throw self.invalid(key, node, form)
        }
        return value
    }

    func settings(_ key: String) throws(ScenarioError) -> [ClusterPlan.Setting] {
        guard let node = self.node(key) else { return [] }
        guard case .map(let entries) = node.content else { throw self.invalid(key, node, "settings with values") }
        var settings: [ClusterPlan.Setting] = []
        for entry in entries {
            guard case .scalar(let value) = entry.value.content else {
                throw self.invalid(entry.key, entry.value, "one value")
            }
            settings.append(.init(name: entry.key, value: value))
        }
        return settings
    }

    func list(_ key: String) throws(ScenarioError) -> [YAMLNode] {
        guard let node = self.node(key) else { return [] }
        guard case .list(let items) = node.content else { throw self.invalid(key, node, "a list") }
        return items
    }
}

extension Interval {
    /// Parses `250 ms`, `1.5 s` or `2 min`, and `-2 min` if `isSigned`. Returns nil if `text` is invalid or if its
    /// number is above 86400.
    init?(scenario text: String, isSigned: Bool = false) {
        let words = text.split(separator: " ")
        guard words.count == 2, let number = Double(words[0]), abs(number) <= 86_400, isSigned || number >= 0
        else { return nil }
        let unit: Double
        switch words[1] {
        case "ms": unit = 1e6
        case "s": unit = 1e9
        case "min": unit = 60e9
        default: return nil
        }
        self.init(nanoseconds: Int64(number * unit))
    }

    var seconds: Double { Double(self.nanoseconds) / 1e9 }
}
