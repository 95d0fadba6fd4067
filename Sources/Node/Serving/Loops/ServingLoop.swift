package import Core
package import Log
import Replicas
package import Replication
package import Synchronization
package import System
package import Wire

/// An event loop for client connections, with its delayed requests and its reusable memory.
///
/// A delayed request waits on the loop of its connection. A thread that changes a partition passes the ids of the
/// waiting requests to `deliver`, and the loop finds and completes them.
package final class ServingLoop: Sendable {
    package let index: Int
    package let loop: EventLoop
    private let inbox = Mutex(Inbox())
    // Unsafe: only the loop's thread accesses it; every use asserts that.
    private nonisolated(unsafe) let confinedState: Confined

    fileprivate struct Inbox {
        var fetches: [FetchWaiterID] = []
        var produces: [ProduceCompletion] = []
        var isScheduled = false
    }

    /// State that only the loop's thread accesses.
    package final class Confined {
        package var scratch = CompressionScratch()
        package var produces: [ProduceWaiterID: AppendCompletion] = [:]
        package var fetches: [FetchWaiterID: any DelayedFetch] = [:]
        /// What continues a produce request when another thread has prepared its batch.
        package var preparations: [UInt64: (Result<LeaderBatch, RecordError>) -> Void] = [:]
        /// An empty inbox, kept for its capacity.
        fileprivate var spare = Inbox()
        private var nextNumber: UInt64 = 0
        private let prefix: UInt64

        init(loopIndex: Int) {
            self.prefix = UInt64(loopIndex) << ServingLoop.numberBits
        }

        /// A number that is unique in this process: the loop's index and a counter.
        package func nextWaiterNumber() -> UInt64 {
            self.nextNumber += 1
            return self.prefix | self.nextNumber
        }
    }

    /// The number of bits for the counter, enough for a million requests per second during eight years.
    private static let numberBits: UInt64 = 48

    package init(index: Int, loop: EventLoop) {
        self.index = index
        self.loop = loop
        self.confinedState = Confined(loopIndex: index)
    }

    package var confined: Confined {
        self.loop.assertInEventLoop()
        return self.confinedState
    }

    /// The index of the loop on which the request with this number waits.
    static func index(ofWaiter number: UInt64) -> Int { Int(number >> self.numberBits) }

    /// Wakes up those of the delayed requests that wait on this loop. They run soon, but not within this call. Thread-safe.
    func deliver(fetches: some Sequence<FetchWaiterID> & Sendable, produces: SmallArray<ProduceCompletion>) {
        let mustSchedule = self.inbox.withLock { inbox in
            for fetch in fetches where Self.index(ofWaiter: fetch.rawValue) == self.index {
                inbox.fetches.append(fetch)
            }
            for produce in produces where Self.index(ofWaiter: produce.waiter.rawValue) == self.index {
                inbox.produces.append(produce)
            }
            defer { inbox.isScheduled = true }
            return !inbox.isScheduled
        }
        if mustSchedule { self.loop.execute { self.drain() } }
    }

    /// The same for one fetch.
    package func wake(_ fetch: FetchWaiterID) { self.deliver(fetches: CollectionOfOne(fetch), produces: []) }

    fileprivate func releaseFollowers() {
        let fetches = self.confined.fetches
        for id in fetches.keys.sorted(by: { $0.rawValue < $1.rawValue }) { fetches[id]?.releaseFollower() }
    }

    /// The loop was stopped. Releases its delayed requests.
    fileprivate func abandon() {
        self.confinedState.produces = [:]
        self.confinedState.fetches = [:]
        self.confinedState.preparations = [:]
        self.inbox.withLock { $0 = Inbox() }
    }

    private func drain() {
        let confined = self.confined
        var batch = Inbox()
        swap(&batch, &confined.spare)
        self.inbox.withLock { inbox in
            swap(&batch, &inbox)
            inbox.isScheduled = false
        }
        for completion in batch.produces {
            confined.produces.removeValue(forKey: completion.waiter)?.completed(completion.error)
        }
        let round = confined.nextWaiterNumber()
        for waiter in batch.fetches {
            confined.fetches[waiter]?.wake(inRound: round)
        }
        batch.produces.removeAll(keepingCapacity: true)
        batch.fetches.removeAll(keepingCapacity: true)
        batch.isScheduled = false
        swap(&batch, &confined.spare)
    }
}

