package import Core
package import Messages
import Wire

/// The recoveries that a quorum descends from. They tell quorums with one cluster id apart.
///
/// A plan writes it into its snapshot as a config of the broker -3, which Kafka and earlier releases keep without reading it,
/// and which no request can change. The value begins with its version. Later releases may only append fields, because a
/// broker that cannot read it would take its own logs for those of a rival.
package struct QuorumLineage: Equatable, Sendable {
    /// The ids of the plans, the oldest first; empty if the quorum was never recovered.
    ///
    /// A copy of the voter's disk can begin a plan again, with the same offsets and epochs. So the first record after the
    /// plan's snapshot adds a dot and a random number to its id. A node that lacks this record may join any beginning.
    package var plans: [String]
    /// Where the metadata log of the last plan begins.
    package var startOffset: Offset
    package var startEpoch: LeaderEpoch
    /// Where the controllers of the earlier quorums listened, as `HOST:PORT`.
    package var formerControllers: [String]

    /// What a node or a log directory belongs to.
    package enum Relation: Sendable {
        case same
        /// A quorum that this one has replaced. Its leader epochs are lower, and its last metadata may be lost.
        case ancestor
        /// Another recovery, which may have used the same offsets and leader epochs for other records.
        case rival
    }

    /// That many of the longest addresses fit into a config.
    package static let controllersMax = 48
    package static let resource = ConfigResource.broker(-3)
    static let key = "apus.quorum.lineage"

    package init(
        plans: [String] = [], startOffset: Offset = 0, startEpoch: LeaderEpoch = 0, formerControllers: [String] = []
    ) {
        self.plans = plans
        self.startOffset = startOffset
        self.startEpoch = startEpoch
        self.formerControllers = formerControllers
    }

    /// Nil for all other records.
    package init?(record: MetadataRecord) {
        guard case .config(let config) = record, config.name == Self.key, config.resourceName == Self.resource.name,
            config.resourceType == Self.resource.kind.rawValue, let value = config.value
        else { return nil }
        self.init(hexadecimal: value)
    }

    package var record: MetadataRecord { .config(Self.resource.record(key: Self.key, value: self.hexadecimal)) }

    package var isRecovered: Bool { !self.plans.isEmpty }

    /// The id of the last plan as the operator knows it.
    package var planID: String? { self.plans.last.map { Self.id(of: $0) } }

    /// The lineage with which the voter begins the last plan.
    package func begun(random: UInt64) -> QuorumLineage {
        var begun = self
        if let id = begun.plans.popLast() { begun.plans.append("\(id).\(String(random, radix: 36))") }
        return begun
    }

    /// False for different plans, and for two beginnings of one.
    package static func matches(_ one: String, _ other: String) -> Bool {
        one == other || Self.id(of: one) == other || one == Self.id(of: other)
    }

    private static func id(of plan: String) -> String { String(plan.prefix(while: { $0 != "." })) }

    /// Whether a metadata log with this offset was recovered or restored. A restore and Apus 0.3.0 write no lineage.
    package static func hasLeapt(to offset: Offset) -> Bool { MetadataLeap.separates(1, from: offset) }

    /// - Parameter plan: the last plan of the other side; nil if it has none.
    package func relation(of plan: String?) -> Relation {
        guard let plan else { return self.isRecovered ? .ancestor : .same }
        guard let index = self.plans.lastIndex(where: { Self.matches($0, plan) }) else { return .rival }
        return index == self.plans.count - 1 ? .same : .ancestor
    }
}
