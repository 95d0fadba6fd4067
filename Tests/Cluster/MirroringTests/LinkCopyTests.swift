import Core
import Inspection
import Messages
import Metadata
import Replication
import Schemas
import Testing
import Wire

@testable import Mirroring

/// Drives the copy of one partition, whose log commits at once. Each input returns its effects in words.
private final class Driver: CopyView {
    let scratch = CompressionScratch()
    var now = Instant(nanoseconds: 0)
    var machine: LinkCopy
    var connection: SourceConnection? = SourceConnection { _, newest in min(newest, 12) }
    var refusal = ErrorCode.noError
    /// The changes of state that the metadata shows as just made.
    var moves: [MirrorMove] = []
    private(set) var line: LineID?
    private(set) var verdicts: [CopyVerdict] = []
    private(set) var tailReader: CopyID?
    private(set) var logReadCount = 0
    private var endOffset: Offset
    private let rules: CopyRules
    private var sentGaps = CopyGaps()
    private var request = CommitRequest(.rounds, link: 7)
    private let seenStarts: [Offset]

    /// Ends with the first lookup in flight.
    init(endOffset: Offset = 0, retentionMilliseconds: Int64 = -1, seenStarts: [Offset] = []) {
        self.endOffset = endOffset
        self.seenStarts = seenStarts
        let link = MirrorLink(name: "old", id: 7, file: "old")
        self.machine = LinkCopy(link)
        var rules = CopyRules(link: link, leaderEpoch: 3, fillsGaps: false, tombstoneMilliseconds: nil)
        rules.retentionMilliseconds = retentionMilliseconds
        self.rules = rules
        self.commitGaps()
        self.machine.tick(self)
        _ = self.machine.fileRead("old", isNew: true, self)
        self.advance()
    }

    var time: Timestamp { Timestamp(self.now.nanoseconds / 1_000_000) }

    func address(of node: NodeID) -> String? { nil }

    func log(of id: CopyID) -> MirroredLog? {
        self.logReadCount += 1
        let bounds = LogBounds(startOffset: 0, endOffset: self.endOffset)
        return MirroredLog(bounds: bounds, highWatermark: self.endOffset, openTransaction: nil, refusal: .noError)
    }

    @discardableResult
    func advance(milliseconds: Int64 = 0) -> [String] {
        self.now = self.now + .milliseconds(milliseconds)
        let earlier = self.perform()
        for node in self.machine.leaders { self.machine.observe(self.connection, to: node, self) }
        self.machine.advance(self)
        return earlier + self.perform()
    }

    @discardableResult
    func findLeader(in clusterID: String? = nil) -> [String] {
        _ = self.machine.leadersFound(in: clusterID, self) { _ in
            SourceRoute(topicID: .zero, leader: 1, leaderEpoch: 5, error: nil)
        }
        return self.advance() + self.advance()
    }

    @discardableResult
    func receive(_ response: SourceResponse, on line: LineID? = nil) -> [String] {
        guard let line = line ?? self.line else { return ["nothing was sent"] }
        self.machine.receive(response, on: line, self)
        return self.advance()
    }

    /// The effects of a request of the keeper, or of a failover.
    @discardableResult
    func ask(round: Int64?, releasing offset: Offset? = nil, isFinal: Bool = false) -> [String] {
        self.request.round = round
        self.request.purpose = isFinal ? .failover : .rounds
        let id = TopicIDPartition(topicID: .zero, partition: 0)
        self.request.releases = offset.map { [CommitRelease(id: id, lastOffset: $0)] } ?? []
        self.machine.receive(self.request, self)
        return self.perform()
    }

    var response: CommitResponse { self.machine.response(to: self.request, self) }

    private var mirror: MirrorTopic {
        var mirror = MirrorTopic(link: "old", sourceID: .zero, followsConfigs: true, at: 0)
        mirror.gaps = self.sentGaps
        mirror.seenStarts = self.seenStarts
        for move in self.moves { mirror = mirror.moved(by: move, at: self.time) ?? mirror }
        return mirror
    }

