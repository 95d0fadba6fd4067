import Core

extension SeedPlan {
    /// Three in four seeds with an object store and without a long procedure have tables, if all their nodes come back.
    mutating func drawTables(_ tree: RandomTree) {
        var random = tree.generator
        let isDrawn = Bool.random(using: &random) || Bool.random(using: &random)
        let operators: [StorageOperator?] = [nil, .switches, .olderDisks]
        guard isDrawn, self.shape.properties[ClusterShape.storeKey] != nil, self.dead.isEmpty,
            !self.shape.inspects, !self.hasTenants, !self.shape.hasOnlyCloudTopics, !self.isMirrored, !self.failsBack,
            !self.rolls, self.shape.voterPlan == nil, self.obstaclePause == nil, self.balancerPause == nil,
            operators.contains(self.storageOperator), !self.plan.steps.contains(where: \.fault.unregisters)
        else { return }
        self.takeTime()
        self.durationMin = max(self.durationMin, .seconds(8))
        self.shape = self.shape.withTables
        self.transactionSettings.merge(TableWorkload.settings(isKeyed: false)) { $1 }
        let kinds: [[String: String]] = [[:], WorkloadTopic.tiered, WorkloadTopic.cloud]
        let cleanups: [[String: String]] = [[:], WorkloadTopic.expiring, WorkloadTopic.compacted]
        for isKeyed in [false, true] {
            var topic = WorkloadTopic(
                name: isKeyed ? "lake-upsert" : "lake-append", partitionCount: Int32.random(in: 1...3, using: &random),
                replicationFactor: Int16(min(3, self.shape.brokers.count)),
                settings: TableWorkload.settings(isKeyed: isKeyed), discipline: .idempotent)
            for choices in [kinds, cleanups] {
                topic.settings.merge(choices.randomElement(using: &random) ?? [:]) { $1 }
            }
            topic.settings["local.retention.bytes"] = "1"
            if self.electsUncleanly, !topic.isCloud {
                topic.settings["unclean.leader.election.enable"] = "true"
                if self.shape.minInsyncReplicas == 1 { topic.replicationFactor = 2 }
            }
            self.tableTopics.append(topic)
        }
        guard Bool.random(using: &random), var dropped = self.tableTopics.randomElement(using: &random) else { return }
        dropped.name = TableWorkload.droppedName
        self.tableTopics.append(dropped)
    }
}

extension WorkloadTopic {
    /// The configs of topics whose records are removed as soon as possible.
    package static let expiring = ["internal.segment.bytes": "2000", "retention.bytes": "1000"]
    package static let compacted = [
        "internal.segment.bytes": "2000", "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01",
    ]
}

extension ClusterShape {
    /// The same cluster with prompt compaction, and prompt deletion of the files that tables no longer need.
    package var withTables: ClusterShape {
        self.with("apus.table.delete.delay.ms", "2000").with("log.cleaner.backoff.ms", "200")
            .with("offsets.topic.replication.factor", "\(min(3, self.brokers.count))")
    }
}
