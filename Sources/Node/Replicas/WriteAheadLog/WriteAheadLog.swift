import Configuration
import Core
import Log
import Metadata
import Replication
import Synchronization
import System
import Wire

/// Drives the `WriteAheadWriter` of this process.
///
/// Records that it has confirmed survive the loss of this broker with its disks.
final class WriteAheadLog: @unchecked Sendable {
    // Unchecked: only the loop of the tier accesses the variables.

    let id: KafkaUUID
    private let tier: RemoteTier
    private let pendingBytesMax: Int
    private let inbox = WriteAheadInbox()
    private let scope = CancellationScope()
    private var writer: WriteAheadWriter
    /// The partitions whose terms the writer leads.
    private var led: [TopicIDPartition: (partition: Partition, epoch: LeaderEpoch)] = [:]
    private var timer: TimerID?
    private var hasDeleted = false

    private var now: Instant { self.tier.loop.clock.monotonic }

    init(id: KafkaUUID, configuration: CloudConfiguration, tier: RemoteTier) {
        self.id = id
        self.tier = tier
        self.pendingBytesMax = configuration.pendingBytesMax
        var limits = WriteAheadWriter.Limits(linger: configuration.linger, logBytes: configuration.writeAheadBytesMax)
        limits.objectBytes = tier.services.configuration.memory[.writeAheadObjects] / limits.overlap
        self.writer = WriteAheadWriter(limits: limits)
        self.inbox.observe { [weak self, loop = tier.loop] in loop.execute { [weak self] in self?.takeAppends() } }
    }

    // MARK: - Terms

    /// Makes the replica leader. A confirmed manifest of the term names this write-ahead log, and ends where the log
    /// ends.
    ///
    /// - Returns: false if the replica no longer waits for this epoch.
    func begin(_ partition: Partition, after manifest: Manifest) -> Bool {
        precondition(manifest.partition == partition.id, "a term begins after a manifest of its partition")
        precondition(self.led[partition.id] == nil, "the last term of the partition has ended")
        let epoch = manifest.id.epoch
        partition.beginWriteAhead(in: epoch, inbox: self.inbox)
        guard partition.release(epoch, now: self.now) else { return false }
        self.led[partition.id] = (partition, epoch)
        self.writer.began(LeaderTerm(partition.id, epoch: epoch), at: manifest.endOffset)
        return true
    }

    func end(_ term: LeaderTerm) {
        self.forget(term)
        self.execute(self.writer.advance(now: self.now))
    }

    func confirmed(_ manifest: Manifest) {
        let term = LeaderTerm(manifest.partition, epoch: manifest.id.epoch)
        self.execute(self.writer.manifestConfirmed(term, endOffset: manifest.endOffset, now: self.now))
    }

    private func partition(of term: LeaderTerm) -> Partition? {
        self.led[term.partition].flatMap { $0.epoch == term.epoch ? $0.partition : nil }
    }

    private func forget(_ term: LeaderTerm) {
        if self.partition(of: term) != nil { self.led[term.partition] = nil }
        self.writer.ended(term)
    }

    // MARK: - Writing

    private func takeAppends() {
        let isHurried = self.inbox.takeHurry()
        for id in self.inbox.take() {
            guard let (partition, epoch) = self.led[id] else { continue }
            self.writer.appended(partition.takeAppends(of: epoch), in: LeaderTerm(id, epoch: epoch))
        }
        if isHurried { self.writer.hurry() }
        self.execute(self.writer.advance(now: self.now))
    }

