import Client
import Core
import Metadata
import Mirroring
import Synchronization
import System

/// Makes the rounds of one link, from its creation until `stop`. Thread-safe.
final class LinkKeeper: Sendable {
    private struct State {
        var report: RoundReport?
        /// Why commits wait.
        var obstacle: Omission?
        var clients: LinkClients?
        var isStopped = false
    }

    private let id: Int64
    private let mirrors: Mirrors
    private let log: Logger
    private let state = Mutex(State())

    private static let interval = Interval.seconds(5)

    init(of link: MirrorLink, mirrors: Mirrors, log: Logger) {
        self.id = link.id
        self.mirrors = mirrors
        self.log = log
        Task { await self.run() }
        Task { await self.releaseCommits() }
    }

    /// Nil before the first round; see `LinkKeeping.report`.
    var report: RoundReport? {
        self.state.withLock { state in
            var report = state.report
            if let obstacle = state.obstacle { report?.omissions.insert(obstacle, at: 0) }
            return report
        }
    }

    func stop() {
        self.state.withLock { $0.isStopped = true }
        self.closeClients()
    }

    private var isStopped: Bool { self.state.withLock { $0.isStopped } }

    private var link: MirrorLink? { self.mirrors.image.mirrorLink(id: self.id) }

    private func run() async {
        var memory = LinkRound.Memory()
        var keeping = LinkKeeping()
        // The keeper may start before the image with its link is published.
        await self.mirrors.wait { self.link != nil }
        repeat {
            guard let link = self.link else { continue }
            memory.topics.update(link, from: self.mirrors.image)
            await self.endAbandonedPromotions(of: link, among: memory.topics)
            let round = await self.round(of: link, &memory)
            for topic in round?.createdTopics ?? [] {
                self.log.info("created a mirror topic", ["mirror": LogValue(link.name), "topic": LogValue(topic)])
            }
            let report = keeping.report(after: round, of: link)
            self.state.withLock { $0.report = report }
        } while await self.mirrors.pause(for: Self.interval) && !self.isStopped
    }

    private func releaseCommits() async {
        // No keeper makes a thousand rounds in a millisecond.
        var rounds = CommitRounds(link: self.id, firstRound: self.mirrors.time.rawValue * 1000)
        var pause = CommitRounds.idlePause
        var topics = LinkTopics()
        while await self.mirrors.pause(for: pause), !self.isStopped {
            let isActive = self.link?.state == .active && self.mirrors.image.stagesCommits
            let stages = isActive ? await self.mirrors.send(rounds.request).flatMap(\.stages) : []
            let image = self.mirrors.image
            if !stages.isEmpty, let link = self.link { topics.update(link, from: image) }
            let partitions = stages.isEmpty ? [] : topics.followingPartitions
            pause = rounds.received(stages, partitions: partitions, now: self.mirrors.now)
            let obstacle = rounds.obstacle(now: self.mirrors.now).flatMap { id, reason in
                image.topic(id: id.topicID).map { Omission(.topic, $0.name, reason) }
            }
            self.state.withLock { $0.obstacle = obstacle }
        }
    }

    /// Nil if the link needs no round, and after `stop`.
    private func round(of link: MirrorLink, _ memory: inout LinkRound.Memory) async -> RoundReport? {
        guard LinkKeeping.needsRound(link, with: memory.topics) else {
            self.closeClients()
            return nil
        }
        do {
            guard let clients = try await self.clients(of: link) else { return nil }
            var round = LinkRound(.periodic, of: link, self.mirrors, clients)
            round.memory = memory
            await round.run()
            memory = round.memory
            return round.report
        } catch {
            var report = RoundReport()
            report.problem = error
            return report
        }
    }

    private func closeClients() {
        let clients = self.state.withLock { $0.clients.take() }
        clients?.close()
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

    private func endAbandonedPromotions(of link: MirrorLink, among topics: LinkTopics) async {
        let moves = LinkKeeping.abandonedPromotions(among: topics, time: self.mirrors.time)
        do {
            _ = try await self.mirrors.move(moves, of: link)
        } catch {
            // The next round tries again.
        }
    }
}
