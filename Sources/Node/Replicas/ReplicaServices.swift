package import Configuration
package import Core
package import Metadata
package import Replication
package import Synchronization
package import System

/// The delayed requests of clients and followers, which wait for changes of partitions.
package protocol DelayedRequests: AnyObject, Sendable {
    /// Completes or repeats the requests in the effects of a partition. Called by the thread that changed the partition,
    /// so it only schedules the work.
    func wake(_ effects: borrowing ReplicaEffects)

    /// Responds to all delayed fetches of followers soon, because leaders change.
    func releaseFollowers()

    /// This broker has appended the records of a leader, so its disk is about to be flushed.
    func followerAppended(now: Instant)
}

/// Services that all replicas of a broker share.
package final class ReplicaServices: Sendable {
    package let configuration: BrokerConfiguration
    package let replicas = ReplicaRegistry()
    package let controller: ControllerChannel
    package let storageWork: StorageWork
    package let log: Logger
    package let clock: NodeClock
    /// Creates seeds for components with their own random number generator.
    package let seeds: SeedSource
    /// The state of log compaction for the metrics.
    package let compaction = CompactionStatus()
    package let damage = DamageReports()
    /// DeleteRecords requests that wait for followers.
    package let recordDeletions = RecordDeletionWaits()
    /// The dynamic configuration of the broker. `ReplicaAssigner` updates it when the metadata changes.
    package let dynamic: Mutex<DynamicBrokerConfiguration>
    /// The dynamic configuration of log compaction, updated in the same way.
    let cleaning: Mutex<LogCleanerConfiguration>
    /// Limits the rate at which this broker sends records to followers that catch up.
    package let leaderThrottle: ReplicationThrottle
    /// Limits the rate at which this broker fetches records to catch up.
    let followerThrottle: ReplicationThrottle
    /// Limits the rate at which this broker copies replicas that are added to it.
    let moveThrottle: MoveThrottle
    let producerTally = ProducerTally()
    /// The reports of the image that the replicas follow. Fetchers need them before the image is published.
    let lossReports = Mutex(LossReportStore())
    /// Set by `ReplicaAssigner` before it opens a log.
    let store = Mutex<LogStore?>(nil)
    package let suspicions = PeerSuspicions()
    package let recentElections = RecentElections()
    package let brokerEpoch = CurrentBrokerEpoch()
    private let knownStoreAge = Mutex(FormerOwners.StoreAge.unexamined)
    /// The latest `StoreContract.untestedPeers`.
    package let untestedPeers = Mutex<[NodeID]>([])
    /// The loops for the connections to leaders.
    let dataLoops: [EventLoop]
    let delayedRequests: any DelayedRequests
    let effects: EffectExecutor

    package init(
        configuration: BrokerConfiguration, controller: ControllerChannel, dataLoops: [EventLoop],
        delayedRequests: any DelayedRequests, storageWork: StorageWork, log: Logger, clock: NodeClock, seed: UInt64
    ) {
        self.configuration = configuration
        self.controller = controller
        self.storageWork = storageWork
        self.log = log
        self.clock = clock
        self.seeds = SeedSource(seed: seed)
        self.dynamic = Mutex(DynamicBrokerConfiguration(configuration.layers))
        self.cleaning = Mutex(LogCleanerConfiguration(configuration.layers))
        self.leaderThrottle = ReplicationThrottle(windows: .ofReplication(configuration.settings))
        self.followerThrottle = ReplicationThrottle(windows: .ofReplication(configuration.settings))
        self.moveThrottle = MoveThrottle(configuration: configuration)
        self.dataLoops = dataLoops
        self.delayedRequests = delayedRequests
        self.effects = EffectExecutor(
            delayedRequests: delayedRequests, recordDeletions: self.recordDeletions,
            proposals: ISRProposalSender(
                controller: controller, localID: configuration.nodeID, brokerEpoch: self.brokerEpoch),
            storageWork: storageWork, damage: self.damage)
    }

    /// What the stamp of this broker has last shown about the object store. Thread-safe.
    package var storeAge: FormerOwners.StoreAge {
        get { self.knownStoreAge.withLock { $0 } }
        set { self.knownStoreAge.withLock { $0 = newValue } }
    }

    /// Makes an incident a finding. Uses no file: it survives a power loss once a thread of the disk has written it.
    package func report(_ kind: LogIncident.Kind, in partition: Partition, from offset: Offset) {
        let incident = LogIncident(kind, in: partition.topicPartition, from: offset, at: self.clock.wall)
        guard let store = self.store.withLock({ $0 }), store.note(incident) else { return }
        self.storageWork.perform(on: partition) { store.saveIncidents() }
    }

    /// Like `report`, with a log line, for `AppendReply.mayBeRepeated`.
    package func reportRepeat(in partition: Partition, at offset: Offset) {
        let incident = LogIncident(.repeatedBatch, in: partition.topicPartition, from: offset, at: self.clock.wall)
        guard let store = self.store.withLock({ $0 }), store.note(incident) else { return }
        store.log.warn(
            "stored a batch that an earlier leader may have stored and deleted",
            ["partition": LogValue(partition.topicPartition), "offset": LogValue(offset)])
        self.storageWork.perform(on: partition) { store.saveIncidents() }
    }

    /// Warns if a follower whose log starts at `offset` cannot recognize a retry that this leader would.
    ///
    /// Only the leader knows the producers of its deleted batches. A retry is unlikely, so a log line is enough.
    package func warnOfSkippedProducers(in partition: Partition, before offset: Offset, follower: NodeID) {
        guard partition.losesProducers(skippingTo: offset) else { return }
        self.log.warn(
            "a follower skips deleted batches of producers; if it becomes leader, their retries may be stored twice",
            [
                "partition": LogValue(partition.topicPartition), "follower": LogValue(follower),
                "start": LogValue(offset),
            ])
    }

    /// The loops of the node were stopped. Releases all waiting requests.
    package func abandon() {
        self.store.withLock { $0 = nil }
        self.damage.stop()
        self.recordDeletions.abandon()
        self.effects.proposals.abandon()
        for disk in self.storageWork.disks { disk.writer.abandon() }
    }
}

/// Executes the effects of all partitions of a broker. Every partition refers to it, so it refers to none of them.
final class EffectExecutor: ReplicaEffectHandler {
    private let delayedRequests: any DelayedRequests
    private let recordDeletions: RecordDeletionWaits
    let proposals: ISRProposalSender
    private let storageWork: StorageWork
    private let damage: DamageReports

    init(
        delayedRequests: any DelayedRequests, recordDeletions: RecordDeletionWaits, proposals: ISRProposalSender,
        storageWork: StorageWork, damage: DamageReports
    ) {
        self.damage = damage
        self.delayedRequests = delayedRequests
        self.recordDeletions = recordDeletions
        self.proposals = proposals
        self.storageWork = storageWork
    }

    func writer(of partition: Partition) -> LogWriter? { self.storageWork.disk(of: partition).writer }

    func execute(_ effects: borrowing ReplicaEffects, of partition: Partition) {
        if effects.hasLogFailed { self.storageWork.failures.report(partition) }
        if let offsets = effects.suspectedOffsets { self.damage.suspect(offsets, in: partition) }
        if effects.lowWatermark != nil { self.recordDeletions.wake(partition.id) }
        if let proposal = effects.proposal { self.proposals.enqueue(proposal, of: partition) }
        self.delayedRequests.wake(effects)
    }
}
