import Core
import Wire

/// The rules for retaining records, markers and batches.
///
/// Source: Kafka 4.3's cleaner; KIP-98, KIP-534.
struct CompactionRules: Hashable, Sendable {
    /// The start of the pass.
    var now: Timestamp
    /// `delete.retention.ms`
    var deleteRetentionMilliseconds: Int64
    /// Records from this offset on are retained, because the latest offsets of their keys are unknown.
    var endOffset: Offset

    /// What to do with a transaction marker.
    enum MarkerFate: Hashable, Sendable {
        case stays
        /// Its transaction has no more records, so it gets a delete horizon.
        case isStamped
        case goes
    }

    /// Whether to retain a record below `endOffset`.
    ///
    /// - Parameters:
    ///   - isSuperseded: whether the dirty part has a later record of its key.
    ///   - isPastHorizon: whether the delete horizon of its batch has passed.
    func keeps(hasKey: Bool, hasValue: Bool, isSuperseded: Bool, isPastHorizon: Bool) -> Bool {
        hasKey && !isSuperseded && (hasValue || !isPastHorizon)
    }

    /// Whether the tombstones or the marker of a batch can be removed now.
    func isPastHorizon(_ header: RecordBatchHeader) -> Bool {
        header.hasDeleteHorizon && header.baseTimestamp <= self.now
    }

    /// Whether a batch with tombstones gets a delete horizon.
    ///
    /// Only if the pass covers the whole batch. Until then older values of a key may remain, and a consumer that has
    /// read one must be able to read the tombstone for `delete.retention.ms` after they were removed.
    func mustStamp(_ header: RecordBatchHeader) -> Bool {
        !header.hasDeleteHorizon && header.lastOffset < self.endOffset
    }

    /// - Parameter isTransactionGone: whether the pass found no batch of the marker's transaction.
    func fate(ofMarker header: RecordBatchHeader, isTransactionGone: Bool) -> MarkerFate {
        guard isTransactionGone else { return .stays }
        guard header.hasDeleteHorizon else { return .isStamped }
        return self.isPastHorizon(header) ? .goes : .stays
    }

    /// The delete horizon for tombstones in this pass.
    var deleteHorizon: Timestamp {
        let (sum, overflow) = self.now.rawValue.addingReportingOverflow(self.deleteRetentionMilliseconds)
        return Timestamp(overflow ? .max : sum)
    }
}
