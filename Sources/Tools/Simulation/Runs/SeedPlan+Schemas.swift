import Core

extension SeedPlan {
    /// One seed of eight with local topics has a schema registry. All its nodes come back.
    mutating func drawSchemas(_ tree: RandomTree) {
        var random = tree.generator
        if self.has(oneIn: 8, &random) { self.addRegistry() }
    }

    mutating func addRegistry() {
        guard !self.shape.hasOnlyCloudTopics, self.shape.voterPlan == nil,
            self.obstaclePause == nil
        else { return }
        self.takeTime()
        self.hasSchemas = true
        self.dead = []
        self.shape.properties[ClusterShape.registryKey] = "true"
        self.shape.properties["offsets.topic.replication.factor"] = "\(min(3, self.shape.brokers.count))"
    }
}
