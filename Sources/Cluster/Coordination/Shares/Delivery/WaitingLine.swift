/// The fetches that wait for records of a share partition, in the order of their arrival.
///
/// Only the first one that would take any record is woken, and wakes the next when it leaves. So an append costs the same
/// with any number of idle members, and they take turns.
struct WaitingLine: Sendable {
    struct Entry: Sendable {
        let waiter: UInt64
        /// The read of the stored state that its session waits for.
        let read: UInt64
        /// Whether it waits for a minimum of bytes, which must not hold up the others.
        let isDemanding: Bool
    }

    private var entries: [Entry] = []
    /// The number of the last read that was completed.
    var completedRead: UInt64 = 0

    private var first: UInt64? { self.entries.first { !$0.isDemanding && $0.read <= self.completedRead }?.waiter }

    var all: [UInt64] { self.entries.map(\.waiter) }

    /// Those that must look again when records have become available.
    var watching: [UInt64] {
        let first = self.first
        return self.entries.compactMap { $0.isDemanding || $0.waiter == first ? $0.waiter : nil }
    }

    mutating func add(_ entry: Entry) { self.entries.append(entry) }

    /// - Returns: the fetch that has become the first.
    mutating func remove(_ waiter: UInt64) -> UInt64? {
        let wasFirst = self.first == waiter
        if let index = self.entries.firstIndex(where: { $0.waiter == waiter }) { self.entries.remove(at: index) }
        return wasFirst ? self.first : nil
    }
}
