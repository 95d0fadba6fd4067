import Administration
import Client
import Core
import Metadata
import Mirroring
import Networking

extension Failback {
    /// It holds as long as our log has this end and leader epoch.
    struct KnownDivergence {
        let offset: Offset
        let ownEnd: Offset
        /// Nil after a cut, when nothing can be appended.
        let leaderEpoch: LeaderEpoch?
    }

    /// Each holds a fetch of both sides in memory.
    private static let searchesAtOnce = 8

    /// Sets the tails aside, and then cuts their logs or creates their topics again. Returns false if no topic needs that.
    ///
    /// No record is removed before its copy is flushed, so a crash or a power loss at any point loses none.
    mutating func removeTails(
        _ plan: FailbackPlan, _ lineage: Lineage, since image: MetadataImage, _ clients: LinkClients
    )
        async throws -> Bool
    {
        var topics = try await self.compare(plan, clients)
        let reported = self.shortened
        self.turn.note(topics: topics.filter { !reported.contains($0.name) }.map(\.verdict))
        let changed = topics.indices.filter { topics[$0].verdict.action != .resume }
        guard !changed.isEmpty else { return false }
        self.turn.reach(.saving)
        for index in changed { topics[index] = try await self.saveTails(of: topics[index], plan.link, clients) }

        // Saving can take long, and the other side may have deleted a topic meanwhile.
        let current = try await clients.lineage(of: plan.link.name)
        guard current == lineage, self.turn.isWanted else {
            throw TurnHalt.delay("the other side has changed its mirror")
        }
        try self.checkTables(of: topics)
        self.turn.reach(.cutting)
        for index in changed {
            let id = plan.pairs[index].topic.id
            var verdict = topics[index].verdict
            verdict.asideTopic = self.asideTopic(of: verdict.name, plan.link)
            let isFirst = self.shortened.insert(verdict.name).inserted
            if isFirst || verdict.action == .recopy { self.turn.note(topics: [verdict]) }
            let tails = topics[index].logs.filter(\.hasTail).prefix(MirrorTopic.offsetsMax)
            var move = MirrorMove.cut(tails.map { LogCut(partition: $0.partition, offset: $0.divergence) })
            if verdict.action == .recopy {
                move = .recopy(partitionCount: Int32(verdict.partitions.count))
                let reason = "it is copied anew, so only the groups that the mirror copies get offsets in it again"
                self.turn.note(omissions: [Omission(.topic, verdict.name, reason)])
            }
            try await self.turn.move([MovedTopic(id, move)], of: plan.link, since: image)
            for log in tails {
                self.divergences[TopicIDPartition(topicID: id, partition: log.partition)] = KnownDivergence(
                    offset: log.divergence, ownEnd: log.divergence, leaderEpoch: nil)
            }
        }
        return true
    }

    /// Compares the logs of all pairs, and returns them in the same order.
    mutating func compare(_ plan: FailbackPlan, _ clients: LinkClients) async throws -> [ComparedTopic] {
        let names = plan.pairs.map(\.topic.name)
        let copies = try Self.copies(of: plan.pairs, in: try await clients.describeSource(names, of: plan.link))
        let source = try await clients.source.bounds(of: copies)
        let ownPolicies = try await clients.ours.setting("cleanup.policy", of: names)
        let policies = try await clients.source.setting("cleanup.policy", of: names)
        let retentions = try await clients.source.setting("delete.retention.ms", of: names)
        var topics: [ComparedTopic] = []
        for pair in plan.pairs {
            let name = pair.topic.name
            var topic = ComparedTopic(name: name)
            let isCompactedHere = ownPolicies[name]?.contains("compact") == true
            topic.isCompacted = isCompactedHere
            if policies[name]?.contains("compact") == true {
                let kept: Int64 = retentions[name].flatMap { Int64($0) } ?? 0
                topic.isCompacted = true
                topic.mayLackTombstones = self.mirrors.time - pair.copy.safeSince >= kept
            }
            for index in pair.topic.partitionIndexes {
                let partition = TopicPartition(topic: name, partition: index)
                guard let other = source[partition] else {
                    let count = pair.topic.partitions.count
                    throw TurnHalt.refusal(
                        "it has \(count) partitions here; add the missing ones on the other side", topic: name)
                }
                guard let own = plan.leader(of: index, in: pair.topic), own.startOffset >= 0,
                    own.startOffset <= own.highWatermark
                else { throw TurnHalt.delay("the leader of partition \(index) does not answer", topic: name) }
                var log = ComparedTopic.Log(index, ours: own.startOffset..<own.highWatermark, source: other)
                log.cutFloor = plan.cutFloor(of: index, in: pair.topic, isCompacted: isCompactedHere)
                topic.logs.append(log)
            }
            topics.append(topic)
        }
        return try await self.findDivergences(in: topics, plan, clients)
    }

