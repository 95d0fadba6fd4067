import Administration
import Client
import Core
import Metadata
import Mirroring

/// The checks before a turn. They change nothing.
extension Failback {
    mutating func check(_ plan: FailbackPlan, _ lineage: Lineage, _ clients: LinkClients) async throws {
        let image = self.mirrors.image
        if let refusal = MirrorFeature.turnRefusal(in: image) { throw TurnHalt.refusal(refusal) }
        let links = image.configuration(of: MirrorLink.resource)
        guard links[plan.link.key] != nil || links.count < MirrorLink.countMax else {
            throw TurnHalt.refusal("a cluster has at most \(MirrorLink.countMax) mirrors; delete one")
        }
        let source = try await clients.describeSource(nil, of: plan.link)
        let orphans = Set(lineage.topics.filter { !$0.isPromoted && image.topic(id: $0.sourceID) == nil }.map(\.id))
        if let orphan = source.sortedTopics(among: nil).first(where: { orphans.contains($0.id) }) {
            throw TurnHalt.refusal("it was deleted at the source; delete its copy too", topic: orphan.name)
        }
        let names = try Self.copies(of: plan.pairs, in: source).map(\.name)
        if let name = try await clients.source.unreadable(among: names).first {
            throw TurnHalt.refusal("the user of \(self.file) lacks Read on it on the other side", topic: name)
        }
        // It fails without the right to describe configs.
        _ = try await clients.source.setting("cleanup.policy", of: names)
        try await self.checkRound(plan, source, clients)
        _ = try await self.adoptions(plan, clients)
        try await self.checkStarts(of: plan.pairs.filter { $0.mirror == nil }, lineage, plan.link, clients)
        guard self.turn.peer == nil else {
            return self.turn.note(topics: names.map { TurnedTopic(name: $0, action: .resume) })
        }

        var current = plan
        current.logs = await self.mirrors.logs(ofTopics: plan.pairs.map(\.topic.id))
        let topics = try await self.compare(current, clients)
        self.turn.note(topics: topics.map(\.verdict))
        for topic in topics where topic.verdict.action == .recopy {
            guard DeletionProtection.isOn(in: image.configuration(of: .topic(topic.name))) else { continue }
            throw TurnHalt.refusal("it must be copied anew, but \(DeletionProtection.explanation)", topic: topic.name)
        }
        try self.checkTables(of: topics)
        var groups = GroupTurn(link: plan.link, clients: clients, isPlanned: false)
        groups.shortened = Set(topics.filter { $0.verdict.action != .resume }.map(\.name))
        try await groups.requireNoReaders()
        let aside = SetAside(link: plan.link, mirrors: self.mirrors, clients: clients)
        for topic in topics where topic.logs.contains(where: \.hasTail) { try await aside.check(topic.name) }
    }

    /// A table is deleted with its topic, and may have rows whose records neither side has kept. This lists what happens
    /// to tables, and refuses a deletion without consent.
    func checkTables(of topics: [ComparedTopic]) throws {
        let image = self.mirrors.image
        var notes: [Omission] = []
        for topic in topics {
            let table: TableConfig = image.tableConfig(ofTopic: topic.name)
            // A table that was switched off still has its rows.
            guard table.isOn || table.holdChange > 0 else { continue }
            if topic.verdict.action == .cut {
                let reason = "its table loses the rows of the records that are cut"
                notes.append(Omission(.topic, topic.name, reason))
            } else if topic.verdict.action == .recopy {
                let loss = "copying it anew deletes its table, and rows return only if the other side has their records"
                guard self.turn.request.discardsEarlier else {
                    throw TurnHalt.refusal("\(loss); save what you need, and add --discard-earlier", topic: topic.name)
                }
                notes.append(Omission(.topic, topic.name, loss))
            }
        }
        self.turn.note(omissions: notes)
    }

    /// The other side's topics, in the order of `pairs`.
    static func copies(of pairs: [FailbackPlan.Pair], in source: ClientMetadata) throws -> [TopicMetadata] {
        try pairs.map { pair -> TopicMetadata in
            guard let copy = source.topics[pair.topic.name], copy.id == pair.copy.id else {
                throw TurnHalt.refusal(
                    "the other side does not show it; there, give the mirror's user Read, Describe and DescribeConfigs on it",
                    topic: pair.topic.name)
            }
            return copy
        }
    }

    /// A mirror follows the start of its source, which deletes our earlier records. This lists them, and refuses without
    /// consent unless retention explains that the other side lacks them.
    func checkStarts(of pairs: [FailbackPlan.Pair], _ lineage: Lineage, _ link: MirrorLink, _ clients: LinkClients)
        async throws
    {
        guard !pairs.isEmpty else { return }
        let names = pairs.map(\.topic.name)
        let copies = try Self.copies(of: pairs, in: try await clients.describeSource(names, of: link))
        let source = try await clients.source.bounds(of: copies)
        let ours = try await clients.ours.bounds(of: try await clients.ours.topics(names))
        var earlier: [TopicPartition: Range<Offset>] = [:]
        for (name, own) in ours {
            guard let start = source[name]?.lowerBound, !own.isEmpty, own.lowerBound < start else { continue }
            earlier[name] = own.lowerBound..<min(start, own.upperBound)
        }
        if !self.turn.request.discardsEarlier {
            var needed = earlier
            if lineage.link.start == .beginning { needed = try await self.unexpired(among: earlier, clients) }
            let differences = needed.sorted { $0.key < $1.key }.map { name, range -> Difference in
                let reason =
                    "the other side lacks the records before offset \(range.upperBound), so a mirror would delete "
                    + "them; save what you need, and add --discard-earlier"
                return Difference(name.topic, name.partition, reason)
            }
            try TurnHalt.require(none: differences, isRefusal: true)
        }
        let notes = earlier.map { name, range -> Omission in
            let reason =
                "the old source deletes offsets \(range.lowerBound) to \(range.upperBound.rawValue - 1) of partition "
                + "\(name.partition), which the new one lacks"
            return Omission(.topic, name.topic, reason)
        }
        self.turn.note(omissions: notes)
    }

