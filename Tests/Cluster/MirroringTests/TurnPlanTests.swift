import Core
import Metadata
import Mirroring
import Testing
import Wire

struct TurnPlanTests {
    private let topic = TopicImage(
        name: "t", id: .zero,
        partitions: [
            PartitionState(
                replicas: [1, 2], directories: [DirectoryID.unassigned, DirectoryID.unassigned], isr: [1, 2], leader: 1)
        ])

    private func mirror(_ state: MirrorTopic.State) -> MirrorTopic {
        var mirror = MirrorTopic(link: "old", sourceID: .zero, followsConfigs: true, at: 0)
        mirror.state = state
        return mirror
    }

    @Test("the notes beyond the first 1000 are counted, and a reversal keeps the count of its source")
    func manyOmissions() {
        let notes: [Omission] = (1000..<2005).map { (index: Int) in Omission(.topic, "-\(index)", "it is cut") }
        let first: [Omission] = Array(notes.prefix(1000))
        #expect(TurnProgress.list(Set(first), isForPeer: true) == first)
        let reason = "the source lists 1000 notes and has 5 more, which may name deleted records"
        let rest = Omission(.topic, "(others)", reason)
        let listed: [Omission] = [rest] + first
        #expect(TurnProgress.list(Set(notes), isForPeer: true) == listed)
        #expect(TurnProgress.list(Set(listed), isForPeer: false).contains(rest))
    }

    /// Cluster b has promoted its copy of cluster a at offset 5.
    private var lineage: Lineage {
        var link = MirrorLink(name: "old", id: 7, file: "a")
        link.sourceClusterID = "a"
        link.state = .ended
        link.formerIDs = [6]
        var copy = self.mirror(.promoted)
        copy.promotedEnds = 5
        copy.sharedEnds = [5]
        return Lineage(clusterID: "b", link: link, topics: [Lineage.Topic(.zero, copy)])
    }

    private func log(on broker: NodeID, end: Offset = 5) -> TurningLog {
        TurningLog(
            id: TopicIDPartition(topicID: .zero, partition: 0), broker: broker, isLeader: broker == 1, leaderEpoch: 0,
            isStopped: true, startOffset: 0, highWatermark: end, endOffset: end, openProducers: [], cutFloor: 0)
    }

    private func next(_ state: MirrorTopic.State?, _ peer: PeerRequest.Action?, _ log: TurningLog) throws
        -> FailbackPlan.Action
    {
        let link = try self.lineage.turnedLink(own: nil, id: 8, file: "b", clusterID: "a")
        let mirror: MirrorTopic? = state.map { self.mirror($0) }
        var plan = try FailbackPlan(
            link, isStored: true, lineage: self.lineage, topics: [(topic: self.topic, mirror: mirror)])
        plan.logs = [log.id: [log]]
        return try plan.next(for: peer)
    }

    @Test("only the source of a link can turn it, and a repeated command continues the same link")
    func turnedLink() throws {
        let lineage = try #require(Lineage(hexadecimal: self.lineage.hexadecimal))
        #expect(lineage == self.lineage)
        let link = try lineage.turnedLink(own: nil, id: 8, file: "b", clusterID: "a")
        let again = try lineage.turnedLink(own: link, id: 9, file: "b", clusterID: "a")
        #expect(link.formerIDs == [7, 6])
        #expect(again == link)
        #expect(throws: TurnHalt.self) { try lineage.turnedLink(own: nil, id: 8, file: "b", clusterID: "c") }
    }

    @Test("a topic is stopped, sealed and settled, but a reversal that can be undone seals nothing")
    func failback() throws {
        let log = self.log(on: 1)
        let states: [MirrorTopic.State?] = [nil, .stopping, .stopped, .mirroring]
        let actions = try states.map { try self.next($0, nil, log) }
        let expected: [FailbackPlan.Action] = [
            .stop([StoppedTopic(id: .zero, sourceID: .zero)]), .move([MovedTopic(.zero, .seal)]), .settle, .activate,
        ]
        #expect(actions == expected)
        #expect(try self.next(.stopping, .stop, log) == .report)
    }

