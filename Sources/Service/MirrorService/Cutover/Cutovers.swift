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

    /// How long one request waits for the end of a promotion.
    private static let requestWait = Interval.seconds(2)

    package init(_ mirrors: Mirrors) { self.mirrors = mirrors }

    /// Begins a promotion, or continues the one that this broker runs. Returns after a short time.
    package func promote(_ link: MirrorLink, _ request: Promotion.Request) async throws(MirrorRefusal)
        -> Promotion.Progress
    {
        let promotion = self.promotions.withLock { promotions in
            promotions = promotions.filter { $0.value.isWanted }
            let promotion = promotions[link.id] ?? Promotion(request, of: link, mirrors: self.mirrors)
            promotions[link.id] = promotion
            return promotion
        }
        guard promotion.request == request else {
            throw MirrorRefusal(
                .policyViolation, "another promotion of this mirror is under way; it ends 30 s after its command")
        }
        let deadline = self.mirrors.now + Self.requestWait
        await self.mirrors.wait { promotion.progress.isOver || self.mirrors.now >= deadline }
        let progress = promotion.progress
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
    package func failOver(_ topics: [MirrorStatus.Topic], of link: MirrorLink, endsLink: Bool)
        async throws(MirrorRefusal)
    {
        let moves = topics.map { MovedTopic($0.id, .failOver) }
        _ = try await self.mirrors.release(moves, of: link, endsLink: endsLink)
    }
}

extension Mirrors {
    /// Promotes topics, and waits until their leaders take writes. Returns the topics that are not promoted.
    ///
    /// - Parameter endsLink: whether the link then stops copying new topics too.
    func release(_ moves: [MovedTopic], of link: MirrorLink, endsLink: Bool) async throws(MirrorRefusal) -> [TopicID:
        MirrorRefusal]
    {
        let refused = try await self.move(moves, of: link)
        let promoted = Set(moves.map(\.id)).subtracting(refused.keys)
        if endsLink, refused.isEmpty, let current = MirrorLink.named(link.name, in: self.image), current.id == link.id {
            var ended = current
            ended.state = .ended
            do {
                try await self.commit(.replace(current, by: ended))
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
