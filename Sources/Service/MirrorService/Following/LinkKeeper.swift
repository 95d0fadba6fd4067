import ApusCore
import ClusterMetadata
import KafkaClient
import Mirroring
import Synchronization
import Telemetry

/// Makes the rounds of one link, from its creation until `stop`. Thread-safe.
final class LinkKeeper: Sendable {
    private struct State {
        var report: RoundReport?
        var clients: LinkClients?
        var isStopped = false
    }

    private let id: Int64
    private let mirrors: Mirrors
    private let log: Logger
    private let state = Mutex(State())

    private static let interval = Interval.seconds(5)
    /// A promotion renews its topics more often than this. Otherwise its broker is gone.
    static let promotionMillisecondsMax: Int64 = 60_000

    init(of link: MirrorLink, mirrors: Mirrors, log: Logger) {
        (self.id, self.mirrors, self.log) = (link.id, mirrors, log)
        Task { await self.run() }
    }

    /// Nil before the first round. Without the source or during a pause, it has the omissions of the last whole round.
    var report: RoundReport? { self.state.withLock { $0.report } }

    func stop() {
        self.state.withLock { state in
            state.isStopped = true
            return state.clients.take()
        }?.close()
    }

    private func run() async {
        var memory = LinkRound.Memory()
        var lastKnown: [Omission] = []
        await self.mirrors.wait { self.mirrors.image.mirrorLink(id: self.id) != nil }
        repeat {
            guard let link = self.mirrors.image.mirrorLink(id: self.id) else { continue }
            await self.endAbandonedPromotions(of: link)
            var report = await self.round(of: link, &memory)
            if let report, report.problem == nil {
                // They are no findings, because they may be outdated.
                lastKnown = report.omissions.map { Omission($0.kind, $0.name, $0.reason) }
            } else if link.state != .ended, report?.omissions.isEmpty != false, !lastKnown.isEmpty {
                report = report ?? RoundReport()
                report?.omissions = lastKnown
            }
            for topic in report?.createdTopics ?? [] {
                self.log.info("created a mirror topic", ["mirror": LogValue(link.name), "topic": LogValue(topic)])
            }
            self.state.withLock { $0.report = report }
        } while await self.mirrors.pause(for: Self.interval) && !self.state.withLock({ $0.isStopped })
    }

    private func round(of link: MirrorLink, _ memory: inout LinkRound.Memory) async -> RoundReport? {
        let isWatching = self.mirrors.image.mirrorTopics(of: link.name).contains {
            $0.mirror.promotedEnds != nil
        }
        guard link.state == .active || link.state == .ended && isWatching else {
            self.state.withLock { $0.clients.take() }?.close()
            return nil
        }
        var report = RoundReport()
        do {
            guard let clients = try await self.clients(of: link) else { return nil }
            var round = LinkRound(.periodic, of: link, self.mirrors, clients)
            round.memory = memory
            await round.run()
            (memory, report) = (round.memory, round.report)
        } catch {
            report.problem = error
        }
        // The source of an ended link may be switched off.
        if link.state == .ended { report.problem = nil }
        return report
    }

    /// Keeps the connections as long as the file stays the same. Nil after `stop`.
    private func clients(of link: MirrorLink) async throws(MirrorProblem) -> LinkClients? {
        let known = self.state.withLock { $0.clients }
        let file = try await self.mirrors.readFile(of: link, known: known?.file)
        guard file.values != known?.file.values else { return known }
        known?.close()
        return self.state.withLock { state in
            state.clients = state.isStopped ? nil : LinkClients(file, self.mirrors)
            return state.clients
        }
    }

    private func endAbandonedPromotions(of link: MirrorLink) async {
        let abandoned = self.mirrors.image.mirrorTopics(of: link.name).filter {
            $0.mirror.state == .promoting && self.mirrors.time - $0.mirror.changedAt > Self.promotionMillisecondsMax
        }
        do {
            _ = try await self.mirrors.move(abandoned.map { MovedTopic($0.topic.id, .endPromotion) }, of: link)
        } catch {
            // The next round tries again.
        }
    }
}
