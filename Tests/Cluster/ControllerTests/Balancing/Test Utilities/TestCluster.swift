import Configuration
import Controller
import Core
import Messages
import Metadata

/// The metadata of a cluster, a stand-in for its controller, and the balancer of one broker. Moves end when a test says so.
struct TestCluster {
    private(set) var machine: BalancerMachine
    private(set) var now = Instant(nanoseconds: 0)
    /// The effects other than timers and measurements.
    var effects: [BalancerMachine.Effect] = []
    private(set) var measurements = 0
    /// The sizes of the partitions of the topic `t`, in megabytes.
    var megabytes: [Int64]
    /// What added replicas have copied, in megabytes.
    var copied: Int64 = 0
    /// The next outcomes. Afterwards, changes succeed.
    var outcomes: [BalancerMachine.Outcome] = []
    /// The publications that have reached the machine.
    private(set) var updateCount = 0
    /// Whether brokers that register from now on run this release.
    var isUpgraded = true
    private var filter: PublicationFilter
    private var replay = MetadataReplay()
    private var timer: Instant?

    private static let topic = TopicID(KafkaUUID(high: 1, low: 1))

    /// - Parameter zones: one letter for each broker.
    /// - Parameter file: the `server.properties` of the balancer's broker.
    init(
        zones: String, replicas: [[NodeID]], localID: NodeID = 0, mode: String = "off", topic: String = "t",
        file: String = ""
    ) throws {
        let layers = ConfigLayers(properties: try PropertyFile.parse(file, file: "server.properties"))
        self.machine = BalancerMachine(localID: localID, layers: layers)
        self.filter = PublicationFilter(layers: layers)
        self.megabytes = replicas.map { _ in 10 }
        for (id, zone) in zones.enumerated() { try self.apply(self.registration(NodeID(Int32(id)), zone: "\(zone)")) }
        var record = TopicRecord()
        (record.name, record.topicId) = (topic, Self.topic)
        try self.apply(.topic(record))
        for (index, replicas) in replicas.enumerated() {
            try self.store(
                index, PartitionState(replicas: replicas, directories: [], isr: replicas, leader: replicas[0]))
        }
        try self.set("apus.balancer.mode", mode)
    }

    var image: MetadataImage { self.replay.image }

    var partitions: [PartitionState] { self.image.topic(id: Self.topic)?.partitions ?? [] }

    var moving: [Int] { self.partitions.indices.filter { self.partitions[$0].isReassigning } }

    var load: ClusterLoad { ClusterLoad(self.image) }

    var notices: [BalancerMachine.Notice] {
        self.effects.compactMap { if case .report(let notice) = $0 { notice } else { nil } }
    }

    /// The number of moves that were started.
    var moveCount: Int { self.notices.count { if case .moving = $0 { true } else { false } } }

    // MARK: What happens

    mutating func set(_ name: String, _ value: String?) throws {
        try self.store(name, value)
        try self.publish()
    }

    /// Sets whether the topic `t` takes the default replication factor.
    mutating func setGrowing(_ isGrowing: Bool) throws {
        try self.apply(
            .config(ConfigResource.topic("t").record(key: DefaultReplication.growingMark, value: isGrowing ? "1" : nil))
        )
        try self.publish()
    }

    mutating func join(_ id: NodeID, zone: String) throws {
        try self.apply(self.registration(id, zone: zone))
        for (index, var state) in self.partitions.enumerated() where state.replicas.contains(id) {
            if !state.isr.contains(id), !state.addingReplicas.contains(id) { state.isr.append(id) }
            try self.store(index, state)
        }
        try self.publish()
    }

    mutating func fence(_ ids: NodeID..., unregisters: Bool = false) throws {
        for id in ids {
            guard var broker = self.image.brokers[id] else { continue }
            broker.isFenced = true
            var removal = UnregisterBrokerRecord()
            (removal.brokerId, removal.brokerEpoch) = (id, broker.epoch)
            try self.apply(unregisters ? .unregisterBroker(removal) : .registerBroker(broker.record))
            for (index, var state) in self.partitions.enumerated() where state.isr.contains(id) {
                state.isr.removeAll { $0 == id }
                if state.leader == id { state.leader = state.isr.first ?? .none }
                try self.store(index, state)
            }
        }
        try self.publish()
    }

    /// An operator reassigns a partition.
    mutating func reassign(_ index: Int, to replicas: [NodeID]) throws {
        try self.start(index, replicas)
        try self.publish()
    }

    /// Changes the ISR of a partition. Its first member leads.
    mutating func setISR(_ index: Int, to isr: [NodeID]) throws {
        var state = self.partitions[index]
        state.isr = isr
        state.leader = isr[0]
        try self.store(index, state)
        try self.publish()
    }

    /// Ends the running moves. A leader stays if it can, and otherwise the last replica leads.
    mutating func finishMoves() throws {
        for index in self.moving {
            var state = self.partitions[index]
            state.replicas.removeAll(where: state.removingReplicas.contains)
            state.isr = state.replicas.filter(self.image.isActive)
            if !state.isr.contains(state.leader) { state.leader = state.isr.last ?? .none }
            (state.addingReplicas, state.removingReplicas) = ([], [])
            try self.store(index, state)
        }
        try self.publish()
    }

