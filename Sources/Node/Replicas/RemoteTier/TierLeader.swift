import Configuration
import Core
import Log
import Metadata
import Replication
import System
import Wire

/// Drives the `ManifestWriter` of a partition that this broker leads, for one leader epoch.
///
/// A tiered leader announces, reads the manifest and compares its log with it; a takeover does that for a cloud partition.
/// Then it works in rounds: at most one upload or replacement, a manifest, a look.
final class TierLeader: @unchecked Sendable {
    // Unchecked: only the loop of the `RemoteTier` accesses the mutable state.
    let partition: Partition
    let epoch: LeaderEpoch
    let purpose: TierPurpose
    let scope: CancellationScope
    let tier: RemoteTier
    private var writer: ManifestWriter?
    private var isBusy = false
    /// The part of the round that stores segments, until they are stored.
    private var storing: CancellationScope?
    private var ticket: UploadQueue.Ticket?
    /// The result of a compaction, until it is in a confirmed manifest or was rejected.
    private var replacement: RemoteCompaction.Replacement?
    private var replaced: (@Sendable (Bool) -> Void)?
    private var isDeleting = false
    private var isReadingReceipts = false
    private var sweeps = SweepSchedule()
    /// No upload starts before this time, because the last one has failed.
    private var pausedUntil = Instant(nanoseconds: 0)

    static let retryDelay = Interval.seconds(5)

    /// The most bytes of batches in an object. An upload begins no further object after half as many.
    private var objectBytesMax: Int {
        min(RemoteSegment.batchBytesMax, self.tier.services.configuration.memory[.uploads])
    }

    init(_ partition: Partition, epoch: LeaderEpoch, purpose: TierPurpose, tier: RemoteTier) {
        self.partition = partition
        self.epoch = epoch
        self.purpose = purpose
        self.tier = tier
        self.scope = CancellationScope(within: tier.lifetime)
    }

    /// The last confirmed manifest.
    var manifest: Manifest? { self.writer?.isEstablished == true ? self.writer?.current : nil }

    func end() {
        self.scope.cancel()
        self.finishUpload(byteCount: 0)
        self.replaced.take()?(false)
    }

    func begin(after manifest: Manifest, writeAheadLog: KafkaUUID?) {
        self.begin(ManifestWriter(after: manifest, epoch: self.epoch, writeAheadLog: writeAheadLog))
    }

    func begin(_ writer: ManifestWriter) {
        precondition(self.writer == nil, "a leader begins once")
        precondition(writer.epoch == self.epoch, "a leader writes the manifests of its own epoch")
        let last = writer.current.id
        if last.epoch == self.epoch { self.tier.nextNumber = max(self.tier.nextNumber, last.number + 1) }
        self.writer = writer
        self.step()
    }

    // MARK: - Rounds

    func want(upTo offset: Offset) {
        self.writer?.want(upTo: offset)
        self.step()
    }

    func tick() {
        self.giveWayToRetention()
        self.step()
        self.readReceipts()
        if self.tier.services.storeAge.allows(.collection) { self.collect() }
    }

    func compactionBegins() { self.writer?.compactionBegins() }

    /// Swaps the result of a compaction in. Completes with true when that is confirmed, or with false if it is outdated.
    func swap(_ replacement: RemoteCompaction.Replacement, completion: @escaping @Sendable (Bool) -> Void) {
        precondition(self.replaced == nil, "a compaction waits for one swap at a time")
        precondition(self.purpose != .purge, "the objects of a local topic are not compacted")
        (self.replacement, self.replaced) = (replacement, completion)
        self.step()
    }

    /// Starts the next round, if one is due and none is running.
    func step() {
        guard !self.isBusy, self.writer != nil, !self.scope.isCancelled else { return }
        self.isBusy = true
        if let replacement = self.replacement.take() { return self.store(replacement) }
        guard let upload = self.nextUpload() else { return self.writeManifest() }
        let scope = self.beginStoring()
        let kind: UploadQueue.Kind =
            self.writer?.isTakingOver == true ? .takeover : self.purpose == .cloud ? .cloud : .tiered
        let bytes = min(upload.byteCount, Int64(self.objectBytesMax))
        self.tier.uploads.add(kind, byteCount: bytes, for: scope) { ticket in
            precondition(self.ticket == nil, "the upload of the last round has ended")
            self.ticket = ticket
            // Retention may have changed the log meanwhile.
            guard let upload = self.nextUpload() else { return self.uploadEnded(byteCount: 0) }
            self.perform(upload, rate: kind == .tiered ? self.tier.uploads.rate : nil, for: scope)
        }
    }

