import Core
import Inspection
import Messages
import Metadata
import Testing

private let pace = Pace(interval: .seconds(60))

/// Three brokers and voters, with one topic whose partitions have all of them as replicas.
private func view(zones: String = "abc", fenced: [NodeID] = [], isr: [NodeID] = [0, 1, 2], partitions: Int32 = 2) throws
    -> ClusterView
{
    var topic = TopicRecord()
    (topic.name, topic.topicId) = ("t", TopicID(KafkaUUID(high: 1, low: 1)))
    let state = PartitionState(
        replicas: [0, 1, 2], directories: [.zero, .zero, .zero], isr: isr, leader: isr.first ?? .none)
    var records: [MetadataRecord] = zones.enumerated().map { index, zone in
        let id = NodeID(Int32(index))
        return .registerBroker(
            BrokerRegistration(id: id, epoch: 1, incarnationID: .zero, rack: "\(zone)", isFenced: fenced.contains(id))
                .record)
    }
    records.append(.topic(topic))
    records += (0..<partitions).map { .partition(state.record(topic: topic.topicId, partition: PartitionIndex($0))) }
    var image = MetadataImage()
    for record in records { try image.apply(record, at: image.lastOffset + 1, epoch: 1) }
    var view = ClusterView(image: image, events: MetadataEvents(pace: pace), time: 0, minInsyncReplicas: 2)
    for id in image.brokerIDs where !fenced.contains(id) {
        view.answers[id] = .health(BrokerHealth(time: 0), asked: 0, answered: 0)
    }
    view.voters = image.brokerIDs.map { ClusterView.Voter(id: $0, behindMilliseconds: fenced.contains($0) ? nil : 0) }
    return view
}

private func summary(_ observations: [Observation]) -> [String] {
    observations.map { "\($0.check) \($0.subject) \($0.severity) \($0.after.milliseconds / 60_000)" }
}

private func check(_ view: ClusterView) -> [String] { summary(ClusterChecks(view, pace: pace).results.observations) }

