import Synchronization

/// What clients have written to a replica and read from it since it was opened. Counting takes no lock.
package struct PartitionTraffic: ~Copyable, Sendable {
    private let bytesIn = Atomic<Int>(0)
    private let recordsIn = Atomic<Int>(0)
    private let bytesOut = Atomic<Int>(0)

    package func produced(bytes: Int, records: Int) {
        self.bytesIn.wrappingAdd(bytes, ordering: .relaxed)
        self.recordsIn.wrappingAdd(records, ordering: .relaxed)
    }

    package func consumed(bytes: Int) { self.bytesOut.wrappingAdd(bytes, ordering: .relaxed) }

    package var totals: (bytesIn: Int, recordsIn: Int, bytesOut: Int) {
        (
            self.bytesIn.load(ordering: .relaxed), self.recordsIn.load(ordering: .relaxed),
            self.bytesOut.load(ordering: .relaxed)
        )
    }
}
