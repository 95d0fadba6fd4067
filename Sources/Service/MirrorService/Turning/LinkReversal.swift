import Core
import Metadata
import Mirroring

/// Performs the steps of a `ReversalPlan`.
struct LinkReversal {
    let turn: Turn
    let linkID: Int64
    /// The id for a new reversal.
    let newID: Int64
    /// See `ReversalPlan.next`.
    var followed: Int64?
    var isSourceChecked = false

    private var mirrors: Mirrors { self.turn.mirrors }

    static func run(_ turn: Turn, id: Int64) async {
        let name = turn.request.name
        guard let link = turn.mirrors.image.mirrorLink(named: name) else {
            return turn.refuse([Difference(nil, nil, "mirror '\(name)' does not exist; run the command at its target")])
        }
        var reversal = LinkReversal(turn: turn, linkID: link.id, newID: id)
        await turn.run(
            with: link, advice: { Self.advice(for: name, in: turn.mirrors.image) },
            step: { try await reversal.advance($0) })
    }

    private static func advice(for name: String, in image: MetadataImage) -> String {
        guard let link = image.mirrorLink(named: name), link.isReversing else { return "no reversal is under way" }
        let command = "'apus mirror reverse \(name)"
        if link.reversal?.phase == .undoing { return "the source may still be read-only; repeat \(command) --undo'" }
        if image.mirrorTopics(of: name).contains(where: { $0.mirror.state == .promoted }) {
            return "the promoted topics are writable here, and not mirrored yet; \(command)' continues"
        }
        return "both sides may be read-only now; continue with \(command)', or go back with \(command) --undo'"
    }

    private mutating func advance(_ clients: LinkClients) async throws {
        let image = self.mirrors.image
        guard let link = image.mirrorLink(id: self.linkID) else {
            throw TurnHalt.refusal("the mirror was deleted or replaced")
        }
        let topics = image.mirrorTopics(of: link.name)
        let states = topics.map(\.mirror.state)
        let plan: ReversalPlan
        if self.turn.request.kind == .undo {
            plan = try ReversalPlan.undo(link, topics: states)
        } else {
            plan = try ReversalPlan.next(link, topics: states, followed: self.followed)
        }
        if plan != .begin {
            guard !self.turn.request.isDryRun || plan == .done else { return self.turn.reach(.planned) }
            self.followed = link.reversal?.id
        }
        switch plan {
        case .begin: try await self.begin(link, clients)
        case .takeOver: try await self.takeOver(link, clients)
        case .endLink: try await self.change(link) { $0.state = .ended }
        case .finish:
            self.turn.reach(.turning)
            let progress = try await self.ask(.finish, of: link, clients)
            self.turn.note(topics: progress.topics, omissions: progress.omissions)
            await self.mirrors.awaitWritable(Set(topics.map(\.topic.id)), of: link)
            try await self.change(link) { $0.reversal?.phase = .done }
        case .done: self.turn.reach(.done)
        case .beginUndo: try await self.change(link) { $0.reversal?.phase = .undoing }
        case .release:
            self.turn.reach(.turning)
            let held = topics.filter { link.isReversing && $0.mirror.state == .promoting }
            try await self.turn.move(held.map { MovedTopic($0.topic.id, .endPromotion) }, of: link, since: image)
            _ = try await self.ask(.release, of: link, clients)
            try await self.change(link) { $0.reversal?.phase = .undone }
            self.turn.reach(.undone)
        }
    }

    private mutating func begin(_ link: MirrorLink, _ clients: LinkClients) async throws {
        let request = self.turn.request
        guard let file = request.file else {
            throw TurnHalt.refusal("name the client file at the source that leads to this cluster, with --source")
        }
        if let refusal = MirrorFeature.turnRefusal(in: self.mirrors.image) { throw TurnHalt.refusal(refusal) }
        if !self.isSourceChecked {
            // A late request of the undone reversal may have stopped the source again.
            if link.reversal != nil, !request.isDryRun { _ = try await self.ask(.release, of: link, clients) }
            let check = PeerRequest(.check, id: self.newID, file: file, discardsEarlier: request.discardsEarlier)
            let progress = try await clients.ask(check, of: link)
            self.turn.note(topics: progress.topics, omissions: progress.omissions)
            self.isSourceChecked = true
        }
        try ReversalPlan.check(await self.mirrors.status(of: link).topics, isBeginning: true)
        let omissions = try await self.round(of: link, promoting: nil, clients)
        guard !request.isDryRun else {
            self.turn.note(omissions: omissions)
            return self.turn.reach(.planned)
        }
        guard !self.turn.isOver, self.turn.isWanted else { return }
        let reversal = MirrorLink.Reversal(id: self.newID, file: file, phase: .switching)
        try await self.change(link) { $0.reversal = reversal }
        self.followed = reversal.id
        self.turn.reach(.stopping)
    }