@Suite("The checks of a cluster")
struct ClusterChecksTests {
    @Test("make one finding of a dead broker")
    func deadBroker() throws {
        var view = try view(fenced: [2], isr: [0, 1], partitions: 1000)
        var health = BrokerHealth(time: 0)
        health.observations = [
            Observation(check: "probe", subject: "broker 2", severity: .critical, value: "", cause: "", remedy: "")
        ]
        view.answers[0] = .health(health, asked: 0, answered: 0)
        let results = ClusterChecks(view, pace: pace).results
        #expect(summary(results.observations) == ["broker broker 2 critical 1"])
        #expect(
            results.observations.first?.consequences == [
                "1,000 partitions are under-replicated: 't'[0], 't'[1], 't'[2] and 997 more",
                "the quorum has no spare voter: 2 of 3 voters are in sync",
            ])
        #expect(results.silentBrokers == [2])
    }

    @Test("report a controller of an earlier release only while roles or sign-on are in use")
    func earlierController() throws {
        func findings(after records: [MetadataRecord]) throws -> [String] {
            var image = MetadataImage()
            for record in records { try image.apply(record, at: image.lastOffset + 1, epoch: 1) }
            let cluster = ClusterView(image: image, events: MetadataEvents(pace: pace), time: 0, minInsyncReplicas: 2)
            return check(cluster).filter { $0.hasPrefix("release") }
        }
        let features: [String: FeatureRange] = [ReleaseFeature.previousName: RoleFeature.range]
        let earlier = MetadataRecord.registerController(ControllerRegistration(id: 7, incarnationID: .zero).record)
        let upgraded = ControllerRegistration(id: 7, incarnationID: .zero, features: features)
        var broker = BrokerRegistration(id: 1, epoch: 1, incarnationID: .zero, features: features)
        broker.features[RoleFeature.signOnName] = RoleFeature.range
        let member = ConfigResource.broker(-5).record(key: "ops:User:ann", value: "0:")
        let uses: [MetadataRecord] = [.config(member), .registerBroker(broker.record)]
        #expect(try findings(after: [earlier]) == [])
        for use in uses {
            #expect(try findings(after: [use, earlier]) == ["release cluster critical 0"])
            #expect(try findings(after: [use, earlier, .registerController(upgraded.record)]) == [])
        }
    }

    @Test("name a former controller that holds up the end of an upgrade")
    func formerController() throws {
        func findings(_ id: NodeID, features: [String: FeatureRange] = [:]) throws -> [String] {
            var cluster = try view()
            let record = ControllerRegistration(id: id, incarnationID: .zero, features: features).record
            try cluster.image.apply(.registerController(record), at: cluster.image.lastOffset + 1, epoch: 1)
            return check(cluster)
        }
        #expect(try findings(7) == ["release controller 7 warning 60"])
        #expect(try findings(7, features: [ReleaseFeature.name: ReleaseFeature.range]) == [])
        #expect(try findings(1) == [])
    }

    @Test("name the topics that have two replicas and need both")
    func twoOfTwo() throws {
        var cluster = try view()
        let state = PartitionState(replicas: [0, 1], directories: [.zero, .zero], isr: [0, 1], leader: 0)
        let record = state.record(topic: TopicID(KafkaUUID(high: 1, low: 1)), partition: 2)
        try cluster.image.apply(.partition(record), at: cluster.image.lastOffset + 1, epoch: 1)
        #expect(check(cluster) == ["partitions minimum warning 5"])
        #expect(ClusterChecks(cluster, pace: pace).results.observations.first?.topics == ["t"])
        cluster.minInsyncReplicas = 1
        #expect(check(cluster) == [])
    }

    @Test("make one finding of a full disk, with its other directory, its partitions and its probes")
    func fullDisk() throws {
        var view = try view(isr: [0, 1])
        var sample = NodeSample()
        sample.directories = ["/a", "/b"].map { NodeSample.Directory(path: $0, volume: (100, 0)) }
        for index in 0..<2 { sample.directories[index].volumeID = "v" }
        sample.directories[1].hasFailed = true
        var checks = NodeHealthChecks(broker: 2, pace: pace)
        var health = checks.examine(sample, now: Instant(nanoseconds: 0), time: 0)
        health.observations.append(
            Observation(check: "probe", subject: "broker 2", severity: .critical, value: "", cause: "", remedy: ""))
        view.answers[2] = .health(try #require(BrokerHealth(json: health.json)), asked: 0, answered: 0)
        #expect(check(view) == ["disk broker 2 directory /b critical 0"])
        #expect(ClusterChecks(view, pace: pace).results.observations.first?.consequences.count == 3)
    }

    @Test("give a broker its time to restart although a topic needs all its replicas")
    func topicWithoutSpareReplica() throws {
        var view = try view(fenced: [2], isr: [0, 1])
        view.minInsyncReplicas = 3
        #expect(check(view) == ["broker broker 2 critical 1"])
    }

    @Test("do not blame other brokers for the probes of one that was cut off")
    func probesOfReturningBroker() throws {
        var (away, back, health) = (try view(fenced: [2], isr: [0, 1]), try view(), BrokerHealth(time: 0))
        health.observations = [
            Observation(check: "probe", subject: "broker 1", severity: .critical, value: "", cause: "", remedy: "")
        ]
        health.observations[0].since = 0
        away.answers[2] = .health(health, asked: 0, answered: 0)
        #expect(check(away) == ["broker broker 2 critical 1"])
        back.answers[2] = away.answers[2]
        back.events.take(
            MetadataPublication(image: back.image, delta: MetadataDelta(from: away.image, to: back.image)),
            after: away.image, at: 9000)
        back.time = 10_000
        #expect(check(back) == [])
        back.time = 29_000
        #expect(check(back) == ["probe broker 1 critical 0"])
    }

    @Test("do not blame other brokers for the probes that waited for one until it was fenced")
    func waitingProbes() throws {
        var (dead, health) = (try view(fenced: [2], isr: [0, 1]), BrokerHealth(time: 0))
        let before = try view().image
        dead.events.take(
            MetadataPublication(image: dead.image, delta: MetadataDelta(from: before, to: dead.image)), after: before,
            at: 9000)
        health.observations = [
            Observation(check: "probe", subject: "broker 1", severity: .critical, value: "", cause: "", remedy: "")
        ]
        health.observations[0].since = 0
        dead.answers[0] = .health(health, asked: 0, answered: 0)
        dead.time = 10_000
        #expect(check(dead) == ["broker broker 2 critical 1"])
        dead.time = 29_000
        #expect(check(dead) == ["probe broker 1 critical 0", "broker broker 2 critical 1"])
    }

    @Test("make one finding of a lost quorum, and hold new ones while the nodes return")
    func lostQuorum() throws {
        var view = try view()
        view.voters = nil
        view.answers[1] = .silent(reason: "")
        let results = ClusterChecks(view, pace: pace).results
        #expect(summary(results.observations) == ["quorum cluster critical 1"])
        #expect(results.observations.first?.consequences == ["broker 1: the broker does not report"])
        #expect(results.unknownChecks == ["probe", "broker", "partitions"])
        view.resumedAt = 0
        #expect(ClusterChecks(view, pace: pace).results.heldChecks == ["probe", "broker", "partitions", "quorum"])
        view.time = 60_000
        #expect(ClusterChecks(view, pace: pace).results.heldChecks == [])
    }

    @Test("judge partitions by their missing replicas")
    func partitions() throws {
        #expect(check(try view()) == [])
        #expect(check(try view(zones: "aaa")) == [])
        #expect(check(try view(zones: "aab")) == ["partitions zones warning 5"])
        #expect(check(try view(zones: "aab", fenced: [2], isr: [0, 1])).contains("partitions zones warning 5"))
        var needingAll = try view()
        needingAll.minInsyncReplicas = 3
        #expect(check(needingAll) == [])
        #expect(check(try view(isr: [0, 1])) == ["partitions broker 2 warning 5"])
        #expect(
            check(try view(fenced: [2], isr: [0])) == ["broker broker 2 critical 0", "partitions broker 1 critical 0"])
        #expect(check(try view(fenced: [2], isr: [])) == ["broker broker 2 critical 0"])
    }

    @Test("give replicas a minute to catch up after a broker has started")
    func catchingUp() throws {
        var started = try view(isr: [0])
        let before = try view(fenced: [2], isr: [0]).image
        started.events.take(
            MetadataPublication(image: started.image, delta: MetadataDelta(from: before, to: started.image)),
            after: before, at: 0)
        #expect(check(started) == ["partitions broker 1 critical 1", "partitions broker 2 critical 1"])
        started.time = 60_000
        #expect(check(started) == ["partitions broker 1 critical 0", "partitions broker 2 critical 0"])
    }

    @Test("name the partitions of users before internal ones")
    func examples() throws {
        var view = try view(isr: [0, 1])
        var topic = TopicRecord()
        (topic.name, topic.topicId) = (InternalTopic.history, TopicID(KafkaUUID(high: 2, low: 2)))
        let state = PartitionState(replicas: [0, 2], directories: [.zero, .zero], isr: [0], leader: 0)
        view.minInsyncReplicas = 1
        for record in [MetadataRecord.topic(topic), .partition(state.record(topic: topic.topicId, partition: 0))] {
            try view.image.apply(record, at: view.image.lastOffset + 1, epoch: 1)
        }
        #expect(
            ClusterChecks(view, pace: pace).results.observations.map(\.value) == [
                "3 partitions are under-replicated: 't'[0], 't'[1] and '__apus_history'[0]"
            ])
    }

    @Test("report silent brokers, voters that are behind, and the one clock that differs")
    func nodes() throws {
        var view = try view()
        view.answers[1] = .silent(reason: "")
        view.answers[2] = .notInspected
        view.voters?[1].behindMilliseconds = 9000
        #expect(check(view) == ["quorum cluster critical 1", "broker broker 1 warning 2"])
        view.voters = nil
        for id: NodeID in [1, 2] { view.answers[id] = .health(BrokerHealth(time: 40_000), asked: 0, answered: 0) }
        #expect(check(view) == ["quorum cluster critical 1", "clock broker 0 critical 0"])
    }

    @Test("take the findings and the clock of a controller, and keep them while it is silent")
    func controllers() throws {
        var (view, sample, checks) = (try view(), NodeSample(), NodeHealthChecks(controller: 9, pace: pace))
        sample.directories = [NodeSample.Directory(path: "/m", volume: (100, 5))]
        let health = checks.examine(sample, now: Instant(nanoseconds: 0), time: 3000)
        view.controllers = [9: .health(health, asked: 0, answered: 0), 8: .notInspected]
        let seen = ClusterChecks(view, pace: pace).results.observations
        #expect(summary(seen) == ["clock controller 9 warning 0", "disk controller 9 directory /m critical 0"])
        view.controllers[9] = .silent(reason: "")
        let results = ClusterChecks(view, pace: pace).results
        #expect(results.observations == [] && seen.allSatisfy(results.isBlind))
    }

    @Test("count the removals of a running follower, each once however many partitions it has")
    func shrinks() throws {
        var whole = try view()
        let (before, stalled, dead) = (
            whole.image, try view(isr: [0, 1]).image, try view(fenced: [1], isr: [0, 2]).image
        )
        for minute: Int64 in 0..<5 {
            #expect(check(whole) == [])
            for image in [stalled, dead] {
                let publication = MetadataPublication(image: image, delta: MetadataDelta(from: before, to: image))
                whole.events.take(publication, after: before, at: Timestamp(minute * 60_000))
            }
        }
        #expect(check(whole) == ["isr broker 2 warning 0"])
    }

    @Test("do not take the start of a group for restlessness")
    func groups() {
        let groups = [(4, 1), (5, 1), (8, 8)].map { rebalances, members in
            var group = GroupsView.Group(id: "g\(rebalances)")
            (group.rebalances, group.members) = (rebalances, members)
            return group
        }
        #expect(
            summary(ClusterChecks.results(of: GroupsView(groups, isComplete: true)).observations) == [
                "group group g5 warning 0"
            ])
    }

    @Test("do not take the changes of connectors for restlessness")
    func connectWorkers() {
        var group = GroupsView.Group(id: "etl")
        (group.isConnect, group.rebalances) = (true, 20)
        #expect(ClusterChecks.results(of: GroupsView([group], isComplete: true)) == CheckResults())
    }

    @Test("give each broker a probe partition over several zones, and each zone a prober")
    func probes() throws {
        let image = try view(zones: "aabbc", fenced: [2]).image
        #expect(image.missingProbePartitions(replicationFactor: 3) == [[0, 3, 4], [1, 3, 4], [3, 4, 0], [4, 0, 3]])
        #expect(image.missingProbePartitions(replicationFactor: 5) == [])
        #expect(image.brokerIDs.filter(image.isProber) == [0, 3, 4])
    }

    @Test("put a minority of a probe partition's replicas into zones that are still fenced")
    func probesOfStartingZones() throws {
        #expect(
            try view(zones: "abcabc", fenced: [0, 3]).image.missingProbePartitions(replicationFactor: 3) == [
                [1, 2, 0], [2, 4, 0], [4, 5, 0], [5, 1, 0],
            ])
        #expect(
            try view(zones: "aaabc", fenced: [3, 4]).image.missingProbePartitions(replicationFactor: 3) == [
                [0, 3, 1], [1, 3, 2], [2, 3, 0],
            ])
    }
}

