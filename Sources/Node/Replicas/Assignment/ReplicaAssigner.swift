import Configuration
import Core
import Log
package import Metadata
import Replication
import Synchronization
package import System

/// Updates the replicas of this broker to the committed metadata: opens and deletes logs, and changes leaders and
/// followers.
///
/// Runs on the storage loop, one metadata publication after the other, because opening a log blocks on the disk.
package final class ReplicaAssigner: Sendable {
    private let loop: EventLoop
    private let services: ReplicaServices
    /// Nil without an object store.
    private let tier: (any ReplicaTier)?
    private let store: LogStore
    private let fetchers: FetcherPool
    private let topics: TopicPolicies
    private let placements: DirectoryAssignmentSender
    /// The observers by topic.
    private let observers: [String: any LeadershipObserver]
    // Unsafe: only the storage loop accesses it; every use asserts that.
    private nonisolated(unsafe) var random: SeededRandom
    /// The logs that the current publication removes. Unsafe like `random`.
    private nonisolated(unsafe) var retired: [LogStore.RetiredLog] = []
    /// The demoted brokers of the last publication. Unsafe like `random`.
    private nonisolated(unsafe) var demoted: Set<NodeID> = []
    /// Whether the policies of the replicas are those of an upgraded cluster. Unsafe like `random`.
    private nonisolated(unsafe) var isUpgraded: Bool?
    /// The replicas that wait for another attempt at their cut, and the latest image. Unsafe like `random`.
    private nonisolated(unsafe) var uncut: (ids: Set<TopicIDPartition>, image: MetadataImage)?
    /// Moves replicas between log directories.
    package let mover: ReplicaMover

    private static let cutRetryPause = Interval.seconds(5)

    private var localID: NodeID { self.services.configuration.nodeID }

    package init(
        loop: EventLoop, services: ReplicaServices, tier: (any ReplicaTier)?, store: LogStore, fetchers: FetcherPool,
        observers: [String: any LeadershipObserver], seed: UInt64
    ) {
        self.observers = observers
        self.loop = loop
        self.services = services
        self.tier = tier
        self.store = store
        self.fetchers = fetchers
        self.topics = TopicPolicies(configuration: services.configuration, producerTally: services.producerTally)
        self.random = SeededRandom(seed: seed)
        self.placements = DirectoryAssignmentSender(services: services, log: services.log)
        self.mover = ReplicaMover(
            loop: loop, services: services, store: store, placements: self.placements, seed: ~seed)
        services.store.withLock { $0 = store }
        store.cordon(services.dynamic.withLock { $0.cordonedDirectories })
    }

    package func apply(_ publication: MetadataPublication) {
        self.loop.assertInEventLoop()
        let image = publication.image
        let delta = publication.delta
        self.store.appliedMetadata.withLock { $0 = image.position }
        if delta.hasChangedBrokerConfigurations { self.applySettings(image) }
        let concernsBrokers = delta.hasChangedBrokerConfigurations || !delta.changedBrokers.isEmpty
        let hasNewRetention = concernsBrokers && self.topics.brokersChanged(image)
        self.services.lossReports.withLock { $0 = image.lossReports }
        self.services.moveThrottle.apply(publication, now: self.loop.clock.monotonic)
        self.fetchers.brokersChanged(delta.changedBrokers, image: image)
        for observer in self.observers.sorted(by: { $0.key < $1.key }) { observer.value.metadataChanged(publication) }
        self.uncut?.image = image
        let binChanges = delta.changedBinEntries
        self.removeDeleted(delta.deletedTopics.keys, binChanges: binChanges, image)
        self.closeToClients(delta.changedConfigurations, image)
        let changed = self.partitions(affectedBy: delta)
        if self.store.hasUntouchedLogs { self.openFound(changed, image) }
        var round = Round(image)
        for id in changed { self.apply(id, &round) }
        self.retired += self.store.purge(binChanges, image, localID: self.localID, random: &self.random)
        self.store.saveIncidents()
        self.moveFetchers(round)
        if self.tier != nil { self.watchOwners(of: changed, image) }
        self.applyConfigurations(delta, image, hasNewRetention: hasNewRetention)
        self.applyBrokers(round.demoted.symmetricDifference(self.demoted).union(delta.changedBrokers).sorted(), round)
        self.demoted = round.demoted
        self.mover.applied(image)
        self.tellPlacements(round)
        self.tier?.replicasUpdated(publication)
        if !self.retired.isEmpty {
            // The replica of an existing topic may return, even to another log directory. Its old log must not.
            self.store.synchronize(self.retired.filter { image.topic(id: $0.topicID) != nil })
            for (index, disk) in self.services.storageWork.disks.enumerated() {
                let logs = self.retired.filter { $0.directory == index }
                if !logs.isEmpty { disk.deletions.perform { [store] in store.delete(logs) } }
            }
            self.retired = []
        }
    }

    /// Reports the log directories of replicas to the controller if the metadata contains others (KIP-858).
    private func tellPlacements(_ round: Round) {
        guard (round.image.metadataVersion ?? .oldest) >= .directoryAssignment else { return }
        var misplaced: [DirectoryAssignments.Assignment] = []
        var settled: [TopicIDPartition] = []
        for (id, expected) in round.directories {
            // A failed directory is reported too, or the controller would take its replica for online.
            let announced = self.mover.announcedDirectory(of: id, named: expected)
            guard let directory = announced ?? self.store.directoryID(of: id) else { continue }
            if directory == expected { settled.append(id) } else { misplaced.append(.init(id, directory)) }
        }
        self.placements.settle(settled)
        self.placements.place(misplaced)
    }

    /// Fetchers learn all new leaders in a short time, so that few requests contain them all.
    private func moveFetchers(_ round: Round) {
        for (partition, leader, epoch) in round.leaders {
            if leader == self.localID || leader == .none {
                self.fetchers.stopFetching(partition.id)
            } else {
                self.fetchers.fetch(partition, from: leader, leaderEpoch: epoch, image: round.image)
            }
        }
    }

    private func watchOwners(of ids: [TopicIDPartition], _ image: MetadataImage) {
        for id in ids {
            guard let topic = image.topic(id: id.topicID), let state = topic[id.partition], state.replicas.count == 1,
                state.hasLeader, state.leader != self.localID, image.isCloudTopic(topic.name)
            else { continue }
            self.fetchers.watch(state.leader, image: image)
        }
    }

    /// Stops the replicas in failed log directories. They reject all further requests.
    package func stopFailed() {
        self.loop.assertInEventLoop()
        self.mover.directoriesFailed()
        for partition in self.services.replicas.all where self.store.isFailed(partition.id) {
            self.fetchers.stopFetching(partition.id)
            partition.stop(refusal: .kafkaStorageError)
            self.observers[partition.topicPartition.topic]?.removed(partition)
            self.services.recordDeletions.wake(partition.id)
        }
    }

    /// Whether the first complete image is older than the logs, so that no metadata may be applied. Logs the remedy.
    package func refuseIfOlder(_ image: MetadataImage) -> Bool {
        self.loop.assertInEventLoop()
        return self.store.refuseIfOlder(image)
    }

    /// Renames log directories of partitions that the metadata does not assign to this broker.
    ///
    /// - Parameter image: the first complete image, before it is applied.
    package func setStraysAside(_ image: MetadataImage) {
        self.loop.assertInEventLoop()
        let isOnlyVoter = self.services.controller.location.isOnlyVoter
        let lost = self.store.reconcile(
            with: image, localID: self.localID, isOnlyVoter: isOnlyVoter, random: &self.random)
        guard (image.metadataVersion ?? .oldest) >= .directoryAssignment else { return }
        // The controller must not elect replicas without a log.
        self.placements.place(lost.map { DirectoryAssignments.Assignment($0, DirectoryID.lost) })
    }

    // MARK: - Partitions

    /// The changed partitions in ascending order. The failure of a log directory changes only the registration of the
    /// broker if its replicas were not in sync, so these count as changed then.
    private func partitions(affectedBy delta: MetadataDelta) -> [TopicIDPartition] {
        guard delta.changedBrokers.contains(self.localID), self.store.hasOfflineDirectory else {
            return delta.changedPartitions.sorted()
        }
        let failed = self.services.replicas.all.map(\.id).filter(self.store.isFailed)
        return Set(failed).union(delta.changedPartitions).sorted()
    }

    private func apply(_ id: TopicIDPartition, _ round: inout Round) {
        guard let topic = round.image.topic(id: id.topicID), let state = topic[id.partition],
            state.replicas.contains(self.localID)
        else {
            // In a large cluster most partitions are on other brokers, so this must not search all replicas.
            guard let partition = self.services.replicas[id] else { return }
            let isAwaited =
                partition.storage != .cloud && round.image.hasLossReport(awaiting: self.localID, for: id)
            self.remove(partition, topicRemains: true, isAwaited: isAwaited)
            return
        }
        if state.leader == self.localID, let old = self.services.replicas[id], old.leaderEpoch < state.leaderEpoch,
            old.storage == .cloud, old.hasStoreMark || self.store.isFailed(id)
        {
            // A new owner starts with a new log, in a log directory that works. The old one may be needed if the store is not
            // as it was left.
            self.remove(old, topicRemains: true)
        }
        if self.store.isFailed(id), ReplicaStanding(of: self.localID, in: state) == .arriving,
            round.isDirectoryOffline(of: self.localID, in: state), let failed = self.services.replicas[id]
        {
            // The move starts again in a log directory that works. Until the metadata shows the failure, the leader may
            // still add the replica to the ISR for the records of the failed log.
            self.remove(failed)
        }
        do throws(LogError) {
            let known = self.services.replicas[id]
            let partition = if let known { known } else { try self.openInService(id, topic, state, round.image) }
            round.directories.append((id, state.directory(of: self.localID)))
            if !self.store.isFailed(id), self.makeCut(of: partition, round.image) {
                self.assign(partition, state, &round)
            }
        } catch {
            self.services.log.error(
                "cannot open log",
                [
                    "topic": LogValue(topic.name), "partition": LogValue(id.partition),
                    "error": LogValue("\(error)"),
                ])
        }
    }

    /// Opens the log. If the selected log directory fails, a new log is created in another one.
    private func openInService(
        _ id: TopicIDPartition, _ topic: TopicImage, _ state: PartitionState, _ image: MetadataImage
    ) throws(LogError) -> Partition {
        do {
            return try self.open(id, topic, state, image)
        } catch {
            guard error.code == .storage else { throw error }
            return try self.open(id, topic, state, image)
        }
    }

    private func open(
        _ id: TopicIDPartition, _ topic: TopicImage, _ state: PartitionState, _ image: MetadataImage
    ) throws(LogError) -> Partition {
        let name = TopicPartition(topic: topic.name, partition: id.partition)
        return try self.open(id, name, state, image, time: self.loop.clock.wall, seed: self.random.next())
    }

    private func open(
        _ id: TopicIDPartition, _ name: TopicPartition, _ state: PartitionState, _ image: MetadataImage,
        time: Timestamp, seed: UInt64
    ) throws(LogError) -> Partition {
        let policy = self.topics.policy(of: name.topic, image)
        let partition = try self.store.open(
            id, name: name, directoryID: state.directory(of: self.localID), localID: self.localID, policy: policy,
            standing: ReplicaStanding(of: self.localID, in: state), isOnlyReplica: state.replicas.count == 1,
            time: time, seed: seed,
            effectHandler: self.services.effects)
        if policy.log.storage != .local, self.tier == nil {
            self.services.log.error(
                "a replica of a tiered or cloud topic cannot work without an object store",
                ["partition": LogValue(name), "remedy": "set apus.cloud.store and restart this broker"])
        }
        self.services.replicas.add(partition)
        self.services.replicas.noteFlushInterval(of: partition, milliseconds: policy.log.flushMilliseconds)
        return partition
    }

    /// Opens the existing logs in parallel (`num.recovery.threads.per.data.dir`), because after a crash each of them
    /// must be read from its recovery point.
    private func openFound(_ ids: [TopicIDPartition], _ image: MetadataImage) {
        var found: [[FoundLog]] = Array(repeating: [], count: self.store.directories.count)
        for id in ids where self.services.replicas[id] == nil {
            guard let topic = image.topic(id: id.topicID), let state = topic[id.partition],
                state.replicas.contains(self.localID)
            else { continue }
            let name = TopicPartition(topic: topic.name, partition: id.partition)
            guard let directory = self.store.foundDirectory(of: name, topicID: id.topicID) else { continue }
            found[directory].append(FoundLog(id: id, name: name, state: state, seed: self.random.next()))
        }
        let time = self.loop.clock.wall
        let threads = self.services.dynamic.withLock { $0.recoveryThreadsPerDirectory }
        self.services.storageWork.performAll(found, threadsPerGroup: threads) { log in
            do throws(LogError) {
                _ = try self.open(log.id, log.name, log.state, image, time: time, seed: log.seed)
            } catch {
                // The assignment of the partition tries again and logs the error.
                self.services.log.debug("cannot open log yet", ["error": LogValue("\(error)")])
            }
        }
        // Lowering the high watermarks removes the evidence of a loss.
        self.store.saveIncidents()
        let opened: [Partition] = found.joined().compactMap { self.services.replicas[$0.id] }
        do throws(LogError) {
            try self.store.lowerHighWatermarks(of: opened)
        } catch {
            self.services.log.error("cannot write checkpoint files", ["error": LogValue(error)])
            self.services.storageWork.failures.report(nil)
        }
    }

    private struct FoundLog: Sendable {
        let id: TopicIDPartition
        let name: TopicPartition
        let state: PartitionState
        let seed: UInt64
    }

    private func assign(_ partition: Partition, _ state: PartitionState, _ round: inout Round) {
        let assignment = PartitionAssignment(
            leader: state.leader, leaderEpoch: state.leaderEpoch, partitionEpoch: state.partitionEpoch,
            replicas: state.replicas, isr: state.isr,
            recoveryState: state.leaderRecoveryState, newcomer: state.newcomer)
        let brokers = state.replicas.map { round.status(of: $0, in: state) }
        let outcome = partition.apply(assignment, brokers: brokers, now: self.loop.clock.monotonic)
        guard outcome == .newEpoch else { return }
        if state.leader == self.localID, state.replicas.count > 1,
            self.services.recentElections.add(now: self.loop.clock.monotonic)
        {
            self.services.delayedRequests.releaseFollowers()
        }
        self.observers[partition.topicPartition.topic]?.leadershipChanged(
            of: partition, isLeader: state.leader == self.localID, epoch: state.leaderEpoch)
        self.services.recordDeletions.wake(partition.id)
        self.services.log.debug(
            "partition leader changed",
            [
                "partition": LogValue(partition.topicPartition), "leader": LogValue(state.leader),
                "epoch": LogValue(state.leaderEpoch),
            ])
        round.leaders.append((partition, state.leader, state.leaderEpoch))
    }

    /// Removes the replicas of deleted topics. A log whose start must be lowered also goes to the bin, and is opened again
    /// in its new leader epoch.
    private func removeDeleted(_ deleted: some Sequence<TopicID>, binChanges: [TopicID], _ image: MetadataImage) {
        for partition in self.services.replicas.partitions(of: deleted) {
            let isKept = partition.storage != .cloud && image.keptName(of: partition.id.topicID) != nil
            self.remove(partition, toBin: isKept)
        }
        for partition in self.services.replicas.partitions(of: binChanges) {
            guard let entry = image.bin[partition.id.topicID], entry.isRestored else { continue }
            if partition.logConfiguration.binID == entry.offset { self.remove(partition, toBin: true) }
        }
    }

    private func remove(
        _ partition: Partition, topicRemains: Bool = false, isAwaited: Bool = false, toBin: Bool = false
    ) {
        self.mover.removing(partition)
        self.fetchers.stopFetching(partition.id)
        self.services.replicas.remove(partition)
        self.observers[partition.topicPartition.topic]?.removed(partition)
        partition.stop(refusal: .notLeaderOrFollower)
        self.services.recordDeletions.wake(partition.id)
        do {
            let log = try self.store.retire(
                partition, topicRemains: topicRemains, isAwaited: isAwaited, toBin: toBin, random: &self.random)
            if let log { self.retired.append(log) }
        } catch {
            self.services.log.error(
                "cannot rename log",
                ["partition": LogValue(partition.topicPartition), "error": LogValue(error)])
        }
    }

    // MARK: - Failbacks and reversals

    /// A replica must not take writes between its election and the configs of the same publication. The previous leader
    /// may have reported its end as final.
    private func closeToClients(_ changed: Set<ConfigResource>, _ image: MetadataImage) {
        let closed = changed.filter { $0.kind == .topic && image.writers(ofTopic: $0.name) != .clients }
        let partitions = self.services.replicas.partitions(of: closed.compactMap { image.topicIDs[$0.name] })
        for partition in partitions where image.partition(partition.id)?.leader == self.localID {
            let policy = self.topics.policy(of: partition.topicPartition.topic, image)
            partition.policyChanged(policy, now: self.loop.clock.monotonic)
        }
    }

    /// Cuts the log if the metadata says so. Returns whether the replica may take its assignment.
    private func makeCut(of partition: Partition, _ image: MetadataImage) -> Bool {
        let logEpoch = partition.progress.latestEpoch
        guard let cut = image.dueCut(of: partition.id, takenEpoch: partition.leaderEpoch, logEpoch: logEpoch) else {
            return true
        }
        self.fetchers.stopFetching(partition.id)
        let name = LogValue(partition.topicPartition)
        do throws(LogError) {
            guard let tail = try partition.perform(cut) else { return true }
            self.services.log.info(
                "cut log for a failback, and set its last records aside",
                ["partition": name, "offset": LogValue(cut.offset), "files": LogValue("*" + tail.suffix)])
            return true
        } catch {
            self.services.log.error(
                "cannot cut log for a failback; the replica is offline until that succeeds",
                ["partition": name, "error": LogValue(error)])
            if self.uncut == nil {
                self.uncut = (ids: [], image: image)
                _ = self.loop.schedule(after: Self.cutRetryPause) { [weak self] in self?.retryCuts() }
            }
            self.uncut?.ids.insert(partition.id)
            return false
        }
    }

    private func retryCuts() {
        self.loop.assertInEventLoop()
        guard let uncut = self.uncut else { return }
        self.uncut = nil
        var round = Round(uncut.image)
        // A log that has failed or is closed is cut when it is opened again.
        for id in uncut.ids.sorted() where self.services.replicas[id]?.hasFailedLog == false { self.apply(id, &round) }
        self.moveFetchers(round)
    }

    // MARK: - Configurations and brokers

    /// Applies dynamic configuration changes.
    private func applySettings(_ image: MetadataImage) {
        let layers = self.topics.layers(image)
        let settings = DynamicBrokerConfiguration(layers)
        self.services.dynamic.withLock { $0 = settings }
        self.services.cleaning.withLock { $0 = LogCleanerConfiguration(layers) }
        self.services.leaderThrottle.setLimit(settings.leaderThrottledRate)
        self.services.followerThrottle.setLimit(settings.followerThrottledRate)
        self.store.cordon(settings.cordonedDirectories)
        self.mover.configure(ReplicaMoveConfiguration(layers))
        self.fetchers.setFetcherCount(settings.fetcherCount, image: image)
    }

    private func applyConfigurations(_ delta: MetadataDelta, _ image: MetadataImage, hasNewRetention: Bool) {
        let wasUpgraded = exchange(&self.isUpgraded, with: image.isUpgraded)
        let concernsAll = hasNewRetention || wasUpgraded == !image.isUpgraded || delta.hasChangedBrokerConfigurations
        let topics = delta.changedConfigurations.compactMap {
            $0.kind == .topic ? image.topicIDs[$0.name] ?? BinEntry.topicID(ofResource: $0.name) : nil
        }
        for partition in concernsAll ? self.services.replicas.all : self.services.replicas.partitions(of: topics) {
            let policy = self.topics.policy(of: partition.topicPartition.topic, image)
            partition.policyChanged(policy, now: self.loop.clock.monotonic)
            self.services.replicas.noteFlushInterval(of: partition, milliseconds: policy.log.flushMilliseconds)
        }
    }

    private func applyBrokers(_ changed: [NodeID], _ round: Round) {
        guard !changed.isEmpty else { return }
        // Only leaders keep the status of other brokers.
        let concernsAll = changed.contains(self.localID)
        for partition in self.services.replicas.all where concernsAll || partition.isLeader {
            let state = round.image.partition(partition.id)
            for broker in changed {
                partition.brokerChanged(round.status(of: broker, in: state), now: self.loop.clock.monotonic)
            }
        }
    }
}

