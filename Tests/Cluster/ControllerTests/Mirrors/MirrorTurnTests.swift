import Controller
import Core
import Messages
import Metadata
import Testing

/// Two brokers that can mirror, with the topic `t` and the link `l`.
private struct TurningSite {
    var test: TestController
    var topic = TopicID.zero

    /// The link is turning, and the topic is stopping.
    init(partitions: Int32 = 2) throws {
        self.test = try TestController()
        for broker in [1, 2] as [NodeID] {
            _ = try self.register(broker)
            try self.test.heartbeat(broker)
        }
        self.topic = try self.test.create(
            TestController.creatable("t", partitions: partitions, factor: 2, configs: [("retention.ms", "5")]))
        try self.change(.beginTurn(MirrorLink(name: "l", id: 7, file: "f")))
        try self.stop()
    }

    var mirror: MirrorTopic? { self.test.image.mirrorTopic(named: "t") }

    mutating func register(_ broker: NodeID) throws -> ErrorCode {
        try self.test.enroll(broker, with: [MirrorFeature.name], level: MirrorFeature.range.max)
    }

    /// Also checks that a refusal writes nothing.
    mutating func change(_ change: MirrorChange, refusal: ErrorCode? = nil) throws {
        let result = try self.test.run { $0.change(change, context: $1) }
        let codes: [ErrorCode?] = result.response.map { $0?.code }
        #expect(codes == [refusal], "\(String(describing: change))")
        if refusal != nil { #expect(result.records.isEmpty) }
    }

    mutating func stop(refusal: ErrorCode? = nil) throws {
        try self.change(.stop([StoppedTopic(id: self.topic, sourceID: .zero)], link: 7), refusal: refusal)
    }

    mutating func move(_ move: MirrorMove, ends: [Offset] = [], refusal: ErrorCode? = nil) throws {
        var moved = MovedTopic(self.topic, move)
        moved.sharedEnds = ends
        try self.change(.move([moved], link: 7), refusal: refusal)
    }

    mutating func activate(_ phase: MirrorLink.Reversal.Phase? = nil, refusal: ErrorCode? = nil) throws {
        let image = self.test.image
        let old = try #require(image.mirrorLink(id: 7))
        var new = old
        new.state = .active
        new.reversal = phase.map { MirrorLink.Reversal(id: 8, file: "g", phase: $0) }
        try self.change(.replace(old, by: new), refusal: refusal)
    }

    /// Begins and ends cuts, and returns the last one with its epoch.
    mutating func cut(_ partitions: [PartitionIndex], at offset: Offset) throws -> LogCut {
        try self.move(.seal)
        try self.move(.cut(partitions.map { LogCut(partition: $0, offset: offset) }))
        let cuts: [LogCut] = self.mirror?.cuts ?? []
        try self.move(.endCut(cuts))
        return try #require(cuts.last)
    }

    /// Deletes the link, and stops the topic for a new one.
    mutating func turnAgain() throws {
        try self.move(.failOver)
        try self.change(.delete(link: 7))
        try self.change(.beginTurn(MirrorLink(name: "l", id: 7, file: "f")))
        try self.stop()
    }

    mutating func finishTurn() throws {
        try self.move(.seal)
        try self.move(.join(safeSince: 0))
        try self.activate()
    }
}

struct MirrorTurnTests {
    @Test("A release makes stopping topics writable, and is refused after a seal")
    func release() throws {
        var site = try TurningSite()
        var sealed = site
        #expect(site.test.image.writers(ofTopic: "t") == .coordinators)
        for _ in 0..<2 { try site.change(.release(link: 7)) }
        try site.stop(refusal: .resourceNotFound)
        #expect(site.test.image.writers(ofTopic: "t") == .clients)
        try sealed.move(.seal)
        try sealed.change(.release(link: 7), refusal: .policyViolation)
        try sealed.activate(refusal: .policyViolation)
    }

    @Test("A pause that is resent or delayed cannot undo a later resume", arguments: [true, false])
    func latePause(wasCommitted: Bool) throws {
        var site = try TurningSite()
        try site.move(.failOver)
        try site.activate()
        func change(to state: MirrorLink.State) throws -> MirrorChange {
            let old = try #require(site.test.image.mirrorLink(id: 7))
            var new = old
            new.state = state
            return MirrorChange.replace(old, by: new).revised
        }
        let pause = try change(to: .paused)
        for _ in 0..<(wasCommitted ? 2 : 0) { try site.change(pause) }
        let resume = try change(to: .active)
        try site.change(resume)
        try site.change(pause, refusal: .policyViolation)
        #expect(site.test.image.mirrorLink(id: 7)?.state == .active)
    }