    /// The subjects of the findings about the gaps that were sent.
    func findings() throws -> [String] {
        var topic = TopicRecord()
        topic.name = "t"
        topic.topicId = TopicID(KafkaUUID(high: 1, low: 2))
        var image = MetadataImage()
        try image.apply(.topic(topic), at: 0, epoch: 0)
        try image.apply(.config(self.mirror.record(topic: "t")), at: 1, epoch: 0)
        let checks = MirrorChecks(self.machine.link, pace: Pace(interval: .seconds(60)))
        let found = checks.observe(MirrorReport(), image: image, at: self.time)
        return found.map { $0.subject }
    }

    /// The metadata shows the topic with all gaps that were sent.
    func commitGaps() {
        let mirror: MirrorTopic = self.mirror
        let id = TopicIDPartition(topicID: .zero, partition: 0)
        self.machine.lead(TopicPartition(topic: "t", partition: 0), id: id, mirror: mirror, rules: self.rules, self)
        self.machine.gapsSent()
    }

    /// Gives the topic this many partitions.
    func grow(to count: Int32) {
        for index in (0..<count).map({ PartitionIndex($0) }) {
            let id = TopicIDPartition(topicID: .zero, partition: index)
            let name = TopicPartition(topic: "t", partition: index)
            self.machine.lead(name, id: id, mirror: self.mirror, rules: self.rules, self)
        }
    }

    /// The source refuses the fetch in flight, and then tells its first offset.
    func sourceBegins(at start: Offset) -> [String] {
        self.receive(fetched(sourceAnswer([], end: start, error: .offsetOutOfRange)))
        let effects: [String] = self.receive(.starts([TopicPartition(topic: "t", partition: 0): start]))
        return effects + self.advance(milliseconds: 1000)
    }

    private func perform() -> [String] { self.machine.takeEffects().map { self.perform($0) } }

    private func perform(_ effect: CopyEffect) -> String {
        if case .send(_, let line, _) = effect { self.line = line }
        switch effect {
        case .append(let batches, let id, let start):
            if self.refusal == .noError { self.endOffset = batches.endOffset }
            self.machine.appended(batches, to: id, error: self.refusal, isDiskBehind: false, self)
            return "append \(start)..<\(batches.endOffset)"
        case .confirm(let verdicts):
            self.verdicts = verdicts
            return "confirm"
        case .send(.fetch(let request, _), _, _) where request.topics.isEmpty: return "idle for \(request.maxWaitMs)"
        case .send(.fetch(let request, _), _, _): return "fetch \(request.topics[0].partitions[0].fetchOffset)"
        case .send(.retentions, _, _): return "retentions"
        case .followStart(let start, _): return "start at \(start)"
        case .findLeaders: return "find leaders"
        case .readTail(let id, _, _):
            self.tailReader = id
            return "read tail"
        case .storeGaps(let changes):
            for case .note(let gaps, _) in changes { self.sentGaps = self.sentGaps.merging(gaps) }
            return "store gaps"
        case .copySchemas: return "import"
        case .disconnect: return "disconnect"
        case .log: return "log"
        case .wake(let instant): return "wake in \((instant - self.now).milliseconds)"
        default: return "\(effect)"
        }
    }
}

/// A response that lists the partition `count` times, with one batch that ends the source's log.
private func records(_ offset: Offset, _ letters: String, count: Int = 1) throws -> SourceResponse {
    fetched(sourceAnswer(try batch(offset, letters), end: offset + Int64(letters.count)), count: count)
}

private func fetched(_ data: FetchResponse.PartitionData, count: Int = 1) -> SourceResponse {
    var topic = FetchResponse.FetchableTopicResponse()
    topic.topic = "t"
    topic.partitions = Array(repeating: data, count: count)
    var response = FetchResponse()
    response.responses = [topic]
    return .fetch(response)
}

/// A copy that has appended a record of a transaction, and has staged its commit at offset 1 and another record.
private func staging() throws -> Driver {
    let driver = Driver()
    driver.machine.stagesCommits = true
    driver.findLeader()
    let bytes = try transactional(0, producer: 5) + transactional(1, producer: 5, isMarker: true) + batch(2, "a")
    #expect(driver.receive(fetched(sourceAnswer(bytes, end: 3))) == ["append 0..<1", "fetch 3"])
    return driver
}

