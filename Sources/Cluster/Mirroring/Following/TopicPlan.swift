import Configuration
package import Core
package import Metadata

/// A topic of the source.
package struct SourceTopic: Equatable, Sendable {
    package var name: String
    package var id: TopicID
    package var isInternal: Bool
    package var partitionCount: Int

    package init(name: String, id: TopicID, isInternal: Bool = false, partitionCount: Int) {
        self.name = name
        self.id = id
        self.isInternal = isInternal
        self.partitionCount = partitionCount
    }
}

/// Compares the topics of the source with ours.
package struct TopicPlan: Sendable {
    /// Those to create.
    package private(set) var new: [SourceTopic] = []
    /// Those that have a mirror which follows them, ordered by name.
    package private(set) var mirrored: [(source: SourceTopic, ours: MirrorStatus.Topic)] = []
    package private(set) var omissions: [Omission] = []
    /// Mirrors whose source has another id.
    package private(set) var replaced: [TopicID: String] = [:]
    /// Mirrors whose source is missing or has fewer partitions. One answer does not prove that; see `Absences`.
    package private(set) var absent: [TopicID: String] = [:]

    /// - Parameters:
    ///   - ours: all topics of the link in `image`, ordered by name.
    ///   - isReserved: whether the link may copy a name although it begins with `__`.
    ///   - isChosen: whether the link's patterns select a name.
    package init(
        _ ours: [MirrorStatus.Topic], source: [SourceTopic], image: MetadataImage,
        isReserved: (String) -> Bool = { _ in false }, isChosen: (String) -> Bool
    ) {
        var others = Dictionary(zip(source.map(\.name), source)) { $1 }
        for topic in ours {
            let original = others.removeValue(forKey: topic.name)
            if topic.mirror.isFollowing { self.compare(original, with: topic) }
        }
        for topic in others.values.filter({ isChosen($0.name) }).sorted(by: { $0.name < $1.name }) {
            self.consider(topic, image, isReserved: isReserved(topic.name))
        }
    }

    private mutating func compare(_ topic: SourceTopic?, with ours: MirrorStatus.Topic) {
        guard let topic else {
            self.absent[ours.id] = "the source has deleted the topic, or its user may no longer describe it"
            return
        }
        if !ours.mirror.mayBeCopy(of: topic.id) {
            self.replaced[ours.id] = Self.createdAgain
        } else if topic.partitionCount < ours.partitions.count {
            self.absent[ours.id] = "the source has only \(topic.partitionCount) partitions; it was created again"
        } else {
            self.mirrored.append((topic, ours))
        }
    }

    private mutating func consider(_ topic: SourceTopic, _ image: MetadataImage, isReserved: Bool) {
        if topic.isInternal || Self.isNeverCopied(topic.name) {
            self.omissions.append(Omission(.topic, topic.name, "it is internal"))
        } else if Self.isInternal(topic.name), !isReserved {
            self.omissions.append(
                Omission(.topic, topic.name, "it is internal by its name; --reserved-topics copies it"))
        } else if image.topic(named: topic.name) != nil {
            let other = image.mirrorTopic(named: topic.name).map { "it belongs to mirror '\($0.link)'; exclude it" }
            let reason = other ?? "a topic of this name exists here; exclude it, or delete it here if it is not needed"
            self.omissions.append(Omission(.topic, topic.name, reason, isFault: true))
        } else if topic.partitionCount > 0 {
            self.new.append(topic)
        }
    }

    /// Brokers and cloud providers keep writing to their own topics, and mark only some of them as internal.
    package static func isInternal(_ topic: String) -> Bool { topic.hasPrefix("__") }

    /// Whether no pattern selects it. The operator deletes an aside topic, which would fail its copy and block a reversal.
    package static func isNeverCopied(_ topic: String) -> Bool {
        InternalTopic.isInternal(topic) || topic.hasPrefix("__apus_") || topic.hasPrefix(AsideTopic.prefix)
    }

    package static let createdAgain = "the source has deleted the topic and created it again"
}

/// A broker that has just started may know fewer topics than the others, so an absence must last.
package struct Absences: Equatable, Sendable {
    private var since: [TopicID: Instant] = [:]

    private static let patience = Interval.seconds(12)

    package init() {}

    /// The topics of a plan that have failed, with the reasons.
    package mutating func failures(in plan: TopicPlan, now: Instant) -> [MovedTopic] {
        self.since = Dictionary(uniqueKeysWithValues: plan.absent.keys.map { ($0, self.since[$0] ?? now) })
        let lasting = plan.absent.filter { now - self.since[$0.key, default: now] >= Self.patience }
        return plan.replaced.merging(lasting) { $1 }.sorted { $0.key < $1.key }.map {
            MovedTopic($0, .fail(reason: $1))
        }
    }
}

