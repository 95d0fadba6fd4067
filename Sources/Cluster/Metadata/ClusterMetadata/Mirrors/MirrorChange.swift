package import Core

/// A change that a broker asks of the controller. Each can be repeated.
///
/// The reply has an optional `MirrorRefusal` for each topic of `follow`, `move` and `stop`, and one for the others.
package enum MirrorChange: Equatable, Sendable {
    case create(MirrorLink)
    /// Fails if the link has changed meanwhile.
    case replace(MirrorLink, by: MirrorLink)
    /// Its promoted topics become ordinary ones.
    case delete(link: Int64)
    /// Creates the topics, or gives them the source's partitions and configs.
    case follow([FollowedTopic], link: Int64)
    case move([MovedTopic], link: Int64)
    /// All ACLs that the link should have here. Those that it has added before and that are missing are removed.
    case grant([AccessControlEntry], link: Int64)
    /// Adds to the gaps of a topic.
    case note(CopyGaps, topic: TopicID)
    /// Creates the link as `turning`, in place of an ended link with the same name and source.
    case beginTurn(MirrorLink)
    /// Gives writable topics to a turning link, as `stopping`.
    case stop([StoppedTopic], link: Int64)
    /// Makes the topics of a turning link writable again, and deletes it. All of them must still be `stopping`.
    case release(link: Int64)
    /// Makes the link the owner of those of the ACLs that exist and belong to no link, so that `grant` can remove them.
    case adopt([AccessControlEntry], link: Int64)
    /// Like `grant`, together with all role members that the link should own, as `RoleMember.description`.
    case enroll([String], granting: [AccessControlEntry], link: Int64)
    /// Like `adopt`, for role members.
    case adoptMembers([String], link: Int64)

    /// The most partitions that one change adds, and the most topics that it has. Its records must fit into a batch.
    package static let partitionsMax = 4000
    package static let topicsMax = 200

    /// The change with the next revision of the link that it replaces, even if the link's values stay.
    package var revised: MirrorChange {
        guard case .replace(let old, var new) = self else { return self }
        new.revision = old.revision + 1
        return .replace(old, by: new)
    }
}

/// A topic as the source describes it.
package struct FollowedTopic: Equatable, Sendable {
    package var name: String
    package var sourceID: TopicID
    package var partitionCount: Int32
    /// Nil leaves them as they are, or makes a new topic keep its records forever.
    package var configs: [Config]?
    /// A later value of `MirrorTopic.safeSince`.
    package var safeSince: Timestamp?
    /// The `MirrorTopic.starts` of a new topic.
    package var starts: [Offset] = []
    /// Additions to `MirrorTopic.seenStarts`.
    package var seenStarts: [Offset] = []

    package struct Config: Equatable, Sendable {
        package var name: String
        package var value: String

        package init(_ name: String, _ value: String) { (self.name, self.value) = (name, value) }
    }

    package init(name: String, sourceID: TopicID, partitionCount: Int32, configs: [Config]?) {
        self.name = name
        self.sourceID = sourceID
        self.partitionCount = partitionCount
        self.configs = configs
    }
}

/// A topic of this cluster that becomes the mirror of a topic of the source.
package struct StoppedTopic: Hashable, Sendable {
    package var id: TopicID
    package var sourceID: TopicID

    package init(id: TopicID, sourceID: TopicID) {
        self.id = id
        self.sourceID = sourceID
    }
}

/// A cause of a transition of `MirrorTopic`.
package enum MirrorMove: Equatable, Sendable {
    case fail(reason: String)
    case retry
    case beginPromotion
    case endPromotion
    /// See `MirrorTopic.promotedEnds`.
    case promote(ends: Int64)
    case failOver
    /// Ends the appends of markers.
    case seal
    /// Stores the cuts, and raises the leader epochs of their partitions in the same batch.
    case cut([LogCut])
    /// Clears the stored cuts, which must equal these, with their epochs.
    case endCut([LogCut])
    /// Replaces the topic by an empty one with a new id, and with the same configs and replication factor.
    case recopy(partitionCount: Int32)
    /// Lets the link copy to a stopped topic.
    case join(safeSince: Timestamp)
    /// Like `promote`, but only while the reversal with this id is switching.
    case takeOver(ends: Int64, reversal: Int64)
    /// Stops the copy, and lets markers end the open transactions.
    case hold
}

package struct MovedTopic: Equatable, Sendable {
    package var id: TopicID
    package var move: MirrorMove
    /// Of a failure. The causes follow all topics in the payload.
    package var cause: MirrorCause?
    /// The `MirrorTopic.sharedEnds` of a move that promotes. The controller keeps as many as fit.
    package var sharedEnds: [Offset] = []

    package init(_ id: TopicID, _ move: MirrorMove, cause: MirrorCause? = nil) {
        (self.id, self.move, self.cause) = (id, move, cause)
    }
}

package struct MirrorRefusal: Error, Equatable, Sendable, CustomStringConvertible {
    package var code: ErrorCode
    package var description: String

    package init(_ code: ErrorCode, _ description: String) { (self.code, self.description) = (code, description) }
}
