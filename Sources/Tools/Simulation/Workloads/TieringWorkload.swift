import Administration
import Assembly
import Client
import Core
import Metadata
import Replicas
import SimulatedStorage
import Wire

/// An operator who switches tiering on and off, and changes the local retention.
///
/// No switch may cost a record: the topics that are switched are compacted, or have no local retention of their own.
final class TieringWorkload: Workload, Check {
    let name = "switches"
    private let context: WorkloadContext
    private let requests: RandomRequests
    /// The topics that are switched, and those whose local retention changes.
    private let switched: [WorkloadTopic]
    private let trimmed: [WorkloadTopic]

    private static let deletes = "remote.log.delete.on.disable"

    /// - Parameter topics: no cloud topics, and none whose records expire.
    init(_ context: WorkloadContext, topics: [WorkloadTopic], pause: Interval) {
        self.context = context
        self.requests = RandomRequests(context, of: "tiering-operator", purpose: "switches", pause: pause)
        self.switched = topics.filter { $0.isCompacted || !$0.hasLocalRetention }
        self.trimmed = topics.filter { $0.isCompacted || $0.hasLocalRetention }
    }

    func begin() {
        self.context.watch.add(self)
        self.requests.begin { [weak self] in self?.act($0) }
    }

    func windDown() { self.requests.windDown() }

    var isQuiet: Bool { self.requests.isQuiet && self.leftover == nil }

    var unfinished: String { self.leftover ?? "a change of a config has no response" }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        guard case .replica(let node, _, let now) = observation, now.logStartOffset > 0,
            self.switched.contains(where: { $0.name == now.name.topic && !$0.isCompacted })
        else { return }
        throw Violation(.retainedRecords, "\(now.name) on node \(node) starts at \(now.logStartOffset) after a switch")
    }

    /// What a topic that has become local still has in the store.
    private var leftover: String? {
        let metadata = self.context.watch.memory.metadata
        for topic in self.switched {
            let configs = metadata.configuration(of: .topic(topic.name))
            guard !CloudConfigKey.needsObjectStore(configs), let id = metadata.topicIDs[topic.name] else { continue }
            for node in self.context.cluster.running {
                let replicas = (node.node?.replicas ?? []).filter { $0.id.topicID == id }.map(\.figures)
                guard let replica = replicas.first(where: { $0.logStartOffset < $0.localStartOffset }) else { continue }
                return "\(replica.name) on node \(node.id) lacks the records before \(replica.localStartOffset)"
            }
            guard configs[Self.deletes] == "true", let store = self.context.watch.store else { continue }
            for key in store.objects.keys(prefix: ObjectKeys.topic(id)) where !store.isLatecomer(key) {
                // After an unclean election, the store may have the last copy of records.
                guard case .partition(let partition, .segment, _) = ObjectKeys.parse(key),
                    self.context.watch.memory.forks[partition] == nil
                else { continue }
                return "\(topic.name) still has \(key)"
            }
        }
        return nil
    }

    private func act(_ admin: AdminClient) {
        let choice = Int.random(in: 0..<10, using: &self.requests.random)
        guard let topic = (choice < 2 ? self.trimmed : self.switched).randomElement(using: &self.requests.random) else {
            return
        }
        let changes: [SettingChange]
        switch choice {
        case 0: changes = [SettingChange(.set, "local.retention.bytes", "1")]
        case 1: changes = [SettingChange(.set, "local.retention.bytes", "-2")]
        case 2, 3:
            changes = [SettingChange(.set, CloudConfigKey.tiering, "false"), SettingChange(.set, Self.deletes, "true")]
        case 4: changes = [SettingChange(.set, Self.deletes, "false")]
        case 5:
            return admin.electPreferred(topic, self.requests.start("electing the preferred leaders of \(topic.name)"))
        default: changes = [SettingChange(.set, CloudConfigKey.tiering, "true")]
        }
        let description = changes.map { "\($0.name)=\($0.value ?? "")" }.joined(separator: ",")
        admin.change(changes, of: .topic(topic.name), self.requests.start("setting \(description) of \(topic.name)"))
    }
}

extension WorkloadTopic {
    var isCompacted: Bool { self.settings["cleanup.policy"] == "compact" }

    var hasLocalRetention: Bool { self.settings.keys.contains { $0.hasPrefix("local.retention.") } }
}
