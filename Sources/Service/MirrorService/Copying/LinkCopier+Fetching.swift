import ApusCore
import ClusterMetadata
import EventLoop
import KafkaClient
import KafkaPrimitives
import KafkaProtocol
import KafkaRecords
import Mirroring
import Replicas
import Replication
import RequestChannels
import Telemetry

extension LinkCopier {
    /// How long the source may hold a fetch without records.
    private static let waitMax = Interval.milliseconds(500)
    /// The same while a partition is about to join the session, and the pause of one that waits for our log.
    private static let shortWait = Interval.milliseconds(10)
    /// The pause of a partition that cannot append.
    private static let refusalPause = Interval.milliseconds(250)
    private static let answerTimeout = Interval.seconds(30)
    private static let tailReadsMax = 32
    /// How often a source is asked for its first offsets if its fetches lack them.
    private static let startInterval = Interval.seconds(10)
    /// A source without topic ids may replace a log unseen while its partition is not fetched for this long.
    private static let unwatchedMillisecondsMax: Int64 = 5000

    /// Does all that is due, and sets the timer for the rest.
    func drive() {
        guard self.source != nil else { return }
        let now = self.loop.now
        var next = self.findLeaders() ?? .distantFuture
        for name in self.waiting.filter({ self.copies[$0]?.retryAt ?? now <= now }).sorted() {
            if let copy = self.copies[name] { self.offer(copy) }
        }
        let soonest = self.waiting.lazy.compactMap { self.copies[$0]?.retryAt }.min() ?? .distantFuture
        let wait = self.tailReadCount > 0 ? Self.shortWait : min(max(soonest - now, Self.shortWait), Self.waitMax)
        for node in self.lines.keys.sorted() {
            guard let line = self.lines[node], !line.isBusy else { continue }
            let due = line.held.isEmpty ? max(line.quietUntil, self.throttledUntil) : line.quietUntil
            if due > now { next = min(next, due) } else { self.send(on: line, wait: wait) }
        }
        next = min(next, soonest)
        guard next < self.wakeUp?.at ?? .distantFuture else { return }
        if let timer = self.wakeUp?.timer { self.loop.cancel(timer) }
        let timer = self.loop.schedule(at: next) { [weak self] in
            self?.wakeUp = nil
            self?.drive()
        }
        self.wakeUp = (timer, next)
    }

    /// Puts a partition where its phase belongs: into the session, among those to locate, or among those that wait.
    private func offer(_ copy: CopiedPartition) {
        self.waiting.remove(copy.name)
        guard let route = copy.route, let line = self.lines[route.leader] else { return }
        guard copy.isWanted else { return self.unroute(copy) }
        var position: SourceSession.Position?
        defer {
            if position == nil { copy.route?.isAnswered = false }
            line.session.set(position, of: copy.name)
        }
        guard let log = self.settle(copy), log.refusal == .noError else {
            copy.problem = copy.log.map { MirrorProblem("our partition takes no records: \($0.refusal)") }
            return self.wait(copy, for: Self.refusalPause)
        }
        if !route.isAnswered, route.topicID == .zero,
            self.loop.clock.wall - copy.answeredAt > Self.unwatchedMillisecondsMax,
            copy.machine.phase == .copying
        {
            copy.machine.restart()
        }
        switch copy.machine.phase {
        case .preparing: self.readTail(of: copy, log)
        case .locating: line.locating.insert(copy.name)
        case .failed: break
        case .verifying, .probing, .copying:
            guard copy.window.isOpen(endOffset: log.bounds.endOffset, committed: log.highWatermark, now: self.loop.now),
                !copy.isDiskBehind, !self.schemas.holds(copy.name)
            else { return self.waitForOurLog(copy) }
            copy.pause = .zero
            position = SourceSession.Position(
                offset: copy.machine.position, leaderEpoch: route.leaderEpoch, fragmentSize: copy.machine.fragmentSize)
        }
    }

    private func wait(_ copy: CopiedPartition, for pause: Interval) {
        copy.retryAt = self.loop.now + pause
        self.waiting.insert(copy.name)
    }

