import Configuration
import Metadata

extension AddressRules {
    /// - Throws: `StartError` if an entry is not a network.
    init(_ configuration: BrokerConfiguration) throws(StartError) {
        self.init()
        let text = AddressListConfiguration(configuration)
        for (name, lists) in text.listeners { self.listeners[name] = try Self.lists(lists) }
        for (name, lists) in text.accounts { self.accounts[name] = try Self.lists(lists) }
    }

    private static func lists(_ text: AddressListConfiguration.Lists) throws(StartError) -> Lists {
        func networks(_ entries: [String]) throws(StartError) -> [AddressNetwork] {
            var networks: [AddressNetwork] = []
            for entry in entries {
                guard let network = AddressNetwork(entry) else {
                    throw StartError(.listener, "allowed and denied addresses: \(Self.complaint(entry))")
                }
                networks.append(network)
            }
            return networks
        }
        return Lists(allowed: try networks(text.allowed), denied: try networks(text.denied))
    }

    private static func complaint(_ entry: String) -> String {
        "'\(entry)' is not an address or a network such as 10.0.0.0/8"
    }

    /// An error message if a list in `values` has an invalid entry, otherwise nil.
    package static func refusal(of values: [String: String]) -> String? {
        for (name, text) in values.sorted(by: { $0.key < $1.key }) where AddressListConfiguration.isList(name) {
            for entry in ConfigValue.entries(text) where AddressNetwork(entry) == nil {
                return "Invalid value \(text) for configuration \(name): \(self.complaint(entry))"
            }
        }
        return nil
    }
}