struct LinkCopyTests {
    @Test("a commit and what follows it wait for a release, which needs no source")
    func stage() throws {
        let driver = try staging()
        #expect(try driver.receive(records(3, "b")) == ["fetch 4"])
        driver.receive(.failure)
        #expect(driver.ask(round: 1, releasing: 0) == [])
        #expect(driver.response.stages.flatMap(\.commits).map(\.offset) == [1])
        let staged = driver.response
        #expect(staged.holds(anyOf: [staged]) && !staged.holds(anyOf: []))
        #expect(driver.ask(round: 1, releasing: 1) == ["append 1..<4"])
        #expect(!driver.response.holds(anyOf: [staged]))
    }

    @Test("a partition is current when it has the end that a fetch of this round was told")
    func current() throws {
        let driver = try staging()
        driver.ask(round: 1)
        try driver.receive(records(3, "b"))
        #expect(driver.response.stages.map(\.state) == [.behind])
        try driver.receive(fetched(sourceAnswer(batch(4, "c"), end: 6)))
        #expect(driver.response.stages.map(\.state) == [.behind])
        try driver.receive(fetched(sourceAnswer(batch(5, "d"), end: 9)))
        #expect(driver.response.stages.map(\.state) == [.current])
        driver.ask(round: 2)
        #expect(driver.response.stages.map(\.state) == [.behind])
    }

    @Test("a long first copy takes no part in the rounds until it has come near the source's end")
    func firstCopy() throws {
        let driver = Driver()
        driver.machine.stagesCommits = true
        driver.findLeader()
        driver.ask(round: 1)
        func commit(at offset: Offset, end: Offset) throws -> [String] {
            let bytes = try transactional(offset, producer: 5) + transactional(offset + 1, producer: 5, isMarker: true)
            return driver.receive(fetched(sourceAnswer(bytes, end: end)))
        }
        #expect(try commit(at: 0, end: 10_001) == ["append 0..<2", "fetch 2"])
        #expect(driver.response.stages.map(\.state) == [.current])
        #expect(try commit(at: 2, end: 10_001) == ["append 2..<3", "fetch 4"])
        #expect(try commit(at: 4, end: 50_000) == ["fetch 6"])
        #expect(driver.response.stages.map(\.state) == [.behind])
    }

    @Test("during a failover, only the failover releases commits")
    func freeze() throws {
        let driver = try staging()
        driver.ask(round: 1, releasing: 0)
        driver.ask(round: nil, isFinal: true)
        #expect(driver.response.releases.map(\.lastOffset) == [0])
        #expect(driver.ask(round: 2, releasing: 1) == [])
        #expect(driver.ask(round: nil, releasing: 1, isFinal: true) == ["append 1..<3"])
    }

    @Test(
        "a stage is appended when its topic fails, and when a broker of an earlier release joins",
        arguments: [true, false])
    func unstaged(fails: Bool) throws {
        let driver = try staging()
        driver.machine.stagesCommits = fails
        if fails { driver.moves = [.fail(reason: "lost")] }
        driver.commitGaps()
        #expect(driver.ask(round: nil) == ["append 1..<3"])
    }

    @Test("a batch is appended once, even if the response lists it twice", arguments: [1, 2])
    func copies(count: Int) throws {
        let driver = Driver()
        #expect(driver.findLeader() == ["wake in 0", "fetch 0"])
        #expect(try driver.receive(records(0, "ab", count: count)) == ["append 0..<2", "fetch 2"])
    }

    @Test("our log learns the source's start before it gets a batch that begins below it")
    func startWithinBatch() throws {
        let driver = Driver()
        driver.findLeader()
        var answer = sourceAnswer(try batch(0, "abc"), end: 3)
        answer.logStartOffset = 2
        let effects: [String] = Array(driver.receive(fetched(answer)).prefix(2))
        #expect(effects == ["start at 2", "append 0..<3"])
        // This log has kept its start, so each report repeats the order.
        _ = driver.machine.report(driver)
        #expect(driver.advance() == ["start at 2"])
    }

