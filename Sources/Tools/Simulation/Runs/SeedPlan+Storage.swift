import Core
import Metadata

extension SeedPlan {
    /// One seed of three has an object store with faults, and so has each with a `StorageOperator`. Its topics are tiered,
    /// cloud topics, or of all three kinds.
    mutating func drawStorage(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<3, using: &random) == 0 || self.storageOperator != nil else { return }
        var kinds = [[TopicKind.tiered], [.cloud], [.local, .tiered, .cloud]][Int.random(in: 0..<3, using: &random)]
        if self.storageOperator == .switches, kinds == [.cloud] { kinds = [.tiered] }
        if self.isTogether { kinds = [.local, .tiered, .cloud] }
        // A collector that was down during the deletion of a topic keeps its objects for this time.
        self.shape = self.shape.withObjectStore.with("apus.log.stray.delete.delay.ms", "3000")
        // The run ends only when the objects of deleted topics are gone.
        self.shape = self.shape.with("apus.bin.ms", "3000")
        for (key, values) in Self.storeSettings {
            if let value = values.randomElement(using: &random) ?? nil { self.shape.properties[key] = value }
        }
        if Bool.random(using: &random) {
            // A leader that is paused or cut off is replaced while the fault lasts.
            self.shape.properties["broker.session.timeout.ms"] = "600"
            self.shape.properties["broker.heartbeat.interval.ms"] = "150"
            self.plan.steps.removeAll {
                if case .reconfigure(_, "broker.heartbeat.interval.ms", _) = $0.fault { true } else { false }
            }
        }
        func place(_ settings: inout [String: String]) {
            kinds[Int.random(in: kinds.indices, using: &random)].configure(&settings, &random)
        }
        for index in self.topics.indices {
            if self.isTogether {
                kinds[index].configure(&self.topics[index].settings, &random)
            } else {
                place(&self.topics[index].settings)
            }
        }
        if !self.compactedTopics.isEmpty { place(&self.compactedTopics[0].settings) }
        if var topic = self.expiringTopic {
            place(&topic.settings)
            self.expiringTopic = topic
        }
        place(&self.transactionSettings)
        // Coordinators and throttled clients use local topics.
        self.shape.hasOnlyCloudTopics =
            kinds == [.cloud] && self.groupMembers.isEmpty && self.transactionalClients == 0 && !self.hasQuotas
            && self.shareMembers == 0
        // Uploads, retention and collection need time, and fast producers would use up the events.
        self.writerPause = max(self.writerPause, .milliseconds(20))
        // A takeover needs many steps in a row, so most seeds keep only a few of their other faults.
        let share = [1, 8, 8, 64][Int.random(in: 0..<4, using: &random)]
        self.plan.steps = self.plan.steps.filter { _ in Int.random(in: 0..<share, using: &random) == 0 }
        self.plan.addStoreFaults(tree.branch("faults"), shape: self.shape, duration: self.durationMax)
        self.drawStorageOperator(tree.branch("operator"))
    }

    /// The names of the kinds of topics that use the store, and that of its operator.
    var storageKinds: [String] {
        let topics =
            self.topics + self.compactedTopics + [self.expiringTopic].compactMap(\.self)
            + (self.transactionalClients > 0 ? [self.transactionTopic] : [])
        let stored = topics.filter { CloudConfigKey.needsObjectStore($0.settings) }
        return Set(stored.map { $0.isCloud ? "cloud" : "tiered" }).sorted()
            + (self.storageOperator.map { [$0.rawValue] } ?? [])
    }

    /// Nil keeps the default.
    private static let storeSettings: [(key: String, values: [String?])] = [
        ("remote.log.manager.task.interval.ms", ["200", "1000"]),
        ("apus.cloud.linger.ms", [nil, "20", "100"]),
        ("apus.cloud.stream.bytes", [nil, "1024", "8000", "8000", "60000"]),
        ("apus.cloud.pending.bytes", [nil, nil, "2000"]),
        ("apus.cloud.cache.bytes", [nil, "65536"]),
    ]
}

private enum TopicKind {
    case local, tiered, cloud

    func configure(_ settings: inout [String: String], _ random: inout SeededRandom) {
        guard self != .local else { return }
        settings.merge(self == .cloud ? WorkloadTopic.cloud : WorkloadTopic.tiered) { old, _ in old }
        if Bool.random(using: &random) { settings["file.delete.delay.ms"] = "1000" }
        switch Int.random(in: 0..<4, using: &random) {
        case 0: break
        case 1: settings["local.retention.ms"] = "100"
        default: settings["local.retention.bytes"] = ["1", "1000"].randomElement(using: &random)
        }
    }
}

extension WorkloadTopic {
    /// The configs of a tiered and of a cloud topic with small segments, whose garbage is deleted soon.
    package static let tiered = Self.prompt.merging([CloudConfigKey.tiering: "true"]) { $1 }
    package static let cloud = Self.prompt.merging([CloudConfigKey.storage: CloudConfigKey.cloud]) { $1 }

    private static let prompt = ["internal.segment.bytes": "3000", "file.delete.delay.ms": "100"]
}

extension ClusterShape {
    /// The same cluster with an object store. Uploads, retention and collection run without much delay.
    package var withObjectStore: ClusterShape {
        var shape = self.with(Self.storeKey, "/store").with("remote.log.manager.task.interval.ms", "200")
        shape.properties.merge(Self.promptRetention) { $1 }
        return shape
    }
}
