package import Core

/// Identifies one partition of a delayed produce request. Assigned by the driver.
package struct ProduceWaiterID: Hashable, Sendable {
    package var rawValue: UInt64

    package init(rawValue: UInt64) {
        self.rawValue = rawValue
    }
}

/// The result of a delayed produce request for one partition.
package struct ProduceCompletion: Equatable, Sendable {
    package var waiter: ProduceWaiterID
    package var error: ErrorCode

    package init(waiter: ProduceWaiterID, error: ErrorCode) {
        self.waiter = waiter
        self.error = error
    }
}

/// The produce requests with `acks=all` that wait for the high watermark of a partition, ordered by required offset.
///
/// Requests are usually added in the order of their offsets, so adding is an append, and completing removes a prefix.
/// Only the response to a duplicate of an earlier batch is inserted further ahead.
package struct ProduceWaiters: Equatable, Sendable {
    /// The maximum number of pending requests for a partition. Above it, requests with `acks=all` are rejected before
    /// their records are appended.
    package static var capacity: Int { 65_536 }

    private struct Entry: Equatable {
        var waiter: ProduceWaiterID
        var requiredOffset: Offset
        var deadline: Instant
    }

    private var entries: [Entry] = []
    /// Entries before this index are completed.
    private var head = 0
    /// No active entry has an earlier deadline.
    private var earliestDeadlineBound: Instant = .distantFuture

    package init() {}

    package var count: Int { self.entries.count - self.head }

    package var isEmpty: Bool { self.entries.count == self.head }

    /// A time before which no request times out. It may be earlier than the first deadline.
    package var earliestDeadline: Instant? {
        self.isEmpty ? nil : self.earliestDeadlineBound
    }

    /// Adds a request that waits until the high watermark reaches `requiredOffset`.
    mutating func add(_ waiter: ProduceWaiterID, requiredOffset: Offset, deadline: Instant) {
        self.earliestDeadlineBound =
            self.isEmpty ? deadline : min(self.earliestDeadlineBound, deadline)
        let entry = Entry(waiter: waiter, requiredOffset: requiredOffset, deadline: deadline)
        var index = self.entries.count
        while index > self.head && self.entries[index - 1].requiredOffset > requiredOffset { index -= 1 }
        if index == self.entries.count {
            self.entries.append(entry)
        } else {
            self.entries.insert(entry, at: index)
        }
    }

    /// Completes all requests up to `highWatermark` with `error`.
    mutating func complete(
        upTo highWatermark: Offset, error: ErrorCode, into completions: inout SmallArray<ProduceCompletion>
    ) {
        while self.head < self.entries.count && self.entries[self.head].requiredOffset <= highWatermark {
            completions.append(ProduceCompletion(waiter: self.entries[self.head].waiter, error: error))
            self.head += 1
        }
        self.compact()
    }

    /// Completes all requests whose deadline has passed with REQUEST_TIMED_OUT.
    mutating func expire(now: Instant, into completions: inout SmallArray<ProduceCompletion>) {
        guard !self.isEmpty, now >= self.earliestDeadlineBound else { return }
        var kept = self.head
        var earliest = Instant.distantFuture
        for index in self.head..<self.entries.count {
            let entry = self.entries[index]
            if entry.deadline <= now {
                completions.append(ProduceCompletion(waiter: entry.waiter, error: .requestTimedOut))
            } else {
                earliest = min(earliest, entry.deadline)
                self.entries[kept] = entry
                kept += 1
            }
        }
        self.entries.removeSubrange(kept...)
        self.earliestDeadlineBound = earliest
        self.compact()
    }

    /// Completes all requests with `error` because this replica is no longer leader.
    mutating func failAll(error: ErrorCode, into completions: inout SmallArray<ProduceCompletion>) {
        for index in self.head..<self.entries.count {
            completions.append(ProduceCompletion(waiter: self.entries[index].waiter, error: error))
        }
        self.head = self.entries.count
        self.compact()
    }

    /// Removes completed entries once they are the majority, so that each entry is moved at most once on average.
    private mutating func compact() {
        if self.head == self.entries.count {
            self.entries.removeAll(keepingCapacity: self.entries.capacity <= 1024)
            self.head = 0
        } else if self.head >= 64 && self.head * 2 >= self.entries.count {
            self.entries.removeFirst(self.head)
            self.head = 0
        }
    }

    package static func == (lhs: ProduceWaiters, rhs: ProduceWaiters) -> Bool {
        lhs.entries[lhs.head...] == rhs.entries[rhs.head...]
    }
}