    @Test("a batch that would keep records below the source's start fails the copy", arguments: [true, false])
    func untrimmedBatch(isValid: Bool) throws {
        let whole = try RecordBatchView(at: ByteSlice(try batch(0, "abc")))
        let content: [UInt8] = isValid ? whole.records.array : [UInt8](repeating: 0, count: 30)
        var remaining = RemainingBatch(capacity: content.count)
        content.withUnsafeBytes { remaining.append($0) }
        let bytes: ByteSlice = try remaining.finish(whole.header, scratch: CompressionScratch())
        var answer = sourceAnswer(bytes.array, end: 3)
        answer.logStartOffset = 2
        let driver = Driver()
        driver.findLeader()
        let effects: [String] = driver.receive(fetched(answer))
        #expect(effects.contains("append 0..<3") == isValid)
        _ = driver.machine.report(driver)
        #expect(driver.advance().contains("confirm") != isValid)
    }

    @Test("uncompared records are reported, unless they have expired here too", arguments: [true, false])
    func uncompared(hasExpired: Bool) throws {
        let driver = Driver(endOffset: 1, retentionMilliseconds: hasExpired ? 500 : 5000)
        driver.advance(milliseconds: 1000)
        driver.findLeader()
        let id = try #require(driver.tailReader)
        let tail = ByteSlice(try batch(0, "a"))
        driver.machine.tailRead(.success(tail), of: id, endOffset: 1, driver)
        driver.advance()
        let effects: [String] = driver.sourceBegins(at: 1)
        #expect(effects.contains("store gaps") != hasExpired)
        #expect(effects.contains("fetch 1") == hasExpired)
    }

    @Test("our log passes no skip until the metadata has it, even after a failed report")
    func reportedSkip() throws {
        let driver = Driver()
        driver.findLeader()
        try driver.receive(records(0, "a"))
        for start: Offset in [5, 9] {
            let fetch = "fetch \(start)"
            var effects: [String] = driver.sourceBegins(at: start)
            driver.machine.gapsSent()
            _ = driver.machine.report(driver)
            effects += driver.advance(milliseconds: 1000)
            let reports: [String] = effects.filter { $0 == "store gaps" }
            #expect(reports.count == 2)
            #expect(!effects.contains(fetch))
            #expect(driver.machine.report(driver).partitions.first?.problem != nil)
            driver.commitGaps()
            // After five seconds in all, the logs would be compared again.
            try #require(driver.advance(milliseconds: 500).contains(fetch))
        }
    }

    @Test("an empty copy that learns the source's start late reports that it may lack records, and then goes on")
    func lateStart() throws {
        let driver = Driver()
        driver.advance(milliseconds: 61_000)
        driver.findLeader()
        let effects: [String] = driver.sourceBegins(at: 8)
        #expect(effects.contains("log"))
        #expect(!effects.contains("fetch 8"))
        #expect(try driver.findings() == ["mirror old: late start"])
        driver.commitGaps()
        #expect(driver.advance(milliseconds: 500).contains("fetch 8"))
    }

    @Test("a failback makes an empty copy new, but a resumption does not", arguments: [true, false])
    func startAfterMove(isFailback: Bool) throws {
        let driver = Driver()
        driver.advance(milliseconds: 61_000)
        driver.moves = isFailback ? [.hold, .seal, .join(safeSince: 0)] : [.fail(reason: "no access"), .retry]
        driver.commitGaps()
        driver.findLeader()
        #expect(driver.sourceBegins(at: 8).contains("fetch 8") == isFailback)
        #expect(try driver.findings() == (isFailback ? [] : ["mirror old: late start"]))
    }

    @Test(
        "the source's earlier deletions are no finding if the copy is new, or has the start", arguments: [true, false])
    func ordinaryStart(isNew: Bool) throws {
        let seenStarts: [Offset] = isNew ? [] : [Offset(8)]
        let driver = Driver(seenStarts: seenStarts)
        driver.advance(milliseconds: isNew ? 59_000 : 61_000)
        driver.findLeader()
        #expect(driver.sourceBegins(at: 8).contains("fetch 8"))
        #expect(try driver.findings() == [])
    }