@Suite("The checks of one broker")
struct NodeHealthChecksTests {
    private func check(_ change: (inout NodeSample) -> Void) -> [String] {
        var (sample, checks) = (NodeSample(), NodeHealthChecks(broker: 1, pace: pace))
        sample.directories = [NodeSample.Directory(path: "/d", volume: (100, 21))]
        change(&sample)
        return checks.examine(sample, now: Instant(nanoseconds: 0), time: 0).observations.map {
            "\($0.check) \($0.severity)"
        }
    }

    @Test("fire at their thresholds")
    func thresholds() {
        let late = NodeSample.Transaction(
            partition: TopicPartition(topic: "t", partition: 0), producer: 1, firstOffset: 2, lastWrittenAt: 0,
            isHanging: true)
        let cases: [(String?, (inout NodeSample) -> Void)] = [
            (nil, { $0.connections = .init(79, of: 100) }),
            ("connections warning", { $0.connections = .init(80, of: 100) }),
            ("descriptors critical", { $0.descriptors = .init(95, of: 100) }),
            ("memory warning", { $0.memory = .init(9, of: 10) }),
            ("disk warning", { $0.directories[0].volume = (100, 19) }),
            ("disk critical", { $0.directories[0].volume = (100, 9) }),
            ("disk critical", { $0.directories[0].hasFailed = true }),
            ("disk critical", { $0.directories[0].silence = .seconds(30) }),
            ("compaction warning", { $0.directories[0].uncompactableLogs = 1 }),
            ("data-loss warning", { $0.directories[0].unknownLogs = [late.partition] }),
            ("event-loops warning", { $0.loopShare = 0.8 }),
            (nil, { $0.certificates = ["L": 2_678_400_000] }),
            ("certificate warning", { $0.certificates = ["L": 2_592_000_000] }),
            ("certificate critical", { $0.certificates = ["L": -1] }),
            ("transaction critical", { $0.transactions = [late] }),
        ]
        for (expected, change) in cases { #expect(self.check(change) == [expected].compactMap(\.self)) }
    }

    @Test("report a transaction with old records only when the same one has stayed open")
    func transactions() {
        var checks = NodeHealthChecks(broker: 1, pace: pace)
        let steps: [(minute: Int64, firstOffset: Offset)] = [(0, 1), (15, 2), (29, 2), (30, 2)]
        let seen = steps.map { step in
            var sample = NodeSample()
            sample.transactions = [
                NodeSample.Transaction(
                    partition: TopicPartition(topic: "t", partition: 0), producer: 1, firstOffset: step.firstOffset,
                    lastWrittenAt: 0, isHanging: false)
            ]
            let now = Instant(nanoseconds: 0) + .seconds(60 * step.minute)
            return summary(checks.examine(sample, now: now, time: 0).observations)
        }
        #expect(seen == [[], [], [], ["transaction partition 't'[0] warning 0"]])
    }

    @Test("forecast a full disk after half an hour, and name the growing topic")
    func forecast() {
        var checks = NodeHealthChecks(broker: 1, pace: pace)
        let seen = (0...30).map { (minute: Int64) in
            var sample = NodeSample()
            sample.directories = [NodeSample.Directory(path: "/d", volume: (1000, 630 - minute))]
            sample.directories[0].logBytes = 300 + minute
            sample.topicBytes = ["large": 300, "growing": minute]
            return checks.examine(sample, now: Instant(nanoseconds: 0) + .seconds(60 * minute), time: 0).observations
        }
        #expect(seen.dropLast().allSatisfy { $0.isEmpty })
        #expect(
            seen.last?.map { "\($0.value). \($0.cause)" } == [
                "40 % used, 600 B free, full in 10 h. The growing topics are 'growing' (+30 B). "
                    + "The replicas in this directory take 330 B of the 400 B in use."
            ])
    }