    /// - Parameter given: in the order of the plan's pairs.
    private mutating func findDivergences(in given: [ComparedTopic], _ plan: FailbackPlan, _ clients: LinkClients)
        async throws -> [ComparedTopic]
    {
        var topics = given
        var unknown: [(place: Int, index: Int)] = []
        for (place, pair) in plan.pairs.enumerated() {
            for (index, log) in given[place].logs.enumerated() {
                if let offset = self.knownDivergence(of: log, in: pair, plan) {
                    topics[place].logs[index].divergence = offset
                } else {
                    unknown.append((place, index))
                }
            }
        }
        for start in stride(from: 0, to: unknown.count, by: Self.searchesAtOnce) {
            let part = unknown[start...].prefix(Self.searchesAtOnce)
            let results = await part.concurrentMap {
                [turn] (place: Int, index: Int) async -> Result<Offset, TurnHalt> in
                let hints = plan.pairs[place].copy.sharedEnds
                let reader = TailReader(turn: turn, link: plan.link, clients: clients, topic: given[place])
                return await reader.divergence(
                    of: given[place].logs[index], hint: index < hints.count ? hints[index] : Offset.unknown)
            }
            for ((place, index), result) in zip(part, results) {
                let topic = plan.pairs[place].topic
                let log = given[place].logs[index]
                let offset = try result.get()
                topics[place].logs[index].divergence = offset
                self.divergences[TopicIDPartition(topicID: topic.id, partition: log.partition)] = KnownDivergence(
                    offset: offset, ownEnd: log.ours.upperBound, leaderEpoch: topic[log.partition]?.leaderEpoch)
            }
        }
        return topics
    }

    /// Nil if the divergence needs a search.
    private func knownDivergence(of log: ComparedTopic.Log, in pair: FailbackPlan.Pair, _ plan: FailbackPlan) -> Offset?
    {
        let end = log.ours.upperBound
        let epoch = pair.topic[log.partition]?.leaderEpoch
        if let known = self.divergences[TopicIDPartition(topicID: pair.topic.id, partition: log.partition)],
            known.ownEnd == end, known.leaderEpoch == nil || known.leaderEpoch == epoch,
            known.offset <= log.source.upperBound
        {
            return known.offset
        }
        // Only a cut opens a transaction in a stopped log.
        let isOpen = plan.leader(of: log.partition, in: pair.topic)?.openProducers.isEmpty == false
        return pair.mirror?.state == .stopped && end <= log.source.upperBound && isOpen ? end : nil
    }

    /// Returns the topic with the transactions that its cuts revoke.
    private func saveTails(of given: ComparedTopic, _ link: MirrorLink, _ clients: LinkClients) async throws
        -> ComparedTopic
    {
        var topic = given
        let reader = TailReader(turn: self.turn, link: link, clients: clients, topic: given)
        let aside = SetAside(link: link, mirrors: self.mirrors, clients: clients)
        for (index, log) in given.logs.enumerated() where log.hasTail && !log.ours.isEmpty {
            let revoked = try await reader.revokedTransactions(in: log)
            let first = revoked.values.min()
            topic.logs[index].firstRevoked = first
            try await aside.save(
                TopicPartition(topic: given.name, partition: log.partition),
                from: max(first ?? log.divergence, log.ours.lowerBound),
                divergence: max(log.divergence, log.ours.lowerBound), end: log.ours.upperBound, aborted: revoked)
        }
        return topic
    }
}

extension Admin {
    /// The offsets of all partitions of these topics, up to their high watermarks.
    func bounds(of topics: [TopicMetadata]) async throws -> [TopicPartition: Range<Offset>] {
        let starts = await self.offsets(.start, of: topics)
        let ends = await self.offsets(.end, of: topics)
        var bounds: [TopicPartition: Range<Offset>] = [:]
        for name in topics.map(\.name) {
            for (index, pair) in zip(starts[name] ?? [], ends[name] ?? []).enumerated() {
                guard let start = pair.0, let end = pair.1, start >= 0, start <= end else {
                    throw TurnHalt.delay("a leader of partition \(index) does not tell its offsets", topic: name)
                }
                bounds[TopicPartition(topic: name, partition: PartitionIndex(Int32(index)))] = start..<end
            }
        }
        return bounds
    }
}