    @Test("records with an unknown schema wait until the metadata names it")
    func reportedSchema() throws {
        let guid = [UInt8](repeating: 1, count: 17)
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        let header = RecordHeader(key: ByteSlice(Array("__value_schema_id".utf8)), value: ByteSlice(guid))
        builder.append(timestamp: 1, key: nil, value: ByteSlice([7]), headers: [header])
        let framed = try #require(try builder.finish(scratch: CompressionScratch()))
        let driver = Driver()
        var link = driver.machine.link
        link.copiesSchemas = true
        driver.machine.follow(link, driver)
        driver.findLeader()
        driver.receive(fetched(sourceAnswer(framed.array, end: 1)))
        let need = try #require(SchemaWatch().needs(of: framed, in: "t", scratch: driver.scratch).first)
        driver.machine.schemasCopied([need: .success(false)], ours: Registry(), driver)
        #expect(!driver.advance(milliseconds: 1000).contains("fetch 0"))
        driver.commitGaps()
        #expect(driver.advance(milliseconds: 1000).contains("fetch 0"))
    }

    @Test("a late response shows the source as of its request, so a later tombstone still counts as unseen")
    func currency() throws {
        let driver = Driver()
        driver.findLeader()
        driver.advance(milliseconds: 1000)
        try driver.receive(records(0, "a"))
        driver.advance(milliseconds: 20_000)
        try driver.receive(records(1, "b"))
        let progress = try #require(driver.machine.report(driver).partitions.first)
        #expect(progress.safeSince == 1000)
    }

    @Test("after a lost connection, the leader is looked up and our tail is read before any fetch")
    func lostConnection() throws {
        let driver = Driver()
        driver.findLeader()
        try driver.receive(records(0, "ab"))
        #expect(driver.receive(.failure) == ["wake in 20"])
        #expect(driver.advance(milliseconds: 20) == ["find leaders"])
        #expect(driver.findLeader() == ["read tail"])
    }

    @Test("a response from before a new connection is ignored")
    func lateResponse() throws {
        let driver = Driver()
        driver.findLeader()
        let old = driver.line
        driver.machine.observe(nil, to: 1, driver)
        driver.advance(milliseconds: 20)
        #expect(driver.findLeader() == ["fetch 0"])
        #expect(try driver.receive(records(0, "ab"), on: old) == [])
    }

    @Test("too few replicas repeat the fetch, and another refusal drops the route")
    func refusedAppend() throws {
        let driver = Driver()
        driver.findLeader()
        driver.refusal = .notEnoughReplicas
        #expect(try driver.receive(records(0, "a")) == ["append 0..<1", "fetch 0"])
        driver.refusal = .notLeaderOrFollower
        #expect(try driver.receive(records(0, "a")) == ["append 0..<1", "wake in 20"])
    }

    @Test("holes are held until the source has told its retention, even if the response lists them twice")
    func heldHoles() throws {
        let driver = Driver()
        driver.findLeader()
        try driver.receive(records(0, "a"))
        #expect(try driver.receive(records(4, "b", count: 2)) == ["retentions"])
        #expect(driver.receive(.retentions(["t": 60_000])) == ["append 1..<5", "fetch 5"])
    }

    @Test("a verdict is confirmed once at a time, and a refuted copy begins again with a new client")
    func verdict() throws {
        let driver = Driver()
        driver.findLeader()
        try driver.receive(records(0, "a"))
        try driver.receive(records(4, "b"))
        driver.receive(.retentions(["t": 0]))
        for _ in 0..<2 {
            _ = driver.machine.report(driver)
            driver.now = driver.now + .seconds(1)
        }
        #expect(driver.advance() == ["confirm"])
        driver.machine.verdictsChecked(.success(driver.verdicts), driver)
        _ = driver.machine.report(driver)
        #expect(driver.advance() == ["disconnect"])
    }

    @Test("failed lookups pause twice as long each time, up to a second, and are logged once")
    func failedLookups() {
        let driver = Driver()
        for pause: Int64 in [20, 40, 80, 160, 320, 640, 1000, 1000] {
            driver.machine.lookupFailed(MirrorProblem("down"), now: driver.now)
            let expected: [String] = pause == 20 ? ["log", "wake in 20"] : ["wake in \(pause)"]
            #expect(driver.advance() == expected)
            #expect(driver.advance(milliseconds: pause) == ["find leaders"])
        }
    }

