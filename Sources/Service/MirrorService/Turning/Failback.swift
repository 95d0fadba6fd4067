import Core
import Metadata
import Mirroring

/// Performs the steps of a `FailbackPlan`, for a failback or for the old source's part of a reversal.
struct Failback {
    let turn: Turn
    /// The id for a new link.
    let newID: Int64
    let file: String
    let clusterID: String
    /// The link that this command has worked on. It never begins a second one.
    var followed: Int64?
    /// Saves fetches from the other side while our log stays the same.
    var divergences: [TopicIDPartition: KnownDivergence] = [:]
    /// The topics that this command has cut or created again.
    var shortened: Set<String> = []

    var mirrors: Mirrors { self.turn.mirrors }

    static func run(_ turn: Turn, id: Int64, clusterID: String) async {
        let name = turn.request.name
        guard let file = turn.request.file ?? turn.mirrors.image.mirrorLink(named: name)?.file else {
            return turn.refuse([Difference(nil, nil, "name the client file of the other cluster with --source")])
        }
        var failback = Failback(turn: turn, newID: id, file: file, clusterID: clusterID)
        await turn.run(
            with: MirrorLink(name: name, id: id, file: file), advice: { Self.advice(for: turn) },
            step: { try await failback.advance($0) })
    }

    private static func advice(for turn: Turn) -> String? {
        let name = turn.request.name
        guard turn.peer == nil else { return nil }
        guard turn.mirrors.image.mirrorLink(named: name)?.state == .turning else {
            return "no failback is under way, so none keeps topics read-only here"
        }
        return "the topics are read-only here; continue with 'apus mirror failback \(name)', or give up and make them "
            + "writable with 'apus mirror failover \(name)'"
    }

    private mutating func advance(_ clients: LinkClients) async throws {
        let image = self.mirrors.image
        if !self.turn.request.isDryRun, try await self.endCuts(in: image) { return }
        let lineage = try await clients.lineage(of: self.turn.request.name)
        let link = try await self.link(for: lineage, in: image)
        guard link.state == .turning else { return self.finish(link) }
        let isStored = image.mirrorLink(id: link.id) == link
        let topics = image.topicIDs.sortedKeys().compactMap { image.topic(named: $0) }
        var plan = try FailbackPlan(
            link, isStored: isStored, lineage: lineage,
            topics: topics.map { (topic: $0, mirror: image.mirrorTopic(named: $0.name)) })
        guard isStored, !self.turn.request.isDryRun else { return try await self.begin(plan, lineage, clients) }

        self.followed = link.id
        self.turn.update { if $0.step == .checking { $0.step = .stopping } }
        plan.logs = await self.mirrors.logs(of: link)
        switch try plan.next(for: self.turn.peer?.action) {
        case .stop(let stopped):
            try await self.checkStarts(of: plan.pairs.filter { $0.mirror == nil }, lineage, link, clients)
            for start in stride(from: 0, to: stopped.count, by: MirrorChange.topicsMax) where self.turn.isWanted {
                let part = Array(stopped[start...].prefix(MirrorChange.topicsMax))
                let refusals = try await self.mirrors.send(.stop(part, link: link.id))
                try await self.turn.confirm(part.map(\.id), refusals: refusals, since: image)
            }
        case .report:
            self.noteEnds(in: plan)
            self.turn.reach(.done)
        case .move(let moves): try await self.turn.move(moves, of: link, since: image)
        case .settle:
            if self.turn.peer != nil {
                self.noteEnds(in: plan)
            } else if try await self.removeTails(plan, lineage, since: image, clients) {
                return
            }
            try await self.join(plan, since: image, clients)
        case .activate:
            var active = link
            active.state = .active
            active.file = self.file
            try await self.mirrors.commit(.replace(link, by: active))
            self.finish(link)
        }
    }

    /// Returns false if no cuts were pending.
    private mutating func endCuts(in image: MetadataImage) async throws -> Bool {
        let pending = image.mirrorTopics(of: self.turn.request.name).filter { !$0.mirror.cuts.isEmpty }
        guard !pending.isEmpty, let link = image.mirrorLink(named: self.turn.request.name) else { return false }
        self.turn.reach(.cutting)
        let logs = await self.mirrors.logs(of: link)
        for (topic, mirror) in pending {
            self.shortened.insert(topic.name)
            let move = try FailbackPlan.endOfCuts(mirror.cuts, in: topic, logs: logs)
            try await self.turn.move([move], of: link, since: image)
        }
        return true
    }

