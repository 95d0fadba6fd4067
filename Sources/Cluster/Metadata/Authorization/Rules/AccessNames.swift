/// A code in an ACL that has a name.
package protocol NamedAccessCode: RawRepresentable, CustomStringConvertible where RawValue == Int8 {
    /// The names as in Kafka's enums, in the order of the codes.
    static var names: [String] { get }
}

extension NamedAccessCode {
    /// Ignores case, `_` and `-`.
    package init?(name: String) {
        let wanted = Self.folded(name)
        guard let code = Self.names.firstIndex(where: { Self.folded($0) == wanted }) else { return nil }
        self.init(rawValue: Int8(code))
    }

    package var description: String { Self.names[self.isKnown ? Int(self.rawValue) : 0] }

    /// Code 0 and codes without a name are unknown.
    package var isKnown: Bool { self.rawValue != 0 && Self.names.indices.contains(Int(self.rawValue)) }

    private static func folded(_ text: String) -> String {
        text.uppercased().filter { $0 != "_" && $0 != "-" }
    }
}

extension ResourceType: NamedAccessCode {
    package static let names = [
        "UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER",
    ]
}

extension PatternType: NamedAccessCode {
    package static let names = ["UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"]
}

extension AccessOperation: NamedAccessCode {
    package static let names = [
        "UNKNOWN", "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
        "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS",
        "TWO_PHASE_COMMIT",
    ]
}

extension AccessPermission: NamedAccessCode {
    package static let names = ["UNKNOWN", "ANY", "DENY", "ALLOW"]
}
