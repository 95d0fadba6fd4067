/// Whether the coordinator has confirmed the transaction of a batch that begins one in this partition.
///
/// Without the confirmation, a delayed batch could begin a transaction that never ends (KIP-890).
package enum TransactionAdmission: Hashable, Sendable {
    /// Not needed: the batch is not from a producer, or `transaction.partition.verification.enable` is false.
    case notRequired
    /// The coordinator has not confirmed it, or a marker was written since.
    case missing
    /// The partition is part of the producer's transaction. With `raisesEpoch`, every transaction has a new epoch, so
    /// an unknown producer must begin with sequence number 0.
    case confirmed(raisesEpoch: Bool)
}
