package import Core

/// The log of a mirror partition on its leader.
package struct MirroredLog: Equatable, Sendable {
    package var bounds: LogBounds
    package var highWatermark: Offset
    /// The first offset of the oldest transaction without a marker.
    package var openTransaction: Offset?
    /// The producers of all such transactions, the oldest first.
    package var openProducers: [ProducerID] = []
    /// The epochs of their records.
    package var openEpochs: [ProducerID: ProducerEpoch] = [:]
    /// Why nothing can be appended now, or `noError`.
    package var refusal: ErrorCode

    package init(bounds: LogBounds, highWatermark: Offset, openTransaction: Offset?, refusal: ErrorCode) {
        self.bounds = bounds
        self.highWatermark = highWatermark
        self.openTransaction = openTransaction
        self.refusal = refusal
    }
}