    @Test("the leaders that another cluster names are not asked", arguments: ["other", nil] as [String?])
    func otherCluster(id: String?) {
        let driver = Driver()
        var link = driver.machine.link
        link.sourceClusterID = "source"
        driver.machine.follow(link, driver)
        #expect(driver.findLeader(in: id) == ["log", "wake in 20", "wake in 20"])
        #expect(driver.advance(milliseconds: 20) == ["find leaders"])
        #expect(driver.findLeader(in: "source").last == "fetch 0")
    }

    @Test("after a failed import of schemas, the next import waits for a second")
    func failedImport() throws {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        builder.append(timestamp: 1, key: nil, value: ByteSlice([0, 0, 0, 0, 7]))
        let framed = try #require(try builder.finish(scratch: CompressionScratch()))
        let response = fetched(sourceAnswer(framed.array, end: 1))
        let driver = Driver()
        var link = driver.machine.link
        link.copiesSchemas = true
        driver.machine.follow(link, driver)
        driver.findLeader()
        #expect(driver.receive(response).contains("import"))
        let need = try #require(SchemaWatch().needs(of: framed, in: "t", scratch: driver.scratch).first)
        driver.machine.schemasCopied([need: .failure(MirrorProblem("down"))], ours: Registry(), driver)
        try #require(driver.advance(milliseconds: 999).contains("fetch 0"))
        #expect(driver.receive(response) == ["wake in 1"])
        #expect(driver.advance(milliseconds: 1).contains("import"))
    }

    @Test("a leader without a connection is looked up again")
    func unreachableLeader() {
        let driver = Driver()
        driver.connection = nil
        driver.findLeader()
        #expect(driver.advance(milliseconds: 1000) == [])
        driver.machine.tick(driver)
        #expect(driver.advance() == ["find leaders"])
    }
}

struct IdleLinkTests {
    @Test(
        "a report reads each log once, and a large link makes few of its own",
        arguments: [(1, 1), (200, 1), (600, 3), (2000, 7)] as [(Int32, Int64)])
    func reports(partitionCount: Int32, seconds: Int64) {
        let driver = Driver()
        driver.grow(to: partitionCount)
        driver.findLeader()
        let readCount = driver.logReadCount
        let report = driver.machine.report(driver)
        #expect(report.partitions.map(\.id.partition.rawValue) == Array(0..<partitionCount))
        #expect(driver.logReadCount - readCount == Int(partitionCount))
        let due: Int64? = (1...10).first { driver.machine.isReportDue(now: driver.now + .seconds($0)) }
        #expect(due == seconds)
    }

    @Test(
        "a large session that does not change waits longer, unless the link has released commits",
        arguments: [(1, 500), (2000, 1000), (4100, 2000)] as [(Int32, Int)])
    func fetches(partitionCount: Int32, milliseconds: Int) {
        let driver = Driver()
        driver.grow(to: partitionCount)
        driver.findLeader()
        var empty = FetchResponse()
        empty.sessionId = 9
        #expect(driver.receive(.fetch(empty)) == ["idle for \(milliseconds)"])
        driver.ask(round: 1, releasing: 0)
        #expect(driver.receive(.fetch(empty)) == ["idle for 50"])
        driver.ask(round: nil)
        #expect(driver.receive(.fetch(empty)) == ["idle for 500"])
    }

    @Test("a large link reports at the next tick once a partition has a gap or has failed", arguments: [false, true])
    func trouble(hasFailed: Bool) throws {
        let driver = Driver()
        driver.grow(to: 2000)
        driver.findLeader()
        try driver.receive(records(0, "a"))
        _ = driver.machine.report(driver)
        #expect(!driver.machine.isReportDue(now: driver.now + .seconds(1)))
        if hasFailed {
            try driver.receive(records(4, "b"))
            driver.receive(.retentions(["t": 0]))
            driver.advance(milliseconds: 1000)
        } else {
            _ = driver.sourceBegins(at: 5)
            driver.machine.gapsSent()
        }
        #expect(driver.machine.isReportDue(now: driver.now))
        _ = driver.machine.report(driver)
        #expect(driver.advance().contains(hasFailed ? "confirm" : "store gaps"))
    }

