package import Configuration
package import Core
package import Log
package import Metadata
import Replication
import System
package import Wire

/// Follows the cloud partitions that this broker is elected for: takes each over, and then gives it to the write-ahead
/// log.
///
/// | From | To | Cause |
/// |---|---|---|
/// | (none) | taking over | the metadata names this broker as leader in a new epoch, and the `FormerOwnerInquiry` has ended |
/// | taking over | taking over | a step has failed; it starts again after a pause |
/// | taking over | served | the tail is uploaded, and the first manifest of the epoch is confirmed |
/// | taking over, served | resigned | the local log is damaged; the controller is asked for a new epoch |
/// | any | (none) | the metadata has another leader or epoch, or lacks the partition |
package final class CloudPartitions: TierObserver, @unchecked Sendable {
    // Unchecked: only the loop of the tier accesses the variables.

    private let tier: RemoteTier
    private let store: LogStore
    private let writeAheadLog: WriteAheadLog
    private let inquiry: FormerOwnerInquiry
    /// Reports damaged logs as lost (KIP-858), so that the controller elects an owner again.
    private let resignations: DirectoryAssignmentSender
    /// The epoch of each partition, with its takeover until it is served.
    private var terms: [TopicIDPartition: (epoch: LeaderEpoch, takeover: Takeover?)] = [:]
    /// The takeovers that start again together after the pause.
    private var failed: [Takeover] = []
    /// The takeovers that wait for the inquiry; nil when it has ended.
    private var waiting: [Takeover]? = []
    private var hasMetadata = false

    private static let retryPause = Interval.seconds(2)

    private var services: ReplicaServices { self.tier.services }
    private var now: Instant { self.tier.loop.clock.monotonic }

    /// - Parameter incarnationID: the id of this process, which names its write-ahead log.
    package init(
        tier: RemoteTier, configuration: CloudConfiguration, store: LogStore, incarnationID: KafkaUUID,
        inquiry: FormerOwnerInquiry
    ) {
        self.tier = tier
        self.store = store
        self.writeAheadLog = WriteAheadLog(id: incarnationID, configuration: configuration, tier: tier)
        self.inquiry = inquiry
        self.resignations = DirectoryAssignmentSender(services: tier.services, log: tier.services.log)
        tier.observer = self
    }

    package func applied(_ publication: MetadataPublication) {
        let (image, delta) = (publication.image, publication.delta)
        let deleted =
            delta.deletedTopics.isEmpty ? [] : self.terms.keys.filter { delta.deletedTopics[$0.topicID] != nil }
        var takeovers: [Takeover] = []
        for id in (deleted + delta.changedPartitions).sorted() {
            let epoch = self.ownEpoch(of: id, in: image)
            guard epoch != self.terms[id]?.epoch else { continue }
            self.end(id)
            guard let epoch, let partition = self.services.replicas[id] else { continue }
            let takeover = Takeover(partition, epoch: epoch, now: self.now)
            self.terms[id] = (epoch, takeover)
            takeovers.append(takeover)
        }
        self.start(takeovers)
        guard !self.hasMetadata else { return }
        self.hasMetadata = true
        self.tier.trials.start(with: self.store, tier: self.tier)
        self.inquiry.start(with: self.store) { [weak self] in
            guard let self else { return }
            self.start(self.waiting.take() ?? [])
        }
        self.collectLater()
        CacheCollector(tier: self.tier, store: self.store, inquiry: self.inquiry).start()
    }

    package func confirmed(_ manifest: Manifest) {
        let id = manifest.partition
        guard let term = self.terms[id], term.epoch == manifest.id.epoch else { return }
        guard let takeover = term.takeover else { return self.writeAheadLog.confirmed(manifest) }
        self.terms[id]?.takeover = nil
        guard self.writeAheadLog.begin(takeover.partition, after: manifest) else { return }
        self.services.log.debug(
            "took over cloud partition",
            [
                "partition": LogValue(takeover.partition.topicPartition), "epoch": LogValue(term.epoch),
                "endOffset": LogValue(manifest.endOffset), "ms": LogValue((self.now - takeover.beganAt).milliseconds),
            ])
    }

    /// The store has all acknowledged records, so a takeover repairs the log. Only an I/O error fails the log directory.
    package func cannotRead(_ id: TopicIDPartition, in epoch: LeaderEpoch, _ error: LogError) {
        let isDiskFailure = error.code == .storage && error.cause?.isForWantOfDescriptors != true
        let canReport = (self.tier.image.metadataVersion ?? .oldest) >= .directoryAssignment
        guard let term = self.terms[id], term.epoch == epoch, let partition = self.services.replicas[id],
            partition.resign(epoch, failure: isDiskFailure || !canReport ? error : nil), !isDiskFailure, canReport
        else { return }
        self.services.log.error(
            "cannot read the local log of a cloud partition; its next owner rebuilds it from the object store",
            ["partition": LogValue(partition.topicPartition), "error": LogValue(error.message)])
        // A disk that damages every new log must not cause elections without a pause.
        self.tier.objects.after(term.takeover == nil ? .zero : Self.retryPause, for: self.tier.lifetime) {
            if self.terms[id]?.epoch == epoch { self.resignations.place([.init(id, DirectoryID.lost)]) }
        }
    }

    /// The leader epoch of a cloud partition that this broker leads.
    private func ownEpoch(of id: TopicIDPartition, in image: MetadataImage) -> LeaderEpoch? {
        guard let topic = image.topic(id: id.topicID), let state = topic[id.partition],
            state.leader == self.services.configuration.nodeID, image.isCloudTopic(topic.name)
        else { return nil }
        return state.leaderEpoch
    }

    private func end(_ id: TopicIDPartition) {
        guard let term = self.terms.removeValue(forKey: id) else { return }
        self.resignations.settle([id])
        guard let takeover = term.takeover else { return self.writeAheadLog.end(LeaderTerm(id, epoch: term.epoch)) }
        takeover.isCancelled = true
        self.tier.problems.report(nil, of: .takeover(id))
    }

    private func start(_ takeovers: [Takeover]) {
        guard !takeovers.isEmpty, self.waiting?.append(contentsOf: takeovers) == nil else { return }
        TakeoverGroup(takeovers, tier: self.tier, store: self.store, inquiry: self.inquiry) {
            self.rebuilt($0, problem: $1)
        }.start()
    }

    private func rebuilt(_ takeover: Takeover, problem: String?) {
        let (id, epoch) = (takeover.term.partition, takeover.term.epoch)
        precondition(self.terms[id]?.epoch == epoch, "the takeover of an ended term is cancelled")
        let text = problem.map { "partition \(takeover.partition.topicPartition): cannot take it over: \($0)" }
        self.tier.problems.report(text, of: .takeover(id))
        guard problem != nil else {
            return self.tier.lead(
                takeover.partition, epoch: epoch, from: takeover.manifest, writeAheadLog: self.writeAheadLog.id)
        }
        self.failed.append(takeover)
        guard self.failed.count == 1 else { return }
        self.tier.objects.after(Self.retryPause, for: self.tier.lifetime) {
            let takeovers = self.failed.filter { !$0.isCancelled }
            self.failed = []
            self.start(takeovers)
        }
    }

    // MARK: - Collection

    private func collectLater() {
        self.tier.objects.after(self.tier.taskInterval, for: self.tier.lifetime) {
            guard self.services.storeAge.allows(.collection) else { return self.collectLater() }
            self.writeAheadLog.collect {
                guard self.tier.isCollector else { return self.collectLater() }
                WriteAheadCollector(tier: self.tier, log: self.services.log) { self.collectLater() }.start()
            }
        }
    }
}
