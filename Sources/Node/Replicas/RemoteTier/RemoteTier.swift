import Configuration
package import Core
package import Log
package import Metadata
import Replication
package import System
package import Wire

/// Follows what a `RemoteTier` does, on its loop.
package protocol TierObserver: AnyObject, Sendable {
    /// The replicas have applied the metadata.
    func applied(_ publication: MetadataPublication)

    /// A manifest of a partition that this broker leads is stored, and every later leader will find it.
    func confirmed(_ manifest: Manifest)

    /// The local log of a cloud partition that this broker leads cannot be read.
    func cannotRead(_ id: TopicIDPartition, in epoch: LeaderEpoch, _ error: LogError)
}

/// The tiered and cloud replicas of a broker in the object store.
///
/// Its functions must be called on `loop` unless they say otherwise, and their completions run there. Requests to the store
/// are repeated until they succeed or their `CancellationScope` is cancelled.
package final class RemoteTier: ReplicaTier, @unchecked Sendable {
    // Unchecked: only the loop accesses the mutable state, after `observer` was set.
    package let loop: EventLoop
    package let objects: RetryingStore
    package weak var observer: (any TierObserver)?
    package let store: ObjectStore
    package let services: ReplicaServices
    let fence: StoreFence
    package let trials: ContractTrials
    package let problems: TierProblems
    /// Cancelled when the broker stops.
    package let lifetime = CancellationScope()
    private(set) var configuration: TieringConfiguration
    /// The tiered and cloud replicas, and the leaders among them.
    private(set) var replicas: [TopicIDPartition: Partition] = [:]
    private(set) var leaders: [TopicIDPartition: TierLeader] = [:]
    let uploads: UploadAdmission
    let cleaner: RemoteCleaner
    let collector: TopicCollector
    let retriever = LogRetriever()
    /// The next number for an object. No two objects of this process have the same.
    var nextNumber: Int64 = 0
    /// What waits for the manifest that a follower is reading.
    var refreshes: [TopicIDPartition: (scope: CancellationScope, waiters: [@Sendable () -> Void])] = [:]
    /// The partitions with a watched `UnreadableRange`.
    var unreadable: Set<TopicIDPartition> = []
    /// Work that may use several disks. A hung disk must not take the whole general pool.
    private let sharedWork: WorkInTurn

    /// Half of the default of `num.io.threads`.
    private static let sharedThreadsMax = 4

    /// - Parameter loop: the loop on which the tier works.
    package init(store: ObjectStore, loop: EventLoop, clusterID: String, services: ReplicaServices) {
        self.loop = loop
        self.store = store
        self.services = services
        self.sharedWork = WorkInTurn(pool: services.storageWork.pool, threadCountMax: Self.sharedThreadsMax)
        self.objects = RetryingStore(store, loop: loop, lifetime: self.lifetime)
        self.problems = TierProblems(log: services.log)
        self.trials = ContractTrials(
            objects: self.objects, loop: loop, problems: self.problems, log: services.log, seeds: services.seeds,
            localID: services.configuration.nodeID)
        self.fence = StoreFence(
            objects: self.objects, controller: services.controller, problems: self.problems, log: services.log,
            clusterID: clusterID, trials: self.trials, seeds: services.seeds, scope: self.lifetime)
        self.configuration = TieringConfiguration(services.configuration.layers)
        self.uploads = UploadAdmission(loop: loop, bytesMax: services.configuration.memory[.uploads])
        self.cleaner = RemoteCleaner(layers: services.configuration.layers)
        self.collector = TopicCollector(
            objects: self.objects, fence: self.fence, clock: loop.clock,
            strayDelay: services.configuration.storedStrayDeleteDelay, log: services.log, scope: self.lifetime)
    }

    /// The metadata that the replicas have applied.
    package var image: MetadataImage { self.fence.image }

    /// `apus.cloud.identity`; zero if it is not set.
    package var storeID: KafkaUUID { self.configuration.storeIdentity.flatMap { KafkaUUID($0) } ?? .zero }

    /// `unclean.leader.election.enable`
    package func allowsUncleanElection(of topic: String) -> Bool {
        let overrides = self.image.configuration(of: .topic(topic))
        return TopicConfiguration(layers: self.layers(self.image), overrides: overrides).log.uncleanLeaderElection
    }

    /// `remote.log.manager.task.interval.ms`
    package var taskInterval: Interval { max(self.configuration.taskInterval, .milliseconds(10)) }

    /// The time between two trials of the store's contract, and between two stamps.
    package var checkInterval: Interval { min(max(self.taskInterval, .seconds(1)), .seconds(10)) }

    /// Whether this broker deletes what belongs to no leader. It does no harm if several think so.
    package var isCollector: Bool {
        self.image.brokers.values.filter { $0.isActive && $0.hasObjectStore }.map(\.id).min()
            == self.services.configuration.nodeID
    }

    // MARK: - The fence

    /// Completes when the store has shown the identity of the cluster.
    package func verifyIdentity(completion: @escaping @Sendable () -> Void) {
        self.loop.assertInEventLoop()
        self.fence.verify(completion)
    }

    /// Checks the identity of the store and announces the applied metadata. A new leader reads nothing before.
    package func announce(for scope: CancellationScope, completion: @escaping @Sendable () -> Void) {
        self.loop.assertInEventLoop()
        self.fence.announce(for: scope, completion: completion)
    }

    /// Completes with metadata that has the election of every leader that could miss what was put before this call.
    package func look(for scope: CancellationScope, completion: @escaping @Sendable (MetadataImage) -> Void) {
        self.loop.assertInEventLoop()
        self.fence.look(for: scope) { completion(self.image) }
    }

    // MARK: - Leaders

    /// Begins the uploads of a cloud partition that is held in `epoch` and whose log continues `manifest`.
    ///
    /// The first confirmed manifest has the whole log, and names `writeAheadLog`.
    package func lead(_ partition: Partition, epoch: LeaderEpoch, from manifest: Manifest?, writeAheadLog: KafkaUUID) {
        self.loop.assertInEventLoop()
        guard self.leads(partition.id, in: epoch) else { return }
        precondition(
            manifest.map { $0.id.epoch < epoch } ?? true, "a takeover continues the manifest of an earlier leader")
        let leader = self.replaceLeader(of: partition, epoch: epoch, purpose: .cloud)
        leader.begin(after: manifest ?? Manifest(partition: partition.id), writeAheadLog: writeAheadLog)
    }

    /// Uploads the committed records below `offset` soon, whatever their size.
    package func upload(_ id: TopicIDPartition, upTo offset: Offset) {
        self.loop.assertInEventLoop()
        self.leaders[id]?.want(upTo: offset)
    }

    /// DeleteRecords has advanced the log start offset of a partition. From any thread.
    package func logStartAdvanced(of id: TopicIDPartition) {
        self.loop.execute { self.leaders[id]?.step() }
    }

    func leads(_ id: TopicIDPartition, in epoch: LeaderEpoch) -> Bool {
        let state = self.image.partition(id)
        return state?.leader == self.services.configuration.nodeID && state?.leaderEpoch == epoch
    }

    // MARK: - Metadata

    /// The replicas have applied a publication. From any thread, in order.
    package func replicasUpdated(_ publication: MetadataPublication) {
        self.loop.execute { self.apply(publication) }
    }

    /// Ends all work. From any thread.
    package func stop() { self.lifetime.cancel() }

    /// The loops of the node were stopped. Releases what refers to the tier.
    package func abandon() {
        self.stop()
        (self.replicas, self.leaders, self.refreshes) = ([:], [:], [:])
        self.fence.abandon()
        self.trials.abandon()
        self.uploads.abandon()
        self.retriever.abandon()
        self.sharedWork.abandon()
    }

    private func apply(_ publication: MetadataPublication) {
        guard !self.lifetime.isCancelled else { return }
        let (image, delta) = (publication.image, publication.delta)
        let isFirst = self.image.lastOffset < 0
        if isFirst || delta.hasChangedBrokerConfigurations { self.configure(image) }
        // A look may complete here. It checks the leader and the epoch in the new image.
        self.fence.applied(image, identity: self.storeID == .zero ? nil : self.storeID)
        let reconfigured = delta.changedConfigurations.compactMap { $0.kind == .topic ? image.topicIDs[$0.name] : nil }
        var changed = delta.changedPartitions.union(self.services.replicas.partitions(of: reconfigured).map(\.id))
        if !delta.deletedTopics.isEmpty || !delta.changedBinEntries.isEmpty {
            changed.formUnion(Set(self.replicas.keys).union(self.leaders.keys).filter { image.partition($0) == nil })
            changed.formUnion(self.retriever.partitions.filter { image.partition($0) == nil })
            if self.isCollector { self.collector.collect() }
        }
        for id in changed.sorted() { self.update(id) }
        self.observer?.applied(publication)
        guard isFirst else { return }
        self.tickLater()
        self.tryContractLater()
    }

    private func layers(_ image: MetadataImage) -> ConfigLayers {
        var layers = self.services.configuration.layers
        layers.dynamicDefault = image.configuration(of: .defaultBroker)
        layers.dynamicBroker = image.configuration(of: .broker(self.services.configuration.nodeID))
        return layers
    }

    private func configure(_ image: MetadataImage) {
        let layers = self.layers(image)
        self.configuration = TieringConfiguration(layers)
        self.uploads.rate = self.configuration.copyBytesPerSecondMax
        self.cleaner.configuration = LogCleanerConfiguration(layers)
    }

    /// Starts or ends the work for a partition whose state or configs have changed.
    private func update(_ id: TopicIDPartition) {
        let localID = self.services.configuration.nodeID
        guard let topic = self.image.topic(id: id.topicID), let state = topic[id.partition],
            state.replicas.contains(localID), let partition = self.services.replicas[id]
        else {
            self.replicas[id] = nil
            self.refreshes[id]?.scope.cancel()
            self.endRefresh(of: id)
            self.retriever.forget(id, in: self)
            return self.endLeader(of: id)
        }
        let configs = self.image.configuration(of: .topic(topic.name))
        let (isLocal, purpose) = (TopicStorage(overrides: configs) == .local, TierPurpose(configs))
        self.replicas[id] = isLocal ? nil : partition
        if purpose == .purge || isLocal && partition.hasStoreMark {
            self.retriever.watch(partition, isPurged: purpose == .purge, in: self)
        } else {
            self.retriever.forget(id, in: self)
        }
        guard state.leader == localID, let purpose else { return self.endLeader(of: id) }
        if let leader = self.leaders[id], leader.epoch == state.leaderEpoch, leader.purpose == purpose {
            // An added replica copies only what is not uploaded.
            return leader.want(upTo: state.addingReplicas.isEmpty ? 0 : partition.highWatermark)
        }
        self.endLeader(of: id)
        guard purpose != .cloud else { return }
        self.replaceLeader(of: partition, epoch: state.leaderEpoch, purpose: purpose).announce()
    }

    private func replaceLeader(of partition: Partition, epoch: LeaderEpoch, purpose: TierPurpose) -> TierLeader {
        self.leaders[partition.id]?.end()
        let leader = TierLeader(partition, epoch: epoch, purpose: purpose, tier: self)
        self.leaders[partition.id] = leader
        return leader
    }

    private func endLeader(of id: TopicIDPartition) {
        self.leaders.removeValue(forKey: id)?.end()
        self.problems.report(nil, of: .partition(id))
        self.problems.report(nil, of: .compaction(id))
    }

    // MARK: - Periodic work

    private func tickLater() {
        self.objects.after(self.taskInterval, for: self.lifetime) { self.tick() }
    }

    private func tryContractLater() {
        self.objects.after(self.checkInterval, for: self.lifetime) {
            self.trials.tick()
            self.tryContractLater()
        }
    }

    private func tick() {
        let partitions = self.replicas.sorted { $0.key < $1.key }.map(\.value)
        let time = self.loop.clock.wall
        self.offLoop(for: self.lifetime) {
            partitions.filter { partition in
                self.trim(partition, mayRoll: true)
                return partition.awaitsManifest(time: time)
            }
        } then: { awaiting in
            for partition in awaiting where self.leaders[partition.id] == nil { self.beginRefresh(of: partition) }
            for (_, leader) in self.leaders.sorted(by: { $0.key < $1.key }) { leader.tick() }
            self.cleaner.look(in: self)
            self.retriever.tick(in: self)
            self.fence.checkProgress()
            if self.isCollector { self.collector.tick() }
            self.tickLater()
        }
    }

    /// Applies the local retention to a replica. Blocks on the disk.
    func trim(_ partition: Partition, mayRoll: Bool) {
        guard partition.storage != .local, !self.lifetime.isCancelled else { return }
        guard self.services.storeAge.allows(.retention(isLocal: partition.storage == .local)) else { return }
        self.changeLog(of: partition) { () throws(LogError) in
            let result = try partition.retain(
                now: self.loop.clock.monotonic, time: self.loop.clock.wall, mayRoll: mayRoll)
            try result.removable?.perform()
            if result.needsFlush { try partition.flush() }
            guard result.deletedSegments > 0 else { return }
            self.services.log.info(
                "deleted old log segments",
                ["partition": LogValue(partition.topicPartition), "segments": LogValue(result.deletedSegments)])
        }
    }

    /// Runs work on the files of a replica. If it throws, the log directory fails, and the result is nil. From any thread.
    @discardableResult
    func changeLog<Value>(of partition: Partition, _ work: () throws(LogError) -> Value) -> Value? {
        do {
            return try work()
        } catch {
            // An unavailable log is closed, or its failure has been reported.
            guard error.code != .unavailable, !partition.isRetired else { return nil }
            self.services.log.error(
                "cannot change the files of a log",
                ["partition": LogValue(partition.topicPartition), "error": LogValue(error)])
            self.services.storageWork.failures.report(partition)
            return nil
        }
    }

    /// Runs `work` on a thread that may block on the disk, and then `completion` on the loop unless `scope` is
    /// cancelled.
    ///
    /// - Parameter partition: the replica whose files the work uses, if there is only one.
    package func offLoop<Value: Sendable>(
        on partition: Partition? = nil, for scope: CancellationScope, _ work: @escaping @Sendable () -> Value,
        then completion: @escaping @Sendable (Value) -> Void
    ) {
        let job: @Sendable () -> Void = {
            guard self.objects.isWanted(scope) else { return }
            let value = work()
            self.loop.execute {
                if self.objects.isWanted(scope) { completion(value) }
            }
        }
        guard let partition else { return self.sharedWork.perform(job) }
        self.services.storageWork.perform(on: partition, job)
    }
}
