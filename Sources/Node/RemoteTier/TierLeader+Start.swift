import ApusCore
import ClusterMetadata
import EventLoop
import LogStorage
import Replicas
import StoredObjects
import Telemetry
import Tiering

/// A new leader of a tiered partition announces, reads the manifest, and follows the `StartVerdict`. While the log and the
/// store disagree, it reads again from time to time, because an operator may mend the store.
extension TierLeader {
    /// How long a restarted leader waits for the store before it serves its own log.
    private static let precautionMax = Interval.seconds(5)

    func announce() {
        if self.partition.isHeldAsPrecaution {
            self.tier.objects.after(Self.precautionMax, for: self.scope) {
                let isReleased = self.partition.release(
                    self.epoch, isVerified: self.isVerified, now: self.tier.loop.now)
                guard isReleased, !self.isVerified else { return }
                self.tier.services.log.warn(
                    "serving a log that the object store has not confirmed; if the disk is an older copy, offsets are used again",
                    ["partition": self.name])
            }
        }
        self.tier.announce(for: self.scope) { self.read() }
    }

    private func read(isRepeated: Bool = false) {
        let blank = Manifest(partition: self.partition.id)
        self.tier.readManifest(of: self.partition.id, lane: self.lane, for: self.scope) { result in
            switch (result, self.purpose) {
            case (.success(nil), .purge):
                break
            case (.success(let manifest?), .purge) where manifest.id.epoch <= self.epoch:
                self.beginPurge(after: manifest)
            case (.success(let manifest), _):
                self.compare(with: manifest ?? blank, isRepeated: isRepeated)
            case (.failure, .purge):
                // The `LogRetriever` reports the damage if the log needs the store.
                if self.partition.hasRemoteRecords {
                    self.readLater()
                } else {
                    self.begin(after: blank, writeAheadLog: nil)
                }
            case (.failure(let error), _):
                self.report("\(error); restore it, or switch tiering off to give up the records in the store")
                self.readLater()
            }
        }
    }

    private func readLater() {
        self.tier.objects.after(Self.retryDelay, for: self.scope) { self.read(isRepeated: true) }
    }

    private func beginPurge(after manifest: Manifest) {
        guard let (log, policy) = self.view else { return self.readLater() }
        switch PurgeVerdict(log: log, manifest: manifest, policy: policy) {
        case .purge:
            return self.begin(after: manifest, writeAheadLog: nil)
        case .storeLacks(let gap):
            self.report(gap, after: manifest)
        case .keep(let cause):
            self.report(
                "tiering is switched off, and the store keeps its records: \(cause). Switch tiering on and restart "
                    + "this broker to continue with them, or save them with 'apus cloud export'. To give them up, set "
                    + "unclean.leader.election.enable=true on the topic")
        }
        self.readLater()
    }

    /// A new manifest would make garbage of the segments that have the records of `gap`.
    private func report(_ gap: Range<Offset>, after manifest: Manifest) {
        self.report(
            "the log begins at offset \(gap.upperBound), but the store ends at \(manifest.endOffset), so nothing is "
                + "uploaded or deleted; elect a replica that has the records, copy the newer objects back into the "
                + "store, or delete the records before "
                + "\(gap.upperBound), for which a compacted topic needs cleanup.policy=compact,delete")
    }

    private func compare(with manifest: Manifest, isRepeated: Bool) {
        guard let (log, policy) = self.view else { return }
        let leadership = StartVerdict.Leadership(
            epoch: self.epoch, isOnlyReplica: self.tier.image.partition(self.partition.id)?.replicas.count == 1,
            allowsUncleanElection: policy.allowsUncleanElection)
        let verdict = StartVerdict(
            log: log, manifest: manifest, wasLocal: manifest.isOfLocalTopic, leadership: leadership)
        self.partition.forbidWrites(in: verdict.forbidsWrites ? self.epoch : nil)
        switch verdict {
        case .resume(let requiredEnd):
            return self.resume(after: manifest, requiredEnd: requiredEnd)
        case .uploadAgain:
            return self.resume(after: manifest, requiredEnd: manifest.endOffset, anew: true)
        case .replaceLog(let cause):
            return self.replaceLog(by: manifest, cause: cause, oldEnd: log.endOffset)
        case .diverged(let cause):
            self.report(
                "\(cause), so it takes no records. Switch tiering off to go on with the log, or set "
                    + "unclean.leader.election.enable=true on the topic and restart this broker to give up those in the log"
            )
        case .storeLacks(let gap):
            self.report(gap, after: manifest)
        case .laterLeader where isRepeated:
            self.report(
                "\(manifest.key) is of a later leader than this one in epoch \(self.epoch), so it takes no records. This "
                    + "broker's metadata is behind. If the controllers were started from an older copy of their disks, "
                    + "start them from the newest, or use 'apus cloud restore'")
        case .laterLeader:
            // Usually the metadata is about to end this leadership.
            break
        }
        self.readLater()
    }

    private func replaceLog(by manifest: Manifest, cause: String, oldEnd: Offset) {
        let time = self.tier.loop.clock.wall
        self.tier.offLoop(for: self.scope) {
            Result { () throws(LogError) in try self.partition.restart(from: manifest, heldIn: self.epoch, time: time) }
        } then: { result in
            switch result {
            case .success(true):
                self.tier.services.log.warn(
                    "replaced the log of a new leader by the records in the object store",
                    ["partition": self.name, "cause": LogValue(cause), "old_end": LogValue(oldEnd)])
                self.partition.forbidWrites(in: nil)
                self.resume(after: manifest)
            case .success(false):
                guard self.view != nil else { return }
                self.report(
                    "\(cause), so it takes no records. Restart this broker to continue at the end of the store, or "
                        + "switch tiering off to go on with the log")
                self.readLater()
            case .failure(let error):
                self.report(error.message)
            }
        }
    }

    /// The log continues the manifest. Its mark must say so durably before the store gets any of its unverified records.
    private func resume(after manifest: Manifest, requiredEnd: Offset = 0, anew: Bool = false) {
        self.isVerified = true
        var writer = ManifestWriter(after: manifest, epoch: self.epoch, writeAheadLog: nil)
        writer.require(upTo: requiredEnd, anew: anew)
        guard self.view?.log.unverifiedOffset != nil else { return self.begin(writer) }
        self.tier.offLoop(for: self.scope) {
            self.tier.changeLog(of: self.partition) { () throws(LogError) in try self.partition.noteVerified() } != nil
        } then: { [writer] isNoted in
            if isNoted { self.begin(writer) }
        }
    }
}
