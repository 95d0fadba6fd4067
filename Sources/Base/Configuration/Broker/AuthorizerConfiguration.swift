import Core

/// The configs of the authorizer. Kafka does not declare two of them.
package struct AuthorizerConfiguration: Hashable, Sendable {
    /// `super.users`: principals as `Type:name` that may do everything.
    package let superUsers: [String]
    /// `allow.everyone.if.no.acl.found`: allows access to resources without ACLs.
    package let allowsEveryoneWithoutACL: Bool
    /// Whether a listener takes users or groups from an identity provider in a way that Kafka does not know.
    package let usesSignOn: Bool
    /// Whether a listener takes groups from OAuth tokens, whose users have ordinary names.
    package let usesGroupsClaim: Bool

    /// `early.start.listeners`: listeners that accept requests before the ACLs are loaded. Defaults to the controller
    /// listeners.
    package let earlyStartListeners: Set<String>

    package static let className = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    /// Configs that Kafka does not declare.
    static let ownKeys: Set<String> = ["super.users", "allow.everyone.if.no.acl.found"]

    /// Returns nil if `authorizer.class.name` is empty.
    init?(
        _ layers: ConfigLayers, settings: ConfigSettings, listeners: ListenerPlan
    ) throws(ConfigurationError) {
        guard let name = layers.text("authorizer.class.name")?.trimmed, !name.isEmpty else { return nil }
        let key = "super.users"
        self.superUsers = (layers.text(key) ?? "").split(separator: ";").map { part in
            var user = part
            while user.first?.isWhitespace == true { user.removeFirst() }
            while user.last?.isWhitespace == true { user.removeLast() }
            return String(user)
        }.filter { !$0.isEmpty }
        if let bare = self.superUsers.first(where: { !$0.utf8.contains(UInt8(ascii: ":")) }) {
            throw ConfigurationError(
                .conflict,
                "\(layers.origin(key)): \(key): '\(bare)' is not a principal: "
                    + "expected Type:name entries separated by semicolons")
        }
        self.earlyStartListeners = try Self.earlyStartListeners(layers, settings, listeners)
        self.allowsEveryoneWithoutACL = layers.text("allow.everyone.if.no.acl.found")?.trimmed.lowercased() == "true"
        self.usesGroupsClaim = layers.properties.values.contains { name, text in
            name.hasSuffix("apus.sasl.oauthbearer.groups.claim.name") && !text.trimmed.isEmpty
        }
        self.usesSignOn = self.usesGroupsClaim || layers.properties["apus.oidc.issuer"]?.value.trimmed.isEmpty == false
    }

    private static func earlyStartListeners(
        _ layers: ConfigLayers, _ settings: ConfigSettings, _ listeners: ListenerPlan
    ) throws(ConfigurationError) -> Set<String> {
        let key = "early.start.listeners"
        guard settings[key] != .null else { return Set(listeners.controllerNames) }
        let names = settings.list(key).map { $0.uppercased() }
        let known = Set(listeners.listeners.map(\.name) + listeners.controllerNames)
        if let unknown = names.first(where: { !known.contains($0) }) {
            throw ConfigurationError(
                .conflict,
                "\(layers.origin(key)): \(key): \(unknown) is neither in listeners nor in controller.listener.names")
        }
        return Set(names)
    }
}
