import Core

/// An incremental fetch session: its partitions, and the last response for each of them.
///
/// Partitions of a follower that has nothing more to read are settled. They are not read again until they change, so that
/// the cost of a request grows with the partitions in use and not with those in the session.
struct FetchSession: Equatable, Sendable {
    let id: Int32
    let usesTopicIDs: Bool
    /// Whether the session belongs to a follower. Such sessions are evicted after those of consumers.
    let isPrivileged: Bool
    let created: Instant
    var lastUsed: Instant
    /// The epoch that the next request must have.
    var epoch: Int32

    /// A partition and the last values sent to the client.
    private struct Cached: Equatable {
        var request: FetchPartitionRequest
        var isSettled = false
        /// With -1 the next response contains the partition in any case.
        var highWatermark: Offset = -1
        var logStartOffset: Offset = -1
        var isLive = true

        mutating func told(_ answer: FetchPartitionAnswer) {
            self.highWatermark = answer.hasUsableOffsets ? answer.highWatermark : -1
            self.logStartOffset = answer.logStartOffset
        }
    }

    private var slots: [Cached] = []
    private var free: [Int32] = []
    private var index: [FetchPartitionKey: Int32] = [:]
    /// The partitions that are not settled. Those that returned records move to the end. All partitions are thus served
    /// even if the response size is limited.
    private var order = SlotOrder()
    /// The partitions that changed since the last call of `list` or `listChanges`.
    private var changed: [Int32] = []
    /// The request that waits for a change.
    private var waiter: FetchWaiterID?

    init(id: Int32, usesTopicIDs: Bool, isPrivileged: Bool, now: Instant) {
        self.id = id
        self.usesTopicIDs = usesTopicIDs
        self.isPrivileged = isPrivileged
        self.created = now
        self.lastUsed = now
        self.epoch = 1
    }

    var count: Int { self.index.count }

    /// The number of partitions for which the session uses memory, including forgotten ones.
    var slotCount: Int { self.slots.count }

    /// Applies the added, changed and forgotten partitions of an incremental request.
    mutating func update(adding requests: [FetchPartitionRequest], forgetting forgotten: [FetchPartitionKey]) {
        for request in requests {
            if let slot = self.index[request.key] {
                if self.beginsAnew(request, after: self.slots[Int(slot)].request) {
                    self.slots[Int(slot)].highWatermark = -1
                }
                self.slots[Int(slot)].request = request
                self.unsettle(Int(slot))
            } else {
                self.insert(request)
            }
        }
        for key in forgotten {
            guard let slot = self.index.removeValue(forKey: key) else { continue }
            self.unsettle(Int(slot))
            self.order.remove(Int(slot))
            self.slots[Int(slot)].isLive = false
            self.free.append(slot)
        }
    }

    /// Whether a follower may have dropped the last response, and with it the high watermark and the log start offset: the
    /// leader epoch has changed, or it repeats its position because it has added the partition again.
    private func beginsAnew(_ request: FetchPartitionRequest, after last: FetchPartitionRequest) -> Bool {
        self.isPrivileged && (request.currentLeaderEpoch != last.currentLeaderEpoch || request == last)
    }

    /// Adds a partition with the values of the full response.
    mutating func open(_ request: FetchPartitionRequest, told answer: FetchPartitionAnswer) {
        guard self.index[request.key] == nil else { return }
        let slot = self.insert(request)
        self.slots[slot].told(answer)
    }

    /// Appends the partitions that must be read to `partitions`, in their current order.
    mutating func list(into partitions: inout [FetchSessionPartition]) {
        self.changed.removeAll(keepingCapacity: true)
        self.waiter = nil
        var slot = self.order.first
        while slot != SlotOrder.none {
            partitions.append(self.partition(slot))
            slot = self.order.next(after: slot)
        }
    }

    private func partition(_ slot: Int) -> FetchSessionPartition {
        FetchSessionPartition(
            request: self.slots[slot].request, slot: Int32(slot), toldHighWatermark: self.slots[slot].highWatermark)
    }

    /// Decides whether the response contains `answer`, and stores the values that are sent.
    mutating func mustTell(_ answer: FetchPartitionAnswer) -> Bool {
        let slot = Int(answer.slot)
        guard slot >= 0, slot < self.slots.count, self.slots[slot].isLive else { return true }
        // A follower may stay out of the ISR until it has taken over the log start offset.
        let lacksStart = self.isPrivileged && max(self.slots[slot].request.logStartOffset, 0) < answer.logStartOffset
        let hasChanged =
            self.slots[slot].highWatermark != answer.highWatermark
            || self.slots[slot].logStartOffset != answer.logStartOffset
        self.slots[slot].told(answer)
        if answer.recordsSize > 0 { self.order.moveToEnd(slot) }
        return answer.recordsSize > 0 || !answer.hasUsableOffsets || hasChanged || lacksStart
    }

    // MARK: - Settled partitions

    /// The follower has nothing more to read from the partition.
    mutating func settle(_ slot: Int) {
        guard slot >= 0, slot < self.slots.count, self.slots[slot].isLive, !self.slots[slot].isSettled else { return }
        self.slots[slot].isSettled = true
        self.order.remove(slot)
    }

    private mutating func unsettle(_ slot: Int) {
        guard self.slots[slot].isSettled else { return }
        self.slots[slot].isSettled = false
        self.order.append(slot)
    }

    /// A settled partition has changed. Returns the request that waits for this, once.
    mutating func partitionChanged(_ slot: Int) -> FetchWaiterID? {
        guard slot >= 0, slot < self.slots.count, self.slots[slot].isSettled else { return nil }
        self.unsettle(slot)
        self.changed.append(Int32(slot))
        defer { self.waiter = nil }
        return self.waiter
    }

    /// Returns false if a partition has changed since the last call of `list` or `listChanges`.
    mutating func awaitChange(_ waiter: FetchWaiterID) -> Bool {
        guard self.changed.isEmpty else { return false }
        self.waiter = waiter
        return true
    }

    /// Appends the partitions that have changed since the last call of `list` or `listChanges`.
    mutating func listChanges(into partitions: inout [FetchSessionPartition]) {
        for slot in self.changed where self.slots[Int(slot)].isLive { partitions.append(self.partition(Int(slot))) }
        self.changed.removeAll(keepingCapacity: true)
    }

    // MARK: - Slots

    @discardableResult
    private mutating func insert(_ request: FetchPartitionRequest) -> Int {
        let slot: Int
        if let reused = self.free.popLast() {
            slot = Int(reused)
            self.slots[slot] = Cached(request: request)
        } else {
            slot = self.slots.count
            self.slots.append(Cached(request: request))
        }
        self.index[request.key] = Int32(slot)
        self.order.append(slot)
        return slot
    }
}
