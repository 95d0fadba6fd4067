import ApusCore
import ClusterMetadata
package import MirrorMetadata
package import Mirroring
import Synchronization

/// The promotions and failovers that this broker is asked for. Thread-safe.
package final class Cutovers: Sendable {
    private let mirrors: Mirrors
    /// By the id of the link.
    private let promotions = Mutex<[Int64: Promotion]>([:])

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
        let isChosen = LinkRound.matcher(patterns ?? [".*"])
        return status.topics.filter { $0.mirror.state != .promoted && isChosen($0.name) }
    }

    /// Makes topics writable without the source.
    package func failOver(_ topics: [MirrorStatus.Topic], of link: MirrorLink, patterns: [String]?)
        async throws(MirrorRefusal)
    {
        let moves = topics.map { MovedTopic($0.id, .failOver) }
        _ = try await self.mirrors.release(moves, of: link, patterns: patterns)
    }
}

extension Mirrors {
    /// Promotes topics, and waits until their leaders take writes. Returns the topics that are not promoted.
    ///
    /// - Parameter patterns: the link copies no new topics with such names afterwards. Nil ends the link.
    func release(_ moves: [MovedTopic], of link: MirrorLink, patterns: [String]?) async throws(MirrorRefusal)
        -> [TopicID:
        MirrorRefusal]
    {
        let refused = try await self.move(moves, of: link)
        let promoted = Set(moves.map(\.id)).subtracting(refused.keys)
        if refused.isEmpty, let current = MirrorLink.with(id: link.id, in: self.image) {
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
        await self.wait {
            await !self.reports(of: link).values.contains {
                $0.partitions.contains { promoted.contains($0.id.topicID) }
            }
        }
        return refused
    }
}
