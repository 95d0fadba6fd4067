package import Core
package import Metadata

/// A group with its committed offsets, for the reports of a broker.
package struct GroupOutline: Equatable, Sendable {
    package struct Commit: Equatable, Sendable {
        package var partition: TopicPartition
        package var offset: Offset
        /// None for a partition with neither an owner nor a commit, whose offset is 0.
        package var time: Timestamp
        package var metadata = ""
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
                commits: fitting.contains(position) ? self.commits(of: entry, image) : nil,
                leftTopics: memberCount > 0 && fitting.contains(position)
                    ? self.leftTopics(of: entry.group, entry.offsets, image) : [])
        }
    }

    /// The groups whose committed offsets fit into a limit, of which each owner has a share for its oldest groups.
    func positionsOfGroups(offsetCountMax: Int, in image: MetadataImage) -> [Int] {
        Array(self.groups.positionRange).fairlyLimited(to: offsetCountMax) {
            guard let entry = self.groups[position: $0] else { return 0 }
            let counts = entry.group.assignedTopics.lazy.compactMap { image.topic(named: $0)?.partitions.count }
            return max(entry.offsets.count, counts.reduce(0, +))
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

    /// The offsets from which the group's lag counts. A subscribed partition with neither an owner nor a commit is unread.
    func commits(of entry: GroupEntry, _ image: MetadataImage) -> [GroupOutline.Commit] {
        let commits = entry.offsets.sortedTopics.flatMap { topic, offsets in
            let name = self.topics[topic]
            return offsets.entries.map {
                GroupOutline.Commit(
                    partition: TopicPartition(topic: name, partition: $0.partition), offset: $0.offset,
                    time: $0.commitTimestamp, metadata: $0.metadata)
            }
        }
        let unread = entry.group.unownedPartitions(in: image).subtracting(commits.lazy.map(\.partition))
        return commits + unread.sorted().map { GroupOutline.Commit(partition: $0, offset: 0, time: .none) }
    }
}

extension Group {
    /// The topics whose partitions should each have an owner now.
    fileprivate var assignedTopics: Set<String> {
        switch self {
        case .classic(let group): group.phase == .stable ? group.subscribedTopics ?? [] : []
        case .consumer(let group): group.topics(of: group.subscriptions)
        case .simple, .share, .streams: []
        }
    }

    fileprivate func unownedPartitions(in image: MetadataImage) -> Set<TopicPartition> {
        if let group = self.classic, group.phase == .stable { return group.unassignedPartitions(in: image) }
        guard let group = self.consumer else { return [] }
        return image.partitions(ofTopics: self.assignedTopics).filter {
            !group.isOwned(TopicIDPartition(topicID: image.topicIDs[$0.topic] ?? .zero, partition: $0.partition))
        }
    }
}