    private func beginStoring() -> CancellationScope {
        let scope = CancellationScope(within: self.scope)
        self.storing = scope
        return scope
    }

    /// Gives up the segments of this round if the store refuses them and records have expired, because only a manifest can
    /// free a full store. A sweep finds those that were stored.
    private func giveWayToRetention() {
        guard let storing = self.storing, self.tier.objects.refusesPuts, let (log, policy) = self.view,
            self.writer?.hasExpiredRecords(of: log, policy: policy, time: self.tier.loop.clock.wall) == true
        else { return }
        storing.cancel()
        if self.replacement == nil { self.replaced.take()?(false) }
        self.uploadEnded(byteCount: 0)
    }

    private func nextUpload() -> ManifestWriter.Upload? {
        let now = self.tier.loop.now
        guard self.purpose != .purge, now >= self.pausedUntil, let (log, policy) = self.view else { return nil }
        return self.writer?.nextUpload(of: log, policy: policy, now: now)
    }

    private func perform(_ upload: ManifestWriter.Upload, rate: Int64?, for scope: CancellationScope) {
        guard let draft = self.writer?.draft else { return }
        let (time, bytesMax) = (self.tier.loop.clock.wall, Int(min(rate ?? .max, Int64(self.objectBytesMax / 2))))
        self.tier.offLoop(on: self.partition, for: scope) {
            Result { () throws(LogError) in try self.read(upload.offsets, after: draft, bytesMax: bytesMax, time: time)
            }
        } then: { result in
            guard case .success(let read?) = result, read.endOffset >= draft.endOffset else {
                if case .failure(let error) = result {
                    self.report("cannot upload the log: \(error.message)")
                    if self.purpose == .cloud {
                        self.tier.observer?.cannotRead(self.partition.id, in: self.epoch, error)
                    }
                }
                self.pausedUntil = self.tier.loop.now + Self.retryDelay
                self.tier.objects.after(Self.retryDelay, for: self.scope) { self.step() }
                return self.uploadEnded(byteCount: 0)
            }
            if upload.offsets.lowerBound > draft.endOffset { self.noteGap(after: draft, to: upload.offsets.lowerBound) }
            let (end, epochs, producers) = (read.endOffset, read.epochs, read.producers)
            self.put(read.objects, for: scope) { segments in
                self.writer?.uploaded(upload, segments: segments, endOffset: end, epochs: epochs, producers: producers)
                self.report(nil)
                self.uploadEnded(byteCount: segments.reduce(0) { $0 + Int64($1.batchBytes) })
            }
        }
    }

    /// Reads the records for an upload; nil if the log has changed under it. Blocks on the disk.
    private func read(
        _ offsets: Range<Offset>, after draft: Manifest, bytesMax: Int, time: Timestamp
    ) throws(LogError) -> UploadTicket.Upload? {
        // After a power loss, the log of a tiered leader must not be shorter than its own manifest.
        if self.purpose == .tiered, !self.partition.isFlushed(upTo: offsets.upperBound) {
            do throws(LogError) {
                try self.partition.flush()
            } catch {
                guard error.code == .storage, !self.partition.isRetired else { return nil }
                self.tier.services.storageWork.failures.report(self.partition)
                throw error
            }
        }
        return try self.partition.readUpload(
            of: offsets, after: draft, in: self.epoch, bytesMax: bytesMax, objectBytesMax: self.objectBytesMax,
            time: time)
    }

    private func uploadEnded(byteCount: Int64) {
        self.finishUpload(byteCount: byteCount)
        self.writeManifest(mayContinue: byteCount > 0)
    }

