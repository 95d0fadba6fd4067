import ApusCore
package import StoredObjects

/// A replica that brings its records back from the store after tiering was switched off, and then answers each manifest
/// with a receipt. `ManifestWriter` counts the receipts.
package struct Retrieval: Sendable {
    /// `remote.log.delete.on.disable`: the leader decides what is given up, and waits for a receipt.
    private let isPurged: Bool
    /// The manifest that has a receipt.
    private var answered: ObjectID?
    /// The object that the last download has missed.
    private var missing: String?
    private var isComplete = false
    private var polls = SweepSchedule()

    package enum OnComplete: Equatable, Sendable {
        case putReceipt(ObjectID)
        /// Wait for the next manifest.
        case wait
        case end
    }

    package init(isPurged: Bool) { self.isPurged = isPurged }

    /// Whether to read the manifest at this tick. A complete log does so rarely, because it can only owe a receipt.
    package mutating func isDue() -> Bool { !self.isComplete || self.polls.tick() }

    /// False while the leader has yet to decide what is given up.
    package func mayBegin(with manifest: Manifest) -> Bool { manifest.isOfLocalTopic || !self.isPurged }

    /// Returns whether the object is lost. At the first miss, retention may have deleted it since the manifest was read.
    package mutating func missed(_ key: String) -> Bool {
        defer { self.missing = key }
        return self.missing == key
    }

    /// The log durably has all that it needs of `manifest`.
    package mutating func completed(_ manifest: Manifest?) -> OnComplete {
        guard self.isPurged, manifest?.endOffset != 0 else { return .end }
        self.isComplete = true
        guard let manifest, manifest.id != self.answered else { return .wait }
        return .putReceipt(manifest.id)
    }

    package mutating func receiptStored(for manifest: ObjectID) { self.answered = manifest }
}