    /// Those of our ranges with a record whose absence on the other side neither its age nor compaction explains.
    private func unexpired(among ranges: [TopicPartition: Range<Offset>], _ clients: LinkClients) async throws
        -> [TopicPartition: Range<Offset>]
    {
        let names: [String] = Set(ranges.keys.map(\.topic)).sorted()
        let policies = try await clients.source.setting("cleanup.policy", of: names)
        let ages = try await clients.source.setting("retention.ms", of: names)
        let now: Int64 = self.mirrors.time.rawValue
        var positions: [TopicPartition: StartPosition] = [:]
        for name in ranges.keys {
            let age: Int64 = ages[name.topic].flatMap { Int64($0) } ?? -1
            guard policies[name.topic]?.contains("delete") != false else { continue }
            positions[name] = StartPosition.earliest
            if age >= 0, age < now { positions[name] = StartPosition.timestamp(Timestamp(rawValue: now - age)) }
        }
        guard !positions.isEmpty else { return [:] }
        let oldest = try await clients.ours.listOffsets(positions)
        return ranges.filter { name, range in range.contains(oldest[name]?.offset ?? Offset.unknown) }
    }

    /// The changes that give the link our ACLs and role members. Those that only we have are listed in the progress.
    func adoptions(_ plan: FailbackPlan, _ clients: LinkClients) async throws -> [MirrorChange] {
        guard plan.link.copiesACLs else { return [] }
        let source: [AccessControlEntry]
        do throws(ClientError) {
            source = try await clients.source.accessControlEntries()
        } catch {
            guard error.code == .refused(.securityDisabled) else { throw error }
            return []
        }
        let image = self.mirrors.image
        let others = image.mirrorLinks.filter { $0.name != plan.link.name && $0.state != .ended }
        let ours = image.accessControl.entries.filter { id, _ in !others.contains { $0.owns(id) } }.map(\.value)
        let adoption = AccessCopy(
            adopting: ours, source: source, of: plan.link, turned: plan.pairs.map(\.topic.name),
            among: image.topicIDs.sortedKeys(), isGroup: LinkRound.matcher(plan.link.groups))
        self.turn.note(omissions: adoption.omissions)
        var changes: [MirrorChange] = []
        for start in stride(from: 0, to: adoption.entries.count, by: MirrorChange.topicsMax) {
            changes.append(.adopt(Array(adoption.entries[start...].prefix(MirrorChange.topicsMax)), link: plan.link.id))
        }
        guard !image.accessControl.members.isEmpty else { return changes }
        let members = try await clients.source.roleMembers()
        let roles = RoleCopy(
            adopting: image.accessControl, source: members, for: adoption, of: plan.link, others: others)
        self.turn.note(omissions: roles.omissions)
        for start in stride(from: 0, to: roles.members.count, by: MirrorChange.topicsMax) {
            let part: [String] = roles.members[start...].prefix(MirrorChange.topicsMax).map(\.description)
            changes.append(.adoptMembers(part, link: plan.link.id))
        }
        return changes
    }

    /// Finds missing rights and conflicts of schemas, and lists the topics that do not turn.
    private func checkRound(_ plan: FailbackPlan, _ source: ClientMetadata, _ clients: LinkClients) async throws {
        var link = plan.link
        link.state = .active
        var round = LinkRound(.dryRun, of: link, self.mirrors, clients)
        await round.run()
        if let problem = round.report.problem { throw problem }
        let image = self.mirrors.image
        var topics = round.newTopics.map { TurnedTopic(name: $0.name, action: .create) }
        let following = image.mirrorTopics(of: link.name).filter(\.mirror.isFollowing).map(\.topic.name)
        let turned = Set(plan.pairs.map(\.topic.name) + following)
        let isChosen = round.isChosen
        let isReserved = LinkRound.matcher(link.reservedTopics)
        for name in image.topicIDs.sortedKeys() where isChosen(name) && !turned.contains(name) {
            guard !TopicPlan.isInternal(name) || isReserved(name) && !TopicPlan.isNeverCopied(name) else { continue }
            if source.topics[name] == nil {
                topics.append(
                    TurnedTopic(name: name, action: .keep, reason: "only the old source has it, and it stays writable"))
            } else {
                let reason =
                    "both sides have unrelated topics of this name, which stay writable; delete one, or exclude it"
                topics.append(TurnedTopic(name: name, action: .conflict, reason: reason))
            }
        }
        // The round takes the turned topics for our own, so what it says about them and their ACLs does not hold.
        let omissions = round.report.omissions.filter {
            $0.kind == .topic ? image.topicIDs[$0.name] == nil : $0.kind != .acl || $0.isFault
        }
        self.turn.note(topics: topics, omissions: omissions.filter { !$0.isFault && $0.mattersInTurn })
        try TurnHalt.require(none: omissions.filter(\.isFault).map { Difference(fault: $0) }, isRefusal: true)
    }
}