    @Test("A new mirror topic has the source's starts, and they leave room for its gaps")
    func seenStarts() throws {
        var site = try TurningSite()
        try site.finishTurn()
        _ = try site.register(3)
        try site.test.heartbeat(3)
        let high = Offset(Int64(1) << 47)
        var followed = FollowedTopic(name: "wide", sourceID: .zero, partitionCount: 4000, configs: nil)
        followed.seenStarts = [Offset](repeating: high, count: 3999)
        followed.seenStarts.append(Offset(0))
        try site.change(.follow([followed], link: 7))
        let image = site.test.image
        var mirror = try #require(image.mirrorTopic(named: "wide"))
        #expect(mirror.expectedStart(at: 499) == high)
        #expect(mirror.expectedStart(at: 3999) == Offset(0))
        let skip = CopyGaps.Skip(partition: 3999, count: high.rawValue, endOffset: high)
        mirror.gaps.skips = [CopyGaps.Skip](repeating: skip, count: 500)
        mirror.reason = String(repeating: "x", count: 1000)
        let value: String = mirror.record(topic: "wide").value ?? ""
        #expect(value.utf8.count <= Int(Int16.max))
    }

    @Test("Gaps that do not fit beside the source's starts are stored, and the last of those starts are dropped")
    func largeGaps() throws {
        var site = try TurningSite()
        try site.finishTurn()
        _ = try site.register(3)
        try site.test.heartbeat(3)
        let high = Offset(Int64(1) << 47)
        var followed = FollowedTopic(name: "wide", sourceID: .zero, partitionCount: 4000, configs: nil)
        followed.starts = [Offset](repeating: high, count: 500)
        followed.seenStarts = [Offset](repeating: high, count: 3999)
        followed.seenStarts.append(Offset(0))
        try site.change(.follow([followed], link: 7))
        let id: TopicID = site.test.image.topicIDs["wide"] ?? TopicID.zero
        var gaps = CopyGaps()
        gaps.skippedAt = Timestamp(5)
        for index in 0..<Int32(500) {
            let end = Offset(Int64(1) << 48)
            gaps.skips.append(CopyGaps.Skip(partition: PartitionIndex(index), count: high.rawValue, endOffset: end))
        }
        try site.change(.note(gaps, topic: id))
        let image = site.test.image
        let mirror = try #require(image.mirrorTopic(named: "wide"))
        #expect(mirror.gaps == gaps)
        #expect(mirror.starts == followed.starts)
        #expect(mirror.expectedStart(at: 500) == high)
        #expect(mirror.expectedStart(at: 3999) == nil)
        // Each round offers the dropped starts again.
        let again = MirrorChange.follow([followed], link: 7)
        let result = try site.test.run { $0.change(again, context: $1) }
        #expect(result.records.isEmpty)
    }

    @Test("A cut raises its leader epoch once, and keeps the topic stopped until it ends")
    func cut() throws {
        var site = try TurningSite()
        var cut = LogCut(partition: 1, offset: 40)
        try site.move(.cut([cut]), refusal: .policyViolation)
        try site.move(.seal)
        try site.move(.cut([cut, LogCut(partition: 2, offset: 0)]), refusal: .invalidRequest)
        for _ in 0..<2 { try site.move(.cut([cut])) }
        let epochs: [LeaderEpoch] = site.test.image.topic(named: "t")?.partitions.map { $0.leaderEpoch } ?? []
        #expect(epochs == [0, 1])
        for move in [.failOver, .hold, .join(safeSince: 0), .endCut([cut])] as [MirrorMove] {
            try site.move(move, refusal: .policyViolation)
        }
        cut.leaderEpoch = 1
        #expect(site.mirror?.cuts == [cut])
        for _ in 0..<2 { try site.move(.endCut([cut])) }
        try site.finishTurn()
    }

    @Test("Missed cuts outlast their link and the next turn, and a replica makes the lowest that it has missed")
    func missedCuts() throws {
        var site = try TurningSite()
        let topic = site.topic
        try site.test.removeFromISR(topic, 2, partition: 1)
        let first = try site.cut([0, 1], at: 40)
        try site.turnAgain()
        let second = try site.cut([1], at: 90)
        try site.move(.failOver)
        try site.change(.delete(link: 7))
        let image = site.test.image
        let id = TopicIDPartition(topicID: topic, partition: 1)
        #expect(image.dueCut(of: id, takenEpoch: .unknown, logEpoch: 0) == first)
        #expect(image.dueCut(of: id, takenEpoch: first.leaderEpoch, logEpoch: 0) == second)
        #expect(image.dueCut(of: id, takenEpoch: .unknown, logEpoch: first.leaderEpoch) == second)
        #expect(image.dueCut(of: id, takenEpoch: .unknown, logEpoch: second.leaderEpoch) == nil)
        #expect(image.dueCut(of: id, takenEpoch: .unknown, logEpoch: nil) == nil)
        #expect(image.missedCuts(of: TopicIDPartition(topicID: topic, partition: 0)).isEmpty)
    }

