import Core
import Messages
import Wire

/// A consumer with the classic group protocol and one request in flight, as in Kafka's clients. It commits offsets for
/// its partitions. Sometimes it leaves the group or pauses for longer than its session timeout.
///
/// Transitions: finding the coordinator -> joining -> syncing -> fetching offsets -> working -> joining ...
final class ClassicGroupMember: GroupMember, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let link: CoordinatorLink
    private let group: ConsumingGroup
    private let behavior: MemberBehavior
    private var random: SeededRandom
    private var memberID = ""
    private var generation: Int32 = -1
    /// The assigned partitions with their next offsets.
    private var positions: [TopicPartition: Offset] = [:]
    private var isWinding = false
    private var isAway = false
    /// Whether the coordinator has confirmed its assignment since `windDown`.
    private var isSettled = false

    init(_ client: SimulatedClient, of group: ConsumingGroup, behavior: MemberBehavior, random: SeededRandom) {
        self.link = CoordinatorLink(client, of: group)
        self.group = group
        self.behavior = behavior
        self.random = random
    }

    var isQuiet: Bool { self.isWinding && (self.isAway || self.isSettled) }

    func start() {
        self.memberID = ""
        self.generation = -1
        self.isAway = false
        self.link.start { self.find() }
    }

    func windDown() {
        self.isWinding = true
        self.isSettled = false
    }

    /// Reacts to an error like Kafka's clients.
    private func recover(from error: ErrorCode?) {
        switch error {
        case .unknownMemberID?:
            self.memberID = ""
            self.link.later { self.join() }
        case .illegalGeneration?, .rebalanceInProgress?: self.join()
        case .coordinatorLoadInProgress?: self.link.later { self.join() }
        default: self.link.later { self.find() }
        }
    }

    // MARK: - Becoming a member

    private func find() { self.link.find { self.join() } }

    private func join() {
        self.isSettled = false
        self.positions = [:]
        var way = JoinGroupRequest.JoinGroupRequestProtocol()
        way.name = "range"
        var request = JoinGroupRequest()
        request.groupId = self.group.id
        request.sessionTimeoutMs = Int32(clamping: self.behavior.sessionTimeout.milliseconds)
        request.rebalanceTimeoutMs = Int32(clamping: self.behavior.rebalanceTimeout.milliseconds)
        request.memberId = self.memberID
        request.protocolType = "simulation"
        request.protocols = [way]
        self.link.ask(request, timeout: self.behavior.rebalanceTimeout + CoordinatorLink.requestTimeout) { response in
            guard let response else { return self.link.later { self.find() } }
            switch response.errorCode {
            case .noError:
                self.memberID = response.memberId
                self.generation = response.generationId
                self.sync(response.leader == response.memberId ? response.members.map(\.memberId) : [])
            case .memberIDRequired:
                self.memberID = response.memberId
                self.join()
            case let error: self.recover(from: error)
            }
        }
    }

    /// - Parameter members: the members to which this one must assign partitions as leader of the group.
    private func sync(_ members: [String]) {
        var request = SyncGroupRequest()
        request.groupId = self.group.id
        request.generationId = self.generation
        request.memberId = self.memberID
        request.protocolType = "simulation"
        request.protocolName = "range"
        let partitions = self.group.partitions
        request.assignments = members.enumerated().map { place, member in
            var assignment = SyncGroupRequest.SyncGroupRequestAssignment()
            assignment.memberId = member
            let own = partitions.indices.filter { $0 % members.count == place }.map { partitions[$0] }
            assignment.assignment = ByteSlice(Array(own.map(\.description).joined(separator: " ").utf8))
            return assignment
        }
        self.link.ask(request, timeout: self.behavior.rebalanceTimeout + CoordinatorLink.requestTimeout) { response in
            guard let response else { return self.link.later { self.find() } }
            guard response.errorCode == .noError else { return self.recover(from: response.errorCode) }
            let names = Set(String(decoding: response.assignment.array, as: UTF8.self).split(separator: " "))
            let own = self.group.partitions.filter { names.contains(Substring($0.description)) }
            self.group.note { ledger throws(Violation) in
                try ledger.assigned(own, to: self.memberID, in: self.generation)
            }
            self.readCommits(own)
        }
    }

    private func readCommits(_ partitions: [TopicPartition]) {
        self.link.readCommits(of: partitions, in: self.generation) { reply in
            switch reply {
            case .failed(let error): self.recover(from: error)
            case .done(let positions):
                self.positions = positions
                self.work()
            }
        }
    }

    // MARK: - Working

    private func work() {
        self.link.later(self.behavior.nextPause(&self.random)) {
            let choice = Int.random(in: 0..<100, using: &self.random)
            if choice < 2, !self.isWinding {
                self.leave()
            } else if choice < 4, !self.isWinding {
                // The member pauses for longer than its session timeout and continues without noticing.
                self.link.later(self.behavior.sessionTimeout + self.behavior.sessionTimeout) { self.work() }
            } else if choice < 50 {
                self.commit(in: self.generation)
            } else if choice < 52, self.generation > 1 {
                // The application requested this commit before the last rebalance.
                self.commit(in: self.generation - 1)
            } else {
                self.sendHeartbeat()
            }
        }
    }

    private func sendHeartbeat() {
        var request = HeartbeatRequest()
        request.groupId = self.group.id
        request.generationId = self.generation
        request.memberId = self.memberID
        self.link.ask(request) { response in
            guard let response, response.errorCode == .noError else { return self.recover(from: response?.errorCode) }
            self.isSettled = true
            self.work()
        }
    }

    private func leave() {
        var identity = LeaveGroupRequest.MemberIdentity()
        identity.memberId = self.memberID
        var request = LeaveGroupRequest()
        request.groupId = self.group.id
        request.members = [identity]
        self.isAway = true
        self.link.ask(request) { _ in
            self.link.later(self.behavior.sessionTimeout) {
                guard !self.isWinding else { return }
                self.isAway = false
                self.memberID = ""
                self.find()
            }
        }
    }

    private func commit(in generation: Int32) {
        var commits: [GroupLedger.Commit] = []
        for key in self.positions.keys.sorted() where Bool.random(using: &self.random) {
            let offset = self.group.position(
                after: self.positions[key] ?? 0, in: key, catchesUp: self.isWinding, using: &self.random)
            if generation == self.generation { self.positions[key] = offset }
            commits.append(self.group.commit(offset, of: key, in: generation))
        }
        guard !commits.isEmpty else { return self.sendHeartbeat() }
        self.link.commit(commits, as: self.memberID, in: generation) { reply in
            switch reply {
            case .done: self.work()
            case .failed(.illegalGeneration?) where generation < self.generation: self.work()
            case .failed(let error): self.recover(from: error)
            }
        }
    }
}
