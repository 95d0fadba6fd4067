package import Core
package import Metadata
package import Mirroring
import Synchronization
import Wire

/// A command that turns the direction of a link.
package struct TurnRequest: Equatable, Sendable {
    package var kind: Kind
    package var name: String
    /// The client file at the old source that leads to the old target. Only a new turn needs it.
    package var file: String?
    package var isDryRun = false
    /// Whether the old source may delete the records from before the start of the copy.
    package var discardsEarlier = false
    /// The limit of each wait.
    package var patience: Interval = .seconds(120)

    package enum Kind: Equatable, Sendable {
        case failback, reverse, undo
    }
}

/// The failbacks and reversals that this broker is asked for. Thread-safe.
///
/// Their progress is in the metadata and the aside topics, so it survives the loss of this broker.
package final class Turns: Sendable {
    private let mirrors: Mirrors
    private let turns = Mutex<[Turn]>([])
    /// For the ids of links.
    private let random: Mutex<SeededRandom>

    /// Each has connections to both clusters.
    private static let countMax = 4 * MirrorLink.countMax

    package init(_ mirrors: Mirrors, seed: UInt64) {
        self.mirrors = mirrors
        self.random = Mutex(SeededRandom(seed: seed))
    }

    /// Whether this broker runs a turn that the same request has begun or joined.
    package func isRunning(_ request: TurnRequest) -> Bool {
        self.turns.withLock { turns in turns.contains { $0.isPolled(by: request) && $0.peer == nil && $0.isWanted } }
    }

    /// Begins a turn, or continues it. Returns within 2 s. The turn takes no further step after 10 s without a request.
    package func turn(_ request: TurnRequest, clusterID: String) async throws(MirrorRefusal) -> TurnProgress {
        if request.kind == .undo, !request.isDryRun {
            self.turns.withLock { turns in
                let reversals = turns.filter { $0.request.name == request.name && $0.request.kind == .reverse }
                for turn in reversals { turn.refuse([Difference(nil, nil, "another command undoes this reversal")]) }
                turns.removeAll { turn in reversals.contains { $0 === turn } }
            }
        }
        return try await self.poll(request, peer: nil, clusterID: clusterID)
    }

    /// The payload with which the source of a link can become its mirror.
    package func lineage(of link: MirrorLink, clusterID: String) -> String {
        let image = self.mirrors.image
        let topics = image.mirrorTopics(of: link.name).map { Lineage.Topic($0.topic.id, $0.mirror) }
        return Lineage(clusterID: clusterID, link: image.mirrorLink(named: link.name) ?? link, topics: topics)
            .hexadecimal
    }

    /// Does this cluster's part of a reversal that its mirror runs.
    package func answer(_ payload: String, name: String, clusterID: String) async throws(MirrorRefusal) -> String {
        guard let peer = PeerRequest(hexadecimal: payload), MirrorLink.isName(peer.file) else {
            throw MirrorRefusal(.invalidRequest, "the payload cannot be read; run the same release on both sides")
        }
        guard peer.action != .release else {
            // A failover here has ended the link, and made its topics writable already.
            if self.mirrors.image.mirrorLink(id: peer.id)?.state != .ended {
                try await self.mirrors.commit(.release(link: peer.id))
            }
            var progress = TurnProgress()
            progress.step = .undone
            return progress.hexadecimal
        }
        var request = TurnRequest(kind: .failback, name: name, file: peer.file)
        request.isDryRun = peer.action == .check
        request.discardsEarlier = peer.discardsEarlier
        // The other side decides when to give up.
        request.patience = .seconds(86_400)
        return try await self.poll(request, peer: peer, clusterID: clusterID).hexadecimal
    }

    private func poll(_ request: TurnRequest, peer: PeerRequest?, clusterID: String) async throws(MirrorRefusal)
        -> TurnProgress
    {
        let new = Turn(request, peer: peer, mirrors: self.mirrors)
        let found = self.turns.withLock { turns -> Turn? in
            turns.removeAll { $0.isOver && (!$0.isWanted || $0.hasGoal(of: new) && !$0.isPolled(by: request)) }
            if let running = turns.first(where: { $0.hasGoal(of: new) }) { return running }
            guard turns.count < Self.countMax else { return nil }
            turns.append(new)
            return new
        }
        guard let turn = found, request.file == nil || turn.request.file == nil || request.file == turn.request.file
        else {
            throw MirrorRefusal(
                .policyViolation,
                "another failback or reversal is under way, or this broker already runs \(Self.countMax) of them; "
                    + "each ends 10 s after its command")
        }
        if turn === new {
            let id = self.random.withLock { Int64(bitPattern: $0.next()) }
            Task {
                if request.kind == .failback {
                    await Failback.run(turn, id: peer?.id ?? id, clusterID: clusterID)
                } else {
                    await LinkReversal.run(turn, id: id)
                }
            }
        }
        let progress = await turn.poll(request)
        if progress.isOver { self.turns.withLock { turns in turns.removeAll { $0 === turn } } }
        return progress
    }
}
