import ApusCore
import ClusterMetadata
import EventLoop
import KafkaClient
import KafkaProtocol
import KafkaRecords
import LogStorage
import Mirroring
import Replicas
import Telemetry

/// What the copiers of a broker share.
struct CopyServices: Sendable {
    let localID: NodeID
    let runtime: ClientRuntime
    /// Reads our own logs, wherever their records are stored.
    let ownClient: ClusterClient
    let files: SourceFiles
    let mirrors: Mirrors
    let storageWork: StorageWork
    let log: Logger
    /// See `Mirrors.fail`. The copier repeats the verdicts until the metadata shows them.
    let fail:
        @Sendable ([CopyVerdict], MirrorLink, @escaping @Sendable (Result<[CopyVerdict], MirrorProblem>) -> Void) ->
            Void
}

/// Copies the partitions of one link that this broker leads. This file finds their leaders at the source, and
/// `LinkCopier+Fetching.swift` fetches from them.
final class LinkCopier: ClusterObserver, @unchecked Sendable {
    // Unchecked: all state is accessed on the mirror's loop only.

    let services: CopyServices
    let scratch = CompressionScratch()
    let schemas: SchemaFetcher
    private(set) var link: MirrorLink
    private(set) var copies: [TopicPartition: CopiedPartition] = [:]
    private(set) var lines: [NodeID: SourceLine] = [:]
    /// The client of the source; nil unless there is something to copy.
    private(set) var source: ClusterClient?
    /// The partitions with a route that wait for their `retryAt`.
    var waiting: Set<TopicPartition> = []
    var tailReadCount = 0
    /// The partitions that wait for one of those reads to end.
    var tailQueue: [TopicPartition] = []
    var throttle = ByteRateLimit()
    var throttledUntil = Instant(nanoseconds: 0)
    var copied = (bytes: Int64(0), records: Int64(0))
    var wakeUp: (timer: TimerID, at: Instant)?

    private var unrouted: Set<TopicPartition> = []
    private var file: SourceFile?
    /// Why the leaders of the source cannot be found.
    private var problem: MirrorProblem?
    /// Why the failures of partitions cannot be recorded.
    private var verdictProblem: MirrorProblem?
    private var rates = CopyRates()
    private var routing = (isUnderWay: false, nextAt: Instant(nanoseconds: 0), pause: LinkCopier.routePauseMin)
    private var isFailing = false
    private var isStoringGaps = false
    private var fileReadAt: Instant?

    private static let routePauseMin = Interval.milliseconds(20)
    private static let routePauseMax = Interval.seconds(1)
    private static let fileInterval = Interval.seconds(5)
    /// After this time without a connection, a leader of the source is reported.
    private static let connectPatience = Interval.seconds(5)

    var loop: EventLoop { self.services.runtime.loop }

    init(_ link: MirrorLink, services: CopyServices) {
        (self.link, self.services) = (link, services)
        self.schemas = SchemaFetcher(services.mirrors, loop: services.runtime.loop, log: services.log)
    }

    // MARK: - The metadata

    func follow(_ link: MirrorLink) {
        guard link != self.link else { return }
        if link.throttle != self.link.throttle {
            (self.throttle, self.throttledUntil) = (ByteRateLimit(), self.loop.now)
        }
        if link.state != self.link.state || link.file != self.link.file { self.disconnect() }
        self.link = link
        for copy in self.copies.values { copy.rules.link = link }
    }

    /// This broker leads a partition of the link, or its topic has changed.
    func lead(_ partition: Partition, in epoch: LeaderEpoch, mirror: MirrorTopic) {
        let (name, log) = (partition.topicPartition, partition.logConfiguration)
        let rules = CopyRules(
            link: self.link, leaderEpoch: epoch, fillsGaps: log.storage == .cloud,
            tombstoneMilliseconds: log.cleanupPolicy.contains(.compact) ? log.deleteRetentionMilliseconds : nil)
        if let copy = self.copies[name], copy.partition === partition, copy.rules.leaderEpoch == epoch,
            copy.mirror.state != .failed || mirror.state == .failed,
            copy.failure == nil || mirror.state == .failed || copy.mirror.changedAt == mirror.changedAt
        {
            copy.machine.keepsTombstones(
                for: rules.tombstoneMilliseconds, insteadOf: copy.rules.tombstoneMilliseconds,
                time: self.loop.clock.wall)
            (copy.mirror, copy.rules) = (mirror, rules)
            if !copy.isWanted { self.unroute(copy) }
            return
        }
        self.remove(name)
        self.copies[name] = CopiedPartition(partition, mirror: mirror, rules: rules, time: self.loop.clock.wall)
        self.unrouted.insert(name)
        self.routing.nextAt = self.loop.now
    }

    func remove(_ name: TopicPartition) {
        guard let copy = self.copies.removeValue(forKey: name) else { return }
        self.unroute(copy)
        self.unrouted.remove(name)
        self.schemas.forget(name)
    }

    /// Closes the connections, and forgets the leaders of the source.
    func disconnect() {
        for node in self.lines.keys.sorted() { self.lose(node) }
        self.source.take()?.close()
        (self.file, self.fileReadAt, self.problem) = (nil, nil, nil)
        self.routing = (false, self.loop.now, Self.routePauseMin)
    }