    @Test("blame no topic and no device if other files fill a disk, also when they are gone again")
    func foreignFiles() {
        var checks = NodeHealthChecks(broker: 1, pace: pace)
        let steps: [(usable: Int64, hasFailed: Bool)] = [(50, false), (0, true), (800, true)]
        let seen = steps.flatMap { step in
            var sample = NodeSample()
            sample.directories = [NodeSample.Directory(path: "/d", volume: (900, step.usable))]
            sample.directories[0].hasFailed = step.hasFailed
            sample.directories[0].logBytes = step.hasFailed ? 0 : 7
            sample.topicBytes = ["__apus_history": 7]
            return checks.examine(sample, now: Instant(nanoseconds: 0), time: 0).observations
        }
        let full = "Other files fill the volume. The replicas in this directory take 7 B of the 850 B in use."
        let failed = "Its replicas are offline. The replicas in this directory take 7 B of the 900 B in use."
        #expect(seen.map(\.cause) == [full, failed, failed])
        #expect(seen.allSatisfy { $0.remedy.hasPrefix("Free space") })
    }

    @Test("report three failed probes in a row with their step and broker")
    func probes() {
        var check = ProbeCheck()
        let counts = [true, true, false, true, true, true].enumerated().map { index, fails in
            let result = ProbeResult(
                step: .commit, broker: 2, failure: fails ? "it does not respond" : nil, milliseconds: 5)
            check.take(ProbeRound(time: Timestamp(Int64(index)), results: [result]))
            return check.observations(from: 1, zone: "a", pace: pace).map { "\($0.subject): \($0.cause)" }
        }
        #expect(
            counts == [
                [], [], [], [], [], ["broker 2: The commit step from broker 1 in zone a failed: it does not respond."],
            ])
    }

    @Test("report a peer that answers no trial of the store for ten minutes")
    func untestedPeer() {
        var check = StoreCheck(broker: 1, pace: pace)
        let steps: [(minute: Int64, peers: [NodeID])] = [(0, [2]), (9, [2, 3]), (10, [2, 3]), (11, [3]), (12, [2])]
        let seen = steps.map { step -> [String] in
            let now = Instant(nanoseconds: 0) + Interval.seconds(60 * step.minute)
            return check.take(untestedPeers: step.peers, now: now).map(\.value)
        }
        let expected: [[String]] = [[], [], ["no test was answered by broker 2"], [], []]
        #expect(seen == expected)
    }

    @Test("report an unreachable store, and uploads that only fall behind")
    func store() {
        var check = StoreCheck(broker: 1, pace: pace)
        let steps: [(minute: Int64, lag: Int64, failure: String?)] = [
            (0, 5, nil), (9, 9, nil), (10, 9, nil), (11, 8, nil), (12, 9, "x"),
        ]
        let seen = steps.map {
            check.take(
                store: "s", failure: $0.failure, uploadLag: $0.lag,
                now: Instant(nanoseconds: 0) + .seconds(60 * $0.minute))
        }
        #expect(
            seen.map(summary) == [
                [], [], ["store uploads of broker 1 warning 0"], [], ["store object store critical 1"],
            ])
    }
}