    private func waitForOurLog(_ copy: CopiedPartition) {
        copy.pause = min(max(copy.pause + copy.pause, Self.shortWait), Self.refusalPause)
        self.wait(copy, for: copy.pause)
    }

    /// Reads the last batch of our log like a consumer, because it may be in the object store.
    private func readTail(of copy: CopiedPartition, _ log: MirroredLog) {
        let end = log.bounds.endOffset
        guard end > log.bounds.startOffset else {
            copy.machine.prepared(endOffset: end, tail: [])
            return self.wait(copy, for: .zero)
        }
        guard !copy.isReadingTail else { return }
        guard log.highWatermark == end else { return self.waitForOurLog(copy) }
        guard self.tailReadCount < Self.tailReadsMax else { return self.tailQueue.append(copy.name) }
        (copy.isReadingTail, self.tailReadCount) = (true, self.tailReadCount + 1)
        var request = FetchRequest(copy.name, id: copy.partition.id.topicID, from: end - 1, bytesMax: 1)
        (request.maxWaitMs, request.minBytes) = (Int32(Self.waitMax.milliseconds), 1)
        let (client, deadline) = (self.services.ownClient, self.loop.now + Self.answerTimeout)
        client.ask(request, of: .broker(self.services.localID), deadline: deadline) { [weak self] result in
            guard let self else { return }
            (copy.isReadingTail, self.tailReadCount) = (false, self.tailReadCount - 1)
            defer {
                while self.tailReadCount < Self.tailReadsMax, let next = self.tailQueue.popLast() {
                    if let waiting = self.copies[next] { self.offer(waiting) }
                }
                if self.tailReadCount == 0 { self.drive() }
            }
            guard self.copies[copy.name] === copy else { return }
            do {
                let data = try result.get().responses.first?.partitions.first
                if let code = data?.errorCode, code != .noError { throw MirrorProblem("\(code)") }
                let tail = try RecordPrint.tail(of: data?.bytes ?? .empty, scratch: self.scratch)
                let mayBeLocal = try copy.rules.mayBeLocal(data?.bytes ?? .empty, scratch: self.scratch)
                if let tail { copy.machine.prepared(endOffset: end, tail: tail, mayBeLocal: mayBeLocal) }
            } catch {
                copy.problem = MirrorProblem("the end of our log cannot be read: \(error)")
            }
            guard copy.route != nil else { return }
            self.wait(copy, for: copy.machine.phase == .preparing ? Self.refusalPause : .zero)
        }
    }

    // MARK: - Requests

    private func send(on line: SourceLine, wait: Interval) {
        guard let channel = self.source?.channel(to: line.node), let version = line.version(on: channel) else { return }
        if line.closedSince != nil { line.connection = self.schemas.connected() }
        line.closedSince = nil
        guard line.held.isEmpty else { return self.askForRetention(on: line, channel) }
        let now = self.loop.now
        let needsStarts = version < 5 && line.startsAskedAt.map { now - $0 >= Self.startInterval } ?? true
        if needsStarts { line.startsAskedAt = now }
        let unlocated = needsStarts ? line.copies.keys.sorted() : line.locating.sorted()
        guard unlocated.isEmpty else { return self.locate(unlocated, on: line, channel) }
        guard line.session.count > 0 else { return }
        let request = line.nextFetch(version: version, wait: wait, throttle: self.link.throttle)
        line.isBusy = true
        let askedAt = self.loop.clock.wall
        channel.send(request, newest: version, timeout: Self.answerTimeout) { [weak self] result in
            self?.finish(result, on: line) { self?.fetched($0, version: version, askedAt: askedAt, on: line) }
        }
    }

    private func locate(_ names: [TopicPartition], on line: SourceLine, _ channel: RequestChannel) {
        let asked = names.compactMap { name in line.copies[name].map { (copy: $0, phase: $0.machine.phase) } }
        let request = ListOffsetsRequest(
            .start, of: asked.map { ($0.copy.name, $0.copy.route?.leaderEpoch ?? .unknown) })
        line.isBusy = true
        channel.send(request, timeout: Self.answerTimeout) { [weak self] result in
            self?.finish(result, on: line) { response in
                let starts = response.offsets
                for (copy, phase) in asked where line.copies[copy.name] === copy && copy.machine.phase == phase {
                    self?.located(copy, start: starts[copy.name], on: line)
                }
            }
        }
    }

