package import Client
import Configuration
import Core

extension Admin {
    /// A change of the brokers can concern thousands of topics, and each takes requests.
    private static let lossTopicsMax = 10

    /// For each broker, what topics inherit of `ConfigLosses.guarded`. Empty if a broker is down or refuses.
    package func guardedDefaults() async throws(ClientError) -> [[String: String]] {
        let owners = try await self.describeCluster(includesFenced: true).brokers.map { SettingOwner.broker($0.node) }
        var defaults: [[String: String]] = []
        for outcome in try await self.settings(of: owners) {
            guard let settings = outcome.value else { return [] }
            var configs: [String: String] = [:]
            for setting in settings { configs[setting.name] = setting.value }
            defaults.append(ConfigLosses.defaults(ofBroker: configs))
        }
        return defaults
    }

    /// What the changes of a topic, or of the brokers' defaults for topics, can lose: a sentence for each loss.
    package func losses(by changes: [SettingChange], of owner: SettingOwner) async throws(ClientError) -> [String] {
        let source = owner.ownSource
        guard [.topic, .broker, .allBrokers].contains(source) else { return [] }
        var guarded: [String: SettingChange] = [:]
        for name in ConfigLosses.guarded {
            let key = source == .topic ? name : ConfigSynonym.forTopicConfig(name).first?.name
            guarded[name] = changes.first { $0.name == key }
        }
        guard !guarded.isEmpty else { return [] }
        let isReset = source == .topic && guarded.values.contains { $0.operation == .delete }
        let defaults = isReset ? try await self.guardedDefaults() : []
        let topics = source == .topic ? [owner] : try await self.topics().map { SettingOwner.topic($0.name) }
        var concerned: [(topic: String, losses: [String])] = []
        for outcome in try await self.settings(of: topics, inherited: ConfigLosses.guarded)
        where outcome.error?.code != .refused(.unknownTopicOrPartition) {
            var effective: [String: String] = [:]
            var changed: [String: String?] = [:]
            for setting in try outcome.result.get() {
                effective[setting.name] = setting.value
                // Sources are numbered by their precedence.
                guard let change = guarded[setting.name], setting.source.rawValue >= source.rawValue,
                    change.operation != .delete || setting.source == source
                else { continue }
                changed.updateValue(change.applied(to: setting.value), forKey: setting.name)
            }
            let losses = ConfigLosses.losses(by: changed, from: effective, defaults: defaults)
            if !losses.isEmpty { concerned.append((outcome.subject.resourceName, losses)) }
        }
        var sentences: [String] = []
        for (topic, losses) in concerned.prefix(Self.lossTopicsMax) {
            let count = try await self.recordCount(of: topic)
            sentences += losses.map { "Topic \(topic) has \(count) record\(count == 1 ? "" : "s"); \($0)." }
        }
        let rest = concerned.count - Self.lossTopicsMax
        return sentences + (rest > 0 ? ["The same can happen to \(rest) more."] : [])
    }

    private func recordCount(of topic: String) async throws(ClientError) -> Int64 {
        let indexes = try await self.topics([topic]).flatMap(\.partitions).indices
        let partitions = indexes.map { TopicPartition(topic: topic, partition: PartitionIndex(Int32($0))) }
        let starts = try await self.planReset(of: partitions, to: .earliest, committed: [:])
        return starts.reduce(Int64(0)) { $0.addingClamped($1.end - $1.new) }
    }
}

extension SettingChange {
    /// The value after the change; nil if it is inherited then.
    fileprivate func applied(to old: String?) -> String? {
        let entries: [String] = ConfigValue.entries(old ?? "")
        let given: [String] = ConfigValue.entries(self.value ?? "")
        switch self.operation {
        case .set: return self.value
        case .delete: return nil
        case .append: return (entries + given).joined(separator: ",")
        case .subtract: return entries.filter { !given.contains($0) }.joined(separator: ",")
        }
    }
}
