import ApusCore

extension SeedPlan {
    /// One seed in twelve inspects itself. It has only faults that lose no committed record, and all nodes come back.
    mutating func drawInspection(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<12, using: &random) == 0, !self.shape.hasOnlyCloudTopics, self.shape.voterPlan == nil
        else { return }
        self.inspects = true
        self.takeTime()
        self.dead = []
        self.plan.steps.removeAll { !$0.fault.keepsCommittedRecords }
        let properties = [
            "apus.inspection.enable": "true", "apus.inspection.interval.ms": "300",
            "apus.inspection.probe.interval.ms": "2000",
            "offsets.topic.replication.factor": "\(min(3, self.shape.brokers.count))",
            "offsets.topic.num.partitions": self.shape.properties["offsets.topic.num.partitions"] ?? "1",
        ]
        self.shape.properties.merge(properties) { $1 }
        self.shape.properties["unclean.leader.election.enable"] = nil
        // The brokers create this topic before a workload can.
        self.compactedTopics.removeAll { $0.name == "__consumer_offsets" }
    }
}

extension Fault {
    fileprivate var keepsCommittedRecords: Bool {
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
