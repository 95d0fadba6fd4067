import Configuration
import Metadata
import Networking
import System

extension ConnectionBudget.Limits {
    /// Reads the limits of the listeners of a broker or of a controller from `configuration`. Resolves host names,
    /// which may block.
    ///
    /// - Parameter log: with a log, a host that cannot be resolved is logged and left out.
    init(_ configuration: BrokerConfiguration, controllers: Bool, log: Logger? = nil) throws(StartError) {
        self.init()
        let listeners = configuration.listeners.listeners.filter {
            configuration.listeners.isController($0) == controllers
        }
        self.total = configuration.network.connectionsMax
        self.perAddress = configuration.network.connectionsPerAddressMax
        self.rates.total = Self.rate(configuration.settings.int("max.connection.creation.rate"))
        // The values of the broker are also the default limits of each listener.
        for listener in listeners {
            self.byListener[listener.name] = try Self.number("max.connections", of: listener, configuration)
            self.rates.byListener[listener.name] = Self.rate(
                try Self.number("max.connection.creation.rate", of: listener, configuration))
        }
        if let listener = listeners.first {
            let text = configuration.value("max.connections.per.ip.overrides", listener: listener)
            self.byAddress = try Self.overrides(text ?? "", log: log)
        }
        if !controllers, listeners.count > 1 { self.protectedListener = configuration.listeners.interBrokerName }
    }

    private static func number(
        _ name: String, of listener: ListenerEndpoint, _ configuration: BrokerConfiguration
    ) throws(StartError) -> Int {
        let text = configuration.value(name, listener: listener) ?? ""
        guard let number = Int(text), number >= 0 else {
            throw StartError(.listener, "\(listener.configPrefix)\(name)=\(text): expected a number")
        }
        return number
    }

    /// The largest value, which is the default, means no limit.
    private static func rate(_ number: Int) -> Double? { number < Int(Int32.max) ? Double(number) : nil }

    /// Parses `address:count` entries. A host name applies to all its addresses.
    private static func overrides(_ text: String, log: Logger?) throws(StartError) -> [String: Int] {
        let name = "max.connections.per.ip.overrides"
        guard let entries = ConnectionOverride.all(in: text) else {
            throw StartError(.listener, "\(name)=\(text): expected address:count entries")
        }
        var counts: [String: Int] = [:]
        for entry in entries {
            do {
                for address in try AddressResolver.resolve(host: entry.host, port: 0) {
                    counts[address.canonicalHost] = entry.count
                }
            } catch {
                guard let log else { throw StartError(.listener, "\(name): \(entry.host): \(error.reason)") }
                log.error(
                    "cannot resolve a host in max.connections.per.ip.overrides, ignoring its limit",
                    ["host": LogValue(entry.host), "error": LogValue(error.reason)])
            }
        }
        return counts
    }
}