/// The configs that a mirror takes from its source: the effective values, because our defaults may be others.
package struct ConfigCopy: Equatable, Sendable {
    package private(set) var configs: [FollowedTopic.Config] = []
    package private(set) var omissions: [Omission] = []

    /// Before Kafka 3.6, it stood for both limits.
    private static let difference = "message.timestamp.difference.max.ms"
    private static let limits = ["message.timestamp.after.max.ms", "message.timestamp.before.max.ms"]

    /// - Parameter own: the names that are set for the topic itself.
    package init(of topic: String, values: [String: String], own: Set<String>, safeguards: Set<String> = []) {
        var values = values
        if let limit = values.removeValue(forKey: Self.difference) {
            for name in Self.limits where values[name] == nil || own.contains(Self.difference) && !own.contains(name) {
                values[name] = limit
            }
        }
        for (name, value) in values.sorted(by: { $0.key < $1.key }) {
            let reason: String
            let isSafeguard = safeguards.contains(name) && own.contains(name)
            if FollowedConfigs.names.contains(name) || isSafeguard {
                guard let problem = ConfigTable.topic.problem(of: name, value) else {
                    self.configs.append(FollowedTopic.Config(name, value))
                    continue
                }
                reason = problem
            } else {
                guard own.contains(name) else { continue }
                reason = ConfigTable.topic[name] == nil ? "Apus has no such config" : "this cluster chooses it"
            }
            self.omissions.append(Omission(.config, "\(topic): \(name)=\(value)", reason))
        }
    }

    /// Leaves out the values that our topic inherits anyway, so that a turn adds no needless config to it.
    package mutating func leaveOut(inherited: [String: String]) {
        // `MirrorTopic.safeSince` depends on these, so they must not change with a default.
        let isCompacted: Bool = self.configs.contains { $0.name == "cleanup.policy" && $0.value.contains("compact") }
        let needed: [String] = isCompacted ? ["cleanup.policy", "delete.retention.ms"] : []
        self.configs.removeAll { inherited[$0.name] == $0.value.trimmed && !needed.contains($0.name) }
    }

    /// Whether a topic with these configs has them all.
    package func isApplied(in stored: [String: String]) -> Bool {
        self.configs.allSatisfy { stored[$0.name] == $0.value.trimmed }
    }
}

extension FollowedTopic {
    package init(_ source: SourceTopic, configs: ConfigCopy?) {
        self.init(
            name: source.name, sourceID: source.id, partitionCount: Int32(clamping: source.partitionCount),
            configs: configs?.configs)
    }

    /// The change that makes a mirror like its source; nil if it needs none.
    package init?(changing ours: MirrorStatus.Topic, to source: SourceTopic, configs: ConfigCopy?, image: MetadataImage)
    {
        let stored = image.configuration(of: .topic(ours.name))
        self.init(source, configs: configs?.isApplied(in: stored) == false ? configs : nil)
        // A new leader must know for how long tombstones may have passed the copy by.
        // Comparing with `delete` first spares most topics the slow `contains`.
        if let policy = stored["cleanup.policy"], policy != "delete", policy.contains("compact"),
            let since = ours.partitions.map({ $0?.safeSince ?? .none }).min()
        {
            let kept = max(stored["delete.retention.ms"].flatMap { Int64($0) } ?? 0, Currency.trustedMilliseconds)
            if since - ours.mirror.safeSince > kept / 4 { self.safeSince = since }
        }
        let starts: [Offset] = ours.partitions.map { progress -> Offset in
            guard let progress, progress.highWatermark == 0 else { return Offset.unknown }
            return progress.sourceStart ?? Offset.unknown
        }
        var mirror = ours.mirror
        mirror.addSeenStarts(starts)
        if mirror != ours.mirror {
            self.seenStarts = mirror.seenStarts
            return
        }
        guard
            self.configs != nil || self.safeSince != nil || source.partitionCount > ours.partitions.count
                || ours.mirror.sourceID == .zero && source.id != .zero
        else { return nil }
    }
}

extension FollowedConfigs {
    /// These are copied where the source sets them. They can be changed here, so that a copy can still be deleted.
    package static func safeguards(of link: MirrorLink) -> Set<String> {
        guard link.copiesSafeguards else { return [] }
        // Without the source's schemas, validation would refuse every producer after a failover.
        guard link.copiesSchemas else { return [DeletionProtection.key] }
        return [
            DeletionProtection.key, "confluent.key.schema.validation", "confluent.key.subject.name.strategy",
            "confluent.value.schema.validation", "confluent.value.subject.name.strategy",
        ]
    }
}
