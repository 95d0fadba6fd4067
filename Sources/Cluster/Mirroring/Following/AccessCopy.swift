import ApusCore
package import Authorization
package import ClusterMetadata
import KafkaPrimitives
package import MirrorMetadata

/// Decides which ACLs of the source a link copies: those about what it mirrors.
package struct AccessCopy: Equatable, Sendable {
    package private(set) var entries: [AccessControlEntry] = []
    package private(set) var omissions: [Omission] = []

    /// - Parameters:
    ///   - new: the topics that the link is about to create.
    ///   - isTopic: whether the link's patterns select a name; likewise `isGroup`.
    package init(
        _ source: [AccessControlEntry], of link: MirrorLink, new: [String], image: MetadataImage,
        isTopic: (String) -> Bool, isGroup: (String) -> Bool
    ) {
        let all = MirrorTopic.all(of: link.name, in: image)
        let mirrored = Set(all.map(\.topic.name) + new)
        let promoted = all.filter { $0.mirror.state == .promoted }.map(\.topic.name)
        let own = image.topicIDs.sortedKeys().filter { !mirrored.contains($0) && !TopicPlan.isInternal($0) }
        let following = mirrored.subtracting(promoted).sorted()
        // The ACLs of a promoted topic are this cluster's: those that it has stay, and it gets no others.
        self.entries = image.accessControl.entries.filter { id, entry in
            link.owns(id) && entry.resourceType == .topic && entry.firstCovered(among: promoted) != nil
        }.map(\.value).sorted()
        for entry in source {
            var reason: String?
            switch entry.resourceType {
            case .topic:
                let isAhead = isTopic(entry.resourceName) && entry.firstCovered(among: promoted) == nil
                guard isAhead || entry.firstCovered(among: following) != nil else { continue }
                // One that is copied already stays, or a new topic would lock the source's clients out.
                if entry.permission == .allow, !image.accessControl.contains(entry) {
                    reason = entry.firstCovered(among: own).map { "it would also open topic '\($0)' of this cluster" }
                }
            case .group:
                let isOne = entry.patternType == .literal && entry.resourceName != AccessControlEntry.wildcard
                guard isOne ? isGroup(entry.resourceName) : !link.groups.isEmpty else { continue }
            case .transactionalID: break
            // These would let the source's administrators change this cluster.
            default: reason = "only those of topics, groups and transactional ids are copied"
            }
            if let reason {
                self.omissions.append(Omission(.acl, "\(entry)", reason))
            } else {
                self.entries.append(entry)
            }
        }
    }
}

extension AccessControlEntry {
    /// - Parameter names: in ascending order.
    fileprivate func firstCovered(among names: [String]) -> String? {
        if self.patternType == .literal, self.resourceName == Self.wildcard { return names.first }
        return names[names.partitioningIndex { $0 >= self.resourceName }...].first.flatMap {
            $0 == self.resourceName || self.patternType == .prefixed && $0.hasPrefix(self.resourceName) ? $0 : nil
        }
    }
}
