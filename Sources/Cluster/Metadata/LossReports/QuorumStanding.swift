package import Core

/// What a node tells another about its quorum, so that of two quorums with one cluster id only one serves.
///
/// Both sides of a call decide from the same two values. A new recovery never begins beside a quorum that works. If two
/// serve all the same, because they could not reach each other, one of them ends.
package struct QuorumStanding: Equatable, Sendable {
    package var clusterID: String
    package var node: NodeID
    /// See `QuorumLineage.plans`.
    package var plans: [String]
    package var phase: Phase
    /// Of the metadata log. A node with an empty one belongs to no quorum yet.
    package var endOffset: Offset
    package var isVoter: Bool
    package var voterCount: Int

    /// The `endOffset` of a controller of Kafka or of an earlier release, which tells none and cannot be ended.
    package static let unknownEnd: Offset = 1

    /// The raw values are sent.
    package enum Phase: String, Sendable {
        /// The only voter of a recovered quorum looks for other quorums before it elects itself.
        case waiting
        case leaderless
        /// The node is the leader, or in contact with it.
        case serving
    }

    package init(
        clusterID: String, node: NodeID, plans: [String], phase: Phase, endOffset: Offset, isVoter: Bool = true,
        voterCount: Int = 1
    ) {
        self.clusterID = clusterID
        self.node = node
        self.plans = plans
        self.phase = phase
        self.endOffset = endOffset
        self.isVoter = isVoter
        self.voterCount = voterCount
    }

    /// The quorum, in words for a message.
    package var quorumName: String {
        if let plan = self.plans.last { return "the quorum of plan \(plan)" }
        return QuorumLineage.hasLeapt(to: self.endOffset)
            ? "a recovered or restored quorum" : "the original quorum"
    }

    /// See `QuorumLineage.matches`.
    package func hasPlans(_ plans: [String]) -> Bool { self.plans.elementsEqual(plans, by: QuorumLineage.matches) }

    /// Whether `other` is in another quorum of this cluster. Only the offsets show a recovery by Apus 0.3.0.
    package func competes(with other: QuorumStanding) -> Bool {
        let lower = min(self.endOffset, other.endOffset)
        guard other.clusterID == self.clusterID, lower > 0 else { return false }
        return !self.hasPlans(other.plans) || MetadataLeap.separates(lower, from: max(self.endOffset, other.endOffset))
    }

    /// A node whose quorum keeps this voter from beginning, because it has a leader or can elect one.
    package func obstacle(among others: [QuorumStanding]) -> QuorumStanding? {
        let competitors = others.filter { self.competes(with: $0) }
        return competitors.first { other in
            switch other.phase {
            case .serving: return true
            case .waiting: return self.precedence < other.precedence
            case .leaderless:
                let voters = competitors.filter { $0.isVoter && $0.hasPlans(other.plans) }
                return other.isVoter && Set(voters.map(\.node)).count > other.voterCount / 2
            }
        }
    }

    /// Whether this node must end for good. A recovery ends the quorums before it, and of two recoveries from the same
    /// quorum, that with more voters goes on.
    package func isReplaced(by other: QuorumStanding) -> Bool {
        guard self.competes(with: other), self.phase != .waiting, other.phase == .serving else { return false }
        if zip(self.plans, other.plans).allSatisfy({ QuorumLineage.matches($0.0, $0.1) }) {
            // The offset also leaps in a restore from the object store, which forgets the plans.
            return MetadataLeap.separates(self.endOffset, from: other.endOffset)
        }
        guard self.phase == .serving else { return !self.isVoter || self.voterCount <= other.voterCount }
        guard self.voterCount == other.voterCount else { return self.voterCount < other.voterCount }
        return self.precedence < other.precedence
    }

    private var precedence: (Int, String) { (self.plans.count, self.plans.last ?? "") }
}