    @Test("an end is not final while the log can grow, and a reversal finishes only at the promoted end")
    func finalEnds() throws {
        var logs = Array(repeating: self.log(on: 1), count: 4)
        logs[0].isStopped = false
        logs[1].endOffset = 6
        logs[2].openProducers = [3]
        logs[3].leaderEpoch = 1
        for log in logs { #expect(throws: TurnHalt.self) { try self.next(.stopping, .stop, log) } }
        #expect(try self.next(.stopped, .finish, self.log(on: 1)) == .settle)
        #expect(throws: TurnHalt.self) { try self.next(.stopped, .finish, self.log(on: 1, end: 6)) }
    }

    @Test("a cut ends only when all in-sync replicas have made it")
    func cuts() throws {
        let cuts = [LogCut(partition: 0, offset: 5)]
        let leader = self.log(on: 1)
        func end(_ followers: [TurningLog]) throws -> MovedTopic {
            try FailbackPlan.endOfCuts(cuts, in: self.topic, logs: [leader.id: [leader] + followers])
        }
        #expect(throws: TurnHalt.self) { try end([]) }
        #expect(throws: TurnHalt.self) { try end([self.log(on: 2, end: 6)]) }
        #expect(try end([self.log(on: 2)]) == MovedTopic(.zero, .endCut(cuts)))
    }

    @Test("a reversal is undone only before its first takeover, and its command then begins no other")
    func reversal() throws {
        var link = MirrorLink(name: "old", id: 7, file: "a")
        var steps = [try ReversalPlan.next(link, topics: [.mirroring], followed: nil)]
        link.reversal = MirrorLink.Reversal(id: 8, file: "b", phase: .switching)
        steps.append(try ReversalPlan.next(link, topics: [.promoted, .promoting], followed: 8))
        steps.append(try ReversalPlan.next(link, topics: [.promoted], followed: 8))
        steps.append(try ReversalPlan.undo(link, topics: [.promoting]))
        #expect(throws: TurnHalt.self) { try ReversalPlan.undo(link, topics: [.promoted, .promoting]) }
        link.reversal?.phase = .undone
        steps.append(try ReversalPlan.undo(link, topics: [.mirroring]))
        #expect(throws: TurnHalt.self) { try ReversalPlan.next(link, topics: [.mirroring], followed: 8) }
        #expect(steps == [.begin, .takeOver, .endLink, .beginUndo, .release])
    }

    @Test("a failback is refused at the site that has taken over last, unless that has only abandoned a failback")
    func wrongSide() throws {
        var own = try self.lineage.turnedLink(own: nil, id: 8, file: "b", clusterID: "a")
        own.state = .ended
        var topic = self.mirror(.promoted)
        try FailbackPlan.checkSide(own, topics: [topic], lineage: self.lineage)
        topic.sharedEnds = [9]
        #expect(throws: TurnHalt.self) { try FailbackPlan.checkSide(own, topics: [topic], lineage: self.lineage) }
        own.formerIDs = [5]
        try FailbackPlan.checkSide(own, topics: [topic], lineage: self.lineage)
    }

    @Test(
        "a failover waits until a reopened transaction is aborted for good, and names a partition that it cannot check")
    func reopened() {
        var leader = self.log(on: 1)
        var follower = self.log(on: 2)
        let id = leader.id
        func look(_ logs: [TurningLog], known: Set<TopicIDPartition> = []) -> ReopenedTransactions {
            ReopenedTransactions(in: [self.topic], logs: [id: logs], known: known)
        }
        #expect(look([]).omissions.count == 1)
        #expect(look([]).partitions.isEmpty)
        #expect(look([leader]).omissions.isEmpty)
        #expect(look([leader], known: [id]).obstacle == nil)
        #expect(look([], known: [id]).obstacle == "the leader of t-0 does not answer")
        follower.openProducers = [3]
        #expect(look([follower]).obstacle == "the leader of t-0 does not answer")
        leader.endOffset = 6
        #expect(look([leader, follower]).obstacle == "the marker in t-0 is not replicated")
        leader.openProducers = [3, ProducerID.firstMirrored]
        #expect(look([leader]).abortable.first?.openProducers == follower.openProducers)
    }

    @Test("the source's records count as copies of ours only between the end of its turn and its next promotion")
    func followed() {
        var lineage = self.lineage
        lineage.link.state = .active
        #expect(lineage.followedIDs.isEmpty)
        lineage.topics[0].isPromoted = false
        #expect(lineage.followedIDs == [TopicID.zero])
        lineage.link.state = .turning
        #expect(lineage.followedIDs.isEmpty)
    }

    @Test("a step is given up at its limit, or at the second refusal in a row")
    func patience() {
        let start = Instant(nanoseconds: 0)
        let limit = Interval.seconds(9)
        var patience = TurnPatience()
        let halts: [TurnHalt] = [.refusal("r"), .delay("d"), .refusal("r"), .refusal("r")]
        var retries: [Bool] = halts.map { patience.pause(after: $0, limit: limit, now: start) != nil }
        retries.append(patience.pause(after: .delay("d"), limit: limit, now: start + limit) != nil)
        #expect(retries == [true, true, true, false, false])
    }

    @Test("no group stays beyond a cut, and the new source's offsets replace ours")
    func groups() {
        let names = ["a", "b", "c", "d"].map { TopicPartition(topic: $0, partition: 0) }
        let ours: [TopicPartition: Offset] = [names[0]: 9, names[1]: 4, names[2]: 9, names[3]: 4]
        let source = [names[0]: GroupPosition(3), names[1]: GroupPosition(8)]
        let group = TurnedGroup(ours: ours, source: source, ends: ours.mapValues { _ in 5 }, mayHaveLaterState: false)
        #expect(group.copied == [names[0]: GroupPosition(3), names[1]: GroupPosition(5)])
        #expect(group.own == [names[2]: 5])
    }

    @Test("a turned link takes over revoked permissions, but no denial of ours and no ACL of a topic that stays ours")
    func adoption() {
        let rules: [(String, AccessPermission)] = [("t", .allow), ("t", .deny), ("own", .allow), ("*", .allow)]
        let entries = rules.map {
            AccessControlEntry(
                resourceType: .topic, resourceName: $0, patternType: .literal, principal: "User:app", host: "*",
                operation: .all, permission: $1)
        }
        let copy = AccessCopy(
            adopting: entries, source: [entries[3]], of: self.lineage.link, turned: ["t"], among: ["own", "t"],
            isGroup: { _ in true })
        #expect(copy.entries == [entries[0]])
        #expect(copy.omissions.count == 3)
    }

    @Test("after a failover, writes are late beyond the copied end, or else beyond the first end that was seen")
    func lateWrites() {
        var mirror = self.mirror(.promoted)
        var watch = LateWrites()
        let answers: [[Offset?]] = [[nil], [6], [7], [5, 1]]
        let unknown = answers.map { watch.isLate(self.topic, mirror, ends: $0) }
        mirror.sharedEnds = [5]
        let known = answers.map { watch.isLate(self.topic, mirror, ends: $0) }
        #expect(unknown == [false, false, true, true])
        #expect(known == [false, true, true, true])
    }
}
