/// The configs of a node by source. Earlier layers take precedence.
///
/// Order: dynamic configs of this broker, dynamic defaults of all brokers, `server.properties`, declared defaults.
package struct ConfigLayers: Hashable, Sendable {
    /// Dynamic configs of this broker, from the metadata log.
    package var dynamicBroker: [String: String]
    /// Dynamic configs of all brokers, from the metadata log.
    package var dynamicDefault: [String: String]
    /// The properties read at startup.
    package var properties: Properties
    /// The name of this machine, which is advertised for listeners without a host.
    package var hostName = ""

    package init(
        properties: Properties, dynamicDefault: [String: String] = [:], dynamicBroker: [String: String] = [:]
    ) {
        self.properties = properties
        self.dynamicDefault = dynamicDefault
        self.dynamicBroker = dynamicBroker
    }

    /// The text of `name` from the first layer that has it.
    func text(_ name: String) -> String? {
        self.dynamicBroker[name] ?? self.dynamicDefault[name] ?? self.properties[name]?.value
    }

    /// Where the text of `name` was set.
    func origin(_ name: String) -> String {
        if self.dynamicBroker[name] != nil { return "dynamic broker config" }
        if self.dynamicDefault[name] != nil { return "dynamic default config" }
        return self.properties[name]?.origin.description ?? "default"
    }
}