    // MARK: - Time

    /// Called every second, and after changes of the metadata.
    func tick() {
        let now = self.loop.now
        guard self.link.state == .active, self.copies.values.contains(where: \.mirror.isFollowing) else {
            return self.disconnect()
        }
        self.schemas.tick()
        if self.fileReadAt.map({ now - $0 >= Self.fileInterval }) ?? true { self.readFile() }
        for node in self.lines.keys.sorted() {
            guard let since = self.lines[node]?.closedSince, now - since >= Self.routePauseMax,
                self.source?.channel(to: node) == nil
            else { continue }
            self.noteUnreachable(node, isLasting: now - since >= Self.connectPatience)
        }
        self.drive()
    }

    /// Called every second.
    func report() -> MirrorReport {
        var report = MirrorReport()
        let time = self.loop.clock.wall
        for copy in self.copies.values {
            guard let log = self.settle(copy) else { continue }
            report.partitions.append(copy.progress(log, time: time))
        }
        report.partitions.sort { $0.id < $1.id }
        report.problem = self.problem ?? self.verdictProblem
        if let first = self.problem, let second = self.verdictProblem {
            report.problem = MirrorProblem("\(first); \(second)", isRefusal: first.isRefusal)
        }
        (report.bytesPerSecond, report.gainPerSecond) = (self.rates.bytesPerSecond, self.rates.gainPerSecond)
        return report
    }

    /// Samples the rates, and has gaps and failures recorded. Called every second.
    func account(_ report: MirrorReport) {
        self.rates.sample(
            bytes: self.copied.bytes, lag: MirrorLag(report.partitions).lastKnownRecords, now: self.loop.now)
        self.storeGaps()
        let verdicts = self.copies.values.compactMap(CopyVerdict.init).sorted { $0.id < $1.id }
        if verdicts.isEmpty { self.verdictProblem = nil }
        guard !verdicts.isEmpty, !self.isFailing else { return }
        self.isFailing = true
        self.services.fail(verdicts, self.link) { result in
            self.loop.execute {
                self.isFailing = false
                switch result {
                case .success(let refuted): self.beginAgain(refuted)
                case .failure(let problem):
                    if problem != self.verdictProblem { self.warn(of: problem) }
                    self.verdictProblem = problem
                }
            }
        }
    }

    /// Sends the gaps that the metadata does not show yet.
    private func storeGaps() {
        guard !self.isStoringGaps else { return }
        var unstored: [TopicID: CopyGaps] = [:]
        let affected = self.copies.filter { $0.value.machine.skippedCount > 0 || self.schemas.unknown[$0.key] != nil }
        for (name, copy) in affected.sorted(by: { $0.key < $1.key }) {
            var gaps = CopyGaps()
            gaps.unknownSchema = self.schemas.unknown[name]
            if copy.machine.skippedCount > 0 {
                gaps.skips = [
                    CopyGaps.Skip(
                        partition: name.partition, count: copy.machine.skippedCount, endOffset: copy.machine.skippedEnd)
                ]
            }
            guard copy.mirror.gaps.merging(gaps) != copy.mirror.gaps else { continue }
            let id = copy.partition.id.topicID
            unstored[id] = (unstored[id] ?? CopyGaps()).merging(gaps)
        }
        guard !unstored.isEmpty else { return }
        let changes = unstored.sorted { $0.key < $1.key }.map { MirrorChange.note($0.value, topic: $0.key) }
        self.isStoringGaps = true
        Task {
            defer { self.loop.execute { self.isStoringGaps = false } }
            for change in changes { _ = try await self.services.mirrors.send(change) }
        }
    }

    private func beginAgain(_ refuted: [CopyVerdict]) {
        self.verdictProblem = nil
        for verdict in refuted {
            guard let copy = self.copies[verdict.name], CopyVerdict(copy) == verdict else { continue }
            self.remove(copy.name)
            self.lead(copy.partition, in: copy.rules.leaderEpoch, mirror: copy.mirror)
        }
        // The broker that has named their leaders may be the one that is behind.
        if !refuted.isEmpty { self.disconnect() }
    }

    @discardableResult
    func settle(_ copy: CopiedPartition) -> MirroredLog? {
        copy.settle(confirmedAt: copy.route.flatMap { self.lines[$0.leader]?.answeredAt })
    }

    /// Reads the file again and again, so that a new password or address needs no command.
    private func readFile() {
        self.fileReadAt = self.loop.now
        let name = self.link.file
        self.services.files.read(name, known: self.file) { result in
            self.loop.execute {
                guard name == self.link.file, let readAt = self.fileReadAt else { return }
                switch result {
                case .failure(let problem):
                    // Open connections go on.
                    guard self.source == nil else { return }
                    self.note(
                        MirrorProblem("broker \(self.services.localID): \(problem)", isRefusal: problem.isRefusal))
                case .success(let file):
                    guard file.values != self.file?.values else { return }
                    self.disconnect()
                    (self.file, self.fileReadAt) = (file, readAt)
                    self.source = ClusterClient(file.configuration, runtime: self.services.runtime)
                    self.source?.observe(self)
                    self.drive()
                }
            }
        }
    }

