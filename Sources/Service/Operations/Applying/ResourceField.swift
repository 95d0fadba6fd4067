import Administration
import Configuration
import Core

/// A key of a resource in a file.
struct ResourceField: Sendable {
    indirect enum Shape: Sendable {
        case text
        case flag
        case integer(ClosedRange<Int64>)
        case rate
        /// Case and underscores are ignored.
        case choice([String])
        /// A single value stands for a list of one.
        case list(Shape)
        case map([ResourceField])
    }

    let name: String
    let shape: Shape
    /// The value if a file omits the key; nil if the key is required.
    let fallback: JSONValue?

    static let quotaRates = [
        "producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate",
        "connection_creation_rate",
    ]
    static let password: [ResourceField] = [Self("env"), Self("file"), Self("optional", .flag)]

    private static let mechanisms = ["SCRAM-SHA-256", "SCRAM-SHA-512"]
    private static let count = Shape.integer(1...Int64(Int32.max))
    private static let factor = Shape.integer(1...Int64(Int16.max))
    private static let reference: [ResourceField] = [
        Self("name", or: nil), Self("subject", or: nil), Self("version", Self.count, or: nil),
    ]
    private static let version: [ResourceField] = [
        Self("type", .choice(["AVRO", "PROTOBUF", "JSON"]), or: .string("AVRO")), Self("schema"), Self("file"),
        Self("references", .list(.map(Self.reference))),
    ]

    init(_ name: String, _ shape: Shape = .text, or fallback: JSONValue? = JSONValue.null) {
        self.name = name
        self.shape = shape
        self.fallback = fallback
    }

    /// The keys other than `kind`, `name`, `config` and `password`, in the order of an export.
    static func all(of kind: ResourceKind) -> [ResourceField] {
        switch kind {
        case .topic: return [Self("partitions", Self.count), Self("replicas", Self.factor)]
        case .user:
            return [
                Self("mechanisms", .list(.choice(Self.mechanisms)), or: JSONValue(words: Self.mechanisms)),
                Self(
                    "iterations",
                    .integer(Int64(ScramUser.iterations.lowerBound)...Int64(ScramUser.iterations.upperBound))),
            ]
        case .quota:
            let types: [String] = ClientQuota.parts.map { $0.key }
            let entity: [ResourceField] = types.map { Self($0) } + [Self("defaults", .list(.choice(types)))]
            return entity + Self.quotaRates.map { Self($0, .rate) }
        case .schema:
            let levels: [String] = ["BACKWARD", "FORWARD", "FULL"].flatMap { [$0, "\($0)_TRANSITIVE"] }
            return [
                Self("compatibility", .choice(levels + ["NONE"])), Self("versions", .list(.map(Self.version)), or: nil),
            ]
        case .alertRule:
            return [
                Self("group"), Self("group_prefix"), Self("topic"),
                Self("measure", .choice(["records", "bytes", "seconds", "stalled", "expiring", "silent"]), or: nil),
                Self("threshold", .integer(0...Int64.max)), Self("for_seconds", .integer(0...604_800), or: .integer(0)),
                Self("severity", .choice(["warning", "critical"]), or: .string("warning")),
                Self("receivers", .list(.text), or: .array([])),
            ]
        case .mirror:
            let all = JSONValue(words: [".*"])
            return [
                Self("source", or: nil), Self("topics", .list(.text), or: all), Self("groups", .list(.text), or: all),
                Self("exclude", .list(.text), or: .array([])), Self("reserved_topics", .list(.text), or: .array([])),
                Self("acls", .flag, or: .boolean(false)), Self("schemas", .flag),
                Self("queues", .flag), Self("throttle", .integer(1024...(1 << 40))),
                Self("storage", .choice(["local", "tiered", "cloud"])), Self("replication_factor", Self.factor),
                Self("start"),
            ]
        case .role:
            let presets: [String] = RolePreset.allCases.map { $0.rawValue }
            return [Self("members", .list(.text), or: nil), Self("preset", .choice(presets)), Self("prefix")]
        case .connector: return [Self("cluster", or: nil), Self("state", .choice(ConnectorCall.states))]
        case .acl:
            let types = ["topic", "group", "cluster", "transactional_id", "delegation_token", "user"]
            return [
                Self("principal", or: nil), Self("resource", .choice(types), or: nil), Self("name"),
                Self("pattern", .choice(["literal", "prefixed"]), or: .string("literal")),
                Self("operations", .list(.text), or: nil), Self("host", or: .string("*")),
                Self("permission", .choice(["allow", "deny"]), or: .string("allow")),
            ]
        }
    }

