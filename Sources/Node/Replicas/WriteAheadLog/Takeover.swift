import Configuration
import Core
import Log
import Metadata
import Replication
import System
import Wire

/// A cloud partition that this broker was elected for and does not serve yet.
final class Takeover: @unchecked Sendable {
    // Unchecked: only the loop of the tier accesses the variables.

    let partition: Partition
    let term: LeaderTerm
    let beganAt: Instant
    /// The term has ended.
    var isCancelled = false
    /// The manifest from which the local log was restarted: the current one, or the start of a log from a lost store.
    fileprivate(set) var manifest: Manifest?

    init(_ partition: Partition, epoch: LeaderEpoch, now: Instant) {
        self.partition = partition
        self.term = LeaderTerm(partition.id, epoch: epoch)
        self.beganAt = now
    }
}

/// Rebuilds the logs of the partitions that one metadata publication gave to this broker. It is the same after a crash, a
/// restart and a move:
///
/// 1. Announce, so that no earlier leader confirms anything that the next steps miss.
/// 2. Read each current manifest, and replace the local log by an empty one at its end.
/// 3. Append what follows from the write-ahead logs that the manifests name.
/// 4. Append what follows from this broker's closed caches.
/// 5. Wait if acknowledged records are missing all the same, unless the topic allows unclean elections.
///
/// It gives a partition back to a former owner whose log may have more. It changes nothing in the store but the notice, so
/// it can end and be repeated at any point.
final class TakeoverGroup: @unchecked Sendable {
    // Unchecked: only the loop of the tier accesses the variables.

    private let takeovers: [Takeover]
    private let tier: RemoteTier
    private let store: LogStore
    private let inquiry: FormerOwnerInquiry
    /// False if the controller has just refused to move these partitions.
    private let mayGiveBack: Bool
    /// Called for each takeover that is not cancelled, with the reason if its log is not complete.
    private let completion: @Sendable (Takeover, _ problem: String?) -> Void
    private let scope = CancellationScope()
    /// The number of takeovers in step 2.
    private var restartingCount: Int
    private var restarted: [KafkaUUID: [(takeover: Takeover, manifest: Manifest)]] = [:]
    private var returning: [(takeover: Takeover, broker: NodeID)] = []

    /// The partitions that are given back after step 2 within this time share a request.
    private static let gatheringTime = Interval.milliseconds(10)

    init(
        _ takeovers: [Takeover], tier: RemoteTier, store: LogStore, inquiry: FormerOwnerInquiry,
        mayGiveBack: Bool = true,
        completion: @escaping @Sendable (Takeover, _ problem: String?) -> Void
    ) {
        precondition(!takeovers.isEmpty, "a group has a takeover")
        self.takeovers = takeovers
        self.restartingCount = takeovers.count
        self.tier = tier
        self.store = store
        self.inquiry = inquiry
        self.mayGiveBack = mayGiveBack
        self.completion = completion
    }

    func start() {
        self.tier.announce(for: self.scope) {
            for takeover in self.takeovers { self.readManifest(of: takeover) }
        }
    }

    private func readManifest(of takeover: Takeover) {
        guard !takeover.isCancelled else { return self.endStep() }
        let topic = takeover.partition.topicPartition.topic
        if let rollback = self.inquiry.rollback,
            rollback.stops(allowsUncleanElection: self.tier.allowsUncleanElection(of: topic))
        {
            self.finish(takeover, problem: rollback.problem)
            return self.endStep()
        }
        let id = takeover.term.partition
        self.tier.readManifest(of: id, lane: .writeAhead, for: self.scope) { result in
            let claim = self.inquiry.owners?.claim(of: id, after: nil)
            let claimedStore = claim.map { StoreMatch(log: $0.store, cluster: self.tier.storeID) }
            switch StoreAgreement.takeOver(id, in: takeover.term.epoch, found: result, claimedStore: claimedStore) {
            case .success(let manifest):
                guard self.givesBack(takeover, after: manifest, log: nil) else {
                    return self.restart(takeover, from: manifest)
                }
            case .failure(let disagreement):
                self.finish(takeover, problem: disagreement.problem)
            }
            self.endStep()
        }
    }

    /// Ends a takeover if a former owner should do it. It begins again if the controller does not agree.
    private func givesBack(_ takeover: Takeover, after manifest: Manifest?, log: LocalLog?) -> Bool {
        guard self.mayGiveBack,
            let broker = self.inquiry.owners?.broker(toGet: takeover.term.partition, after: manifest, log: log)
        else { return false }
        self.returning.append((takeover, broker))
        // A former owner reads its write-ahead log once for each request.
        if self.returning.count == 1, self.restartingCount == 0 {
            self.tier.objects.after(Self.gatheringTime, for: self.scope) { self.giveBack() }
        }
        return true
    }

    private func giveBack() {
        defer { self.returning = [] }
        self.inquiry.giveBack(self.returning.filter { !$0.takeover.isCancelled }) { kept in
            TakeoverGroup(
                kept, tier: self.tier, store: self.store, inquiry: self.inquiry, mayGiveBack: false,
                completion: self.completion
            ).start()
        }
    }