    private func finishUpload(byteCount: Int64) {
        if let ticket = self.ticket.take() { self.tier.uploads.finished(ticket, byteCount: byteCount) }
    }

    private func store(_ replacement: RemoteCompaction.Replacement) {
        guard let range = self.writer?.range(of: replacement.sources) else {
            self.replaced.take()?(false)
            return self.writeManifest()
        }
        let compactedEnd = replacement.compactedEnd
        self.put(replacement.object.map { [$0] } ?? [], for: self.beginStoring()) { segments in
            self.writer?.compacted(range, into: segments.first, compactedEnd: compactedEnd)
            self.writeManifest()
        }
    }

    private func put(
        _ objects: [SegmentObject], for scope: CancellationScope,
        completion: @escaping @Sendable ([RemoteSegment]) -> Void
    ) {
        let segments = objects.map { object in
            var segment = object.entry
            segment.id = ObjectID(epoch: self.epoch, number: self.tier.nextNumber)
            self.tier.nextNumber += 1
            return segment
        }
        let puts = zip(segments, objects).map { (key: $0.key(of: self.partition.id), parts: $1.parts) }
        self.tier.objects.put(puts, lane: self.lane, for: scope) { completion(segments) }
    }

    /// Ends the round with a manifest, if anything has changed.
    private func writeManifest(mayContinue: Bool = false) {
        precondition(self.isBusy, "only a round writes a manifest")
        precondition(self.ticket == nil, "a manifest follows the upload of its round")
        self.storing = nil
        guard self.tier.services.storeAge.allows(.manifest(isFirst: self.manifest == nil)) else {
            return self.tier.objects.after(self.tier.checkInterval, for: self.scope) {
                self.writeManifest(mayContinue: mayContinue)
            }
        }
        let (id, image, topic) = (self.partition.id, self.tier.image, self.partition.topicPartition.topic)
        guard case (var log, let policy)? = self.view else {
            return self.endRound(isConfirmed: false, mayContinue: false)
        }
        // The first manifest after the switch fixes what is given up.
        if self.purpose == .purge, let draft = self.writer?.draft, !draft.isOfLocalTopic {
            log.logStartOffset = log.startAsLocal(with: draft, policy: policy, time: self.tier.loop.clock.wall)
        }
        let next = self.writer?.nextManifest(
            of: log, policy: policy,
            origin: .init(
                topic: topic, configs: image.configuration(of: .topic(topic)), metadataOffset: image.lastOffset),
            time: self.tier.loop.clock.wall, number: &self.tier.nextNumber)
        guard let (manifest, pages) = next else { return self.endRound(isConfirmed: true, mayContinue: mayContinue) }
        precondition(
            self.writer.map { $0.current.id < manifest.id } == true, "a new manifest is listed after the current one")
        precondition(
            (manifest.writeAheadLog != nil) == (self.purpose == .cloud),
            "exactly the manifests of cloud partitions name a write-ahead log")
        let puts = pages.map { (key: ObjectKeys.key(.page, $0.id, of: id), parts: Manifest.Page.encode($0.entries)) }
        self.tier.objects.put(puts, lane: self.lane, for: self.scope) {
            self.tier.objects.put(manifest.key, manifest.encoded(), lane: self.lane, for: self.scope) {
                self.tier.look(for: self.scope) { _ in
                    guard self.tier.leads(id, in: self.epoch) else { return }
                    self.confirmed(manifest, policy: policy)
                }
            }
        }
    }

    private func confirmed(_ manifest: Manifest, policy: TierPolicy) {
        guard let (old, isEstablished) = self.writer.map({ ($0.current, $0.isEstablished) }) else { return }
        precondition(self.writer?.draft.id == manifest.id, "the draft stays while its manifest is on its way")
        let now = self.tier.loop.now
        let dropped = self.writer?.manifestConfirmed(policy: policy, now: now) ?? 0
        if manifest.logStartOffset > old.logStartOffset, dropped > 0 {
            self.tier.services.log.info(
                "remote segments have expired",
                ["partition": self.name, "segments": LogValue(dropped), "log_start": LogValue(manifest.logStartOffset)])
        }
        if !isEstablished { self.report(nil) }
        if self.purpose == .purge {
            self.tier.retriever.wake(self.partition.id, in: self.tier)
        } else {
            self.partition.adopt(manifest, store: self.tier.storeID)
            // Only now can no late manifest of the previous leader contradict new records.
            if self.purpose == .tiered { _ = self.partition.release(self.epoch, now: now) }
            self.tier.services.recordDeletions.wake(self.partition.id)
            self.tier.observer?.confirmed(manifest)
            self.tier.offLoop(on: self.partition, for: self.scope) {
                self.tier.trim(self.partition, mayRoll: false)
            } then: {
            }
        }
        self.endRound(isConfirmed: true, mayContinue: true)
    }