    mutating func finishAllMoves() throws {
        for _ in 0..<100 where !self.moving.isEmpty { try self.finishMoves() }
    }

    mutating func pass(seconds: Int64) throws {
        let end = self.now + .seconds(seconds)
        while let timer = self.timer, timer <= end {
            (self.now, self.timer) = (max(self.now, timer), nil)
            try self.perform(self.machine.timerFired(now: self.now))
        }
        self.now = end
    }

    /// The broker of the balancer starts again, and has forgotten everything.
    mutating func restartBalancer() throws {
        self.machine = BalancerMachine(localID: 0, layers: ConfigLayers(properties: Properties()))
        self.timer = nil
        let delta = MetadataDelta(from: MetadataImage(), to: self.image)
        try self.perform(
            self.machine.metadataChanged(MetadataPublication(image: self.image, delta: delta), now: self.now))
    }

    // MARK: The controller and the driver

    private mutating func publish() throws {
        guard let publication = self.replay.publish(), self.filter.admits(publication) else { return }
        self.updateCount += 1
        try self.perform(self.machine.metadataChanged(publication, now: self.now))
    }

    private mutating func perform(_ effects: [BalancerMachine.Effect]) throws {
        for effect in effects {
            switch effect {
            case .setTimer(let instant):
                self.timer = instant
            case .measure(let brokers):
                self.measurements += 1
                let reports = Dictionary(uniqueKeysWithValues: brokers.map { ($0, self.report(of: $0)) })
                try self.perform(self.machine.sizesArrived(reports, now: self.now))
            case .report:
                self.effects.append(effect)
            case .reassign, .electPreferred, .setPending:
                self.effects.append(effect)
                let outcome = self.outcomes.isEmpty ? .done(refused: []) : self.outcomes.removeFirst()
                if case .done(let refused) = outcome { try self.change(effect, except: refused) }
                // The response overtakes the metadata.
                let next = self.machine.changeEnded(outcome, now: self.now)
                try self.perform(next)
                try self.publish()
            }
        }
    }

    private mutating func change(_ effect: BalancerMachine.Effect, except refused: [TopicPartition]) throws {
        switch effect {
        case .reassign(let changes):
            for change in changes where !refused.contains(change.partition) {
                try self.start(Int(change.partition.partition.rawValue), change.replicas)
            }
        case .electPreferred(let names):
            for index in names.map({ Int($0.partition.rawValue) }) {
                var state = self.partitions[index]
                state.leader = state.replicas[0]
                try self.store(index, state)
            }
        case .setPending(let brokers):
            try self.store(
                BrokerListConfig.pending.rawValue, brokers.isEmpty ? nil : BrokerListConfig.text(of: brokers))
        case .setTimer, .measure, .report: break
        }
    }

    private mutating func start(_ index: Int, _ wanted: [NodeID]?) throws {
        var state = self.partitions[index]
        precondition(wanted == nil || !state.isReassigning, "a running reassignment is overwritten")
        let before = state.replicas.filter { !state.addingReplicas.contains($0) }
        let target = wanted ?? before
        let mayGrow = self.image.topic(id: Self.topic).map { self.image.mayGainReplicas(topic: $0.name) } == true
        precondition(target.count == before.count || mayGrow && target.count == before.count + 1)
        precondition((wanted ?? []).allSatisfy { self.image.brokers[$0] != nil })
        state.addingReplicas = target.filter { !before.contains($0) }
        state.removingReplicas = before.filter { !target.contains($0) }
        state.replicas = target + state.removingReplicas
        state.isr = state.isr.filter(state.replicas.contains)
        try self.store(index, state)
    }

    private func report(of broker: NodeID) -> DiskReport {
        var report = DiskReport()
        for (index, state) in self.partitions.enumerated() where state.replicas.contains(broker) {
            let size = state.addingReplicas.contains(broker) ? self.copied : self.megabytes[index]
            report.sizes[partition(Int32(index))] = size * megabyte
        }
        return report
    }

    private func registration(_ id: NodeID, zone: String) -> MetadataRecord {
        let epoch = BrokerEpoch(self.replay.lastOffset.rawValue + 1)
        var broker = BrokerRegistration(id: id, epoch: epoch, incarnationID: .zero, rack: zone, isFenced: false)
        if self.isUpgraded { broker.features[ReleaseFeature.name] = ReleaseFeature.range }
        return .registerBroker(broker.record)
    }

    private mutating func store(_ name: String, _ value: String?) throws {
        var record = ConfigRecord()
        (record.resourceType, record.name, record.value) = (ConfigResource.Kind.broker.rawValue, name, value)
        try self.apply(.config(record))
    }

    private mutating func store(_ index: Int, _ state: PartitionState) throws {
        var state = state
        state.partitionEpoch += 1
        state.directories = state.replicas.map { _ in DirectoryID.unassigned }
        try self.apply(.partition(state.record(topic: Self.topic, partition: PartitionIndex(Int32(index)))))
    }

    private mutating func apply(_ record: MetadataRecord) throws {
        try self.replay.apply(record, at: self.replay.lastOffset + 1, epoch: 1)
    }
}

func partition(_ index: Int32) -> TopicPartition { TopicPartition(topic: "t", partition: PartitionIndex(index)) }
