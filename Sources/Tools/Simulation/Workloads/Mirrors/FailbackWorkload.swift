import Administration
import Client
import Core
import Metadata

/// A standby, and an operator who swaps the roles of the two sites through the routes of `apus mirror`. The cluster needs
/// `ClusterShape.withFailback`.
///
/// The operator chooses each command by the committed metadata of both sites, and interrupts some. A second operator
/// interferes with reversals. After the faults, the turn in progress and at least two in all must be completed.
package final class FailbackWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it, also in its tasks.

    /// A way to swap the roles.
    package enum Turn: Sendable {
        case failoverAndFailback, reversal
    }

    package let name = "failback"
    /// While this is true, the operator begins no command.
    package var isHeld = false
    private let context: WorkloadContext
    private let standby: StandbyCluster
    private let check: TurnCheck
    private let application: TwoSiteApplication
    /// The clients of the two operators, by site. The standby has the index 1.
    private let admins: [Admin]
    private let rivals: [Admin]
    private let turns: [Turn]
    private let isScripted: Bool
    private var random: SeededRandom
    private var isWinding = false
    private var isWriting = true
    private var producerCount = 0
    private var isDone = false
    private var lastAnswer = "no command is answered"

    private static let path = "/mirrors/\(TurnCheck.linkName)/"
    private static let turnBody = #"{"source":"source.properties","wait_seconds":15}"#
    private static let undoBody = #"{"undo":true,"wait_seconds":15}"#

    /// - Parameter script: the turns of a scenario, in which the standby has no faults and no command is disturbed.
    package init(_ context: WorkloadContext, script: [Turn]? = nil) {
        var random = context.random("failback")
        var turns: [Turn] = []
        for _ in 0..<4 { turns += [Turn.failoverAndFailback, Turn.reversal].shuffled(using: &random) }
        let standby = StandbyCluster(of: context.cluster, takesTurns: true)
        let check = TurnCheck(context.watch.memory, standby.watch.memory)
        let client = context.makeClient("failback-operator")
        let clusters = [context.cluster, standby.cluster]
        self.context = context
        self.standby = standby
        self.check = check
        self.application = TwoSiteApplication(context, standby: standby.watch, check: check)
        self.admins = clusters.map { Admin(client.makeCluster(of: $0), timeout: .seconds(5)) }
        self.rivals = clusters.map { Admin(client.makeCluster(of: $0), timeout: .seconds(5)) }
        self.turns = script ?? turns
        self.isScripted = script != nil
        self.random = random
        context.standbys.append((name: "standby", watch: standby.watch))
        for (watch, other) in [(context.watch, standby.watch), (standby.watch, context.watch)] {
            watch.add(check)
            watch.add(MirrorCheck(source: other))
        }
    }

    package func begin() {
        self.standby.begin(hasFaults: !self.isScripted)
        Task { try await self.operate() }
        for site in 0..<2 {
            Task { try await self.produce(at: site, isTransactional: false) }
            Task { try await self.produce(at: site, isTransactional: true) }
        }
    }

    package func windDown() {
        self.isWinding = true
        self.isHeld = false
        self.standby.heal()
    }

    /// The number of complete turns.
    package var turnCount: Int { self.check.current?.link.formerIDs.count ?? 0 }

    /// Whether a failover waits for its failback.
    package var isSplit: Bool { self.check.isSplit }

    package var isQuiet: Bool { self.isDone && self.standbyComplaint == nil }

    package var unfinished: String {
        if let complaint = self.standbyComplaint { return "in the standby, \(complaint)" }
        if !self.isWriting, let complaint = self.application.complaint { return complaint }
        return "the operator is stuck after \(self.turnCount) turns: \(self.lastAnswer)"
    }

    package var blindSpots: Set<Invariant> {
        let spots: Set<Invariant> = [
            .sameCopy, .trueMirrorFailure, .oneWritableSite, .wholeReversal, .turnedRecords, .turnedGroups,
        ]
        return self.check.isBlind ? spots.union(self.standby.watch.blindSpots) : self.standby.watch.blindSpots
    }

    private var standbyComplaint: String? { Convergence(self.standby.cluster, watch: self.standby.watch).complaint() }

    private func image(at site: Int) -> MetadataImage { self.application.sites[site].memory.metadata }

    private func produce(at site: Int, isTransactional: Bool) async throws {
        self.producerCount += 1
        defer { self.producerCount -= 1 }
        while self.isWriting {
            try await self.application.write(at: self.application.sites[site], isTransactional: isTransactional)
        }
    }

    // MARK: - The operator

    private func operate() async throws {
        while !self.isDone, !self.check.isBlind {
            try await self.pause(millisecondsMax: 1500)
            for site in self.application.sites { await self.application.consume(at: site) }
            if self.isHeld { continue }
            do {
                try await self.act()
            } catch {
                self.lastAnswer = "\(error)"
            }
        }
        self.isWriting = false
        self.isDone = true
    }

    private func act() async throws {
        guard let (site, link) = self.check.current else { return try await self.setUp() }
        let admin = self.admins[site]
        let topics = self.image(at: site).mirrorTopics(of: link.name)
        let opposite = self.image(at: 1 - site).mirrorLink(named: link.name)
        if self.check.isSplit, link.state == .ended {
            let body = self.deviates(oneIn: 4) ? #"{"source":"source.properties","dry_run":true}"# : Self.turnBody
            try await self.command("failback", body, at: self.admins[1 - site])
        } else if self.check.isSplit || topics.contains(where: { $0.mirror.isTurning }) {
            // A failover was interrupted.
            try await self.command("failover", "{}", at: admin)
        } else if link.reversal?.phase == .switching {
            let body = self.deviates(oneIn: 3) ? Self.undoBody : Self.turnBody
            try await self.command("reverse", body, at: admin)
        } else if link.isReversing || opposite?.state == .turning {
            try await self.command("reverse", Self.undoBody, at: admin)
        } else if let opposite, opposite.isReversing, !self.check.splitLinks.contains(opposite.id) {
            // The last reversal has not stored that it is done.
            try await self.command("reverse", Self.turnBody, at: self.admins[1 - site])
        } else if topics.count < TurnCheck.topics.count {
            try await self.command("sync", "", at: admin)
        } else if self.turnCount < self.turns.count, !self.isWinding || self.turnCount < 2 {
            try await self.beginTurn(self.turns[self.turnCount], at: site)
        } else if self.isWinding {
            self.isWriting = false
            guard self.producerCount == 0, self.application.complaint == nil else { return }
            try await self.application.checkRecords()
            self.isDone = true
        }
    }

    private func setUp() async throws {
        for name in TurnCheck.topics where self.image(at: 0).topic(named: name) == nil {
            var draft = TopicDraft(name, partitionCount: TwoSiteApplication.partitionCount)
            // A cut should also remove whole segments.
            draft.settings = [TopicDraft.Setting(name: "internal.segment.bytes", value: "1000")]
            try await self.admins[0].createTopic(draft)
        }
        let patterns = JSONValue.array([.string("drill-.*")])
        let body = JSONValue.object([
            "name": .string(TurnCheck.linkName), "source": .string("source.properties"),
            "storage": .string(self.standby.storage.rawValue), "topics": patterns, "groups": patterns,
        ])
        _ = await self.post("/mirrors", body.text, at: self.admins[1])
    }

    private func beginTurn(_ turn: Turn, at site: Int) async throws {
        guard turn == .reversal else { return try await self.command("failover", "{}", at: self.admins[site]) }
        // This promotion goes on for ten seconds without its command.
        if self.deviates(oneIn: 6) { _ = await self.post(Self.path + "promote", "{}", at: self.rivals[site]) }
        let rival = Task { try await self.interfere(at: site) }
        try await self.command("reverse", Self.turnBody, at: self.admins[site])
        try await rival.value
    }

    /// May send another command just after a reversal has begun.
    private func interfere(at site: Int) async throws {
        guard self.deviates(oneIn: 2) else { return }
        for _ in 0..<200 where self.check.current?.link.isReversing != true {
            try await self.pause(millisecondsMax: 20)
        }
        let delayMax: Int64 = Bool.random(using: &self.random) ? 50 : 1000
        try await self.pause(millisecondsMax: delayMax)
        switch Int.random(in: 0..<5, using: &self.random) {
        case 0: try await self.command("promote", #"{"wait_seconds":1}"#, at: self.rivals[site])
        case 1: try await self.command("failover", "{}", at: self.rivals[site])
        default: try await self.command("reverse", Self.undoBody, at: self.rivals[site])
        }
    }

    /// Repeats a request until its work is over, unless the command is interrupted.
    private func command(_ verb: String, _ body: String, at admin: Admin) async throws {
        let lastSteps = ["planned", "done", "undone", "refused", "promoted"]
        while true {
            let answer = await self.post(Self.path + verb, body, at: admin)
            guard let step = answer["step"]?.string, !lastSteps.contains(step) else { return }
            // The broker gives the work up after ten seconds.
            if self.deviates(oneIn: 8) { return try await self.pause(millisecondsMax: 14_000) }
            try await self.pause(millisecondsMax: 100)
        }
    }

    private func post(_ path: String, _ body: String, at admin: Admin) async -> JSONValue {
        let answer = await admin.callRoute("POST", path, body)
        self.lastAnswer = "POST \(path) \(body): \(answer.text.prefix(1500))"
        self.context.world.note(.client, self.lastAnswer)
        return answer.json
    }

    /// Whether an operator leaves the direct way now, which happens only among random faults.
    private func deviates(oneIn count: Int) -> Bool {
        Int.random(in: 0..<count, using: &self.random) == 0 && !self.isWinding && !self.isScripted
    }

    /// Throws when the simulation ends.
    private func pause(millisecondsMax: Int64) async throws {
        let pause = Interval.milliseconds(Int64.random(in: 1...millisecondsMax, using: &self.random))
        try await self.admins[0].cluster.sleep(for: pause)
    }
}