    /// Kafka 0.10 does not, even if other brokers of its cluster are newer.
    private func tellsConfigs(_ line: SourceLine) -> Bool {
        guard let channel = self.source?.channel(to: line.node) else { return true }
        return channel.version(of: .describeConfigs, newest: DescribeConfigsRequest.validVersions.upperBound) != nil
    }

    private func askForRetention(on line: SourceLine, _ channel: RequestChannel) {
        let request = DescribeConfigsRequest(tombstonesOf: Set(line.held.keys.map(\.topic)).sorted())
        line.isBusy = true
        channel.send(request, timeout: Self.answerTimeout) { [weak self] result in
            self?.finish(result, on: line) { self?.appendHeld(retentions: $0.tombstoneMilliseconds, on: line) }
        }
    }

    private func finish<Response>(
        _ result: Result<Response, ChannelError>, on line: SourceLine, _ handle: (Response) -> Void
    ) {
        line.isBusy = false
        if self.lines[line.node] === line {
            if case .success(let response) = result { handle(response) } else { self.lose(line.node) }
        }
        self.drive()
    }

    // MARK: - Responses

    /// If the source refuses the configs, ours count, and the rounds report the refusal.
    private func appendHeld(retentions: [String: Int64], on line: SourceLine) {
        for (name, batches) in exchange(&line.held, with: [:]).sorted(by: { $0.key < $1.key }) {
            guard let copy = line.copies[name], copy.machine.phase == .copying else { continue }
            copy.machine.sourceKeepsTombstones(for: retentions[name.topic], copy.rules, time: self.loop.clock.wall)
            if copy.isWanted { self.append(batches, to: copy, from: line) }
            if !self.waiting.contains(name) { self.offer(copy) }
        }
    }

    private func located(_ copy: CopiedPartition, start: Offset?, on line: SourceLine) {
        guard let start, let log = copy.log else { return self.unroute(copy) }
        let skipped = copy.machine.skippedCount
        let wasLocating = copy.machine.phase == .locating
        copy.machine.located(start: start, hasOpenTransaction: log.openTransaction != nil)
        let (first, end) = (log.bounds.startOffset, log.bounds.endOffset)
        // No refusal, because a true copy looks the same after the source's retention has passed it.
        if wasLocating, copy.machine.phase == .verifying, first < end, start >= end {
            self.services.log.warn(
                "a mirror deletes records that its source no longer has to compare; if older metadata has undone a "
                    + "failover, they include those written here",
                ["partition": LogValue(copy.name), "from": LogValue(first), "to": LogValue(end - 1)])
        }
        if copy.machine.skippedCount > skipped {
            self.services.log.warn(
                "the source of a mirror has deleted records before they were copied",
                ["partition": LogValue(copy.name), "from": LogValue(log.bounds.endOffset), "to": LogValue(start - 1)])
        }
        if line.locating.remove(copy.name) != nil { self.offer(copy) }
    }

