import Administration
import Client
package import Core
import Messages
import Metadata
import Serving
import System
import Wire

/// An administrator who creates, extends, deletes and undeletes topics, changes their configs and requests elections.
package final class AdminWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    package let name = "administration"
    private let context: WorkloadContext
    private let requests: RandomRequests
    private var made = 0

    /// The maximum number of partitions per topic, and of created topics.
    private static let partitionsMax: Int32 = 8
    private static let topicsMax = 6
    private static let settings: [(key: String, values: [String])] = [
        ("retention.ms", ["604800000", "86400000"]), ("internal.segment.bytes", ["2000", "20000"]),
        ("flush.messages", ["1", "100", "9223372036854775807"]), ("max.message.bytes", ["100000", "1048588"]),
        ("index.interval.bytes", ["128", "4096"]),
    ]

    package init(_ context: WorkloadContext, pause: Interval) {
        self.context = context
        self.requests = RandomRequests(context, of: "administrator", purpose: "administration", pause: pause)
    }

    package func begin() { self.requests.begin { [weak self] in self?.act($0) } }

    package func windDown() { self.requests.windDown() }

    package var isQuiet: Bool { self.requests.isQuiet }

    private func act(_ admin: AdminClient) {
        switch Int.random(in: 0..<12, using: &self.requests.random) {
        case 0, 1: self.make(admin)
        case 2: self.delete(admin)
        case 3, 4: self.grow(admin)
        case 5, 6: self.change(admin)
        case 7:
            let topic = self.context.topics.randomElement(using: &self.requests.random)
            admin.electPreferred(topic, self.requests.start("electing preferred leaders"))
        case 8: self.recover()
        case 9, 10: self.changeBin(admin)
        default: admin.electPreferred(nil, self.requests.start("electing all preferred leaders"))
        }
    }

    /// Asks the controller for unclean elections as `apus leaders elect` does. Topics that must not lose records get a
    /// dry run.
    private func recover() {
        guard let topic = self.context.topics.randomElement(using: &self.requests.random),
            let controller = self.context.cluster.activeController?.id
        else { return self.requests.start("no partition to recover")(.noError) }
        let broker = self.context.cluster.shape.brokers.randomElement(using: &self.requests.random)?.id
        let request = RecoveryRequest(
            partitions: topic.partitions, leader: Bool.random(using: &self.requests.random) ? broker : nil,
            isDryRun: !topic.allowsUncleanElection, principal: "User:administrator")
        let note = self.requests.start(
            request.isDryRun ? "trying to recover \(topic.name)" : "recovering \(topic.name)")
        DirectCall(NodeCallRequest(.uncleanRecovery, payload: request.payload), from: self.requests.client) {
            note($0?.errorCode ?? .networkException)
        }.send(to: controller, port: ClusterShape.controllerPort)
    }

    private func make(_ admin: AdminClient) {
        guard self.made < Self.topicsMax, let model = self.context.topics.randomElement(using: &self.requests.random)
        else {
            return self.requests.start("no topic to create")(.noError)
        }
        self.made += 1
        var topic = model
        topic.name = "made-\(self.made)"
        topic.isEphemeral = true
        topic.partitionCount = Int32.random(in: 1...3, using: &self.requests.random)
        let note = self.requests.start("creating \(topic.name)")
        // The topic is added before it exists. Producers retry until it does.
        self.context.topics.append(topic)
        admin.create(topic, note)
    }

    private func delete(_ admin: AdminClient) {
        let candidates = self.context.topics.filter { $0.isEphemeral && !self.context.doomed.contains($0.name) }
        guard let topic = candidates.randomElement(using: &self.requests.random) else {
            return self.requests.start("no topic to delete")(.noError)
        }
        self.context.doom(topic.name)
        admin.delete(topic.name, self.requests.start("deleting \(topic.name)"))
    }

    private func changeBin(_ admin: AdminClient) {
        let entries = self.context.watch.memory.metadata.bin.values.oldestFirst.filter {
            !$0.isRestored && self.context.topic($0.name) != nil
        }
        guard let entry = entries.randomElement(using: &self.requests.random) else {
            return self.requests.start("the bin is empty")(.noError)
        }
        let action: BinEntry.Action = Int.random(in: 0..<4, using: &self.requests.random) == 0 ? .purge : .restore
        let note = self.requests.start("asking the bin to \(action.rawValue) \(entry.name)")
        admin.ask(IncrementalAlterConfigsRequest(action, of: entry), note) { $0.responses.first?.errorCode }
    }

    private func grow(_ admin: AdminClient) {
        guard let place = self.context.topics.indices.randomElement(using: &self.requests.random) else {
            return self.requests.start("no topic to extend")(.noError)
        }
        let topic = self.context.topics[place]
        guard topic.partitionCount < Self.partitionsMax, !self.context.doomed.contains(topic.name) else {
            return self.requests.start("no topic to extend")(.noError)
        }
        let note = self.requests.start("extending \(topic.name)")
        self.context.addedPartitions.insert(
            TopicPartition(topic: topic.name, partition: PartitionIndex(topic.partitionCount)))
        admin.grow(topic.name, to: topic.partitionCount + 1) { code in
            if code == .noError, let place = self.context.topics.firstIndex(where: { $0.name == topic.name }) {
                self.context.topics[place].partitionCount = max(
                    self.context.topics[place].partitionCount, topic.partitionCount + 1)
            }
            note(code)
        }
    }

    private func change(_ admin: AdminClient) {
        guard let topic = self.context.topics.randomElement(using: &self.requests.random),
            let setting = Self.settings.randomElement(using: &self.requests.random),
            let value = setting.values.randomElement(using: &self.requests.random)
        else { return self.requests.start("no config to change")(.noError) }
        if setting.key == "flush.messages" {
            let cluster = self.context.cluster
            guard !cluster.faultModel.flushesEachRecord || !cluster.nodes.contains(where: \.isCrashPlanned) else {
                return self.requests.start("a planned crash relies on flush.messages")(.noError)
            }
            cluster.faultModel.askedToFlush(after: value)
        }
        admin.set(
            setting.key, to: value, of: topic.name,
            self.requests.start("setting \(setting.key)=\(value) of \(topic.name)"))
    }
}
