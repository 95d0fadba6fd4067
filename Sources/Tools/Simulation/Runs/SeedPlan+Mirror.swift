import Core

extension SeedPlan {
    /// One seed of twelve is mirrored by a second cluster, and half of those have a registry. All nodes of the source come back.
    mutating func drawMirror(_ tree: RandomTree) {
        var random = tree.generator
        let isPlain =
            !self.shape.inspects && !self.rolls && self.shape.voterPlan == nil && self.obstaclePause == nil
            && self.storageOperator == nil
        guard self.has(oneIn: 12, &random), isPlain || self.isTogether else { return }
        self.takeTime()
        self.isMirrored = true
        self.dead = []
        if Bool.random(using: &random) { self.addRegistry() }
        // Two clusters share the events, and topics follow only every few seconds.
        self.events *= 5
        self.durationMin = .seconds(20)
    }

    /// One in ten of the seeds without a mirror or a long procedure fails back and reverses. Its faults lose no committed
    /// record, and all nodes come back.
    mutating func drawFailback(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<10, using: &random) == 0, !self.isMirrored, !self.hasDeadLetters, !self.shape.inspects,
            !self.shape.hasOnlyCloudTopics, !self.rolls, !self.electsUncleanly, self.shape.voterPlan == nil,
            self.storageOperator == nil, self.obstaclePause == nil, self.balancerPause == nil
        else { return }
        self.takeTime()
        self.failsBack = true
        self.dead = []
        // These operators change the flush interval and the rights of clients.
        self.adminPause = nil
        self.accessPause = nil
        self.shape = self.shape.withFailback
        let flushes = self.shape.flushesEachRecord
        self.plan.steps.removeAll { step in
            switch step.fault {
            case .losePower, .losePowerWithinWrite, .reboot, .losePowerEverywhere: return !flushes
            default: return !step.fault.keepsCommittedRecords
            }
        }
        self.events *= 5
        self.durationMin = .seconds(30)
    }
}