    @Test("The missed cuts of all waves are kept, and the next turn deletes those of a deleted topic")
    func manyMissedCuts() throws {
        var site = try TurningSite(partitions: 501)
        let topic = site.topic
        let indexes: [PartitionIndex] = (0..<Int32(501)).map { PartitionIndex($0) }
        for index in indexes { try site.test.removeFromISR(topic, 2, partition: index) }
        _ = try site.cut(Array(indexes.dropLast()), at: 40)
        _ = try site.cut([500], at: 40)
        #expect(site.test.image.configuration(of: MissedCuts.resource).count == 501)
        try site.move(.recopy(partitionCount: 501))
        site.topic = site.test.image.topicIDs["t"] ?? TopicID.zero
        try site.turnAgain()
        #expect(site.test.image.configuration(of: MissedCuts.resource).isEmpty)
    }

    @Test("A recopy replaces a stopped topic once, with its configs and replication factor")
    func recopy() throws {
        var site = try TurningSite()
        try site.move(.recopy(partitionCount: 3), refusal: .policyViolation)
        try site.move(.seal)
        try site.move(.recopy(partitionCount: 3))
        let image = site.test.image
        let topic = try #require(image.topic(named: "t"))
        let factors: [Int] = topic.partitions.map { $0.replicas.count }
        #expect(topic.id != site.topic)
        #expect(factors == [2, 2, 2])
        #expect(image.configuration(of: .topic("t"))["retention.ms"] == "5")
        #expect(site.mirror?.state == .stopped)
        try site.move(.recopy(partitionCount: 3))
        #expect(site.test.image == image)
    }

    @Test("A recopy waits until the protection of its topic is lifted")
    func protectedRecopy() throws {
        var site = try TurningSite()
        try site.move(.seal)
        try site.test.setTopic("t", DeletionProtection.key, "true")
        try site.move(.recopy(partitionCount: 3), refusal: .policyViolation)
        try site.test.setTopic("t", DeletionProtection.key, "false")
        try site.move(.recopy(partitionCount: 3))
    }

    @Test("The takeover and the undoing of a reversal exclude each other")
    func takeoverOrUndo() throws {
        var site = try TurningSite()
        try site.finishTurn()
        try site.activate(.switching)
        try site.move(.beginPromotion)
        try site.move(.promote(ends: 0), refusal: .policyViolation)
        try site.move(.takeOver(ends: 0, reversal: 9), refusal: .policyViolation)
        var undone = site
        try undone.activate(.undoing)
        try undone.move(.takeOver(ends: 0, reversal: 8), refusal: .policyViolation)
        try undone.activate(.switching, refusal: .policyViolation)
        try site.move(.takeOver(ends: 0, reversal: 8))
        try site.activate(.undoing, refusal: .policyViolation)
        try site.change(.delete(link: 7), refusal: .policyViolation)
    }

    @Test("A failover that abandons a failback stores no shared ends, and a late stop does not undo it")
    func abandoned() throws {
        var site = try TurningSite()
        try site.move(.failOver, ends: [5, 5])
        try site.stop(refusal: .policyViolation)
        #expect(site.mirror?.sharedEnds == [])
    }

    @Test("A failover keeps as many shared ends as fit")
    func manyEnds() throws {
        var site = try TurningSite(partitions: 1700)
        try site.finishTurn()
        try site.move(.failOver, ends: Array(repeating: Offset(Int64.max), count: 1700))
        let count = site.mirror?.sharedEnds.count ?? 0
        #expect(count > 1600 && count < 1700)
    }

    @Test("A link removes an ACL of another origin only after it has adopted it")
    func adoption() throws {
        var site = try TurningSite()
        try site.finishTurn()
        let entry = AccessControlEntry(
            resourceType: .topic, resourceName: "t", patternType: .literal, principal: "User:a", host: "*",
            operation: .read, permission: .allow)
        try site.change(.create(MirrorLink(name: "other", id: 9, file: "f")))
        try site.change(.grant([entry], link: 9))
        var counts: [Int] = []
        for change in [.adopt([entry], link: 7), .delete(link: 9), .adopt([entry], link: 7)] as [MirrorChange] {
            try site.change(change)
            try site.change(.grant([], link: 7))
            counts.append(site.test.image.accessControl.entries.count)
        }
        #expect(counts == [1, 1, 0])
    }

    @Test("A cluster with a broker of Kafka gets no extended link")
    func kafkaBroker() throws {
        var site = try TurningSite()
        try site.change(.release(link: 7))
        #expect(try site.test.enroll(3, with: []) == .noError)
        try site.change(.beginTurn(MirrorLink(name: "l", id: 8, file: "f")), refusal: .policyViolation)
    }
}
