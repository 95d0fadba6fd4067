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

/// Decides when free pages of the heap are returned to the system: whenever the process has grown by `growthMin`.
package struct HeapTrimming {
    package static let growthMin = 16 << 20

    /// The resident memory after the last time, or less.
    private var base: Int

    /// - Parameter residentBytes: the current memory of the process.
    package init(residentBytes: Int) {
        self.base = residentBytes
    }

    package mutating func isDue(residentBytes: Int) -> Bool {
        self.base = min(self.base, residentBytes)
        return residentBytes - self.base >= Self.growthMin
    }

    /// The pages were returned. Memory that is still in use does not count as growth any more.
    package mutating func trimmed(residentBytes: Int) { self.base = residentBytes }
}
