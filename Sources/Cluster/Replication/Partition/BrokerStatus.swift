package import Core

/// The state of a broker in the metadata image that is relevant to the ISR (KIP-841, KIP-903).
package struct BrokerStatus: Equatable, Sendable {
    package var id: NodeID
    /// The epoch of its current registration, or `nil` if it is not registered.
    package var epoch: BrokerEpoch?
    package var isFenced: Bool
    /// Whether it is in controlled shutdown. It must then not join the ISR.
    package var isShuttingDown: Bool
    /// Whether it is grey. It then joins only an ISR that is too small, and nothing waits for it outside.
    package var isDemoted = false

    package init(id: NodeID, epoch: BrokerEpoch?, isFenced: Bool = false, isShuttingDown: Bool = false) {
        self.id = id
        self.epoch = epoch
        self.isFenced = isFenced
        self.isShuttingDown = isShuttingDown
    }

    /// Whether it is registered and not fenced.
    var isAlive: Bool { self.epoch != nil && !self.isFenced }
}
