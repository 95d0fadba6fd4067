import Core

/// The lists of addresses from which clients may connect, as text: `apus.connections.allow.addresses`,
/// `apus.account.NAME.deny.addresses` and so on.
package struct AddressListConfiguration: Hashable, Sendable {
    package struct Lists: Hashable, Sendable {
        package var allowed: [String] = []
        package var denied: [String] = []
    }

    /// The lists by listener name. Listeners that only nodes use have none, unless they are set for the listener itself:
    /// otherwise an operator could separate the nodes by mistake.
    package private(set) var listeners: [String: Lists] = [:]
    /// The lists by account name.
    package private(set) var accounts: [String: Lists] = [:]

    package static let allowKey = "apus.connections.allow.addresses"
    package static let denyKey = "apus.connections.deny.addresses"
    private static let accountAllowKeys = ConfigFamily("apus.account.*.allow.addresses")
    private static let accountDenyKeys = ConfigFamily("apus.account.*.deny.addresses")

    package init(_ configuration: BrokerConfiguration) {
        for listener in configuration.listeners.listeners {
            let isForClients = configuration.listeners.isForClients(listener)
            func list(_ key: String) -> [String] {
                guard isForClients || configuration.hasOwnValue(key, listener: listener) else { return [] }
                return ConfigValue.entries(configuration.value(key, listener: listener))
            }
            self.listeners[listener.name] = Lists(allowed: list(Self.allowKey), denied: list(Self.denyKey))
        }
        let layers = configuration.layers
        let names = [layers.properties.values, layers.dynamicDefault, layers.dynamicBroker].flatMap(\.keys)
        for name in Set(names) {
            guard let text = layers.text(name) else { continue }
            if let account = Self.accountAllowKeys.member(in: name) {
                self.accounts[Self.decoded(account), default: Lists()].allowed = ConfigValue.entries(text)
            } else if let account = Self.accountDenyKeys.member(in: name) {
                self.accounts[Self.decoded(account), default: Lists()].denied = ConfigValue.entries(text)
            }
        }
    }

    /// Whether `name` is the key of such a list, which may have a listener prefix.
    package static func isList(_ name: String) -> Bool {
        let plain = ListenerConfig.suffix(of: name) ?? name
        return plain == self.allowKey || plain == self.denyKey || self.accountAllowKeys.member(in: name) != nil
            || self.accountDenyKeys.member(in: name) != nil
    }

    /// The name of an account in a key. Characters that `kafka-configs` does not accept in a key are percent-encoded, as
    /// in `CN%3Dclient`.
    private static func decoded(_ name: Substring) -> String { String(partlyPercentEncoded: name.utf8) }
}