    @Test("fetches stay short between the lookups for a partition without a leader")
    func leaderless() {
        let driver = Driver()
        driver.grow(to: 2000)
        driver.findLeader()
        driver.grow(to: 2001)
        #expect(driver.advance() == ["find leaders"])
        driver.machine.lookupFailed(MirrorProblem("down"), now: driver.now)
        var empty = FetchResponse()
        empty.sessionId = 9
        #expect(driver.receive(.fetch(empty)).contains("idle for 500"))
    }

    @Test("reports in quick succession do not take a dip of the lag for a gain")
    func polling() throws {
        let driver = Driver()
        driver.findLeader()
        driver.receive(fetched(sourceAnswer(try batch(0, "a"), end: 100)))
        _ = driver.machine.report(driver)
        driver.advance(milliseconds: 20)
        driver.receive(fetched(sourceAnswer(try batch(1, "b"), end: 100)))
        #expect(driver.machine.report(driver).gainPerSecond == 0)
        driver.advance(milliseconds: 980)
        #expect(driver.machine.report(driver).gainPerSecond == 1)
    }

    @Test("a busy copy keeps up although an idle partition was last confirmed two long fetches ago")
    func timeLeft() {
        var busy = PartitionProgress(id: TopicIDPartition(topicID: .zero, partition: 0), leaderEpoch: 0)
        busy.isVerified = true
        busy.sourceEnd = 1
        var idle = busy
        idle.highWatermark = 1
        idle.behindMilliseconds = 2 * LinkCopy.idleWaitMax.milliseconds + 100
        var report = MirrorReport()
        report.partitions = [busy, idle]
        #expect(report.timeLeft == .zero)
        report.partitions[0].behindMilliseconds = 10_000
        #expect(report.timeLeft == nil)
    }

    @Test("the topics of a link are listed anew only after a topic or a config has changed")
    func topics() throws {
        let link = MirrorLink(name: "old", id: 7, file: "old")
        var mirror = MirrorTopic(link: "old", sourceID: .zero, followsConfigs: true, at: 0)
        var topic = TopicRecord()
        topic.name = "t"
        topic.topicId = TopicID(KafkaUUID(high: 1, low: 2))
        var partition = PartitionRecord()
        partition.topicId = topic.topicId
        partition.partitionId = 0
        partition.replicas = [1]
        partition.isr = [1]
        partition.leader = 1
        var image = MetadataImage()
        var topics = LinkTopics()
        func isListedAnew(after record: MetadataRecord) throws -> Bool {
            let before = topics.all
            try image.apply(record, at: image.lastOffset + 1, epoch: 0)
            topics.update(link, from: image)
            return before.withUnsafeBytes { old in topics.all.withUnsafeBytes { $0.baseAddress != old.baseAddress } }
        }
        _ = try isListedAnew(after: .topic(topic))
        #expect(try isListedAnew(after: .config(mirror.record(topic: "t"))))
        #expect(try !isListedAnew(after: .noOp(NoOpRecord())))
        #expect(try isListedAnew(after: .partition(partition)))
        #expect(topics.followingPartitions.count == 1)
        mirror.state = .promoted
        #expect(try isListedAnew(after: .config(mirror.record(topic: "t"))))
        #expect(topics[.promoted].map(\.topic.name) == ["t"])
        #expect(topics[.mirroring].isEmpty && topics.followingPartitions.isEmpty)
    }
}

struct LinkKeepingTests {
    @Test("without a round, a link shows the omissions of the last whole round as no faults, until it has ended")
    func lastOmissions() {
        var link = MirrorLink(name: "old", id: 7, file: "old")
        var keeping = LinkKeeping()
        var whole = RoundReport()
        whole.omissions = [Omission(.topic, "t", "it exists", isFault: true)]
        var recalled = RoundReport()
        recalled.omissions = [Omission(.topic, "t", "it exists")]
        var reports = [keeping.report(after: whole, of: link), keeping.report(after: nil, of: link)]
        link.state = .ended
        reports.append(keeping.report(after: nil, of: link))
        #expect(reports == [whole, recalled, nil])
    }
}
