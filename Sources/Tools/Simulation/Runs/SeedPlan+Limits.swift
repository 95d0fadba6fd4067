import Core

extension SeedPlan {
    /// One seed of four has a topic whose records expire by age, by size or by both.
    mutating func drawRetention(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<4, using: &random) == 0 else { return }
        self.takeTime()
        self.shape.properties.merge(ClusterShape.promptRetention) { $1 }
        var settings = [
            "internal.segment.bytes": "\(Int.random(in: 1...4, using: &random) * 1000)", "file.delete.delay.ms": "100",
        ]
        let limits = Int.random(in: 0..<3, using: &random)
        if limits != 0 { settings["retention.ms"] = "\(Int.random(in: 1...10, using: &random) * 200)" }
        if limits != 1 { settings["retention.bytes"] = "\(Int.random(in: 1...8, using: &random) * 1000)" }
        self.expiringTopic = WorkloadTopic(
            name: "expiring", partitionCount: Int32.random(in: 1...2, using: &random),
            replicationFactor: Int16(min(3, self.shape.brokers.count)), settings: settings, discipline: .idempotent)
    }

    /// One seed of four has large records, unless they would use up a limit of bytes or the events of a second cluster. A
    /// large batch takes so many reads that flipped reads could spoil each attempt.
    mutating func drawLargeRecords(_ tree: RandomTree) {
        var random = tree.generator
        let flipsReads = self.plan.steps.contains { if case .flipReads = $0.fault { true } else { false } }
        guard !flipsReads, !self.hasQuotas, !self.hasCeilings, !self.hasTenants, !self.isMirrored, !self.failsBack
        else { return }
        self.hasLargeRecords = Int.random(in: 0..<4, using: &random) == 0
    }

    /// One seed of six has client quotas.
    mutating func drawQuotas(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<6, using: &random) == 0 else { return }
        self.takeTime()
        self.hasQuotas = true
        if Bool.random(using: &random) { self.shape.properties["quota.window.num"] = "2" }
    }
}

extension ClusterShape {
    /// Configs with which retention runs from the start, five times a second.
    package static let promptRetention = ["log.initial.task.delay.ms": "0", "log.retention.check.interval.ms": "200"]
}