    private func execute(_ effects: [WriteAheadWriter.Effect]) {
        self.tier.loop.assertInEventLoop()
        self.inbox.isFull.store(self.writer.pendingByteCount >= self.pendingBytesMax, ordering: .relaxed)
        for effect in effects {
            switch effect {
            case .put(let number, let chunks): self.put(chunks, as: number)
            case .look(let number):
                self.tier.look(for: self.scope) { _ in self.looked(through: number) }
            case .confirm(let term, let end):
                self.partition(of: term)?.writeAheadConfirmed(upTo: end, in: term.epoch, now: self.now)
            case .upload(let term, let end): self.tier.upload(term.partition, upTo: end)
            case .delete(let numbers): self.delete(numbers.map { ObjectKeys.writeAheadObject(self.id, number: $0) })
            case .startTimer(let time):
                if let timer = self.timer { self.tier.loop.cancel(timer) }
                self.timer = self.tier.loop.schedule(at: time) {
                    self.timer = nil
                    self.execute(self.writer.timerFired(now: self.now))
                }
            }
        }
    }

    private func put(_ chunks: [WriteAheadRange], as number: Int64) {
        precondition(!chunks.isEmpty, "a write-ahead object has records")
        let sources = chunks.map { (chunk: $0, partition: self.partition(of: $0.term)) }
        let metadataOffset = self.tier.image.lastOffset
        self.tier.offLoop(for: self.scope) {
            var object = WriteAheadObject(metadataOffset: metadataOffset, chunks: [])
            var unread: [(term: LeaderTerm, error: LogError?)] = []
            for (chunk, partition) in sources {
                switch Result(catching: { () throws(LogError) in try partition?.read(chunk) }) {
                case .success(let read?): object.chunks += read
                case .success(nil): unread.append((chunk.term, nil))
                case .failure(let error): unread.append((chunk.term, error))
                }
            }
            return (parts: object.encoded(), unread: unread)
        } then: { object in
            // The object has a gap in these terms, so neither it nor a later one may confirm them.
            for (term, error) in object.unread {
                if let error { self.tier.observer?.cannotRead(term.partition, in: term.epoch, error) }
                self.end(term)
            }
            let key = ObjectKeys.writeAheadObject(self.id, number: number)
            self.tier.objects.put(key, object.parts, lane: .writeAhead, for: self.scope) {
                self.execute(self.writer.stored(number))
            }
        }
    }

    /// The replicas have applied every election whose successor may have missed the objects up to `number`.
    private func looked(through number: Int64) {
        for term in self.writer.unconfirmedTerms(through: number)
        where self.partition(of: term)?.writesAhead(in: term.epoch) != true {
            self.forget(term)
        }
        self.execute(self.writer.looked(through: number, now: self.now))
    }

    // MARK: - Deleting

    /// Releases the chunks that successors no longer need, and deletes objects that late puts have created again.
    func collect(completion: @escaping @Sendable () -> Void) {
        self.release(self.writer.orphanedTerms.filter { !self.tier.image.isBinned($0.partition.topicID) }[...]) {
            guard self.hasDeleted else { return completion() }
            self.tier.objects.list(prefix: ObjectKeys.writeAheadLog(self.id), for: self.scope) { entries in
                self.delete(
                    entries.map(\.key).filter { key in
                        guard case .writeAheadObject(_, let number) = ObjectKeys.parse(key) else { return false }
                        return self.writer.hasDeleted(number)
                    })
                completion()
            }
        }
    }

    private func release(_ terms: ArraySlice<LeaderTerm>, completion: @escaping @Sendable () -> Void) {
        // This process has led the terms, so its image lacks only topics that were deleted.
        let deleted = terms.prefix { self.tier.image.keptName(of: $0.partition.topicID) == nil }
        self.execute(deleted.flatMap { self.writer.superseded($0) })
        let rest = terms.dropFirst(deleted.count)
        guard let term = rest.first else { return completion() }
        self.tier.readTrustedManifest(of: term.partition, for: self.scope) { manifest in
            if let manifest, manifest.id.epoch > term.epoch { self.execute(self.writer.superseded(term)) }
            self.release(rest.dropFirst(), completion: completion)
        }
    }

    private func delete(_ keys: [String]) {
        guard let first = keys.first else { return }
        self.hasDeleted = true
        self.tier.services.log.debug(
            "deleting write-ahead objects", ["first": LogValue(first), "count": LogValue(keys.count)])
        self.tier.objects.delete(keys, for: self.scope) {}
    }
}