    private func endRound(isConfirmed: Bool, mayContinue: Bool) {
        precondition(self.isBusy, "a round ends once")
        self.isBusy = false
        if self.replacement == nil { self.replaced.take()?(isConfirmed) }
        if mayContinue || self.replacement != nil { self.step() }
    }

    // MARK: - Garbage

    private func readReceipts() {
        guard self.purpose == .purge, self.writer?.awaitsReceipts == true, !self.isReadingReceipts else { return }
        self.isReadingReceipts = true
        self.tier.objects.list(prefix: ObjectKeys.folder(.receipt, of: self.partition.id), for: self.scope) {
            entries in
            self.isReadingReceipts = false
            guard !self.isBusy, let replicas = self.tier.image.partition(self.partition.id)?.replicas else { return }
            self.writer?.received(entries.map(\.key), replicas: replicas)
            self.step()
        }
    }

    private func collect() {
        guard !self.isDeleting, self.manifest != nil, let (_, policy) = self.view else { return }
        let now = self.tier.loop.now
        self.isDeleting = true
        if self.sweeps.tick() {
            return self.tier.objects.list(prefix: ObjectKeys.partition(self.partition.id), for: self.scope) {
                entries in
                self.writer?.sweep(entries.map(\.key), policy: policy, now: self.tier.loop.now)
                self.isDeleting = false
            }
        }
        let keys = self.writer?.takeGarbage(now: now) ?? []
        self.tier.objects.delete(keys, for: self.scope) {
            self.isDeleting = false
            guard !keys.isEmpty else { return }
            self.sweeps.objectsDeleted()
            let folder = ObjectKeys.folder(.segment, of: self.partition.id)
            let segments = keys.count { $0.hasPrefix(folder) }
            self.tier.services.log.log(
                segments > 0 ? .info : .debug, "deleted objects that the manifest no longer names",
                ["partition": self.name, "objects": LogValue(keys.count), "segments": LogValue(segments)])
        }
    }

    // MARK: - Helpers

    /// The log and its configs; nil if the replica does not lead in this epoch any more.
    var view: (log: LocalLog, policy: TierPolicy)? {
        // The replicas learn of a switch before the tier does.
        self.partition.tierView(in: self.epoch, store: self.tier.storeID, isLocal: self.purpose == .purge)
    }

    /// A partition that is held back does not wait behind uploads.
    var lane: ObjectLane { self.partition.withAgreement { $0.hold == nil } ? .bulk : .writeAhead }

    var name: LogValue { LogValue(self.partition.topicPartition) }

    /// Logs a problem, and fails the health check until it is nil or the leader changes.
    func report(_ problem: String?) {
        let text = problem.map { "partition \(self.partition.topicPartition): \($0)" }
        self.tier.problems.report(text, of: .partition(self.partition.id))
    }

    private func noteGap(after draft: Manifest, to offset: Offset) {
        let first = max(draft.endOffset, self.partition.logStartOffset)
        guard first < offset else { return }
        // A crash can undo the log start that retention set while the topic was local. The leader epochs still begin there.
        let retained: Offset = self.partition.localLog.epochs.first?.startOffset ?? offset
        if retained < offset {
            self.tier.services.report(.missingRecords, in: self.partition, from: max(first, retained))
        }
        self.tier.services.log.warn(
            "neither the log nor the object store has some records",
            ["partition": self.name, "first": LogValue(first), "last": LogValue(offset - 1)])
    }
}