    /// The link to begin or continue.
    private func link(for lineage: Lineage, in image: MetadataImage) async throws -> MirrorLink {
        let name = self.turn.request.name
        let own = image.mirrorLink(named: name)
        let link = try lineage.turnedLink(own: own, id: self.newID, file: self.file, clusterID: self.clusterID)
        try FailbackPlan.admit(self.turn.peer, lineage: lineage)
        if let followed = self.followed, link != own || link.id != followed {
            throw TurnHalt.refusal("another command has ended this turn")
        }
        if let own {
            try FailbackPlan.checkSide(own, topics: image.mirrorTopics(of: name).map(\.mirror), lineage: lineage)
        }
        guard let peer = self.turn.peer else { return link }
        if peer.action == .finish {
            if link == own, link.id == peer.id || link.state != .turning { return link }
            throw TurnHalt.refusal(
                "the reversal has not stopped the topics; run 'apus mirror failback \(name)' at the old source")
        }
        if let own, own.id == peer.id, own.state == .ended {
            throw TurnHalt.refusal("a failover has made its topics writable again; undo this reversal first")
        }
        guard link.id == peer.id, link.state == .turning else {
            throw TurnHalt.refusal(
                "an earlier turn is left here; end it with 'apus mirror failover \(name)' at the source")
        }
        guard peer.action == .stop, lineage.link.reversal?.phase != .switching else { return link }
        // The undo may have released the topics before this request stopped them.
        if lineage.link.state != .ended { try await self.mirrors.commit(.release(link: peer.id)) }
        throw TurnHalt.refusal("the reversal is over")
    }

    private mutating func begin(_ plan: FailbackPlan, _ lineage: Lineage, _ clients: LinkClients) async throws {
        if self.turn.peer?.action != .stop { try await self.check(plan, lineage, clients) }
        guard !self.turn.request.isDryRun else { return self.turn.reach(.planned) }
        guard self.turn.isWanted else { return }
        try await self.mirrors.commit(.beginTurn(plan.link))
        self.followed = plan.link.id
    }

    private func join(_ plan: FailbackPlan, since image: MetadataImage, _ clients: LinkClients) async throws {
        self.turn.reach(.turning)
        self.turn.note(omissions: await self.mirrors.awaitRegistry())
        var groups = GroupTurn(link: plan.link, clients: clients, isPlanned: self.turn.peer != nil)
        for pair in plan.pairs {
            let name = pair.topic.name
            for (index, end) in zip(pair.topic.partitionIndexes, plan.ends(of: pair)) {
                groups.ends[TopicPartition(topic: name, partition: index)] = end
            }
            if self.shortened.contains(name) || self.asideTopic(of: name, plan.link) != nil {
                groups.shortened.insert(name)
            }
        }
        self.turn.note(omissions: try await groups.correctAll())
        for change in try await self.adoptions(plan, clients) { try await self.mirrors.commit(change) }
        let time = self.mirrors.time
        let moves = plan.pairs.map { MovedTopic($0.topic.id, .join(safeSince: min($0.copy.safeSince, time))) }
        try await self.turn.move(moves, of: plan.link, since: image)
    }

    /// Lists the topics of a reversal, which have no tails.
    private func noteEnds(in plan: FailbackPlan) {
        let topics = plan.pairs.map { pair -> TurnedTopic in
            var topic = TurnedTopic(name: pair.topic.name, action: .resume)
            topic.partitions = zip(pair.topic.partitionIndexes, plan.ends(of: pair)).map { index, end in
                Parting(partition: index, divergence: end, ownEnd: end, sourceEnd: end)
            }
            return topic
        }
        self.turn.note(topics: topics)
    }

    /// Names all aside topics, also those that an interrupted command has filled.
    private func finish(_ link: MirrorLink) {
        for (ours, mirror) in self.mirrors.image.mirrorTopics(of: link.name) where mirror.state != .promoted {
            var topic = self.turn.notedTopic(named: ours.name) ?? TurnedTopic(name: ours.name, action: .resume)
            topic.asideTopic = self.asideTopic(of: ours.name, link)
            self.turn.note(topics: [topic])
        }
        self.turn.reach(.done)
    }

    /// Nil if it does not exist.
    func asideTopic(of topic: String, _ link: MirrorLink) -> String? {
        self.mirrors.image.topic(named: AsideTopic.name(of: topic, link: link.id))?.name
    }
}