/// What the partitions of one metadata publication share, and what remains to be done when all of them are applied. When a
/// broker fails, there may be ten thousands of them.
private struct Round {
    /// A registration that can be looked up without copying it.
    private final class Broker {
        let registration: BrokerRegistration

        init(_ registration: BrokerRegistration) {
            self.registration = registration
        }
    }

    let image: MetadataImage
    let demoted: Set<NodeID>
    private let brokers: [NodeID: Broker]
    /// The partitions with a new leader epoch.
    var leaders: [(partition: Partition, leader: NodeID, epoch: LeaderEpoch)] = []
    /// The log directories of the changed replicas according to the metadata.
    var directories: [(TopicIDPartition, KafkaUUID?)] = []

    init(_ image: MetadataImage) {
        self.image = image
        self.demoted = image.brokers(in: .demoted)
        self.brokers = image.brokers.mapValues(Broker.init)
    }

    /// Whether the metadata places the replica of a broker in a log directory that is offline.
    func isDirectoryOffline(of id: NodeID, in partition: PartitionState) -> Bool {
        self.brokers[id]?.registration.isDirectoryOnline(of: partition) == false
    }

    /// The status of a broker for one partition. If the replica's log directory is offline, the replica cannot join the
    /// ISR, and the leader must not wait for it.
    func status(of id: NodeID, in partition: PartitionState?) -> BrokerStatus {
        guard let broker = self.brokers[id] else { return BrokerStatus(id: id, epoch: nil) }
        let isOffline = partition.flatMap { broker.registration.isDirectoryOnline(of: $0) } == false
        var status = BrokerStatus(
            id: id, epoch: broker.registration.epoch, isFenced: broker.registration.isFenced || isOffline,
            isShuttingDown: broker.registration.isInControlledShutdown)
        status.isDemoted = self.demoted.contains(id)
        return status
    }
}
