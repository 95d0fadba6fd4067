package import Core
package import Metadata

/// The numbers of groups, members and offsets of a coordinator.
package struct GroupFigures: Equatable, Sendable {
    package struct Kind: Hashable, Sendable {
        package var type: GroupType
        /// As in ListGroups.
        package var state: String

        package init(_ type: GroupType, _ state: String) {
            self.type = type
            self.state = state
        }
    }

    package var groupCounts: [Kind: Int] = [:]
    package var memberCounts: [GroupType: Int] = [:]
    /// Partitions with a committed offset.
    package var offsetCount = 0

    package init() {}

    package static func += (sum: inout GroupFigures, other: GroupFigures) {
        sum.groupCounts.merge(other.groupCounts, uniquingKeysWith: +)
        sum.memberCounts.merge(other.memberCounts, uniquingKeysWith: +)
        sum.offsetCount += other.offsetCount
    }
}

/// The committed offset of a partition in a group.
package struct GroupPosition: Hashable, Sendable {
    package var group: String
    package var partition: TopicPartition
    package var offset: Offset
    /// False for the start of a partition with neither an owner nor a commit.
    package var isCommitted = true

    package init(group: String, partition: TopicPartition, offset: Offset) {
        self.group = group
        self.partition = partition
        self.offset = offset
    }
}

extension GroupCoordinator {
    /// Counts all groups.
    package var figures: GroupFigures {
        var figures = GroupFigures()
        for position in self.groups.positionRange {
            guard let entry = self.groups[position: position], !InternalTopic.isProbeGroup(entry.id.text) else {
                continue
            }
            figures.offsetCount += entry.offsets.count
            switch entry.group {
            case .simple: break
            case .classic(let group): figures.memberCounts[.classic, default: 0] += group.members.count
            case .consumer(let group): figures.memberCounts[.consumer, default: 0] += group.members.count
            case .share(let group): figures.memberCounts[.share, default: 0] += group.members.count
            case .streams(let group): figures.memberCounts[.streams, default: 0] += group.members.count
            }
            figures.groupCounts[GroupFigures.Kind(entry.group.type, entry.group.stateName), default: 0] += 1
        }
        return figures
    }

    /// The committed offsets of whole groups: as many groups as fit into `countMax` offsets.
    package func positions(countMax: Int, in image: MetadataImage) -> [GroupPosition] {
        var positions: [GroupPosition] = []
        for position in self.positionsOfGroups(offsetCountMax: countMax, in: image) {
            guard let entry = self.groups[position: position], !InternalTopic.isProbeGroup(entry.id.text)
            else { continue }
            for commit in self.commits(of: entry, image) {
                var own = GroupPosition(group: entry.id.text, partition: commit.partition, offset: commit.offset)
                own.isCommitted = commit.time != .none
                positions.append(own)
            }
        }
        return positions
    }
}
