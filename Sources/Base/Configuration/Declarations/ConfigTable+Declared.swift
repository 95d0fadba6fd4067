extension ConfigTable {
    /// All configs of a node.
    package static let broker = ConfigTable(BrokerConfigs.all)

    /// Broker configs that can only be set dynamically.
    package static let dynamicBroker = ConfigTable(BrokerConfigs.dynamicOnly)

    /// All configs of a topic.
    package static let topic = ConfigTable(TopicConfigs.all.map(\.key))

    /// All configs of a group.
    package static let group = ConfigTable(GroupConfigs.all)

    /// All configs of a subscription to client metrics.
    package static let subscription = ConfigTable(SubscriptionConfigs.all)

    /// The value of a declared config, or its default if `text` has none or an invalid one.
    func value(of name: String, _ text: (String) -> String?) -> ConfigValue {
        guard let key = self[name] else { preconditionFailure("undeclared config \(name)") }
        guard let text = text(name) else { return key.defaultValue }
        do throws(ConfigValueError) {
            return try key.parse(text)
        } catch {
            return key.defaultValue
        }
    }
}
