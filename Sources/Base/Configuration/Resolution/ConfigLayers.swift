/// The configs of a node by source. Earlier layers take precedence.
///
/// Order: dynamic configs of this broker, dynamic defaults of all brokers, `server.properties`, declared defaults.
///
/// A stored dynamic value that a change could not set is skipped, because another version may have accepted it.
package struct ConfigLayers: Hashable, Sendable {
    /// Dynamic configs of this broker, from the metadata log.
    package var dynamicBroker: [String: String]
    /// Dynamic configs of all brokers, from the metadata log.
    package var dynamicDefault: [String: String]
    /// The properties read at startup.
    package var properties: Properties
    /// The name of this machine, which is advertised for listeners without a host.
    package var hostName = ""
    /// The memory of this node, which limits the defaults of the configs for memory.
    package var memory = MemoryShares.ample

    package init(
        properties: Properties, dynamicDefault: [String: String] = [:], dynamicBroker: [String: String] = [:]
    ) {
        self.properties = properties
        self.dynamicDefault = dynamicDefault
        self.dynamicBroker = dynamicBroker
    }

    /// The text of `name` from the first layer that has a usable one.
    func text(_ name: String) -> String? {
        self.dynamicText(name) ?? self.properties[name]?.value
    }

    /// The text of `name` from the first dynamic layer that has a usable one.
    func dynamicText(_ name: String) -> String? {
        self.usableText(name, perBroker: true) ?? self.usableText(name, perBroker: false)
    }

    /// The text of `name` in one dynamic layer; nil if it is not set or is skipped.
    func usableText(_ name: String, perBroker: Bool) -> String? {
        guard let text = perBroker ? self.dynamicBroker[name] : self.dynamicDefault[name] else { return nil }
        return BrokerConfigValidator.refusal(of: [name: text], perBroker: perBroker) == nil ? text : nil
    }

    /// The text of `name` from the first layer that has it, even if it is skipped.
    func storedText(_ name: String) -> String? {
        self.dynamicBroker[name] ?? self.dynamicDefault[name] ?? self.properties[name]?.value
    }

    /// Where the text of `name` was set.
    func origin(_ name: String) -> String {
        if self.usableText(name, perBroker: true) != nil { return "dynamic broker config" }
        if self.usableText(name, perBroker: false) != nil { return "dynamic default config" }
        return self.properties[name]?.origin.description ?? "default"
    }
}