    /// The values of a map. No error quotes a value, because it may be a misplaced secret.
    ///
    /// - Parameter others: the keys that the caller reads.
    static func read(
        _ fields: [ResourceField], in node: YAMLNode, others: [String] = []
    ) throws(YAMLError) -> [String: JSONValue] {
        let known = others + fields.map(\.name)
        guard case .map(let entries) = node.content else {
            throw YAMLError(line: node.line, "expected a map with the keys \(known.joined(separator: ", "))")
        }
        if let entry = entries.first(where: { !known.contains($0.key) }) {
            throw YAMLError(
                line: entry.line, "unknown key '\(entry.key.excerpt)'; the keys are \(known.joined(separator: ", "))")
        }
        // A template with a missing value must not widen an ACL or a mirror to its default.
        if let entry = entries.first(where: { $0.value.isNull && $0.key != "config" }) {
            throw YAMLError(line: entry.line, "'\(entry.key)' has no value")
        }
        var values: [String: JSONValue] = [:]
        for field in fields {
            if let child = node[field.name] {
                values[field.name] = try field.value(of: child, field.shape)
            } else if field.fallback == nil {
                throw YAMLError(line: node.line, "'\(field.name)' is missing")
            } else if field.fallback != JSONValue.null {
                values[field.name] = field.fallback
            }
        }
        return values
    }

    /// Helm writes large numbers like 6.048e+08.
    static func integer(_ text: String) -> Int64? {
        Int64(text) ?? (text.contains("e") ? Double(text).flatMap { Int64(exactly: $0) } : nil)
    }

    private func value(of node: YAMLNode, _ shape: Shape) throws(YAMLError) -> JSONValue {
        func folded(_ word: String) -> String { word.lowercased().filter { $0 != "_" } }
        var text = node.scalar ?? ""
        let takesSize: Bool = self.name.hasSuffix("byte_rate") || self.name == "throttle"
        if takesSize, case .success(let count) = Result(catching: { try QuantityUnit.bytesPerSecond.count(in: text) }) {
            text = "\(count)"
        }
        let expected: String
        switch shape {
        case .text:
            if node.scalar != nil, self.name == "schema" || text.utf8.count <= Int16.max { return .string(text) }
            expected = self.name == "schema" ? "a text; put it in quotes" : "a text of at most \(Int16.max) bytes"
        case .flag:
            if let flag = Bool(text.lowercased()) { return .boolean(flag) }
            expected = "true or false"
        case .integer(let range):
            if let number = Self.integer(text), range.contains(number) { return .integer(number) }
            expected = "a whole number from \(range.lowerBound) to \(range.upperBound)"
        case .rate:
            if let number = Double(text), number.isFinite, number > 0 { return JSONValue(rate: number) }
            expected = takesSize ? "a number above 0, or a size such as 1MiB" : "a number above 0"
        case .choice(let words):
            if let word = words.first(where: { folded($0) == folded(text) }) { return .string(word) }
            expected = "one of \(words.joined(separator: ", "))"
        case .list(let inner):
            guard case .list(let items) = node.content else { return .array([try self.value(of: node, inner)]) }
            var values: [JSONValue] = []
            for item in items { values.append(try self.value(of: item, inner)) }
            return .array(values)
        case .map(let fields): return JSONValue(fields: try Self.read(fields, in: node))
        }
        throw YAMLError(line: node.line, "'\(self.name)' must be \(expected)")
    }
}