    /// - Parameter askedAt: a response may be long on its way, so it counts as of this time.
    private func fetched(_ response: FetchResponse, version: Int16, askedAt: Timestamp, on line: SourceLine) {
        let (now, time) = (self.loop.now, self.loop.clock.wall)
        // Before version 8, the source has delayed the response itself.
        if version >= 8 { line.quietUntil = now + .milliseconds(Int64(min(response.throttleTimeMs, 60_000))) }
        guard line.session.responded(error: response.errorCode, sessionID: response.sessionId) else {
            line.quietUntil = max(line.quietUntil, now + Self.refusalPause)
            return
        }
        var byteCount = 0
        for topic in response.responses {
            guard let name = line.name(of: topic) else { continue }
            for data in topic.partitions {
                let (key, records) = (TopicPartition(topic: name, partition: data.partitionIndex), data.bytes)
                byteCount += records.count
                guard line.session.accepts(key, hasRecords: !records.isEmpty), let copy = line.copies[key] else {
                    continue
                }
                // What was known of it has held until the response before this one.
                self.settle(copy)
                if copy.answeringRoute?.leader != line.node { copy.machine.sourceLeaderChanged() }
                copy.answeringRoute = copy.route
                let answer = SourceAnswer(
                    error: data.errorCode, highWatermark: data.highWatermark, logStartOffset: data.logStartOffset,
                    records: records)
                if answer.error == .noError {
                    (copy.problem, copy.answeredAt) = (nil, askedAt)
                    copy.route?.isAnswered = true
                }
                self.perform(
                    copy.machine.answered(answer, copy.rules, scratch: self.scratch, now: now, time: time), copy, line)
            }
        }
        // A throttled response is empty, and says nothing about the partitions.
        guard response.throttleTimeMs <= 0 || !response.responses.isEmpty else { return }
        line.answeredAt = askedAt
        if let rate = self.link.throttle, byteCount > 0 {
            self.throttledUntil = now + self.throttle.rest(after: byteCount, perSecond: Double(rate), now: now)
        }
        // Later versions are those of brokers whose logs never end in a gap.
        guard byteCount == 0, version <= 16 else { return }
        // The response says nothing about a partition that has left the session.
        for copy in line.stalled.sorted().compactMap({ line.copies[$0] }) where copy.route?.isAnswered == true {
            self.perform(copy.machine.sourceIsEmpty(copy.rules, now: now, time: time), copy, line)
        }
    }

    private func perform(_ action: PartitionCopy.Action, _ copy: CopiedPartition, _ line: SourceLine) {
        switch action {
        case .none:
            self.routeWorks()
            if copy.machine.phase == .copying, copy.machine.sourceEnd == copy.machine.endOffset { copy.works() }
        case .reread(let reason):
            copy.problem = MirrorProblem(reason)
            return self.unroute(copy)
        case .append(let batches) where copy.machine.needsRetention(for: batches) && self.tellsConfigs(line):
            line.held[copy.name] = batches
        case .append(let batches): self.append(batches, to: copy, from: line)
        case .reroute(let code):
            copy.problem = MirrorProblem(code)
            return self.unroute(copy)
        }
        if copy.machine.isStalled {
            line.stalled.insert(copy.name)
        } else if !line.stalled.isEmpty {
            line.stalled.remove(copy.name)
        }
        if !self.waiting.contains(copy.name) { self.offer(copy) }
    }

    private func append(_ batches: MirroredBatches, to copy: CopiedPartition, from line: SourceLine) {
        guard
            self.schemas.admits(
                batches.bytes, to: copy.name, of: self.link, connection: line.connection, scratch: self.scratch)
        else {
            copy.problem = self.schemas.problems[copy.name]
            return
        }
        let (partition, time) = (copy.partition, self.loop.clock.wall)
        let reply = partition.append(
            mirrored: batches.bytes, after: copy.machine.endOffset, in: copy.rules.leaderEpoch, now: self.loop.now,
            time: time)
        self.services.storageWork.follow(reply, of: partition)
        guard reply.error == .noError else {
            copy.problem = MirrorProblem("our partition takes no records: \(reply.error)")
            // Our log is as it was, so the same position is fetched again.
            return reply.error == .notEnoughReplicas ? () : self.unroute(copy)
        }
        self.routeWorks()
        copy.works()
        copy.machine.appended(batches, time: copy.answeredAt)
        copy.window.appended(batches.bytes.count)
        copy.isDiskBehind = self.services.storageWork.isDiskBehind(reply.writes.cachedByteCount)
        if copy.isDiskBehind {
            partition.afterWriteOut { [loop] in loop.execute { copy.isDiskBehind = false } }
        }
        partition.traffic.produced(bytes: batches.bytes.count, records: batches.recordCount)
        self.copied.bytes += Int64(batches.bytes.count)
        self.copied.records += Int64(batches.recordCount)
    }
}
