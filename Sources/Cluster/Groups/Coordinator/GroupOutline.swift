package import ApusCore
package import ClusterMetadata

/// A group with its committed offsets, for the reports of a broker.
package struct GroupOutline: Equatable, Sendable {
    package struct Commit: Equatable, Sendable {
        package var partition: TopicPartition
        package var offset: Offset
        package var time: Timestamp
    }

    package var id: GroupID
    package var type: GroupType
    /// As in ListGroups.
    package var state: String
    package var protocolType: String
    package var memberCount: Int
    /// Nil if the group has too many.
    package var commits: [Commit]?
    /// The topics with offsets to which no member subscribes; empty without members.
    package var leftTopics: [String] = []
}

extension GroupCoordinator {
    /// All groups, and the committed offsets of as many groups as fit into `commitCountMax`.
    package func outlines(commitCountMax: Int, in image: MetadataImage) -> [GroupOutline] {
        let fitting = Set(self.positionsOfGroups(offsetCountMax: commitCountMax, in: image))
        return self.groups.positionRange.compactMap { position in
            guard let entry = self.groups[position: position] else { return nil }
            let memberCount =
                switch entry.group {
                case .simple: 0
                case .classic(let group): group.members.count
                case .consumer(let group): group.members.count
                case .share(let group): group.members.count
                case .streams(let group): group.members.count
                }
            return GroupOutline(
                id: entry.id, type: entry.group.type, state: entry.group.stateName,
                protocolType: entry.group.protocolType, memberCount: memberCount,
                commits: fitting.contains(position) ? self.commits(entry.offsets) : nil,
                leftTopics: memberCount > 0 && fitting.contains(position)
                    ? self.leftTopics(of: entry.group, entry.offsets, image) : [])
        }
    }

    /// The groups whose committed offsets fit into a limit, of which each owner has a share for its oldest groups.
    func positionsOfGroups(offsetCountMax: Int, in image: MetadataImage) -> [Int] {
        Array(self.groups.positionRange).fairlyLimited(to: offsetCountMax) {
            self.groups[position: $0]?.offsets.count ?? 0
        } owner: {
            self.groups[position: $0].map { image.owners(ofGroup: $0.id.text) }
        }
    }

    private func leftTopics(of group: Group, _ offsets: GroupOffsets, _ image: MetadataImage) -> [String] {
        if case .classic = group, group.protocolType != ClassicGroup.consumerProtocolType { return [] }
        var names = offsets.sortedTopics.map { topic, _ in self.topics[topic] }
        if case .share(let queue) = group { names = queue.topics.all.compactMap { image.topic(id: $0)?.name }.sorted() }
        return names.filter { !group.isSubscribed(to: $0) }
    }

    private func commits(_ offsets: GroupOffsets) -> [GroupOutline.Commit] {
        offsets.sortedTopics.flatMap { topic, offsets in
            let name = self.topics[topic]
            return offsets.entries.map {
                GroupOutline.Commit(
                    partition: TopicPartition(topic: name, partition: $0.partition), offset: $0.offset,
                    time: $0.commitTimestamp)
            }
        }
    }
}
