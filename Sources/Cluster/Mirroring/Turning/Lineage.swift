package import Core
package import Metadata

/// What the target of a link tells its source, so that the source can become its mirror.
///
/// It has no names of topics, because its reader may lack the right to describe them.
package struct Lineage: Equatable, Sendable {
    package var clusterID: String
    package var link: MirrorLink
    package var topics: [Topic]

    package struct Topic: Equatable, Sendable {
        package var id: TopicID
        package var sourceID: TopicID
        package var isPromoted: Bool
        /// See `MirrorTopic`.
        package var sharedEnds: [Offset]
        package var promotedEnds: Int64?
        /// No tombstone that the old source lacks is older than this.
        package var safeSince: Timestamp

        package init(_ id: TopicID, _ mirror: MirrorTopic) {
            self.id = id
            self.sourceID = mirror.sourceID
            self.isPromoted = mirror.state == .promoted
            self.sharedEnds = mirror.sharedEnds
            self.promotedEnds = mirror.promotedEnds
            self.safeSince = mirror.promotedEnds == nil ? mirror.safeSince : mirror.changedAt
        }
    }

    package init(clusterID: String, link: MirrorLink, topics: [Topic]) {
        self.clusterID = clusterID
        self.link = link
        self.topics = topics
    }

    /// The ids at the source of the topics that take only its records. Until a turn is done, they may have their own.
    package var followedIDs: Set<TopicID> {
        guard self.link.state != .turning else { return [] }
        return Set(self.topics.filter { !$0.isPromoted }.map(\.sourceID))
    }

    /// The link in the other direction: `own` if that is one already, or else a new one.
    ///
    /// - Parameter own: the link of the same name in the reader's cluster, whose id is `clusterID`.
    package func turnedLink(own: MirrorLink?, id: Int64, file: String, clusterID: String) throws(TurnHalt) -> MirrorLink
    {
        let name = self.link.name
        guard self.link.sourceClusterID == clusterID, self.clusterID != clusterID else {
            throw .refusal(
                "mirror '\(name)' at \(file) has not copied this cluster; name the file of the cluster that has")
        }
        if let own, own.state != .ended, own.formerIDs.first == self.link.id { return own }
        if let own, own.state != .ended || own.sourceClusterID != self.clusterID {
            throw .refusal("another mirror '\(name)' exists here; promote and delete it first")
        }
        var link = MirrorLink(name: name, id: id, file: file)
        link.state = .turning
        link.sourceClusterID = self.clusterID
        link.topics = self.link.topics
        link.excludedTopics = self.link.excludedTopics
        link.reservedTopics = self.link.reservedTopics
        link.groups = self.link.groups
        link.copiesACLs = self.link.copiesACLs
        link.copiesSchemas = self.link.copiesSchemas
        link.copiesQueues = true
        link.copiesSafeguards = self.link.copiesSafeguards
        link.storage = own?.storage
        link.replicationFactor = own?.replicationFactor
        link.throttle = own?.throttle
        var former = [self.link.id]
        if let own { former.append(own.id) }
        former += self.link.formerIDs.filter { $0 != own?.id }
        link.formerIDs = Array(former.prefix(MirrorLink.formerIDsMax))
        return link
    }
}

/// What the target of a link asks of its source in a reversal. The response is a `TurnProgress`.
package struct PeerRequest: Equatable, Sendable {
    package var action: Action
    /// Of the reversal, and of the source's new link.
    package var id: Int64
    /// The source's client file for the target.
    package var file: String
    package var discardsEarlier: Bool

    /// The raw values are sent.
    package enum Action: String, Sendable {
        /// Changes nothing.
        case check
        /// Stops the topics, and tells their final ends.
        case stop
        /// Makes the stopped topics mirrors.
        case finish
        /// Makes them writable again.
        case release
    }

    package init(_ action: Action, id: Int64, file: String, discardsEarlier: Bool = false) {
        self.action = action
        self.id = id
        self.file = file
        self.discardsEarlier = discardsEarlier
    }
}
