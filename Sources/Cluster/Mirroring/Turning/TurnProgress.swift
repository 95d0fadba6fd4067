package import Core

/// How far a *turn* has come: a failback or a reversal.
package struct TurnProgress: Equatable, Sendable {
    package var step = Step.checking
    package var topics: [TurnedTopic] = []
    /// What the turn waits for, or why it was refused.
    package var differences: [Difference] = []
    package var omissions: [Omission] = []

    /// The raw values are sent to the other cluster, and are in JSON.
    package enum Step: String, CaseIterable, Sendable {
        case checking, stopping, saving, cutting, copying, turning, planned, done, undone, refused
    }

    /// Keeps the differences and omissions of a response small.
    package static let listedMax = 1000
    /// A turn remembers no further omissions once it has this many.
    package static let countedMax = 100_000

    package init() {}

    package var isOver: Bool { [Step.planned, .done, .undone, .refused].contains(self.step) }

    /// The first omissions, after one that counts the rest. Its name sorts before any topic's, so a reversal keeps it.
    package static func list(_ omissions: Set<Omission>, isForPeer: Bool) -> [Omission] {
        let listed: [Omission] = Array(omissions.sorted().prefix(Self.listedMax))
        let rest: Int = omissions.count - listed.count
        guard rest > 0 else { return listed }
        let side: String = isForPeer ? "the source" : "this cluster"
        let count: String = omissions.count < Self.countedMax ? "\(rest)" : "at least \(rest)"
        let reason = "\(side) lists \(listed.count) notes and has \(count) more, which may name deleted records"
        return [Omission(.topic, "(others)", reason)] + listed
    }
}

/// What a turn does with a topic of the cluster that becomes the mirror.
package struct TurnedTopic: Equatable, Sendable {
    package var name: String
    package var action: Action
    package var reason: String?
    /// The topic that keeps the records which the new source lacks.
    package var asideTopic: String?
    package var partitions: [Parting] = []

    /// The raw values are sent to the other cluster, and are in JSON.
    package enum Action: String, CaseIterable, Sendable {
        /// The new source continues its logs.
        case resume
        /// Its logs lose their tails, which are set aside first.
        case cut
        /// It is deleted and copied anew. Its tails are set aside first.
        case recopy
        /// Only the new source has it.
        case create
        /// It stays as it is, and writable.
        case keep
        /// Like `keep`, but the new source has an unrelated topic of the same name.
        case conflict
    }

    package init(name: String, action: Action, reason: String? = nil, asideTopic: String? = nil) {
        self.name = name
        self.action = action
        self.reason = reason
        self.asideTopic = asideTopic
    }
}

/// Where the two logs of a partition diverge. Our offsets from there on are the *tail*.
package struct Parting: Equatable, Sendable {
    package var partition: PartitionIndex
    package var divergence: Offset
    package var ownEnd: Offset
    package var sourceEnd: Offset

    package init(partition: PartitionIndex, divergence: Offset, ownEnd: Offset, sourceEnd: Offset) {
        self.partition = partition
        self.divergence = divergence
        self.ownEnd = ownEnd
        self.sourceEnd = sourceEnd
    }
}
