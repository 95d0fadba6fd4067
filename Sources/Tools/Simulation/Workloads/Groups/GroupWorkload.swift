package import Core

/// The protocol of the members of simulated groups.
package enum GroupProtocolKind: Sendable {
    case classic
    /// KIP-848.
    case consumer
    /// KIP-1071.
    case streams
}

/// Groups that share topics. Their members join, leave, pause and crash.
package final class GroupWorkload: Workload {
    package let name: String
    private let context: WorkloadContext
    private let groups: [ConsumingGroup]
    private var members: [any GroupMember] = []
    private var random: SeededRandom
    private let restartPause: Interval
    private var isWinding = false

    /// Unless the protocol is classic, the brokers define the session timeout.
    static let consumerSessionMs = 1000

    /// - Parameters:
    ///   - memberCounts: the number of members in each group.
    ///   - restartPause: the mean interval between crashes of members.
    package init(_ context: WorkloadContext, memberCounts: [Int], kind: GroupProtocolKind, restartPause: Interval) {
        let isIncremental = kind != .classic
        self.name = kind == .streams ? "streams-groups" : "groups"
        self.context = context
        self.random = context.random("groups")
        self.restartPause = restartPause
        // Deleting a topic also deletes its committed offsets, so these topics are never deleted.
        let topics = context.topics.filter { !$0.isEphemeral }.map(\.name)
        self.groups = memberCounts.indices.map {
            ConsumingGroup("group-\($0 + 1)", topics: topics, kind: kind, context: context)
        }
        for (place, count) in memberCounts.enumerated() {
            let session =
                isIncremental ? Self.consumerSessionMs : [500, 1000, 3000][Int.random(in: 0..<3, using: &self.random)]
            let behavior = MemberBehavior(
                pause: .milliseconds(Int64(session / 10)), sessionTimeout: .milliseconds(Int64(session)),
                rebalanceTimeout: .milliseconds(Int64(session * 2)))
            for index in 0..<count {
                let type: any GroupMember.Type = isIncremental ? ConsumerGroupMember.self : ClassicGroupMember.self
                self.members.append(
                    type.init(
                        context.makeClient("member"), of: self.groups[place], behavior: behavior,
                        random: context.random("member", place * 100 + index)))
            }
        }
    }

    package func begin() {
        for member in self.members { member.start() }
        self.scheduleRestart()
    }

    package func windDown() {
        self.isWinding = true
        for member in self.members { member.windDown() }
    }

    package var isQuiet: Bool {
        self.members.allSatisfy(\.isQuiet) || self.groups.contains(where: \.isOutOfService)
    }

    package var blindSpots: Set<Invariant> {
        self.groups.contains(where: \.hasLostState) ? [.oneOwner, .oneRunner, .keptCommits] : []
    }

    package var unfinished: String {
        guard let group = self.groups.first(where: { !$0.isFullyAssigned }) else { return "a member has not settled" }
        let members = group.assignments.sorted { $0.key < $1.key }.map { name, partitions in
            let streams = group.application?.members[name].map { " in \($0.process) with the standbys \($0.standby)" }
            return "\(name) has \(partitions)\(streams ?? "")"
        }
        return "\(group.id) is not assigned as it should be: \(members.joined(separator: "; "))"
    }

    private func scheduleRestart() {
        let time = Interval(nanoseconds: Int64.random(in: 1...(2 * self.restartPause.nanoseconds), using: &self.random))
        self.context.world.schedule(after: time, .client, label: "a group member crashes") { [weak self] in
            guard let self, !self.isWinding else { return }
            self.members.randomElement(using: &self.random)?.start()
            self.scheduleRestart()
        }
    }
}

/// A simulated consumer in a group.
protocol GroupMember: AnyObject {
    init(_ client: SimulatedClient, of group: ConsumingGroup, behavior: MemberBehavior, random: SeededRandom)

    /// Starts a process, after killing the previous one. Must not be called within an iteration of its loop.
    func start()
    /// The member stays in the group but causes no further rebalances.
    func windDown()
    var isQuiet: Bool { get }
}

struct MemberBehavior {
    /// The mean interval between two requests while it is working.
    var pause: Interval
    var sessionTimeout: Interval
    var rebalanceTimeout: Interval

    func nextPause(_ random: inout SeededRandom) -> Interval {
        Interval(nanoseconds: Int64.random(in: 1...(2 * self.pause.nanoseconds), using: &random))
    }
}
