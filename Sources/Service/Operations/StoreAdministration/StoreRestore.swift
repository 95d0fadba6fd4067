package import Configuration
import Coordination
package import Core
package import Log
import Metadata
import Replicas
package import System
package import Wire

/// Formats the nodes of a new cluster from a store alone.
package struct StoreRestore {
    /// What a plan gives the new cluster.
    package struct Summary: Equatable, Sendable {
        package var clusterID: String
        package var cloudTopics: [String] = []
        package var tieredTopics: [String] = []
        /// They are created empty.
        package var localTopics: [String] = []
        package var offsetCount = 0
        /// The partitions in which a share group has a state, counted for each group.
        package var sharePartitionCount = 0
    }

    private static let offsetsPerBatch = 1000
    /// A state can have 4,000 ranges, which take 80 kB.
    private static let statesPerBatch = 10

    private let session: StoreSession
    private let configuration: BrokerConfiguration
    private let quorum: QuorumChoice
    private let files: FileSystemPort

    /// - Throws: if the quorum does not suit the node.
    package init(
        _ configuration: BrokerConfiguration, quorum: QuorumChoice, files: FileSystemPort, session: StoreSession
    ) throws(StoreFailure) {
        self.session = session
        self.configuration = configuration
        self.quorum = quorum
        self.files = files
        try StoreFailure.catching { try quorum.check(configuration, kraftLevel: nil) }
    }

    /// Throws if the node cannot be formatted. Must be called before the store is changed.
    package func checkDirectories() throws(StoreFailure) {
        try StoreFailure.catching {
            for path in self.configuration.allDirectories where try self.files.attributes(path) != nil {
                guard try self.files.list(path).allSatisfy({ $0.name == "lost+found" || $0.name == ".lock" }) else {
                    throw StoreFailure("the log directory \(path) is not empty; a restore needs new or empty ones")
                }
            }
        }
    }

    /// Makes the plan for all nodes. Unless it is a dry run, the old cluster can acknowledge no further record of a cloud
    /// topic when this returns, and the plan is in the store.
    ///
    /// - Returns: also the backups that were skipped for older ones.
    package func begin(
        brokers: [NodeID], isDryRun: Bool, now: Timestamp
    ) throws(StoreFailure) -> (plan: Backup, backupTime: Timestamp, skipped: [DamagedObject]) {
        let nodeID = self.configuration.nodeID
        guard brokers.contains(nodeID) || !self.configuration.roles.contains(.broker) else {
            throw StoreFailure(
                "--brokers must list the ids of all brokers of the new cluster, but lacks this node, \(nodeID)")
        }
        // The first plan only shows that a restore can succeed. The second has what was written before the notice.
        let notice = try self.newestNotice()
        let trial = try self.plan(brokers: brokers, now: now) { MetadataLeap.raised(max($0, notice)) }
        guard !isDryRun else { return trial }
        try self.session.put(ObjectKeys.notice(trial.plan.metadataOffset), [])
        let result = try self.plan(brokers: brokers, now: now) { _ in trial.plan.metadataOffset }
        try self.session.put(result.plan.key, result.plan.encoded())
        return result
    }

    /// The plan that another node has stored last.
    package func storedPlan() throws(StoreFailure) -> Backup {
        guard
            let key = try self.session.list(Backup.Subject.restore.prefix).last(where: {
                Backup.subject(of: $0.key) != nil
            })?.key,
            let bytes = try self.session.get(key)
        else {
            throw StoreFailure(
                "no restore has begun in \(self.session.store.name); run it with --brokers on one node first")
        }
        return try StoreFailure.catching { try Backup(bytes, key: key) }
    }

    /// Whether the cluster of a plan has used the store since. The metadata of the plan is outdated then: a quorum that began
    /// with it again would delete the newer topics.
    ///
    /// - Throws: if so, and this node has no quorum to fetch the metadata from.
    package func hasStarted(_ plan: Backup) throws(StoreFailure) -> Bool {
        let backups = try self.session.list(Backup.Subject.metadata.prefix).map(\.key)
        var planned = plan
        planned.subject = .metadata
        guard
            try self.newestNotice() > plan.metadataOffset
                || backups.contains(where: { Backup.subject(of: $0) != nil && $0 > planned.key })
        else { return false }
        let voters =
            if case .voters(let voters) = self.quorum { voters.map(\.id) } else {
                self.configuration.quorum.voters.map(\.id)
            }
        guard self.quorum != .standalone, voters != [self.configuration.nodeID] else {
            throw StoreFailure("the cluster of the last restore has run since; begin a new restore with --brokers")
        }
        return true
    }

    package func summary(of plan: Backup) throws(StoreFailure) -> Summary {
        let image = try StoreFailure.catching { try RestorePlanner.image(of: plan) }
        var summary = Summary(clusterID: try self.clusterID(in: image))
        for name in image.topicIDs.sortedKeys() where !InternalTopic.isInternal(name) {
            if image.isCloudTopic(name) {
                summary.cloudTopics.append(name)
            } else if image.needsObjectStore(topic: name) {
                summary.tieredTopics.append(name)
            } else {
                summary.localTopics.append(name)
            }
        }
        summary.sharePartitionCount = plan.records.count { $0.topic == .shares }
        for record in plan.records where record.partition != nil && record.topic == .offsets {
            let stored = EncodedRecord(key: record.key, value: record.value)
            if case .offset = try StoreFailure.catching({ try GroupRecord.decode(stored, producer: nil) }) {
                summary.offsetCount += 1
            }
        }
        return summary
    }

    /// Formats this node. It survives a power loss when this returns. After a crash during the call, the node does not
    /// start, or lacks only log directories that would be empty.
    ///
    /// - Parameter hasStarted: whether the node joins a running quorum, and so needs no metadata.
    package func format(with plan: Backup, hasStarted: Bool) throws(StoreFailure) {
        try StoreFailure.catching {
            let image = try RestorePlanner.image(of: plan)
            if self.configuration.roles.contains(.broker) {
                for kept in Backup.Topic.allCases { try self.writeReplicas(of: kept, plan, image) }
            }
            var formatter = StorageFormatter(
                configuration: self.configuration, clusterID: try self.clusterID(in: image), quorum: self.quorum,
                fileSystem: self.files)
            // Other nodes fetch the metadata from the quorum.
            if self.configuration.roles.contains(.controller), self.quorum != .none, !hasStarted {
                formatter.restored = RestoredMetadata(
                    endOffset: plan.metadataOffset + 1, epoch: plan.metadataEpoch,
                    records: plan.records.filter { $0.partition == nil }.map(\.value))
            }
            var random = SystemRandomNumberGenerator()
            _ = try formatter.format(now: plan.time, using: &random)
        }
    }

    private func newestNotice() throws(StoreFailure) -> Offset {
        try self.session.list(ObjectKeys.notices).compactMap { entry -> Offset? in
            if case .notice(let offset) = ObjectKeys.parse(entry.key) { offset } else { nil }
        }.max() ?? 0
    }

    /// - Parameter metadataOffset: the offset of the plan, given that of the backup.
    private func plan(
        brokers: [NodeID], now: Timestamp, metadataOffset: (Offset) -> Offset
    ) throws(StoreFailure) -> (plan: Backup, backupTime: Timestamp, skipped: [DamagedObject]) {
        let inventory = try StoreInventory(self.session)
        if let damage = inventory.damage.first {
            throw StoreFailure("\(damage); repair it or delete it, and see apus cloud check")
        }
        var (metadata, skipped) = try inventory.backup(of: .metadata, self.session)
        // A restored cluster may have died before its first backup.
        if let earlier = try inventory.backup(of: .restore, self.session).backup,
            earlier.metadataOffset > metadata?.metadataOffset ?? .unknown
        {
            metadata = earlier
        }
        if metadata == nil, let damage = skipped.first {
            throw StoreFailure(
                "no backup of the metadata can be read: \(damage); see apus cloud export for the records")
        }
        guard let metadata else {
            throw StoreFailure(
                "\(self.session.store.name) has no backup of the metadata; see apus.cloud.backup.interval.ms, and apus cloud "
                    + "export for the records")
        }
        var offsets: [Backup] = []
        for subject in inventory.backups.keys.sorted(by: { $0.prefix < $1.prefix }) {
            guard subject != .metadata, subject != .restore else { continue }
            let found = try inventory.backup(of: subject, self.session)
            if found.backup == nil, let damage = found.damage.first {
                throw StoreFailure(
                    "\(damage); repair it, or delete \(subject.prefix) to give up what it holds")
            }
            offsets += found.backup.map { [$0] } ?? []
            skipped += found.damage
        }
        let commits = try PartialCommits.find(in: inventory, self.session)
        let retention = TopicRetention(self.configuration.topicDefaults)
        return try StoreFailure.catching {
            let planner = try RestorePlanner(
                metadata: metadata, manifests: inventory.topics.flatMap(\.partitions).map(\.manifest), brokers: brokers,
                retention: retention)
            let plan = try planner.plan(
                metadataOffset: metadataOffset(metadata.metadataOffset), offsets: offsets, commits: commits, time: now,
                writer: self.configuration.nodeID)
            _ = try self.summary(of: plan)
            return (plan, metadata.time, skipped)
        }
    }

    private func clusterID(in image: MetadataImage) throws(StoreFailure) -> String {
        let id = image.configuration(of: .defaultBroker)[TieringConfiguration.identityKey].flatMap { KafkaUUID($0) }
        guard let key = id.map(ObjectKeys.identity), let bytes = try self.session.get(key) else {
            throw StoreFailure("\(self.session.store.name) lacks the identity that its backup of the metadata names")
        }
        return try StoreFailure.catching { try StoreIdentity(bytes, key: key).clusterID }
    }

    /// Writes this node's replicas of an internal topic. All replicas get the same batches.
    private func writeReplicas(of kept: Backup.Topic, _ plan: Backup, _ image: MetadataImage) throws {
        let (name, recordsPerBatch) =
            switch kept {
            case .offsets: (InternalTopic.offsets, Self.offsetsPerBatch)
            case .shares: (InternalTopic.shares, Self.statesPerBatch)
            // A schema can have megabytes.
            case .schemas: (InternalTopic.schemas, 2)
            }
        guard let topic = image.topic(named: name) else { return }
        let own = plan.records.filter { $0.topic == kept }
        let directory = try LogDirectory(
            path: self.configuration.log.directories[0], cache: OpenFileCache(fileSystem: self.files, capacity: 16))
        for case (let index?, let records) in Dictionary(grouping: own, by: \.partition)
        where topic[index]?.replicas.contains(self.configuration.nodeID) == true {
            let folder = PartitionFolder(TopicPartition(topic: topic.name, partition: index))
            try directory.createFolder(folder, topicID: topic.id)
            let log = try directory.openLog(
                folder, configuration: LogConfiguration(), recoveryPoint: 0, logStartOffset: 0, isClean: true,
                isNew: true,
                seed: 0, now: plan.time)
            for start in stride(from: 0, to: records.count, by: recordsPerBatch) {
                var options = RecordBatchBuilder.Options()
                (options.baseOffset, options.leaderEpoch) = (log.logEndOffset, 0)
                var builder = RecordBatchBuilder(options)
                for record in records[start...].prefix(recordsPerBatch) {
                    builder.append(timestamp: plan.time, key: record.key, value: record.value)
                }
                guard let batch = try builder.finish(scratch: CompressionScratch()) else { continue }
                _ = try log.appendAsFollower(batch, now: plan.time)
            }
            try log.close()
        }
    }
}
