import Core

extension SeedPlan {
    /// One seed in twelve inspects itself. It has only faults that lose no committed record, and all nodes come back.
    /// Half of them have ceilings.
    mutating func drawInspection(_ tree: RandomTree) {
        var random = tree.generator
        guard self.has(oneIn: 12, &random), !self.shape.hasOnlyCloudTopics, self.shape.voterPlan == nil
        else { return }
        self.inspects = true
        self.turnOnInspection()
        self.hasCeilings = self.isTogether ? !self.isTogetherWithFailback : Bool.random(using: &random)
        guard self.hasCeilings else { return }
        self.shape = self.shape.withCeilings
        // These ceilings hold a connection back for longer than the workload's locks last, so few acknowledgements would count.
        if !self.isTogether { self.shareMembers = 0 }
    }

    /// One in twelve of the other seeds that could inspect themselves has a greedy tenant. Half of them have connectors.
    mutating func drawTenants(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<12, using: &random) == 0, !self.shape.hasOnlyCloudTopics, self.shape.voterPlan == nil,
            !self.inspects, !self.rolls, self.obstaclePause == nil
        else { return }
        self.hasTenants = true
        self.turnOnInspection()
        self.shape = self.shape.withTenants
        self.hasConnectors = Bool.random(using: &random)
        if self.hasConnectors { self.shape = self.shape.withConnectors }
        // That workload expects no ACLs but its own.
        self.accessPause = nil
    }

    private mutating func turnOnInspection() {
        self.takeTime()
        self.dead = []
        self.plan.steps.removeAll { !$0.fault.keepsCommittedRecords }
        self.shape = self.shape.withInspection
        self.shape.properties["unclean.leader.election.enable"] = nil
        // The brokers create this topic before a workload can.
        self.compactedTopics.removeAll { $0.name == "__consumer_offsets" }
    }
}

extension ClusterShape {
    static let inspectionKey = "apus.inspection.enable"

    var inspects: Bool { self.properties[Self.inspectionKey] == "true" }

    /// The same cluster, which inspects itself and writes its ledgers several times a second.
    package var withInspection: ClusterShape {
        self.with(Self.inspectionKey, "true").with("apus.inspection.interval.ms", "300")
            .with("apus.inspection.probe.interval.ms", "2000")
            .with("offsets.topic.replication.factor", "\(min(3, self.brokers.count))")
            .with("offsets.topic.num.partitions", self.properties["offsets.topic.num.partitions"] ?? "1")
            .with("group.initial.rebalance.delay.ms", self.properties["group.initial.rebalance.delay.ms"] ?? "0")
    }
}

extension Fault {
    var keepsCommittedRecords: Bool {
        switch self {
        case .kill, .killWithinWrite, .killAll, .killZone, .pause, .shutDown, .cut, .cutOneWay, .isolate, .deafen,
            .silence,
            .cutZone, .slowLinks, .breakConnections, .slowDisk, .slowProcessor, .cutFromNodes, .storeDown,
            .cutFromStore:
            true
        default: false
        }
    }
}