    private func note(_ problem: MirrorProblem?) {
        if let problem, problem != self.problem { self.warn(of: problem) }
        self.problem = problem
    }

    private func warn(of problem: MirrorProblem) {
        self.services.log.warn(
            "a mirror cannot copy", ["mirror": LogValue(self.link.name), "reason": LogValue(problem.text)])
    }

    // MARK: - Routes

    func clusterChanged() {
        for (node, line) in self.lines.sorted(by: { $0.key < $1.key })
        where line.closedSince == nil && self.source?.channel(to: node) == nil {
            self.lose(node)
        }
        self.drive()
    }

    /// The connection to a leader is lost. It may come back with another log.
    func lose(_ node: NodeID) {
        for copy in (self.lines[node]?.copies ?? [:]).values { self.unroute(copy) }
    }

    func unroute(_ copy: CopiedPartition) {
        self.settle(copy)
        if let route = copy.route.take(), let line = self.lines[route.leader] {
            line.remove(copy.name)
            if line.copies.isEmpty { self.lines[route.leader] = nil }
        }
        copy.machine.restart()
        self.waiting.remove(copy.name)
        self.unrouted.insert(copy.name)
        self.routing.nextAt = min(self.routing.nextAt, self.loop.now + self.routing.pause)
    }

    /// The leaders of a line without a connection may have changed, so they are looked up again.
    private func noteUnreachable(_ node: NodeID, isLasting: Bool) {
        let address = self.source?.metadata.brokers[node].map { " at \($0.host.excerpt):\($0.port)" } ?? ""
        let problem = MirrorProblem(
            "broker \(node) of the source cannot be reached\(address); check that it runs, and its advertised.listeners"
        )
        for copy in (self.lines[node]?.copies ?? [:]).values {
            if isLasting { copy.problem = problem }
            self.unrouted.insert(copy.name)
        }
    }

    /// Asks the source for the leaders of the partitions without one. Returns when to call it again.
    func findLeaders() -> Instant? {
        guard let source = self.source, !self.unrouted.isEmpty, !self.routing.isUnderWay else { return nil }
        let now = self.loop.now
        guard now >= self.routing.nextAt else { return self.routing.nextAt }
        let wanted = self.unrouted.compactMap { self.copies[$0] }.filter(\.isWanted)
        let topics = Set(wanted.lazy.filter { $0.lookup.at <= now }.map(\.name.topic))
        guard !topics.isEmpty else {
            let soonest = wanted.map(\.lookup.at).min()
            self.routing.nextAt = soonest ?? now + Self.routePauseMax
            return soonest
        }
        self.routing.isUnderWay = true
        source.ask(MetadataRequest(describing: topics.sorted()), of: .anyBroker, deadline: now + Self.connectPatience) {
            [weak self, weak source] result in
            guard let self, let source, source === self.source else { return }
            let isRecent = self.loop.now - now < Self.routePauseMax
            self.routing = (
                false, self.loop.now + self.routing.pause,
                min(self.routing.pause + self.routing.pause, Self.routePauseMax)
            )
            switch result {
            case .success(let response): self.route(topics, by: response, source)
            case .failure(let error): self.note(MirrorProblem(source: error))
            }
            if !isRecent { self.routing.pause = Self.routePauseMax }
            self.drive()
        }
        return nil
    }

    /// A partition was answered, so the next lookup need not wait long.
    func routeWorks() { self.routing.pause = Self.routePauseMin }

    private func route(_ topics: Set<String>, by response: MetadataResponse, _ source: ClusterClient) {
        var metadata = ClientMetadata()
        metadata.apply(response)
        self.note(MirrorProblem(otherClusterIn: metadata, self.link))
        guard self.problem == nil else { return }
        source.learn(Array(metadata.brokers.values))
        for name in self.unrouted.sorted() where topics.contains(name.topic) {
            guard let copy = self.copies[name], copy.isWanted, copy.lookup.at <= self.loop.now else { continue }
            copy.delayLookup(now: self.loop.now)
            let id = metadata.topics[name.topic]?.id ?? .zero
            guard copy.mirror.mayBeCopy(of: id) else {
                // The keeper fails the topic.
                copy.problem = MirrorProblem(TopicPlan.createdAgain)
                self.unroute(copy)
                continue
            }
            guard let state = metadata.partition(name.topic, name.partition), state.leader >= 0 else {
                copy.problem = MirrorProblem(metadata.failures[name.topic] ?? .leaderNotAvailable)
                continue
            }
            if copy.route?.leader != state.leader || copy.route?.leaderEpoch != state.leaderEpoch {
                self.unroute(copy)
                copy.route = CopiedPartition.Route(leader: state.leader, leaderEpoch: state.leaderEpoch, topicID: id)
                let line = self.lines[state.leader] ?? SourceLine(state.leader, now: self.loop.now)
                self.lines[state.leader] = line
                line.add(copy, topicID: id)
                self.waiting.insert(name)
            }
            self.unrouted.remove(name)
        }
    }
}
