package import Configuration
import Controller
package import Core
package import Metadata
import Synchronization
package import System

/// Logs the stored configs that a change could not set, with the command that removes them. Another version may have
/// accepted them, or the file of this node has changed since.
package final class StoredConfigWarnings: NodeComponent {
    private struct Warning: Hashable {
        let isIgnored: Bool
        let problem: String
        let remedy: String
    }

    private let configuration: BrokerConfiguration
    private let log: Logger
    /// The current warnings about the configs of this node, which are logged once.
    private let logged = Mutex<Set<Warning>>([])

    /// All topics of an old cluster may have the same obsolete config.
    private static let linesMax = 50

    package init(configuration: BrokerConfiguration, log: Logger) {
        self.configuration = configuration
        self.log = log
    }

    package func committed(_ publication: MetadataPublication, controller: NodeID) {
        let (changed, image) = (publication.delta.changedConfigurations, publication.image)
        var warnings: [Warning] = []
        if changed.contains(.defaultBroker) || changed.contains(.broker(self.configuration.nodeID)) {
            let current = self.warnings(of: DynamicNodeConfigs(of: self.configuration.nodeID, in: image))
            warnings = self.logged.withLock { logged in
                defer { logged = Set(current) }
                return current.filter { !logged.contains($0) }
            }
        }
        let topics = changed.filter { $0.kind == .topic && BinEntry.topicID(ofResource: $0.name) == nil }
        for topic in topics.sorted() where warnings.count < Self.linesMax {
            let chosen = DefaultReplication.chosen(among: image.configuration(of: topic))
            for (name, text) in chosen.sorted(by: { $0.key < $1.key }) {
                guard name != MirrorTopic.key, name != TableConfig.holdChangeKey else { continue }
                guard let problem = ConfigTable.topic.problem(of: name, text) else { continue }
                let remedy = "apus configs delete --topic \(topic.name) \(name)"
                warnings.append(Warning(isIgnored: true, problem: problem, remedy: remedy))
            }
        }
        for warning in warnings.prefix(Self.linesMax) {
            let fields: LogFields = ["problem": LogValue(warning.problem), "remedy": LogValue(warning.remedy)]
            if warning.isIgnored {
                self.log.warn("a stored config is invalid and is ignored", fields)
            } else {
                self.log.warn("stored configs conflict with other configs of this node", fields)
            }
        }
    }

    private func warnings(of configs: DynamicNodeConfigs) -> [Warning] {
        func remedy(_ name: String, perBroker: Bool) -> String {
            "apus configs delete \(perBroker ? "--broker \(self.configuration.nodeID)" : "--broker-defaults") \(name)"
        }
        var warnings: [Warning] = []
        for (values, perBroker) in [(configs.clusterDefaults, false), (configs.overrides, true)] {
            for (name, text) in values.sorted(by: { $0.key < $1.key }) {
                guard let problem = BrokerConfigValidator.refusal(of: [name: text], perBroker: perBroker) else {
                    continue
                }
                warnings.append(Warning(isIgnored: true, problem: problem, remedy: remedy(name, perBroker: perBroker)))
            }
        }
        let layers = self.configuration.layers.with(configs)
        for conflict in NodeConfigRules(layers, roles: self.configuration.roles).conflicts {
            let stored = conflict.names.first { configs.overrides[$0] != nil || configs.clusterDefaults[$0] != nil }
            guard let name = stored else { continue }
            let command = remedy(name, perBroker: configs.overrides[name] != nil)
            warnings.append(Warning(isIgnored: false, problem: conflict.message, remedy: command))
        }
        return warnings
    }
}
