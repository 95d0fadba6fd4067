import Core

extension SeedPlan {
    /// One in four of the seeds without a long procedure applies files, if all its nodes come back.
    mutating func drawApply(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<4, using: &random) == 0, self.dead.isEmpty, !self.shape.inspects, !self.hasTenants,
            !self.shape.hasOnlyCloudTopics, !self.isMirrored, !self.failsBack, !self.rolls, !self.electsUncleanly,
            self.storageOperator == nil, self.obstaclePause == nil, self.balancerPause == nil
        else { return }
        // The topic of `apply` chooses its own replication, which must survive what the fault model allows.
        guard self.shape.minInsyncReplicas <= (self.shape.brokers.count < 3 ? 1 : 2),
            !self.plan.steps.contains(where: \.fault.unregisters)
        else { return }
        self.appliesFiles = true
        self.takeTime()
        self.durationMin = max(self.durationMin, .seconds(5))
    }
}