/// The event loops for client connections. Finds the delayed requests that wait for a partition.
package final class ServingLoops: DelayedRequests {
    package let group: EventLoopGroup
    /// The loops with connections.
    package let loops: [ServingLoop]
    /// The loop for large requests of all connections.
    package let largeRequests: ServingLoop
    /// All of them, by their index.
    package let all: [ServingLoop]
    package let fetchSessions: Mutex<FetchSessionCache>
    private let linger: Mutex<ReplicationLinger>
    /// Whether `linger` has fetches, so that other appends need not take its lock. Changed only under that lock.
    private let isLingering = Atomic(false)

    /// - Parameters:
    ///   - largeRequests: a loop without connections.
    ///   - fetchSessionsMax: the maximum number of fetch sessions.
    ///   - linger: see `ReplicationLinger`.
    ///   - seed: for the ids of fetch sessions.
    package init(group: EventLoopGroup, largeRequests: EventLoop, fetchSessionsMax: Int, linger: Interval, seed: UInt64)
    {
        self.linger = Mutex(ReplicationLinger(interval: linger))
        self.group = group
        self.fetchSessions = Mutex(FetchSessionCache(capacity: fetchSessionsMax, seed: seed))
        self.loops = group.loops.enumerated().map { ServingLoop(index: $0.offset, loop: $0.element) }
        self.largeRequests = ServingLoop(index: self.loops.count, loop: largeRequests)
        self.all = self.loops + [self.largeRequests]
    }

    /// The serving loop for an event loop that handles requests.
    package func servingLoop(of loop: EventLoop) -> ServingLoop {
        for candidate in self.all where candidate.loop === loop { return candidate }
        preconditionFailure("the event loop handles no requests")
    }

    package func releaseFollowers() {
        for loop in self.all { loop.loop.execute { loop.releaseFollowers() } }
    }

    /// The loops were stopped. Releases their delayed requests.
    package func abandon() {
        for loop in self.all { loop.abandon() }
    }

    package func wake(_ effects: borrowing ReplicaEffects) {
        var fetches = effects.wokenFetches
        if !effects.changedSessions.isEmpty {
            fetches += self.fetchSessions.withLock { $0.partitionsChanged(effects.changedSessions) }
        }
        switch effects.urgency {
        case nil: break
        case .immediate: if self.isLingering.load(ordering: .relaxed) { self.endLinger() }
        case .mayLinger: if self.delays(fetches) { fetches = [] }
        }
        self.wake(fetches: fetches, produces: effects.completedProduces)
    }

    /// Returns true if the fetches will be woken later, by a timer. Any thread may call it.
    package func delays(_ fetches: [FetchWaiterID]) -> Bool {
        guard let first = fetches.first else { return false }
        let current = self.loops.first(where: \.loop.isInEventLoop)
        let loop = (current ?? self.all[ServingLoop.index(ofWaiter: first.rawValue)]).loop
        let action = self.linger.withLock { linger in
            let action = linger.appended(waking: fetches, now: loop.clock.monotonic)
            self.isLingering.store(action != .wake, ordering: .relaxed)
            return action
        }
        switch action {
        case .wake: return false
        case .wait: break
        case .setTimer(let instant):
            loop.execute { _ = loop.schedule(at: instant) { self.endLinger(ifDueBy: instant) } }
        }
        return true
    }

    package func followerAppended(now: Instant) {
        guard self.isLingering.load(ordering: .relaxed) else { return }
        self.endLinger(ifDueBy: now + self.linger.withLock { $0.earlyMax })
    }

    private func endLinger(ifDueBy limit: Instant = .distantFuture) {
        let fetches = self.linger.withLock { linger in
            defer { self.isLingering.store(linger.isLingering, ordering: .relaxed) }
            return linger.release(now: self.largeRequests.loop.clock.monotonic, ifDueBy: limit)
        }
        self.wake(fetches: fetches, produces: [])
    }

    /// Passes events to the loops on which their requests wait. Thread-safe.
    package func wake(fetches: [FetchWaiterID], produces: SmallArray<ProduceCompletion>) {
        guard !fetches.isEmpty || !produces.isEmpty else { return }
        // By index, or each call would write to the reference count of every loop.
        for index in self.all.indices
        where fetches.contains(where: { ServingLoop.index(ofWaiter: $0.rawValue) == index })
            || produces.contains(where: { ServingLoop.index(ofWaiter: $0.waiter.rawValue) == index })
        {
            self.all[index].deliver(fetches: fetches, produces: produces)
        }
    }
}
