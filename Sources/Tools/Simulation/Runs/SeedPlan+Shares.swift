import Core

extension SeedPlan {
    /// One seed of five has a share group that reads all topics.
    mutating func drawShares(_ tree: RandomTree) {
        var random = tree.generator
        guard self.has(oneIn: 5, &random) else { return }
        self.addShareGroup(&random)
    }

    /// One in four of the seeds without that group or a long procedure has a job queue with dead letters.
    mutating func drawDeadLetters(_ tree: RandomTree) {
        var random = tree.generator
        guard Int.random(in: 0..<4, using: &random) == 0, self.shareMembers == 0, !self.shape.inspects,
            !self.shape.hasOnlyCloudTopics, !self.isMirrored, !self.rolls, !self.electsUncleanly,
            self.storageOperator == nil, self.obstaclePause == nil, self.balancerPause == nil
        else { return }
        self.hasDeadLetters = true
        self.addShareGroup(&random)
        self.durationMin = max(self.durationMin, .seconds(10))
        // A redrive stores its progress in transactions.
        let properties = [
            "transaction.state.log.num.partitions": 1, "transaction.state.log.min.isr": self.shape.minInsyncReplicas,
            "transaction.state.log.replication.factor": min(3, self.shape.brokers.count),
        ]
        self.shape.properties.merge(properties.mapValues { "\($0)" }) { old, _ in old }
    }

    private mutating func addShareGroup(_ random: inout SeededRandom) {
        self.takeTime()
        self.shareMembers = Int.random(in: 1...4, using: &random)
        let replication = min(3, self.shape.brokers.count)
        let properties = [
            "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": replication,
            "group.share.session.timeout.ms": 2000, "group.share.min.session.timeout.ms": 2000,
            "group.share.heartbeat.interval.ms": 400, "group.share.min.heartbeat.interval.ms": 400,
            "group.share.assignment.interval.ms": Int.random(in: 0...1, using: &random) * 200,
            "group.share.initialize.retry.interval.ms": 1000, "group.share.max.delivery.count.limit": 25,
            "group.share.record.lock.duration.ms": Int(ShareLedger.lockDuration.milliseconds),
            "group.share.min.record.lock.duration.ms": 1000, "group.share.partition.max.record.locks": 100,
            "share.coordinator.state.topic.num.partitions": Int.random(in: 1...2, using: &random),
            "share.coordinator.state.topic.min.isr": self.shape.minInsyncReplicas,
            "share.coordinator.snapshot.update.records.per.snapshot": Bool.random(using: &random) ? 3 : 500,
            "share.coordinator.cold.partition.snapshot.interval.ms": Bool.random(using: &random) ? 700 : 300_000,
            "share.coordinator.state.topic.prune.interval.ms": Bool.random(using: &random) ? 500 : 300_000,
        ]
        self.shape.properties.merge(properties.mapValues { "\($0)" }) { old, _ in old }
        // A member joins with one batch, which grows with the topics.
        self.makeRoomForGroupBatches()
    }

    /// The topics of the share group.
    var sharedTopics: [WorkloadTopic] {
        self.topics.filter { !$0.isEphemeral } + self.compactedTopics.prefix(1)
            + [self.expiringTopic].compactMap(\.self)
            + (self.transactionalClients > 0 ? [self.transactionTopic] : [])
    }
}
