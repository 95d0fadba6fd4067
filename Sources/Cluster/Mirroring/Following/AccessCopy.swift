import Core
package import Metadata
import Wire

/// Decides which ACLs of the source a link copies: those about what it mirrors.
package struct AccessCopy: Equatable, Sendable {
    package private(set) var entries: [AccessControlEntry] = []
    package private(set) var omissions: [Omission] = []
    /// The roles with a copied ACL on a promoted topic. They keep their members, as the topic keeps its ACLs.
    private(set) var promotedRoles: Set<String> = []
    /// The roles to which `entries` also open a topic of this cluster, such as a promoted one.
    private(set) var rolesOnOwnTopics: Set<String> = []

    /// - Parameters:
    ///   - new: the topics that the link is about to create.
    ///   - isTopic: whether the link's patterns select a name; likewise `isGroup`.
    package init(
        _ source: [AccessControlEntry], of link: MirrorLink, new: [String], image: MetadataImage,
        isTopic: (String) -> Bool, isGroup: (String) -> Bool
    ) {
        let all = image.mirrorTopics(of: link.name)
        let promoted = all.filter { $0.mirror.state == .promoted }.map(\.topic.name)
        let mirrored = Set(all.map(\.topic.name) + new).subtracting(promoted)
        let own = image.topicIDs.sortedKeys().filter {
            !mirrored.contains($0) && (!TopicPlan.isInternal($0) || image.mirrorTopic(named: $0) != nil)
        }
        let following = mirrored.sorted()
        // Clients may depend on what is copied. It goes only with the source's, and never from a promoted topic.
        let present = Set(source)
        let kept = Set(
            image.accessControl.entries.filter { id, entry in
                link.owns(id)
                    && (present.contains(entry)
                        || entry.resourceType == .topic && entry.firstCovered(among: promoted) != nil)
            }.map(\.value))
        self.entries = kept.sorted()
        for entry in kept where entry.resourceType == .topic && entry.firstCovered(among: promoted) != nil {
            if let role = entry.role { self.promotedRoles.insert(role) }
        }
        for entry in source where !kept.contains(entry) {
            var reason: String?
            switch entry.resourceType {
            case .topic:
                let isAhead = isTopic(entry.resourceName) && entry.firstCovered(among: promoted) == nil
                guard isAhead || entry.firstCovered(among: following) != nil else { continue }
                // One that this cluster has already opens nothing.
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
        for entry in self.entries where entry.resourceType == .topic && entry.permission == .allow {
            if let role = entry.role, entry.firstCovered(among: own) != nil { self.rolesOnOwnTopics.insert(role) }
        }
    }

    /// Selects those of our ACLs that a turned link takes over, so that they are removed when the new source lacks them.
    /// The omissions name the ACLs that only we have.
    ///
    /// - Parameter turned: the topics that become mirrors, among `all` of ours. Both are in ascending order.
    package init(
        adopting ours: [AccessControlEntry], source: [AccessControlEntry], of link: MirrorLink, turned: [String],
        among all: [String], isGroup: (String) -> Bool
    ) {
        let present = Set(source)
        let mirrored = Set(turned)
        let own = all.filter { !mirrored.contains($0) && !TopicPlan.isInternal($0) }
        for entry in ours.sorted() where !entry.resourceName.hasPrefix(AsideTopic.prefix) {
            let isOne = entry.patternType == .literal && entry.resourceName != AccessControlEntry.wildcard
            var isSelected = entry.resourceType == .transactionalID
            if entry.resourceType == .group { isSelected = isOne ? isGroup(entry.resourceName) : !link.groups.isEmpty }
            if entry.resourceType == .topic {
                isSelected = entry.firstCovered(among: turned) != nil && entry.firstCovered(among: own) == nil
            }
            if present.contains(entry) {
                if isSelected { self.entries.append(entry) }
            } else if isSelected, isOne, entry.permission == .allow, entry.resourceType != .transactionalID {
                self.entries.append(entry)
                self.omissions.append(Omission(.acl, "\(entry)", "the new source lacks it, so the mirror removes it"))
            } else {
                self.omissions.append(Omission(.acl, "\(entry)", "only the old source has it, and it stays there"))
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
