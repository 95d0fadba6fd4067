import Core

/// What a tiered or cloud partition, or all partitions of a topic, have in the object store.
package struct RemoteFigures: Hashable, Sendable {
    /// The size of the uploaded segments.
    package var bytes: Int64
    /// What is not uploaded. A cloud partition has it in a write-ahead log.
    package var lagBytes: Int64
    package var lagRecords: Int64

    package init(bytes: Int64, lagBytes: Int64, lagRecords: Int64) {
        self.bytes = bytes
        self.lagBytes = lagBytes
        self.lagRecords = lagRecords
    }

    func adding(_ other: RemoteFigures?) -> RemoteFigures {
        guard let other else { return self }
        return RemoteFigures(
            bytes: self.bytes.addingClamped(other.bytes), lagBytes: self.lagBytes.addingClamped(other.lagBytes),
            lagRecords: self.lagRecords.addingClamped(other.lagRecords))
    }
}
