import Core

/// A group without its offsets. The cases correspond to the protocol of the members.
///
/// This type provides what offset management and administration need from a group. Other requests are processed by the
/// type of the respective protocol.
enum Group: Sendable {
    /// A group without members, which only stores committed offsets.
    case simple
    case classic(ClassicGroup)
    /// KIP-848.
    case consumer(ConsumerGroup)
    /// KIP-932.
    case share(ShareGroup)
    /// KIP-1071.
    case streams(StreamsGroup)

    /// The classic group, mutable in place; nil for other types.
    var classic: ClassicGroup? {
        get {
            guard case .classic(let group) = self else { return nil }
            return group
        }
        _modify {
            // The payload is moved out, so that a mutation does not copy it. `defer` moves it back, also if the caller
            // throws.
            var group = self.classic
            if group != nil { self = .simple }
            defer { if let group { self = .classic(group) } }
            yield &group
        }
    }

    /// The consumer group, mutable in place; nil for other types.
    var consumer: ConsumerGroup? {
        get {
            guard case .consumer(let group) = self else { return nil }
            return group
        }
        _modify {
            var group = self.consumer
            if group != nil { self = .simple }
            defer { if let group { self = .consumer(group) } }
            yield &group
        }
    }

    /// The share group, mutable in place; nil for other types.
    var share: ShareGroup? {
        get {
            guard case .share(let group) = self else { return nil }
            return group
        }
        _modify {
            var group = self.share
            if group != nil { self = .simple }
            defer { if let group { self = .share(group) } }
            yield &group
        }
    }

    /// The streams group, mutable in place; nil for other types.
    var streams: StreamsGroup? {
        get {
            guard case .streams(let group) = self else { return nil }
            return group
        }
        _modify {
            var group = self.streams
            if group != nil { self = .simple }
            defer { if let group { self = .streams(group) } }
            yield &group
        }
    }
}

extension Group {
    var type: GroupType {
        switch self {
        case .simple, .classic: .classic
        case .consumer: .consumer
        case .share: .share
        case .streams: .streams
        }
    }

    /// The group state, as returned by ListGroups and DescribeGroups.
    var stateName: String {
        switch self {
        case .simple: ClassicGroup.Phase.empty.name
        case .classic(let group): group.phase.name
        case .consumer(let group): group.stateName
        case .share(let group): group.stateName
        case .streams(let group): group.stateName
        }
    }

    var protocolType: String {
        switch self {
        case .simple: ""
        case .classic(let group): group.protocolType ?? ""
        case .consumer: ClassicGroup.consumerProtocolType
        case .share: GroupType.share.rawValue
        case .streams: GroupType.streams.rawValue
        }
    }

    /// Whether the group has no members and no pending JoinGroup requests.
    var isEmpty: Bool {
        switch self {
        case .simple: true
        case .classic(let group): group.phase == .empty
        case .consumer(let group): group.isEmpty
        case .share(let group): group.isEmpty
        case .streams(let group): group.isEmpty
        }
    }

    /// False if the group never had members, or is empty and not classic.
    var hasMembership: Bool {
        switch self {
        case .simple: false
        case .classic: true
        case .consumer(let group): !group.isEmpty
        case .share(let group): !group.isEmpty
        case .streams(let group): !group.isEmpty
        }
    }

    /// Checks whether `committer` may commit offsets for the group.
    func admitCommit(by committer: OffsetCommitter) throws(GroupRefusal) {
        switch self {
        case .simple:
            // An empty group accepts only commits of consumers with manual assignment.
            if committer.generation >= 0 { throw GroupRefusal(.unknownMemberID) }
        case .classic(let group): try group.admitCommit(by: committer)
        case .consumer(let group): try group.admitCommit(by: committer)
        case .share: throw GroupRefusal(.groupIDNotFound)
        case .streams(let group): try group.admitCommit(by: committer)
        }
    }

    /// Checks whether `committer`, which `admitCommit(by:)` accepted, may commit the offset of this partition.
    func admitCommit(
        by committer: OffsetCommitter, topic: String, id: TopicID, partition: PartitionIndex
    ) throws(GroupRefusal) {
        switch self {
        case .simple, .classic, .share: break
        case .consumer(let group): try group.admitCommit(by: committer, topicID: id, partition: partition)
        case .streams(let group): try group.admitCommit(by: committer, topic: topic, partition: partition)
        }
    }

    /// Checks whether the member may fetch the group's offsets. A fetch without a member id is always allowed.
    func admitFetch(memberID: String?, epoch: Int32) throws(GroupRefusal) {
        switch self {
        case .simple, .classic, .share: break
        case .consumer(let group): try group.admitFetch(memberID: memberID, epoch: epoch)
        case .streams(let group): try group.admitFetch(memberID: memberID, epoch: epoch)
        }
    }

    /// Checks whether offsets of topics without subscribers can be deleted.
    func admitOffsetDeletion() throws(GroupRefusal) {
        if case .share = self { throw GroupRefusal(.groupIDNotFound) }
        guard self.type == .classic, !self.isEmpty, self.protocolType != ClassicGroup.consumerProtocolType else {
            return
        }
        throw GroupRefusal(.nonEmptyGroup)
    }

    func isSubscribed(to topic: String) -> Bool {
        switch self {
        case .simple: false
        case .classic(let group): group.isSubscribed(to: topic)
        case .consumer(let group): group.isSubscribed(to: topic)
        case .share(let group): group.subscriptions.names[topic] != nil
        case .streams(let group): group.isSubscribed(to: topic)
        }
    }

    var offsetExpiry: OffsetExpiry {
        switch self {
        case .simple, .consumer, .streams: .afterCommit
        case .classic(let group): group.offsetExpiry
        case .share: .never
        }
    }
}
