package import ApusCore
import ClusterMetadata
import KafkaClient
import MirrorMetadata
package import Mirroring
import Networking
import Synchronization

/// Promotes topics once both sides are equal and the source stands still. Thread-safe.
///
/// It runs as long as its caller asks for its progress. If its broker is lost, the keeper ends it.
package final class Promotion: Sendable {
    package struct Request: Equatable, Sendable {
        /// Patterns; nil for all topics.
        package var topics: [String]?
        package var verifiesAll: Bool
        /// How long it waits until both sides are equal.
        package var patience: Interval

        package init(topics: [String]?, verifiesAll: Bool, patience: Interval) {
            (self.topics, self.verifiesAll, self.patience) = (topics, verifiesAll, patience)
        }
    }

    package struct Progress: Sendable {
        package enum Step: String, CaseIterable, Sendable {
            case waiting, verifying, promoted, refused
        }

        package var step = Step.waiting
        package var topics: [String] = []
        package var differences: [Difference] = []
        package var verifiedCount = 0
        package var partitionCount = 0
        package var round = RoundReport()

        package var isOver: Bool { self.step == .promoted || self.step == .refused }
    }

    let request: Request
    private let link: MirrorLink
    private let mirrors: Mirrors
    private let state: Mutex<(progress: Progress, askedAt: Instant, renewedAt: Instant?)>

    private static let lookPause = Interval.milliseconds(500)
    private static let renewal = Interval.milliseconds(LinkKeeper.promotionMillisecondsMax / 3)
    /// It gives up after this time without a request.
    private static let attentionSpan = Interval.seconds(30)
    private static let partitionsAtOnce = 4

    init(_ request: Request, of link: MirrorLink, mirrors: Mirrors) {
        (self.request, self.link, self.mirrors) = (request, link, mirrors)
        self.state = Mutex((Progress(), mirrors.now, nil))
        Task { await self.run() }
    }

    /// Counts as asking.
    var progress: Progress {
        self.state.withLock { state in
            state.askedAt = self.mirrors.now
            return state.progress
        }
    }

    var isWanted: Bool { self.mirrors.now - self.state.withLock { $0.askedAt } < Self.attentionSpan }

    private func update(_ change: (inout Progress) -> Void) { self.state.withLock { change(&$0.progress) } }

    private func run() async {
        var differences: [Difference]
        do {
            differences = try await self.mirrors.withClients(of: self.link) { try await self.promote($0) }
        } catch {
            differences = [Difference(nil, nil, (error as? MirrorProblem)?.text ?? "\(error)")]
        }
        if !differences.isEmpty {
            let topics = Cutovers.topics(
                self.request.topics, in: MirrorStatus(self.link, image: self.mirrors.image, reports: [:]))
            do {
                _ = try await self.mirrors.move(topics.map { MovedTopic($0.id, .endPromotion) }, of: self.link)
                await self.mirrors.wait {
                    !topics.contains { MirrorTopic(of: $0.name, in: self.mirrors.image)?.state == .promoting }
                }
            } catch {
                // The keeper ends it.
            }
        }
        self.update { ($0.step, $0.differences) = (differences.isEmpty ? .promoted : .refused, differences) }
    }

    /// Returns why it has not promoted.
    private func promote(_ clients: LinkClients) async throws -> [Difference] {
        var check = PromotionCheck()
        let deadline = self.mirrors.now + self.request.patience + PromotionCheck.stillness
        // The ends at which everything was compared. They must still hold afterwards.
        var compared: [String: Int64]?
        while true {
            let topics = Cutovers.topics(self.request.topics, in: await self.mirrors.status(of: self.link))
            let failed = topics.compactMap { topic in
                topic.mirror.reason.map { Difference(topic.name, nil, "it has failed: \($0)") }
            }
            guard failed.isEmpty else { return failed }
            try await self.hold(topics)
            let differences = await self.look(at: topics, with: &check, clients)
            self.update { ($0.step, $0.topics, $0.differences) = (.waiting, topics.map(\.name), differences) }
            let ends = Dictionary(topics.map { ($0.name, check.sumOfEnds(of: $0.name)) }) { $1 }
            if differences.isEmpty, ends == compared { return try await self.finish(topics, ends: ends) }
            if differences.isEmpty {
                let found = try await self.compare(topics, clients)
                guard found.isEmpty else { return found }
                compared = ends
            } else {
                compared = nil
                guard self.mirrors.now < deadline, self.isWanted, await self.mirrors.pause(for: Self.lookPause) else {
                    return differences
                }
            }
        }
    }

    /// Makes producers wait in place of failing, and shows the keeper that this promotion goes on.
    private func hold(_ topics: [MirrorStatus.Topic]) async throws {
        let now = self.mirrors.now
        let isDue = self.state.withLock { $0.renewedAt.map { now - $0 >= Self.renewal } ?? true }
        let moved = topics.filter { isDue || MirrorTopic(of: $0.name, in: self.mirrors.image)?.state != .promoting }
        if isDue { self.state.withLock { $0.renewedAt = now } }
        _ = try await self.mirrors.move(moved.map { MovedTopic($0.id, .beginPromotion) }, of: self.link)
    }

    private func look(
        at topics: [MirrorStatus.Topic], with check: inout PromotionCheck, _ clients: LinkClients
    ) async -> [Difference] {
        guard MirrorLink.named(self.link.name, in: self.mirrors.image)?.state != .paused else {
            return [Difference(nil, nil, "the mirror is paused")]
        }
        do {
            let source = try await clients.describeSource(topics.map(\.name), of: self.link)
            let ends = await clients.source.offsets(.end, of: topics.compactMap { source.topics[$0.name] })
            return check.differences(topics, source: ends, now: self.mirrors.now)
        } catch {
            check = PromotionCheck()
            return [Difference(nil, nil, error.text)]
        }
    }

    /// Compares the records if that was asked for, and copies everything else once more.
    private func compare(_ topics: [MirrorStatus.Topic], _ clients: LinkClients) async throws -> [Difference] {
        if self.request.verifiesAll, case let differences = try await self.verify(topics, clients), !differences.isEmpty
        {
            return differences
        }
        guard let link = MirrorLink.named(self.link.name, in: self.mirrors.image) else { return [] }
        var round = LinkRound(.whole, of: link, self.mirrors, clients)
        await round.run()
        self.update { [report = round.report] in $0.round = report }
        if let problem = round.report.problem { throw problem }
        let created = round.report.createdTopics
        await self.mirrors.wait { created.allSatisfy { self.mirrors.image.topicIDs[$0] != nil } }
        let isChosen = LinkRound.matcher(self.request.topics ?? [".*"])
        return round.report.omissions.filter { $0.isFault && ($0.kind != .topic || isChosen($0.name)) }.map {
            $0.kind == .topic
                ? Difference($0.name, nil, "it is not copied: \($0.reason)")
                : Difference(nil, nil, "\($0.kind.rawValue) '\($0.name)' is not copied: \($0.reason)")
        }
    }

    private func verify(_ topics: [MirrorStatus.Topic], _ clients: LinkClients) async throws -> [Difference] {
        let source = try await clients.describeSource(topics.map(\.name), of: self.link)
        let starts = await clients.source.offsets(.start, of: topics.compactMap { source.topics[$0.name] })
        let policies = try await clients.ours.setting("cleanup.policy", of: topics.map(\.name))
        let comparisons = topics.flatMap { topic in
            zip(topic.partitions.compactMap(\.self), starts[topic.name] ?? []).map { ours, start in
                LogComparison(
                    link: self.link, clients: clients,
                    partition: TopicPartition(topic: topic.name, partition: ours.id.partition),
                    offsets: min(start ?? ours.logStartOffset, ours.highWatermark)..<ours.highWatermark,
                    isCompacted: policies[topic.name]?.contains("compact") == true
                ) { self.isWanted }
            }
        }
        self.update { ($0.step, $0.verifiedCount, $0.partitionCount) = (.verifying, 0, comparisons.count) }
        // One partition may take longer than the keeper waits.
        let renewing = Task {
            while !Task.isCancelled {
                try await self.hold(topics)
                try await clients.ours.cluster.sleep(for: .seconds(1))
            }
        }
        var differences: [Difference] = []
        for start in stride(from: 0, to: comparisons.count, by: Self.partitionsAtOnce) {
            let part = comparisons[start...].prefix(Self.partitionsAtOnce)
            for (comparison, reason) in zip(part, await part.concurrentMap { await $0.difference() }) {
                guard let reason else { continue }
                differences.append(Difference(comparison.partition.topic, comparison.partition.partition, reason))
            }
            self.update { $0.verifiedCount += part.count }
        }
        renewing.cancel()
        _ = await renewing.result
        return differences
    }

    private func finish(_ topics: [MirrorStatus.Topic], ends: [String: Int64]) async throws -> [Difference] {
        guard self.isWanted else { return [Difference(nil, nil, "the command of the promotion has ended")] }
        let moves = topics.map { MovedTopic($0.id, .promote(ends: ends[$0.name] ?? 0)) }
        let refused = try await self.mirrors.release(moves, of: self.link, endsLink: self.request.topics == nil)
        return topics.compactMap { topic in refused[topic.id].map { Difference(topic.name, nil, $0.description) } }
    }
}
