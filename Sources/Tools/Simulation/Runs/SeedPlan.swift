import Client
package import Core
import Metadata

/// The plan of a seed: cluster, topics, clients and faults. It is data, so parts of it can be removed to shrink a
/// failure.
///
/// Most seeds use a selection of features (swarm testing), because a simulation with all features tests none of them
/// thoroughly. A few have them together.
package struct SeedPlan: Sendable {
    package let seed: UInt64
    /// Whether it has all features that can meet in one cluster, and the operators that do not work against each other.
    package let isTogether: Bool
    package var shape: ClusterShape
    package var conditions: WorldConditions
    package var topics: [WorkloadTopic] = []
    package var writers: Int
    /// The mean interval between the writes of a producer.
    package var writerPause: Interval
    /// The mean interval between the crashes of producers; nil for no crashes.
    package var writerRestartPause: Interval?
    /// Whether each producer also writes a few records that are large enough for direct writes and reads.
    package var hasLargeRecords = false
    package var readers: Int
    /// The number of additional consumers that fetch from followers in their own zone.
    package var nearbyReaders = 0
    /// The mean interval between the requests of the administrator; nil if there is none.
    package var adminPause: Interval?
    /// The mean interval between changes of drained and preferred zones; nil for no changes.
    package var zonePause: Interval?
    /// The mean interval between reassignments of partitions; nil for no reassignments.
    package var reassignmentPause: Interval?
    /// The mean interval between decommissions and changes of the balancer's mode; nil for none.
    package var balancerPause: Interval?
    /// The mean interval between moves of replicas to other log directories; nil for no moves.
    package var directoryMovePause: Interval?
    /// The mean interval between the steps of the operators who move replicas past obstacles and swap disks; nil for none.
    package var obstaclePause: Interval?
    /// The mean interval between changes of ACLs; nil for no changes.
    package var accessPause: Interval?
    /// The number of members in each consumer group.
    package var groupMembers: [Int] = []
    package var groupProtocol = GroupProtocolKind.classic
    package var transactionalClients = 0
    /// The configs of their topic.
    package var transactionSettings: [String: String] = [:]
    /// The topic whose clients use it as a table, and internal topics with small segments. Empty if nothing is compacted.
    package var compactedTopics: [WorkloadTopic] = []
    /// The topic whose records expire and are deleted; nil if there is none.
    package var expiringTopic: WorkloadTopic?
    package var storageOperator: StorageOperator?
    /// The mean interval between switches of tiering; nil for none.
    package var switchPause: Interval?
    package var hasQuotas = false
    /// The number of members in the share group.
    package var shareMembers = 0
    /// Whether the share group has its own jobs and dead letters, instead of reading the topics of others.
    package var hasDeadLetters = false
    /// The configs of the topics with these jobs and letters.
    var jobSettings: [String: String] = [:]
    package var hasSchemas = false
    /// The topics with Iceberg tables.
    package var tableTopics: [WorkloadTopic] = []
    /// Whether operators make the cluster match files.
    package var appliesFiles = false
    /// Whether a second cluster mirrors this one.
    package var isMirrored = false
    /// Whether this cluster and a second one take turns as the source of a mirror.
    package var failsBack = false
    /// Whether the cluster inspects itself and notifies a receiver.
    package var inspects = false
    /// Whether the cluster has ceilings, and clients that want more.
    package var hasCeilings = false
    /// Whether an account uses up what it can of the service.
    package var hasTenants = false
    /// Whether the inspector supervises a model of Kafka Connect.
    package var hasConnectors = false
    /// Whether an operator stops one node after the other. It takes the place of the one who changes voters at random.
    package var rolls = false
    /// Whether its topics and faults are made for unclean elections.
    package var electsUncleanly = false
    /// The faults while the clients run.
    package var plan: FaultSchedule
    /// Nodes that stay down when all faults end. They are never a majority of the controllers.
    package var dead: Set<NodeID>
    /// The number of events between the start of the cluster and the end of all faults.
    package var events: UInt64
    /// The maximum virtual time for these events.
    package var durationMax = Interval.seconds(300)
    /// The faults go on for this time even if that takes more events, but at most four times as many.
    package var durationMin = Interval.zero

    package static let eventsDefault: UInt64 = 20_000

    package init(seed: UInt64, events: UInt64 = Self.eventsDefault) {
        self.seed = seed
        self.events = events
        var random = RandomTree(seed: seed).branch("scenario").generator
        let isTogether = Self.isTogether(seed)
        self.isTogether = isTogether
        let storageOperator =
            isTogether ? .switches : StorageOperator.draw(RandomTree(seed: seed).branch("storage operator"))
        self.storageOperator = storageOperator
        self.shape = Self.shape(&random, hasOneBroker: storageOperator == .olderStore, isTogether: isTogether)
        self.conditions = WorldConditions(RandomTree(seed: seed).branch("habits"))
        self.dead = []
        self.plan = FaultSchedule.draw(
            RandomTree(seed: seed).branch("plan"), shape: self.shape, duration: self.durationMax)
        self.plan.addRot(RandomTree(seed: seed).branch("rot"), shape: &self.shape, duration: self.durationMax)
        self.plan.addFlippedReads(
            RandomTree(seed: seed).branch("flipped reads"), shape: self.shape, duration: self.durationMax)
        // Producers cause many events in little time, so faults must be frequent in most simulations.
        let haste = [1, 2, 4, 8, 16][Int.random(in: 0..<5, using: &random)]
        for place in self.plan.steps.indices {
            self.plan.steps[place].time = Interval(
                nanoseconds: self.plan.steps[place].time.nanoseconds / Int64(haste))
        }
        self.plan.addSequences(
            RandomTree(seed: seed).branch("sequences"), shape: self.shape, duration: self.durationMax)
        self.writers = Int.random(in: 1...4, using: &random)
        self.writerPause = .microseconds([1_000, 5_000, 20_000, 100_000][Int.random(in: 0..<4, using: &random)])
        self.writerRestartPause = Int.random(in: 0..<3, using: &random) == 0 ? .milliseconds(2000) : nil
        self.readers = Int.random(in: 0...3, using: &random)
        self.adminPause =
            Bool.random(using: &random) || isTogether ? .milliseconds(Int64.random(in: 20...1000, using: &random)) : nil
        self.topics = self.topics(&random)
        self.dead = self.dead(&random)
        self.drawZones(RandomTree(seed: seed).branch("zones"))
        self.drawAuthorizer(RandomTree(seed: seed).branch("authorizer"))
        self.drawCoordinators(RandomTree(seed: seed).branch("coordinators"))
        self.drawVoters(RandomTree(seed: seed).branch("voters"))
        self.drawGroupProtocol(RandomTree(seed: seed).branch("group protocol"))
        var reassignments = RandomTree(seed: seed).branch("reassignments").generator
        if !isTogether, self.shape.brokers.count > 1, Int.random(in: 0..<4, using: &reassignments) == 0 {
            self.reassignmentPause = .milliseconds(Int64.random(in: 20...500, using: &reassignments))
        }
        self.drawBalancer(RandomTree(seed: seed).branch("balancer"))
        self.drawCompaction(RandomTree(seed: seed).branch("compaction"))
        self.drawRetention(RandomTree(seed: seed).branch("retention"))
        self.drawQuotas(RandomTree(seed: seed).branch("quotas"))
        self.drawShares(RandomTree(seed: seed).branch("shares"))
        self.plan.addRepairs(
            RandomTree(seed: seed).branch("repairs"), shape: &self.shape, duration: self.durationMax)
        self.plan.addTampering(
            RandomTree(seed: seed).branch("tampering"), shape: &self.shape, duration: self.durationMax)
        self.drawDirectoryMoves(RandomTree(seed: seed).branch("directory moves"))
        self.drawStorage(RandomTree(seed: seed).branch("storage"))
        self.drawInspection(RandomTree(seed: seed).branch("inspection"))
        self.drawObstacles(RandomTree(seed: seed).branch("obstacles"))
        self.drawRolling(RandomTree(seed: seed).branch("rolling"))
        self.drawTenants(RandomTree(seed: seed).branch("tenants"))
        self.drawSchemas(RandomTree(seed: seed).branch("schemas"))
        self.drawFailover(RandomTree(seed: seed).branch("failover"))
        self.drawMirror(RandomTree(seed: seed).branch("mirror"))
        self.drawUncleanElections(RandomTree(seed: seed).branch("unclean"))
        self.drawDeadLetters(RandomTree(seed: seed).branch("dead letters"))
        self.drawFailback(RandomTree(seed: seed).branch("failback"))
        self.drawTogether(RandomTree(seed: seed).branch("together"))
        self.drawApply(RandomTree(seed: seed).branch("apply"))
        self.drawTables(RandomTree(seed: seed).branch("tables"))
        self.drawDefaultReplication(RandomTree(seed: seed).branch("default replication"))
        self.drawLargeRecords(RandomTree(seed: seed).branch("large records"))
    }

    /// Whether the faulty phase goes on.
    func isFaulty(afterEvents events: UInt64, _ time: Interval) -> Bool {
        time < self.durationMax && events / (time < self.durationMin ? 4 : 1) < self.events
    }

    // MARK: - The cluster

    private static func shape(_ random: inout SeededRandom, hasOneBroker: Bool, isTogether: Bool) -> ClusterShape {
        let zones = Int.random(in: 1...3, using: &random)
        var shape: ClusterShape
        switch Int.random(in: 0..<20, using: &random) {
        case _ where hasOneBroker: shape = Self.split(controllers: 1, brokers: 1, zones: 1)
        // The balancer needs a broker to spare.
        case ..<10 where isTogether: shape = .combined(4, zones: zones)
        case _ where isTogether: shape = Self.split(controllers: 1, brokers: 4, zones: zones)
        case 0: shape = .combined(1, zones: 1)
        case 1: shape = .combined(2, zones: zones)
        case 2..<10: shape = .combined(3, zones: zones)
        case 10, 11: shape = .combined(4, zones: zones)
        case 12, 13: shape = .combined(5, zones: zones)
        case 14: shape = .combined(Int.random(in: 6...7, using: &random), zones: zones)
        case 15, 16: shape = Self.split(controllers: 1, brokers: Int.random(in: 2...4, using: &random), zones: zones)
        default: shape = Self.split(controllers: 3, brokers: Int.random(in: 1...4, using: &random), zones: zones)
        }
        for index in shape.nodes.indices where Int.random(in: 0..<4, using: &random) == 0 {
            shape.nodes[index].hasMetadataDirectory = false
        }
        shape.dataLoops = Int.random(in: 1...2, using: &random)
        for (key, values) in Self.settings {
            // Most simulations keep the default values of most configs.
            if Int.random(in: 0..<3, using: &random) > 0 { continue }
            shape.properties[key] = values[Int.random(in: 0..<values.count, using: &random)]
        }
        Self.keepSessions(&shape)
        // The topic of `apply` requires two replicas, so the fault model must not count on three.
        let replication = min(isTogether ? 2 : 3, shape.brokers.count)
        if Int.random(in: 0..<4, using: &random) == 0 {
            shape.properties["min.insync.replicas"] = "\(Int.random(in: 1...replication, using: &random))"
        }
        return shape
    }

    private mutating func drawAuthorizer(_ tree: RandomTree) {
        var random = tree.generator
        self.shape.isSecured = Bool.random(using: &random) || self.isTogether
        if self.shape.isSecured { self.accessPause = .milliseconds(Int64.random(in: 100...1000, using: &random)) }
    }

    /// Leaves the factor and the minimum to the cluster in half of the seeds in which the fault model's minimum then holds.
    private mutating func drawDefaultReplication(_ tree: RandomTree) {
        var random = tree.generator
        let hasPairs = (self.topics + self.tableTopics).contains { $0.replicationFactor == 2 } || self.appliesFiles
        guard self.shape.properties["min.insync.replicas"] == nil, self.shape.brokers.count < 3 || !hasPairs else {
            return
        }
        self.shape.namesReplication = Bool.random(using: &random)
    }

    /// A broker that sends heartbeats less often than its session expires would be fenced repeatedly, and the cluster
    /// could not recover.
    private static func keepSessions(_ shape: inout ClusterShape) {
        guard let session = shape.properties["broker.session.timeout.ms"].flatMap({ Int($0) }),
            shape.properties["broker.heartbeat.interval.ms"] == nil
        else { return }
        shape.properties["broker.heartbeat.interval.ms"] = "\(min(Self.usualHeartbeatInterval, session / 2))"
    }

    /// The default value of `broker.heartbeat.interval.ms`.
    private static let usualHeartbeatInterval = 2000

    private static func split(controllers: Int, brokers: Int, zones: Int) -> ClusterShape {
        ClusterShape(
            nodes: (0..<controllers + brokers).map { index in
                NodeShape(
                    id: NodeID(Int32(index + 1)), isBroker: index >= controllers, isController: index < controllers,
                    zone: "zone-\(index % zones + 1)")
            })
    }

    private static let settings: [(key: String, values: [String])] = [
        ("broker.session.timeout.ms", ["1000", "3000", "6000"]),
        ("broker.heartbeat.interval.ms", ["100", "500"]),
        ("replica.lag.time.max.ms", ["500", "3000", "10000"]),
        ("replica.fetch.wait.max.ms", ["20", "100"]),
        ("replica.fetch.max.bytes", ["1000", "20000"]),
        ("controller.quorum.election.timeout.ms", ["200", "1000"]),
        ("controller.quorum.fetch.timeout.ms", ["300", "2000"]),
        ("controller.quorum.election.backoff.max.ms", ["50", "1000"]),
        ("metadata.log.max.record.bytes.between.snapshots", ["500", "5000"]),
        ("internal.metadata.log.segment.bytes", ["1000", "20000"]),
        ("log.index.interval.bytes", ["64", "1024"]),
        ("log.flush.interval.messages", ["1", "1", "50"]),
        ("leader.imbalance.check.interval.seconds", ["1", "5"]),
        ("max.incremental.fetch.session.cache.slots", ["0", "1"]),
        ("apus.durability", ["memory"]),
    ]

    /// In one seed of four, some nodes stay down.
    private func dead(_ random: inout SeededRandom) -> Set<NodeID> {
        guard Int.random(in: 0..<4, using: &random) == 0 else { return [] }
        var dead: Set<NodeID> = []
        for node in self.shape.nodes.shuffled(using: &random) where Bool.random(using: &random) {
            let controllers = self.shape.controllers.filter { !dead.contains($0.id) && $0.id != node.id }
            let brokers = self.shape.brokers.filter { !dead.contains($0.id) && $0.id != node.id }
            if controllers.count >= self.shape.quorumSize, !brokers.isEmpty { dead.insert(node.id) }
        }
        return dead
    }

    /// In half of the clusters with several zones, leaders are placed by zone, and consumers fetch from their own zone.
    private mutating func drawZones(_ tree: RandomTree) {
        var random = tree.generator
        guard self.shape.zones.count > 1, Bool.random(using: &random) else { return }
        if Bool.random(using: &random) {
            self.shape.properties["replica.selector.class"] = Self.rackAwareSelector
            self.nearbyReaders = Int.random(in: 1...3, using: &random)
        }
        self.zonePause =
            Bool.random(using: &random) ? .milliseconds(Int64.random(in: 50...3000, using: &random)) : nil
        for index in self.topics.indices where Int.random(in: 0..<3, using: &random) == 0 {
            self.topics[index].settings[ZoneConfigKey.leaders] = ZoneWorkload.list(of: self.shape.zones, &random)
        }
        // The interval is short, so that leaders return to their preferred replicas before the end of the simulation.
        let interval = ["1", "5"][Int.random(in: 0..<2, using: &random)]
        let key = "leader.imbalance.check.interval.seconds"
        self.shape.properties[key] = self.shape.properties[key] ?? interval
    }

    /// One seed of three has consumer groups, and one of three has transactions.
    private mutating func drawCoordinators(_ tree: RandomTree) {
        var random = tree.generator
        if self.has(oneIn: 3, &random) {
            self.groupMembers = (0..<Int.random(in: 1...2, using: &random)).map { _ in
                Int.random(in: 1...4, using: &random)
            }
        }
        if self.has(oneIn: 3, &random) {
            self.transactionalClients = Int.random(in: 1...3, using: &random)
        }
        guard !self.groupMembers.isEmpty || self.transactionalClients > 0 else { return }
        self.takeTime()
        let replication = min(3, self.shape.brokers.count)
        let properties = [
            "offsets.topic.num.partitions": Int.random(in: 1...2, using: &random),
            "offsets.topic.replication.factor": replication,
            "group.min.session.timeout.ms": 100,
            "group.initial.rebalance.delay.ms": Int.random(in: 0...1, using: &random) * 100,
            "transaction.state.log.num.partitions": Int.random(in: 1...2, using: &random),
            "transaction.state.log.replication.factor": replication,
            "transaction.state.log.min.isr": self.shape.minInsyncReplicas,
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": 500,
        ]
        for (key, value) in properties { self.shape.properties[key] = "\(value)" }
    }

    /// The seeds with groups use each of the three protocols equally often.
    private mutating func drawGroupProtocol(_ tree: RandomTree) {
        var random = tree.generator
        guard !self.groupMembers.isEmpty else { return }
        self.groupProtocol = [.classic, .consumer, .streams][Int.random(in: 0..<3, using: &random)]
        guard self.groupProtocol != .classic else { return }
        let session = GroupWorkload.consumerSessionMs
        var properties = [
            "session.timeout.ms": session, "min.session.timeout.ms": session,
            "heartbeat.interval.ms": session / 10, "min.heartbeat.interval.ms": session / 10,
            "assignment.interval.ms": Int.random(in: 0...1, using: &random) * 200,
        ]
        if self.groupProtocol == .streams {
            properties["initial.rebalance.delay.ms"] = Int.random(in: 0...1, using: &random) * 100
            properties["num.standby.replicas"] = StreamsApplication.standbyCount
        }
        for (key, value) in properties { self.shape.properties["group.\(self.groupProtocol).\(key)"] = "\(value)" }
    }

    /// Its members commit nothing and rebalance all the time. A promotion would wait for them, and an inspector report them.
    var hasChangingGroup: Bool {
        self.groupProtocol == .consumer && !self.isMirrored && !self.failsBack && !self.inspects
    }

    /// Sessions, timeouts and compactions need time, and fast producers would use up the events.
    mutating func takeTime() {
        self.writers = 1
        self.writerPause = .milliseconds(100)
        self.readers = min(1, self.readers)
        self.nearbyReaders = min(1, self.nearbyReaders)
    }

    /// One seed in three compacts logs, also those of its coordinators.
    private mutating func drawCompaction(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<3, using: &random) == 0 else { return }
        self.takeTime()
        self.shape.properties["log.cleaner.backoff.ms"] = "\(Int.random(in: 1...5, using: &random) * 100)"
        self.shape.properties["log.cleaner.threads"] = "\(Int.random(in: 1...2, using: &random))"
        var settings = [
            "cleanup.policy": "compact", "internal.segment.bytes": "\(Int.random(in: 1...4, using: &random) * 1000)",
            "min.cleanable.dirty.ratio": ["0.01", "0.5"][Int.random(in: 0..<2, using: &random)],
        ]
        var table = settings
        if Bool.random(using: &random) { table["delete.retention.ms"] = "500" }
        if Int.random(in: 0..<4, using: &random) == 0 { table["min.compaction.lag.ms"] = "300" }
        let replication = Int16(min(3, self.shape.brokers.count))
        self.compactedTopics = [
            WorkloadTopic(
                name: "table", partitionCount: Int32.random(in: 1...2, using: &random), replicationFactor: replication,
                settings: table, discipline: .idempotent)
        ]
        guard let count = self.shape.properties["offsets.topic.num.partitions"].flatMap({ Int32($0) }) else { return }
        settings["compression.type"] = "producer"
        self.compactedTopics.append(
            WorkloadTopic(
                name: "__consumer_offsets", partitionCount: count, replicationFactor: replication, settings: settings,
                discipline: .idempotent))
        if !self.groupMembers.isEmpty { self.makeRoomForGroupBatches() }
    }

    /// An upper bound for one batch of a group. The largest is a conversion, which writes all members.
    private static var groupBatchBytesMax: Int {
        // A group has at most 4 clients. Each crash leaves a member behind until its session expires, so this allows
        // for 7 crashes of every client within one session.
        let members = 4 * 8
        // A share group reads the most: 3 ordinary topics and those of compaction, retention and transactions.
        let topics = 6
        // The three records of a member take about 420 bytes without topics. A topic with the maximum of 8 partitions
        // adds about 270 to its subscriptions and assignments.
        return members * (500 + topics * 300)
    }

    /// Makes the segments of the offsets topic large enough for every batch of a group. They roll by age instead, after
    /// 100 ms for each 1,000 bytes that were drawn, which is about as often.
    mutating func makeRoomForGroupBatches() {
        let key = "internal.segment.bytes"
        for (index, topic) in self.compactedTopics.enumerated() where topic.name == InternalTopic.offsets {
            guard let drawn = topic.settings[key].flatMap({ Int($0) }), drawn < Self.groupBatchBytesMax else {
                continue
            }
            self.compactedTopics[index].settings[key] = "\(Self.groupBatchBytesMax)"
            self.compactedTopics[index].settings["segment.ms"] = "\(drawn / 10)"
        }
    }

    /// The topic for transactional producers.
    var transactionTopic: WorkloadTopic {
        WorkloadTopic(
            name: "transactions", partitionCount: 3, replicationFactor: Int16(min(3, self.shape.brokers.count)),
            settings: self.transactionSettings, discipline: .idempotent)
    }

    private static let rackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"

    // MARK: - The topics

    private func topics(_ random: inout SeededRandom) -> [WorkloadTopic] {
        let brokers = self.shape.brokers.count
        let replication = min(3, brokers)
        let minInsync = self.shape.minInsyncReplicas
        let disciplines: [WorkloadTopic.Discipline] = [
            .idempotent, .idempotent, .idempotent, .plain(.all), .plain(.leader), .plain(.none),
        ]
        return (0..<max(Int.random(in: 1...3, using: &random), self.isTogether ? 3 : 1)).map { index in
            var settings: [String: String] = [:]
            if Int.random(in: 0..<4, using: &random) == 0 { settings["flush.messages"] = "1" }
            if Int.random(in: 0..<4, using: &random) == 0 { settings["internal.segment.bytes"] = "3000" }
            if Int.random(in: 0..<16, using: &random) == 0 { settings["unclean.leader.election.enable"] = "true" }
            return WorkloadTopic(
                name: "topic-\(index + 1)", partitionCount: Int32.random(in: 1...4, using: &random),
                replicationFactor: Int16(
                    Int.random(in: max(1, minInsync)...max(minInsync, replication), using: &random)),
                settings: settings,
                discipline: index == 0 ? .idempotent : disciplines[Int.random(in: 0..<6, using: &random)])
        }
    }
}
