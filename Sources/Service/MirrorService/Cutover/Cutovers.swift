import Core
package import Metadata
package import Mirroring
import Synchronization

/// The promotions and failovers that this broker is asked for. Thread-safe.
package final class Cutovers: Sendable {
    private let mirrors: Mirrors
    /// By the id of the link.
    private let promotions = Mutex<[Int64: Promotion]>([:])

    /// The most that a failover waits for the source.
    private static let partingWait = Interval.seconds(3)

    package init(_ mirrors: Mirrors) { self.mirrors = mirrors }

    /// Whether this broker runs a promotion of the link.
    package func isPromoting(_ link: MirrorLink) -> Bool { self.promotions.withLock { $0[link.id]?.isWanted == true } }

    /// Begins a promotion, or continues the one that this broker runs. Returns after a short time.
    package func promote(_ link: MirrorLink, _ request: Promotion.Request) async throws(MirrorRefusal)
        -> Promotion.Progress
    {
        let promotion = self.promotions.withLock { promotions in
            promotions = promotions.filter { $0.value.isWanted }
            if let other = promotions[link.id], other.isOver, other.request != request { promotions[link.id] = nil }
            let promotion = promotions[link.id] ?? Promotion(request, of: link, mirrors: self.mirrors)
            promotions[link.id] = promotion
            return promotion
        }
        guard promotion.request == request else {
            throw MirrorRefusal(
                .policyViolation, "another promotion of this mirror is under way; it ends 10 s after its command")
        }
        let progress = await promotion.poll()
        if progress.isOver { self.promotions.withLock { if $0[link.id] === promotion { $0[link.id] = nil } } }
        return progress
    }

    /// The topics of a link that are not promoted.
    ///
    /// - Parameter patterns: nil for all.
    package static func topics(_ patterns: [String]?, in status: MirrorStatus) -> [MirrorStatus.Topic] {
        let isChosen = LinkRound.matcher(patterns ?? [])
        return status.topics.filter { $0.mirror.state != .promoted && (patterns == nil || isChosen($0.name)) }
    }

    /// What a failover of these topics leaves behind, apart from their lag. If the source still answers, offsets and schemas are
    /// copied once more first, except in a dry run.
    package func omissions(atFailoverOf topics: [MirrorStatus.Topic], in status: MirrorStatus, isDryRun: Bool) async
        -> [Omission]
    {
        let isAnswered = topics.contains { $0.lag.records != nil }
        let last =
            !isDryRun && isAnswered && status.link.state == .active ? await self.partingRound(of: status.link) : nil
        let mirrored = Set(status.topics.map(\.name))
        var omissions = status.round?.omissions ?? []
        if let last, last.problem == nil {
            omissions = last.omissions + omissions.filter { $0.kind == .topic && !mirrored.contains($0.name) }
        } else if !topics.isEmpty {
            let reason = "changes at the source since the last comparison are unknown"
            if !status.link.groups.isEmpty {
                omissions.append(Omission(.group, "all", reason + ", also offsets that were set back"))
            }
            if status.link.copiesSchemas { omissions.append(Omission(.schema, "all", reason)) }
        }
        omissions = Array(Set(omissions + topics.compactMap(\.schemaOmission)))
        for topic in topics {
            if status.link.isReversing {
                let reason = "a reversal is unfinished, so the source may be writable; run 'apus mirror failback' there"
                omissions.append(Omission(.topic, topic.name, reason))
            } else if status.link.state == .turning {
                var reason = "its failback or reversal is unfinished, so the other side may be writable too"
                if topic.mirror.state != .stopping {
                    reason +=
                        ". It may be cut or emptied already; check the offsets of its groups before producers write"
                }
                omissions.append(Omission(.topic, topic.name, reason))
            }
        }
        if isDryRun, !status.link.formerIDs.isEmpty {
            let reopened = await self.mirrors.reopenedTransactions(in: topics.map(\.id), of: status.link, known: [])
            omissions += reopened.omissions
        }
        let chosen = Set(topics.map(\.name))
        return omissions.filter { omission in
            guard omission.kind == .topic else { return omission.kind != .config }
            if mirrored.contains(omission.name) { return chosen.contains(omission.name) }
            return omission.isFault || !TopicPlan.isInternal(omission.name)
        }.sorted()
    }

    /// Nil if it takes too long. It then goes on, but commits no offset of a topic that has failed over.
    private func partingRound(of link: MirrorLink) async -> RoundReport? {
        let mirrors = self.mirrors
        return await mirrors.within(Self.partingWait) { () async throws -> RoundReport in
            try await mirrors.withClients(of: link) { clients in
                var round = LinkRound(.parting, of: link, mirrors, clients)
                await round.run()
                return round.report
            }
        }
    }

    /// Makes topics writable without the source. Returns the omissions that it finds only now.
    package func failOver(_ topics: [MirrorStatus.Topic], of link: MirrorLink, patterns: [String]?)
        async throws(MirrorRefusal) -> [Omission]
    {
        if let topic = topics.first(where: { !$0.mirror.cuts.isEmpty }) {
            throw MirrorRefusal(
                .policyViolation,
                "topic '\(topic.name)' is being cut; 'apus mirror failback \(link.name)' finishes that, even without the source"
            )
        }
        let unfinished = await self.mirrors.finishCommits(of: link)
        var omissions = try await self.mirrors.abortReopenedTransactions(in: topics, of: link)
        for topic in topics where unfinished.contains(topic.id) {
            let reason = "a partition takes no records here, so it lacks commits that other partitions have"
            omissions.append(Omission(.topic, topic.name, reason))
        }
        let moves = topics.map { $0.promoted(by: .failOver) }
        let refused = try await self.mirrors.release(moves, of: link, patterns: patterns)
        for topic in topics {
            guard let refusal = refused[topic.id], refusal.code != .unknownTopicID else { continue }
            throw MirrorRefusal(refusal.code, "topic '\(topic.name)' has not failed over: \(refusal)")
        }
        return omissions
    }
}

extension Mirrors {
    /// Promotes topics, and waits until their leaders take writes. Returns the topics that are not promoted.
    ///
    /// - Parameter patterns: the link copies no new topics with such names afterwards. Nil ends the link.
    func release(_ moves: [MovedTopic], of link: MirrorLink, patterns: [String]?) async throws(MirrorRefusal)
        -> [TopicID: MirrorRefusal]
    {
        let refused = try await self.move(moves, of: link)
        let promoted = Set(moves.map(\.id)).subtracting(refused.keys)
        if refused.isEmpty, let current = self.image.mirrorLink(id: link.id) {
            var rest = current
            rest.excludedTopics += (patterns ?? []).filter { !current.excludedTopics.contains($0) }
            if patterns == nil { rest.state = .ended }
            do {
                try await self.commit(.replace(current, by: rest))
            } catch {
                throw MirrorRefusal(
                    error.code, "the topics are writable, but the mirror goes on: \(error); repeat the command")
            }
        }
        await self.awaitWritable(promoted, of: link)
        return refused
    }

    /// Waits until no leader copies these topics any more.
    func awaitWritable(_ promoted: Set<TopicID>, of link: MirrorLink) async {
        await self.wait {
            await !self.reports(of: link).values.contains {
                $0.partitions.contains { promoted.contains($0.id.topicID) }
            }
        }
    }
}