    private func restart(_ takeover: Takeover, from stored: Manifest?) {
        let time = self.tier.loop.clock.wall
        let foreignCache = self.caches(of: takeover, after: stored).first { $0.isOfOtherStore(than: self.tier.storeID) }
        let store = self.tier.storeID
        self.tier.offLoop(on: takeover.partition, for: self.scope) {
            let manifest = stored ?? foreignCache?.beginning(log: self.tier.services.log)
            let result = Result { () throws(LogError) in
                try takeover.partition.restart(from: manifest, in: store, heldIn: takeover.term.epoch, time: time)
            }
            return (result, manifest)
        } then: { result, manifest in
            takeover.manifest = manifest
            switch (result, manifest, manifest?.writeAheadLog) {
            case (.success(true), let manifest?, let writeAheadLog?):
                self.restarted[writeAheadLog, default: []].append((takeover, manifest))
            case (.success(true), _, _): self.replayCaches(of: takeover, after: nil)
            // The replica has failed, or newer metadata is on its way.
            case (.success(false), _, _): break
            case (.failure(let error), _, _):
                self.finish(takeover, problem: "cannot restart the log: \(error.message)")
            }
            self.endStep()
        }
    }

    /// The write-ahead logs are listed after the last manifest was read, so that each is read once.
    private func endStep() {
        precondition(self.restartingCount > 0, "each takeover ends step 2 once")
        self.restartingCount -= 1
        guard self.restartingCount == 0 else { return }
        self.giveBack()
        let reader = WriteAheadReader(tier: self.tier, lane: .writeAhead, scope: self.scope)
        for (writeAheadLog, members) in self.restarted.sorted(by: { $0.key < $1.key }) {
            let replay = WriteAheadReplay(members, reader: reader) { takeover, outcome in
                switch outcome {
                case .read(let tail): self.replayCaches(of: takeover, after: tail)
                case .failed(let problem): self.finish(takeover, problem: problem)
                }
            }
            replay.start(writeAheadLog: writeAheadLog)
        }
    }

    private func caches(of takeover: Takeover, after manifest: Manifest?) -> [ClosedCache] {
        let all = self.store.closedCaches(of: takeover.term.partition)
        return StoreAgreement.replayable(all, after: manifest, store: self.tier.storeID)
    }

    /// - Parameter tail: what the write-ahead log had; nil if the manifest names none.
    private func replayCaches(of takeover: Takeover, after tail: WriteAheadTail?) {
        let (caches, identity) = (self.caches(of: takeover, after: takeover.manifest), self.tier.storeID)
        guard !caches.isEmpty else { return self.conclude(takeover, after: tail, lacking: []) }
        let replay = CacheReplay(
            partition: takeover.partition, epoch: takeover.term.epoch,
            storedEpoch: takeover.manifest?.id.epoch ?? .unknown,
            caches: caches, time: self.tier.loop.clock.wall, log: self.tier.services.log)
        self.tier.offLoop(for: self.scope) {
            replay.perform().filter {
                !$0.cache.isOfOtherStore(than: identity) && self.store.hasDirectory(of: $0.cache)
            }
        } then: {
            self.conclude(takeover, after: tail, lacking: $0)
        }
    }

    private func conclude(
        _ takeover: Takeover, after tail: WriteAheadTail?, lacking: [(cache: ClosedCache, missing: Range<Offset>)]
    ) {
        let (id, topic) = (takeover.term.partition, takeover.partition.topicPartition.topic)
        let log = takeover.partition.localLog
        if self.givesBack(takeover, after: takeover.manifest, log: log) { return }
        let isTailWhole = log.endOffset >= tail?.highWatermark ?? 0
        let damage = isTailWhole ? nil : tail?.loss(topic: topic)
        let shown =
            lacking.first.map { $0.cache.describe(missing: $0.missing) }
            ?? self.inquiry.owners?.loss(
                of: id, topic: topic, after: takeover.manifest, log: log, store: self.tier.storeID)
        guard let loss = damage?.description ?? shown else {
            return self.finish(takeover, reportingUnmarkedLogsBeyond: log.endOffset)
        }
        // If a later leader has freed the chunks, the look cancels this takeover.
        self.tier.look(for: self.scope) { image in
            guard image.partition(id)?.leaderEpoch == takeover.term.epoch else { return }
            let disagreement = Disagreement.lostRecords(cause: loss)
            if disagreement.stops(allowsUncleanElection: self.tier.allowsUncleanElection(of: topic)) {
                return self.finish(takeover, problem: disagreement.problem)
            }
            self.tier.services.log.warn(
                "going on without acknowledged records, because of unclean.leader.election.enable",
                ["partition": LogValue(takeover.partition.topicPartition), "cause": LogValue(loss)])
            self.tier.offLoop(for: self.scope) {
                let kept = StoreAgreement.kept(self.store.closedCaches(of: id), lacking: lacking.map { $0.cache })
                for cache in kept { self.store.settle(cache, .keep, id: .zero) }
            } then: {
                self.finish(takeover, problem: nil)
            }
        }
    }

    /// Keeps and reports the closed logs that have lost their marks, but had committed more than the store has.
    private func finish(_ takeover: Takeover, reportingUnmarkedLogsBeyond end: Offset) {
        let id = takeover.term.partition
        let longer = self.store.closedCaches(of: id).filter { self.store.unmarkedEnd(of: $0) > end }
        guard !longer.isEmpty else { return self.finish(takeover, problem: nil) }
        self.tier.look(for: self.scope) { image in
            guard image.partition(id)?.leaderEpoch == takeover.term.epoch else { return }
            self.tier.services.report(.missingRecords, in: takeover.partition, from: end)
            self.tier.offLoop(for: self.scope) {
                for cache in longer { self.store.settle(cache, .keep, id: .zero) }
            } then: {
                self.finish(takeover, problem: nil)
            }
        }
    }

    private func finish(_ takeover: Takeover, problem: String?) {
        if !takeover.isCancelled { self.completion(takeover, problem) }
    }
}
