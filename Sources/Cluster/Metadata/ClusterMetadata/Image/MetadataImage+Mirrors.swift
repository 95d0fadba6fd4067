package import Core
import Wire

extension MetadataImage {
    /// The links that this release can read, ordered by name.
    package var mirrorLinks: [MirrorLink] {
        self.decodedMirrorLinks.values.compactMap(\.value).sorted { $0.name < $1.name }
    }

    /// Whether the cluster has a link, even if this release cannot read it.
    package var hasMirrorLinks: Bool { !self.decodedMirrorLinks.isEmpty }

    package func mirrorLink(id: Int64) -> MirrorLink? { self.mirrorLinks.first { $0.id == id } }

    package func mirrorLink(named name: String) -> MirrorLink? {
        self.decodedMirrorLinks[MirrorLink.keyPrefix + name]?.value
    }

    /// Nil unless a link has created the topic, and this release can read its state.
    package func mirrorTopic(named name: String) -> MirrorTopic? { self.decodedMirrorTopics[.topic(name)]?.value }

    /// The topics of a link, ordered by name.
    package func mirrorTopics(of link: String) -> [(topic: TopicImage, mirror: MirrorTopic)] {
        var found: [(topic: TopicImage, mirror: MirrorTopic)] = []
        for (resource, decoded) in self.decodedMirrorTopics {
            guard let mirror = decoded.value, mirror.link == link else { continue }
            if let topic = self.topic(named: resource.name) { found.append((topic, mirror)) }
        }
        return found.sorted { $0.topic.name < $1.topic.name }
    }

    /// The cuts that an out-of-sync replica of a partition may have missed.
    package func missedCuts(of id: TopicIDPartition) -> [LogCut] {
        guard let text = self.configurations[MissedCuts.resource]?[MissedCuts.key(of: id)] else { return [] }
        return MissedCuts(hexadecimal: text)?.cuts ?? []
    }

    /// The lowest of the cuts that a replica must make before it takes a role.
    ///
    /// - Parameters:
    ///   - takenEpoch: the last leader epoch that the replica has taken since its log was opened.
    ///   - logEpoch: the latest in its log. Only an earlier one shows that the log may have missed a cut which has ended.
    package func dueCut(of id: TopicIDPartition, takenEpoch: LeaderEpoch, logEpoch: LeaderEpoch?) -> LogCut? {
        var cuts: [LogCut] = []
        if let logEpoch { cuts = self.missedCuts(of: id).filter { logEpoch < $0.leaderEpoch } }
        if self.hasMirrorLinks, let topic = self.topic(id: id.topicID), let mirror = self.mirrorTopic(named: topic.name)
        {
            cuts += mirror.cuts.filter { $0.partition == id.partition }
        }
        cuts.removeAll { $0.leaderEpoch <= takenEpoch }
        return cuts.min { $0.offset < $1.offset }
    }

    /// The names of the topics to which clients cannot write, in order.
    package var readOnlyTopics: [String] {
        self.decodedMirrorTopics.map { $0.key.name }.filter { self.writers(ofTopic: $0) != .clients }.sorted()
    }

    /// Clients cannot write to a topic whose mirror state this release cannot read.
    package func writers(ofTopic name: String) -> TopicWriters {
        guard let decoded = self.decodedMirrorTopics[.topic(name)] else { return .clients }
        switch decoded.value?.state {
        case .promoted: return .clients
        case .promoting: return .mirrorUntilPromoted
        case .stopping: return .coordinators
        case .mirroring, .failed, .stopped, nil: return .mirror
        }
    }
}

extension MirrorLink {
    /// The origin of the role members that the link has copied.
    package var memberOrigin: String { "mirror \(self.id)" }

    /// The role members that the link has copied, sorted.
    package func members(in image: MetadataImage) -> [RoleMember] {
        let origin = self.memberOrigin
        return image.accessControl.members.filter { $0.value == origin }.map(\.key).sorted()
    }

    /// Whether all of `entries` exist, and the link has added no others.
    package func hasGranted(_ entries: [AccessControlEntry], in image: MetadataImage) -> Bool {
        let wanted = Set(entries)
        return entries.allSatisfy(image.accessControl.contains)
            && !image.accessControl.entries.contains { self.owns($0.key) && !wanted.contains($0.value) }
    }
}

/// The feature that controllers and the brokers with `apus.mirror.credentials.dir` register. It is never finalized.
package enum MirrorFeature {
    package static let name = "apus.mirror"
    /// Release 0.4.0 looks for level 3 before it allows an extended link.
    package static let range = FeatureRange(min: 0, max: 3)

    /// Why the cluster cannot have an extended link; nil if it can.
    package static func turnRefusal(in image: MetadataImage) -> String? {
        Self.lacking(in: image).first.map { Self.refusal(for: $0) } ?? image.kafkaControllerRefusal
    }

    /// The brokers that would not copy their partitions. Those of Kafka would also accept writes.
    package static func lacking(in image: MetadataImage) -> [NodeID] {
        image.brokerIDs.filter { image.brokers[$0]?.features[Self.name]?.contains(1) != true }
    }

    package static func refusal(for broker: NodeID) -> String {
        "broker \(broker) cannot mirror; every broker must run Apus with apus.mirror.credentials.dir"
    }
}
