import Core

extension SeedPlan {
    /// The name by which the seeds that lose records in unclean elections are selected.
    static let uncleanName = "unclean"

    /// In one seed of eight, topics allow unclean elections, and brokers fail just when one that is behind returns.
    mutating func drawUncleanElections(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<8, using: &random) == 0, self.shape.brokers.count > 1, !self.shape.inspects,
            !self.shape.hasOnlyCloudTopics, !self.rolls, self.storageOperator == nil, self.obstaclePause == nil
        else { return }
        self.electsUncleanly = true
        self.takeTime()
        self.durationMin = max(self.durationMin, .seconds(10))
        // With three replicas, two brokers must fail together, and the quorum may need one of them.
        let isPaired = self.shape.brokers.contains(where: \.isController) || Bool.random(using: &random)
        if isPaired {
            for key in [
                "min.insync.replicas", "transaction.state.log.min.isr", "share.coordinator.state.topic.min.isr",
            ] {
                self.shape.properties[key] = "1"
            }
        }
        func allow(_ topic: WorkloadTopic) -> WorkloadTopic {
            guard !topic.isCloud else { return topic }
            var topic = topic
            topic.settings["unclean.leader.election.enable"] = "true"
            if isPaired { topic.replicationFactor = 2 }
            return topic
        }
        self.topics = self.topics.map(allow)
        self.compactedTopics = self.compactedTopics.prefix(1).map(allow) + self.compactedTopics.dropFirst()
        self.expiringTopic = self.expiringTopic.map(allow)
        self.plan.steps.removeAll { _ in Int.random(in: 0..<4, using: &random) > 0 }
        var time = Interval.milliseconds(300)
        while time < self.durationMax {
            for (place, broker) in self.shape.brokers.shuffled(using: &random).prefix(isPaired ? 2 : 3).enumerated() {
                let isKilled = place == 0 || Int.random(in: 0..<4, using: &random) > 0
                let lasting = Interval.milliseconds(Int64.random(in: 800...(isKilled ? 2000 : 9000), using: &random))
                self.plan.steps.append(
                    FaultStep(
                        time: time, fault: isKilled ? .kill(broker.id) : .cutFromNodes(broker.id), lasting: lasting))
                if place == 0 { time = time + lasting }
            }
            time = time + .milliseconds(Int64.random(in: 1000...3000, using: &random))
        }
        self.plan.steps.sort { $0.time < $1.time }
    }
}
