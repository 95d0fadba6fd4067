import Core
import Log
import Replication
import System
import Wire

/// A new leader of a tiered partition announces, reads the manifest, and follows the `StoreAgreement`. While the log and the
/// store disagree, it reads again from time to time, because an operator may mend the store.
extension TierLeader {
    /// How long a held leader waits for the store before it reports that.
    private static let silenceMax = Interval.seconds(5)

    func announce() {
        let unanswered = CancellationScope(within: self.scope)
        self.tier.objects.after(Self.silenceMax, for: unanswered) {
            guard self.partition.withAgreement({ $0.hold != nil }) else { return }
            self.report(Disagreement.uncompared(topic: self.partition.topicPartition.topic).problem)
        }
        self.tier.announce(for: self.scope) { self.read(ending: unanswered) }
    }

    /// - Parameter unanswered: nil if the read is repeated.
    private func read(ending unanswered: CancellationScope? = nil) {
        let blank = Manifest(partition: self.partition.id)
        self.tier.readManifest(of: self.partition.id, lane: self.lane, for: self.scope) { result in
            unanswered?.cancel()
            let found: Result<Manifest, DamagedObject> = result.map { $0 ?? blank }
            let manifest = if case .success(let stored) = found { stored } else { blank }
            let action = self.partition.compare(
                with: found, in: self.epoch, store: self.tier.storeID, isPurging: self.purpose == .purge,
                isRepeated: unanswered == nil)
            if action.endsHold(after: manifest) { _ = self.partition.release(self.epoch, now: self.tier.loop.now) }
            switch action {
            case .resume(let requiredEnd, let wantedEnd):
                self.resume(after: manifest, requiredEnd: requiredEnd, wantedEnd: wantedEnd)
            case .uploadAgain: self.resume(after: manifest, requiredEnd: manifest.endOffset, anew: true)
            case .replaceLog(let cause): self.replaceLog(by: manifest, cause: cause)
            case .purge: self.begin(after: manifest, writeAheadLog: nil)
            case .wait: self.readLater()
            case .stop(let disagreement): self.stop(for: disagreement)
            case .end: break
            }
        }
    }

    private func readLater() {
        self.tier.objects.after(Self.retryDelay, for: self.scope) { self.read() }
    }

    private func stop(for disagreement: Disagreement) {
        self.report(disagreement.problem)
        self.readLater()
    }

    private func replaceLog(by manifest: Manifest, cause: String) {
        let oldEnd = self.partition.localLog.endOffset
        let (store, time) = (self.tier.storeID, self.tier.loop.clock.wall)
        self.tier.offLoop(on: self.partition, for: self.scope) {
            Result { () throws(LogError) in
                try self.partition.restart(from: manifest, in: store, heldIn: self.epoch, time: time)
            }
        } then: { result in
            switch result {
            case .success(true):
                self.tier.services.log.warn(
                    "replaced the log of a new leader by the records in the object store",
                    ["partition": self.name, "cause": LogValue(cause), "old_end": LogValue(oldEnd)])
                self.partition.withAgreement { $0.logReplaced() }
                self.resume(after: manifest)
            case .success(false):
                if self.view != nil { self.stop(for: .servesOlderLog(cause: cause)) }
            case .failure(let error):
                self.report(error.message)
            }
        }
    }

    /// The log continues the manifest.
    private func resume(after manifest: Manifest, requiredEnd: Offset = 0, wantedEnd: Offset = 0, anew: Bool = false) {
        var writer = ManifestWriter(after: manifest, epoch: self.epoch, writeAheadLog: nil)
        writer.require(upTo: requiredEnd, anew: anew)
        writer.want(upTo: wantedEnd)
        self.begin(writer)
    }
}
