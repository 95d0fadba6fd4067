import Administration
import Client
package import Core
import Metadata
import System

/// An operator who drains and restores zones, and changes the preferred zones of topics.
package final class ZoneWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    package let name = "zones"
    private let context: WorkloadContext
    private let requests: RandomRequests
    private let zones: [String]

    package init(_ context: WorkloadContext, pause: Interval) {
        self.context = context
        self.zones = context.cluster.shape.zones
        self.requests = RandomRequests(context, of: "operator", purpose: "zones", pause: pause)
    }

    package func begin() { self.requests.begin { [weak self] in self?.act($0) } }

    package func windDown() { self.requests.windDown() }

    package var isQuiet: Bool { self.requests.isQuiet }

    /// Some of the zones in random order, as the value of a config.
    static func list(of zones: [String], _ random: inout SeededRandom) -> String {
        let chosen = zones.shuffled(using: &random).prefix(Int.random(in: 1...zones.count, using: &random))
        return chosen.joined(separator: ",")
    }

    private func act(_ admin: AdminClient) {
        guard let zone = self.zones.randomElement(using: &self.requests.random),
            let topic = self.context.topics.randomElement(using: &self.requests.random)
        else { return }
        let owner: SettingOwner
        let change: SettingChange
        switch Int.random(in: 0..<8, using: &self.requests.random) {
        case 0, 1: (owner, change) = (.allBrokers, SettingChange(.append, ZoneConfigKey.drained, zone))
        case 2, 3: (owner, change) = (.allBrokers, SettingChange(.subtract, ZoneConfigKey.drained, zone))
        case 4, 5, 6:
            let list = Self.list(of: self.zones, &self.requests.random)
            (owner, change) = (.topic(topic.name), SettingChange(.set, ZoneConfigKey.leaders, list))
        default: (owner, change) = (.topic(topic.name), SettingChange(.delete, ZoneConfigKey.leaders, nil))
        }
        let what = "\(change.operation) \(change.name) \(change.value ?? "") of \(owner)"
        admin.change(change, of: owner, self.requests.start(what))
    }
}
