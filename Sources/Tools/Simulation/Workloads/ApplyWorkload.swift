import Administration
import Client
import Core
import Messages
import Metadata
import Operations

/// Two teams apply changing files with one topic in common, and some of their runs are killed. Another client creates,
/// protects and deletes topics of the same names. In the end, the cluster must match the files, and both plans must be empty.
/// With an authorizer, each team also has a role, which the other client joins.
package final class ApplyWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it, also in its tasks.

    private struct Team {
        let topics: Range<Int>
        var process: (client: SimulatedClient, admin: Admin)?
        var isRunning = false
        /// The names that one of its plans with `--prune` was to delete.
        var pruned: Set<String> = []
        /// Whether its role has the `lastingMember` in the committed metadata.
        var hasRole = false
        /// Why its last run does not show that nothing is left to do.
        var complaint: String? = "no run has ended"
    }

    private struct CommittedTopic {
        let id: TopicID
        /// The index of a team; nil for the other client.
        let creator: Int?
        var isProtected = false
    }

    package let name = "apply"
    /// The number of topics that a team has deleted.
    package private(set) var prunedCount = 0
    private let context: WorkloadContext
    private let isScripted: Bool
    private let requests: RandomRequests
    private var random: SeededRandom
    private var teams = [Team(topics: 0..<3), Team(topics: 2..<5)]
    private var committed: [Int: CommittedTopic] = [:]
    /// The topics that the other client has asked to delete.
    private var doomed: Set<TopicID> = []
    /// Each kill needs another machine.
    private var killCountLeft = 8
    private var isWinding = false

    static let topicPrefix = "applied-"
    private static let topics = 0..<5
    /// The topics in the last files of each team.
    private static let finalTopics = [[0, 2], [3]]
    /// Each file sets it to the index of its team, so the metadata shows who has created a topic.
    private static let markKey = "segment.jitter.ms"
    /// Every declared role has it, so only a prune removes it.
    private static let lastingMember = "Group:team"

    /// - Parameter isScripted: true leaves all actions before the last files to the caller.
    package init(_ context: WorkloadContext, isScripted: Bool = false) {
        self.context = context
        self.isScripted = isScripted
        self.random = context.random("apply")
        self.requests = RandomRequests(context, of: "other-admin", purpose: "other admin", pause: .milliseconds(500))
    }

    package func begin() {
        self.context.watch.memory.metadataObservers.append { [weak self] in self?.observe() }
        self.requests.begin { [weak self] in self?.interfere($0) }
        self.tick()
    }

    package func windDown() {
        self.isWinding = true
        self.requests.windDown()
    }

    package var isQuiet: Bool { self.isIdle && self.teams.indices.allSatisfy { self.complaint(of: $0) == nil } }

    package var unfinished: String {
        "apply has not settled: \(self.teams.indices.compactMap { self.complaint(of: $0) })"
    }

    /// Whether no run and no request is in progress.
    package var isIdle: Bool { self.requests.isQuiet && !self.teams.contains { $0.isRunning } }

    /// The numbers of the topics in the committed metadata, in order.
    package var existing: [Int] { self.committed.keys.sorted() }

    /// The members of a team's role in the committed metadata, in order.
    package func members(of team: Int) -> [String] {
        let role = Self.roleName(team)
        let members: [RoleMember] = self.image.accessControl.members.keys.filter { $0.role == role }
        return members.map { $0.member.description }.sorted()
    }

    private var image: MetadataImage { self.context.watch.memory.metadata }

    private static func topicName(_ topic: Int) -> String { "\(Self.topicPrefix)\(topic)" }

    private static func roleName(_ team: Int) -> String { "role-\(team)" }

    /// The members of the role in a file with these topics; empty if it has no role.
    private func declaredMembers(_ topics: [Int]) -> [String] {
        guard self.context.cluster.shape.isSecured, !topics.isEmpty else { return [] }
        return [Self.lastingMember] + topics.map { "User:\($0)" }
    }

    // MARK: - The checks

    private func observe() {
        for team in self.teams.indices {
            let hasRole = self.members(of: team).contains(Self.lastingMember)
            if self.teams[team].hasRole, !hasRole, !self.teams[team].pruned.contains(Self.roleName(team)) {
                self.context.watch.report(Violation(.ownPruning, "\(Self.roleName(team)) has lost a declared member"))
            }
            self.teams[team].hasRole = hasRole
        }
        for number in Self.topics {
            let name = Self.topicName(number)
            let topic = self.image.topic(named: name)
            if let old = self.committed[number], old.id != topic?.id {
                self.committed[number] = nil
                self.checkDeletion(of: old, named: name)
            }
            // The records of a new topic's configs precede those of its partitions.
            guard let topic, !topic.partitions.isEmpty else { continue }
            let configs = self.image.configuration(of: .topic(name))
            let creator: Int? = configs[Self.markKey].flatMap { Int($0) }
            var known = self.committed[number] ?? CommittedTopic(id: topic.id, creator: creator)
            known.isProtected = configs[DeletionProtection.key] == "true"
            self.committed[number] = known
        }
    }

    private func checkDeletion(of topic: CommittedTopic, named name: String) {
        if topic.isProtected { self.context.watch.report(Violation(.protectedTopics, "\(name) was deleted")) }
        guard !self.doomed.contains(topic.id) else { return }
        self.prunedCount += 1
        if let creator = topic.creator, self.teams[creator].pruned.contains(name) { return }
        self.context.watch.report(Violation(.ownPruning, "\(name) was deleted, but its creator has not pruned it"))
    }

    private func complaint(of team: Int) -> String? {
        if let complaint = self.teams[team].complaint { return complaint }
        // A late request of a killed run can undo what the last run has seen.
        for name in Self.finalTopics[team].map({ Self.topicName($0) }) {
            let mark = self.image.configuration(of: .topic(name))[Self.markKey]
            let count = self.image.topic(named: name)?.partitions.count
            guard mark == "\(team)", count == 2 else { return "\(name) differs from its file" }
        }
        let matches: Bool = self.members(of: team) == self.declaredMembers(Self.finalTopics[team])
        return matches ? nil : "\(Self.roleName(team)) differs from its file"
    }

    // MARK: - The teams

    /// Starts a run of a team that has none.
    ///
    /// - Parameter protects: the protection of all its topics; nil leaves it out of the file.
    package func apply(_ topics: [Int], as team: Int = 0, protects: Bool? = nil, prunes: Bool = true) {
        precondition(!self.teams[team].isRunning)
        var text = "- {kind: Quota, client_id: team-\(team), producer_byte_rate: \(1000 + topics.count)}\n"
        let protection: String = protects.map { ", \(DeletionProtection.key): \($0)" } ?? ""
        for name in topics.map({ Self.topicName($0) }) {
            let count = self.isWinding || self.image.topic(named: name) != nil ? 2 : 1
            text += "- {kind: Topic, name: \(name), partitions: \(count), "
            text += "config: {\(Self.markKey): \(team)\(protection)}}\n"
        }
        let members = self.declaredMembers(topics)
        if !members.isEmpty { text += "- {kind: Role, name: \(Self.roleName(team)), members: \(members)}\n" }
        var files = ResourceFiles(variables: [:], load: { _ in nil })
        files.read(text, file: "team.yaml")
        precondition(files.errors.isEmpty, "\(files.errors)")
        if self.teams[team].process == nil {
            let client = self.context.makeClient("apply")
            self.teams[team].process = (client, Admin(client.makeCluster(), timeout: .seconds(5)))
        }
        self.teams[team].isRunning = true
        let resources = files.resources
        let isFinal = self.isWinding
        Task { await self.run(resources, as: team, prunes: prunes, isFinal: isFinal) }
    }

    /// Kills the process of a team.
    package func interrupt(team: Int = 0) {
        self.teams[team].process?.client.end()
        self.teams[team].process = nil
        self.teams[team].isRunning = false
    }

    private func run(_ resources: [Resource], as team: Int, prunes: Bool, isFinal: Bool) async {
        guard let process = self.teams[team].process else { return }
        var options = ApplyOptions(set: "team-\(team)")
        options.prunes = prunes
        let applier = Applier(process.admin, resources, options: options)
        var complaint: String?
        do {
            let plan = try await applier.plan()
            for step in plan.steps where prunes && step.action == .delete {
                self.teams[team].pruned.insert(step.key.name)
            }
            let failures = try await applier.execute(plan)
            if !isFinal || !plan.steps.isEmpty {
                complaint = "\(plan.steps.count) steps, with the failures \(failures)"
            }
        } catch {
            complaint = "\(error)"
        }
        guard process.client.host.isAlive else { return }
        self.context.world.note(.client, host: process.client.host.number, "apply: \(complaint ?? "no steps")")
        self.teams[team].complaint = complaint
        self.teams[team].isRunning = false
    }

    private func tick() {
        // A late declaration of a killed run blocks the other team until its own team runs again.
        let needsRound = self.isWinding && self.isIdle && !self.isQuiet
        for team in self.teams.indices where !self.teams[team].isRunning {
            if self.isWinding {
                if needsRound { self.apply(Self.finalTopics[team], as: team) }
            } else if !self.isScripted, self.draw(3) == 0 {
                let topics: [Int] = self.teams[team].topics.filter { _ in self.draw(3) > 0 }
                let protections: [Bool?] = [nil, true, false, false]
                self.apply(topics, as: team, protects: protections[self.draw(4)], prunes: self.draw(4) > 0)
                guard self.killCountLeft > 0, self.draw(3) == 0 else { continue }
                self.killCountLeft -= 1
                let life = Interval.microseconds(Int64(1 + self.draw(150_000)))
                self.context.world.schedule(after: life, .client, label: "apply is killed") { [weak self] in
                    self?.interrupt(team: team)
                }
            }
        }
        self.context.world.schedule(outsideOfHosts: { [weak self] in self?.tick() }, after: .milliseconds(200))
    }

    private func draw(_ count: Int) -> Int { Int.random(in: 0..<count, using: &self.random) }

    // MARK: - The other client

    /// Asks to delete a topic if it exists, and otherwise to create it.
    package func toggle(_ topic: Int) {
        let name = Self.topicName(topic)
        guard let id = self.committed[topic]?.id else {
            let new = WorkloadTopic(name: name, partitionCount: 1, replicationFactor: -1, discipline: .idempotent)
            let note = self.requests.start("creating \(name)")
            return self.requests.later(after: .zero) { $0.create(new, note) }
        }
        self.doomed.insert(id)
        var target = DeleteTopicsRequest.DeleteTopicState()
        target.name = nil
        target.topicId = id
        var request = DeleteTopicsRequest()
        request.topics = [target]
        request.timeoutMs = 10_000
        let note = self.requests.start("deleting \(name)")
        self.requests.later(after: .zero) { admin in admin.ask(request, note) { $0.responses.first?.errorCode } }
    }

    /// Asks to add anonymous clients to the role of a team, which creates the role if needed.
    package func joinRole(of team: Int) {
        let role = Self.roleName(team)
        let note = self.requests.start("joining \(role)")
        self.requests.later(after: .zero) { $0.changeMembership(.set, of: role, note) }
    }

    private func interfere(_ admin: AdminClient) {
        guard !self.isScripted else { return }
        let topic = self.draw(Self.topics.count)
        guard self.draw(4) == 0 else { return self.toggle(topic) }
        if self.context.cluster.shape.isSecured { self.joinRole(of: topic % self.teams.count) }
        let name = Self.topicName(topic)
        admin.set(DeletionProtection.key, to: "true", of: name, self.requests.start("protecting \(name)"))
    }
}
