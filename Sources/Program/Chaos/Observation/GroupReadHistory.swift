package import Core

/// What a consumer group has read of each partition, and whether it skipped or repeated records.
package struct GroupReadHistory: Sendable {
    private struct Partition {
        /// The offset after the last record that any member has read.
        var readEnd: Int64 = 0
        /// The offset of the last acknowledged commit.
        var committedEnd: Int64 = 0
        /// When the last batch was read; nil while pauses are not measured.
        var lastRead: Instant?
    }

    private var partitions: [Partition]
    /// The number of partitions of each member; nil during a rebalance.
    private var assigned: [Int?]
    private var generation: Int32 = 0
    /// The generation when the measurement began.
    private var firstGeneration: Int32?
    private var longestPause = Interval.zero
    private var received = 0
    private var skipped = 0
    private var readAgain = 0
    /// Records that were read again, whether they were committed or not.
    package private(set) var repeatedCount = 0

    package init(memberCount: Int, partitionCount: Int) {
        self.partitions = Array(repeating: Partition(), count: partitionCount)
        self.assigned = Array(repeating: nil, count: memberCount)
    }

    /// All partitions are assigned.
    package var isStable: Bool { self.assigned.reduce(0) { $0 + ($1 ?? 0) } == self.partitions.count }

    /// All partitions are assigned, and no member is still to join.
    package var hasAllMembers: Bool { self.isStable && !self.assigned.contains(nil) }

    package mutating func assigned(_ count: Int?, to member: Int, in generation: Int32?) {
        self.assigned[member] = count
        self.generation = max(self.generation, generation ?? 0)
    }

    /// Pauses and rebalances count from now on.
    package mutating func beginMeasuring(at now: Instant) {
        self.firstGeneration = self.generation
        for place in self.partitions.indices { self.partitions[place].lastRead = now }
    }

    /// Pauses no longer count, because producers stop.
    package mutating func endMeasuring(at now: Instant) {
        for place in self.partitions.indices {
            if let last = self.partitions[place].lastRead { self.longestPause = max(self.longestPause, now - last) }
            self.partitions[place].lastRead = nil
        }
    }

    /// A member has read all records with these offsets.
    package mutating func read(_ offsets: Range<Int64>, of place: Int, at now: Instant) {
        let before = self.partitions[place]
        self.received += offsets.count
        self.skipped += Int(max(0, offsets.lowerBound - before.readEnd))
        self.readAgain += Int(max(0, min(offsets.upperBound, before.committedEnd) - offsets.lowerBound))
        self.repeatedCount += Int(max(0, min(offsets.upperBound, before.readEnd) - offsets.lowerBound))
        self.partitions[place].readEnd = max(before.readEnd, offsets.upperBound)
        guard let last = before.lastRead else { return }
        self.longestPause = max(self.longestPause, now - last)
        self.partitions[place].lastRead = now
    }

    /// The coordinator has acknowledged a commit.
    package mutating func committed(_ offset: Int64, of place: Int) {
        self.partitions[place].committedEnd = max(self.partitions[place].committedEnd, offset)
    }

    /// The number of records below `ends` that the group has not read yet.
    package func unread(below ends: [Int: Int64]) -> Int {
        self.partitions.indices.reduce(0) { $0 + Int(max(0, ends[$1, default: 0] - self.partitions[$1].readEnd)) }
    }

    /// - Parameter ends: the ends of the acknowledged records. What was not read of them counts as skipped.
    package func totals(ends: [Int: Int64]) -> GroupTotals {
        GroupTotals(
            members: self.assigned.count, received: self.received, skipped: self.skipped + self.unread(below: ends),
            readAgain: self.readAgain, rebalances: Int(self.generation - (self.firstGeneration ?? self.generation)),
            longestPause: self.longestPause.seconds)
    }
}
