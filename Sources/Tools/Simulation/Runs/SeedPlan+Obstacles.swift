import Core

extension SeedPlan {
    /// Half of the clusters that can spare a broker and have no store have the workloads `moves` and `disk swaps`, in place of the other
    /// operators who move replicas. Only they touch the disks, and most other faults are left out, so that procedures end.
    mutating func drawObstacles(_ tree: RandomTree) {
        var random = tree.generator
        guard self.shape.brokers.count > 3, !self.inspects, self.shape.voterPlan == nil,
            self.shape.properties[ClusterShape.storeKey] == nil, Int.random(in: 0..<2, using: &random) == 0
        else { return }
        self.obstaclePause = .milliseconds(Int64.random(in: 50...500, using: &random))
        self.reassignmentPause = nil
        self.balancerPause = nil
        self.directoryMovePause = nil
        self.takeTime()
        self.plan.steps.removeAll { !$0.fault.keepsCommittedRecords || Int.random(in: 0..<8, using: &random) > 0 }
        for index in self.shape.nodes.indices where self.shape.nodes[index].isBroker {
            self.shape.nodes[index].logDirectoryCount = Int.random(in: 2...3, using: &random)
        }
        let settings = [
            "mode": ["off", "off", "membership"].randomElement(using: &random), "bytes.per.second": "20000",
            "interval.ms": "500", "stable.ms": "500", "dead.ms": nil,
        ]
        for (key, value) in settings { self.shape.properties["apus.balancer.\(key)"] = value }
        // With four or more brokers, any one of them leaves a majority of the controllers.
        let victim = self.shape.brokers.randomElement(using: &random)
        self.dead = Bool.random(using: &random) ? Set([victim?.id].compactMap(\.self)) : []
    }
}