    private func takeOver(_ link: MirrorLink, _ clients: LinkClients) async throws {
        guard let id = link.reversal?.id else { preconditionFailure("a takeover without a reversal") }
        self.turn.update { if $0.step == .checking { $0.step = .stopping } }
        let image = self.mirrors.image
        let due = image.mirrorTopics(of: link.name).filter { _, mirror in
            let age: Int64 = self.mirrors.time - mirror.changedAt
            return mirror.state == .mirroring || mirror.state == .promoting && age > Promotion.renewal.milliseconds
        }
        try await self.turn.move(due.map { MovedTopic($0.topic.id, .beginPromotion) }, of: link, since: image)
        let stopped = try await self.ask(.stop, of: link, clients)
        self.turn.note(topics: stopped.topics, omissions: stopped.omissions)
        self.turn.reach(.copying)

        let topics = Cutovers.topics(nil, in: await self.mirrors.status(of: link))
        try ReversalPlan.check(topics, isBeginning: false)
        let moves = try ReversalPlan.takeovers(of: topics, stopped: stopped.topics, id: id, now: self.mirrors.now)
        let omissions = try await self.round(of: link, promoting: Set(topics.map(\.name)), clients)
        // The round may have found new topics. All are taken over together, so that an undo stays possible until then.
        let current = self.mirrors.image
        if let new = current.mirrorTopics(of: link.name).first(where: { $0.mirror.state == .mirroring }) {
            throw TurnHalt.delay("the source has not stopped it", topic: new.topic.name)
        }
        guard !self.turn.isOver, self.turn.isWanted else { return }
        self.turn.note(omissions: omissions)
        try await self.turn.move(moves, of: link, since: current)
    }

    /// Copies all but the records, and returns what is left out. Before the source is stopped, a fault is a refusal.
    private func round(of link: MirrorLink, promoting topics: Set<String>?, _ clients: LinkClients) async throws
        -> [Omission]
    {
        var round = LinkRound(.whole, of: link, self.mirrors, clients)
        round.promoted = topics
        round.isReversal = true
        await round.run()
        let report = round.report
        if let problem = report.problem { throw problem }
        await self.mirrors.wait { report.createdTopics.allSatisfy { self.mirrors.image.topicIDs[$0] != nil } }
        let faults = report.omissions.filter(\.isFault).map { Difference(fault: $0) }
        try TurnHalt.require(none: faults, isRefusal: topics == nil)
        return report.omissions.filter(\.mattersInTurn)
    }

    private func ask(_ action: PeerRequest.Action, of link: MirrorLink, _ clients: LinkClients) async throws
        -> TurnProgress
    {
        guard let reversal = link.reversal else { preconditionFailure("a request to the source without a reversal") }
        precondition(
            action != .release || [.undoing, .undone].contains(reversal.phase), "both sides would be writable")
        let request = self.turn.request
        let file = request.file ?? reversal.file
        return try await clients.ask(
            PeerRequest(action, id: reversal.id, file: file, discardsEarlier: request.discardsEarlier), of: link)
    }

    private func change(_ link: MirrorLink, _ change: (inout MirrorLink) -> Void) async throws {
        var changed = link
        change(&changed)
        try await self.mirrors.commit(.replace(link, by: changed))
    }
}

extension Omission {
    /// Each side keeps its internal topics and its own configs, so a turn does not list them.
    var mattersInTurn: Bool { self.kind != .config && (self.kind != .topic || !TopicPlan.isInternal(self.name)) }
}
