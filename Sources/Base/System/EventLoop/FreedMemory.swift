import CSystem

/// Returns memory that this process has freed to the system.
package enum FreedMemory {
    /// Makes the allocator return large blocks immediately, instead of keeping up to 64 MiB for each thread.
    ///
    /// Otherwise the process would keep the memory of a single large request until it exits.
    package static func returnToSystem() { apus_return_freed_memory() }

    /// Returns all free pages of the heap, also those between blocks in use.
    ///
    /// The allocator itself returns only the end of a heap, and every thread has its own heap: after unusual requests,
    /// most of their pages can be free. This takes some milliseconds, in which other threads may have to wait for memory.
    package static func trim() { apus_trim_heap() }
}

/// Decides when free pages of the heap are returned to the system: whenever the process has grown by `growthMin`, and
/// when a smaller growth has come to an end.
package struct HeapTrimming {
    package static let growthMin = 32 << 20
    /// The growth that is enough after `steadyChecksMin` checks without much change.
    package static let steadyGrowthMin = 4 << 20
    package static let steadyChecksMin = 5

    /// The resident memory after the last time, or less.
    private var base: Int
    /// The memory when it last changed much, and the number of checks since.
    private var steady = (bytes: 0, checks: 0)

    /// - Parameter residentBytes: the current memory of the process.
    package init(residentBytes: Int) {
        self.base = residentBytes
    }

    package mutating func isDue(residentBytes: Int) -> Bool {
        self.base = min(self.base, residentBytes)
        let isSteady = abs(residentBytes - self.steady.bytes) < Self.steadyGrowthMin
        self.steady = isSteady ? (self.steady.bytes, self.steady.checks + 1) : (residentBytes, 0)
        let growthMin = self.steady.checks == Self.steadyChecksMin ? Self.steadyGrowthMin : Self.growthMin
        return residentBytes - self.base >= growthMin
    }

    /// The pages were returned. Memory that is still in use does not count as growth any more.
    package mutating func trimmed(residentBytes: Int) { self.base = residentBytes }
}
