package import Configuration
package import Core
package import Wire

/// After tiering was switched off, a replica brings its records back from the store, and then answers each manifest with a
/// receipt. `ManifestWriter` counts the receipts.
extension StoreAgreement {
    struct Retrieval: Sendable {
        var isPurged = false
        /// The manifest that has a receipt.
        var answered: ObjectID?
        /// The object that the last download has missed.
        var missing: String?
        var isComplete = false
        var polls = SweepSchedule()
    }

    package enum OnRetrieval: Equatable, Sendable {
        /// Advance the log start, and download the next object that the log lacks. Without one, the log is complete.
        case download(logStart: Offset)
        case complete
        case stop(cause: String)
    }

    package enum OnComplete: Equatable, Sendable {
        case putReceipt(ObjectID)
        /// Wait for the next manifest.
        case wait
        case end
    }

    /// Tiering was switched on or off. A local log keeps its manifest until `leftStore`.
    package mutating func storageChanged(to storage: TopicStorage) {
        self.storage = storage
        self.comparison = .open
        if storage != .local { self.manifest = nil }
    }

    /// The log of a local topic has all of its records on the disk.
    package mutating func leftStore() { self.manifest = nil }

    /// - Parameter isPurged: `remote.log.delete.on.disable`. The leader decides what is given up, and waits for a receipt.
    package mutating func beginRetrieval(isPurged: Bool) { self.retrieval = Retrieval(isPurged: isPurged) }

    /// Whether to read the manifest at this tick. A complete log does so rarely, because it can only owe a receipt.
    package mutating func isRetrievalDue() -> Bool { !self.retrieval.isComplete || self.retrieval.polls.tick() }

    /// Lets consumers read the records that are not retrieved yet. Nothing is deleted because of this manifest, so it need
    /// not be trusted. Returns false while the leader has yet to decide what is given up.
    package mutating func retrieving(from manifest: Manifest, hasRemoteRecords: Bool) -> Bool {
        if self.storage == .local, hasRemoteRecords { self.manifest = manifest }
        return manifest.isOfLocalTopic || !self.retrieval.isPurged
    }

    /// Nil if the topic is tiered again.
    package func nextRetrieval(for log: LocalLog, from manifest: Manifest) -> OnRetrieval? {
        guard self.storage == .local else { return nil }
        if log.hasRemoteRecords, manifest.endOffset >= log.localStartOffset {
            return .download(logStart: min(manifest.logStartOffset, log.localStartOffset))
        }
        guard let gap = log.gap(after: manifest) else { return .complete }
        return .stop(cause: "the store lacks the offsets \(gap.lowerBound) to \(gap.upperBound - 1)")
    }

    /// Returns why the retrieval stops; nil at the first miss, because retention may just have deleted the object.
    package mutating func missed(_ key: String) -> String? {
        defer { self.retrieval.missing = key }
        return self.retrieval.missing == key ? "the object \(key) is missing" : nil
    }

    /// The log durably has all that it needs of `manifest`.
    package mutating func retrieved(_ manifest: Manifest?) -> OnComplete {
        guard self.retrieval.isPurged, manifest?.endOffset != 0 else { return .end }
        self.retrieval.isComplete = true
        guard let manifest, manifest.id != self.retrieval.answered else { return .wait }
        return .putReceipt(manifest.id)
    }

    package mutating func receiptStored(for manifest: ObjectID) { self.retrieval.answered = manifest }
}
