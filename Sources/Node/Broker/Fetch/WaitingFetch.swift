import Configuration
import Core
import Log
import Messages
import Metadata
import Networking
import Replicas
import Replication
import Serving
import Synchronization
import System
import Wire

/// A fetch request that is being processed. It reads its partitions immediately, and again whenever one of them
/// changes, until there is enough data or `max.wait.ms` has elapsed. Settled partitions of a follower's session are read
/// only when they have changed. Records that arrive from the object store or from a late `DiskRead` count as a change.
///
/// Runs on the data loop of its connection.
final class WaitingFetch: DelayedFetch {
    private let request: Request
    private let source: FetchSource
    private let loop: ServingLoop
    private let reader: FetchReader
    private let context: FetchContext
    private var reads: FetchReads
    private var id: FetchWaiterID?
    private var tokens: [(partition: Partition, token: FetchWaitToken)] = []
    private var signals: [ColdSignal] = []
    private var timer: TimerID?
    private var deadline = Instant.distantFuture
    private var lastRound: UInt64?
    /// Whether the response will be sent soon to report a new high watermark to the follower.
    private var isHurried = false
    private var hasAwaitedRoom = false
    private var diskWait: DiskWait?
    /// Whether the current pass has waited for a disk.
    private var hasUsedDisk = false
    /// The end offsets in the last pass after which the fetch could not wait.
    private var endsAtFailedWait: [Offset] = []

    /// The reads that other threads perform for the current pass.
    private struct DiskWait {
        let reads: [DiskRead]
        var next: Step
        /// Fires when the reads are late.
        var timer: TimerID?
    }

    /// The step after a read.
    private enum Step {
        /// Respond or start to wait.
        case begin
        /// Respond or continue to wait.
        case goOn
        case answer
    }

    init(
        _ request: Request, source: FetchSource, loop: ServingLoop, reader: FetchReader, access: FetchAccess,
        context: FetchContext, partitions: [FetchSessionPartition]
    ) {
        var request = request.withoutBytes()
        if reader.isFollower { request.throttle = nil }
        self.request = request
        self.source = source
        self.loop = loop
        self.reader = reader
        self.context = context
        self.reads = FetchReads(
            partitions, by: reader, access: access, source: source, loop: loop.loop, connection: request.connection)
        self.reads.findReplicas(for: request)
    }

    /// Reads for the first time and updates the follower's state on the leader.
    func begin() {
        self.read(isFirst: true, then: .begin)
    }

    private func answerOrWait() {
        let mayWait = self.reader.maxWait > .zero || (!self.reads.cold.signals.isEmpty && self.waitMax > .zero)
        if mayWait, self.hasOnlyLingeringRecords, self.source.loops.delays([self.registered()]) {
            // Otherwise each response would lead to another one, for the few records that arrived in between.
            return self.schedule(
                after: self.tellsHighWatermarks ? min(Self.highWatermarkPatience, self.waitMax) : self.waitMax)
        }
        if self.reads.isSatisfied || !mayWait || self.isEmpty {
            self.answer()
            return
        }
        let id = self.registered()
        self.request.connection.endWhenClosed(ConnectionFetch(id: id, loop: self.loop))
        self.isHurried = self.hasHighWatermarkToTell
        self.schedule(after: self.isHurried ? min(Self.highWatermarkPatience, self.waitMax) : self.waitMax)
        // If a partition has changed since the read or has too many waiting fetches, read again immediately.
        if !self.registerWaits(id) { self.wake() }
    }

    private var hasOnlyLingeringRecords: Bool {
        self.reader.isFollower && self.reads.isSatisfied && self.reads.replies.contains { $0.byteCount > 0 }
            && self.reads.replies.allSatisfy {
                $0.error == .noError && $0.divergence == nil && ($0.mayLinger || $0.byteCount == 0)
            }
    }

    /// Whether the request has no partitions. A session without partitions does not exist.
    private var isEmpty: Bool {
        if case .incremental = self.context { return false }
        return self.reads.partitions.isEmpty
    }

    /// The id under which the loop finds this request.
    private func registered() -> FetchWaiterID {
        if let id = self.id { return id }
        let id = FetchWaiterID(rawValue: self.loop.confined.nextWaiterNumber())
        self.id = id
        self.loop.confined.fetches[id] = self
        return id
    }

    /// Partitions have changed. Reads all of them, but only once in each round of the loop.
    func wake(inRound round: UInt64) {
        guard round != self.lastRound else { return }
        self.lastRound = round
        self.wake()
    }

    /// Reads again, then responds or continues to wait.
    private func wake() {
        guard self.id != nil, self.diskWait == nil else { return }
        self.cancelWaits()
        if case .incremental(let turn) = self.context {
            self.source.loops.fetchSessions.withLock { $0.listChanges(turn, into: &self.reads.partitions) }
            self.reads.findReplicas(for: self.request)
        }
        self.read(isFirst: false, then: .goOn)
    }

    private func answerOrGoOn() {
        guard let id = self.id else { return }
        if self.reads.isSatisfied { return self.answer() }
        if !self.isHurried, self.hasHighWatermarkToTell {
            self.isHurried = true
            self.schedule(after: Self.highWatermarkPatience)
        }
        guard !self.registerWaits(id) else { return }
        // Records often arrive while a disk is read, and may still be fewer than `fetch.min.bytes`. If the ends have not moved,
        // the wait fails for another reason.
        guard self.hasUsedDisk else { return self.answer() }
        let ends = self.reads.replies.map(\.endOffset)
        guard ends != self.endsAtFailedWait else { return self.answer() }
        self.endsAtFailedWait = ends
        self.wake()
    }

    /// Responds after `interval` with the data available then.
    private func schedule(after interval: Interval) {
        if let timer = self.timer { self.loop.loop.cancel(timer) }
        let deadline = self.loop.loop.now + interval
        self.deadline = deadline
        self.timer = self.loop.loop.schedule(at: interval < Self.longWaitMin ? deadline : Self.rounded(deadline)) {
            self.timer = nil
            self.answerSoon()
        }
    }

    /// Longer waits end at multiples of `longWaitStep`, at most 2 % late, so that the loop wakes up once for many idle
    /// consumers.
    private static let longWaitMin = Interval.seconds(5)
    private static let longWaitStep = Interval.milliseconds(100)

    private static func rounded(_ deadline: Instant) -> Instant {
        let step = Self.longWaitStep.nanoseconds
        return deadline + Interval(nanoseconds: (step - deadline.nanoseconds % step) % step)
    }

    /// Responds with the data available now.
    func answerSoon() {
        guard self.diskWait == nil else {
            self.diskWait?.next = .answer
            return
        }
        self.cancelWaits()
        self.read(isFirst: false, then: .answer)
    }

    // MARK: - High watermarks for followers with consumers

    /// If consumers read from followers (KIP-392), followers receive a new high watermark after this time at the
    /// latest. Otherwise they would receive it only with the next records or after the maximum wait. Under load, the
    /// next records arrive earlier than this.
    private static let highWatermarkPatience = Interval.milliseconds(5)

    private var tellsHighWatermarks: Bool {
        self.reader.isFollower && self.source.replication.configuration.replication.selectsReplicaByRack
    }

    private var hasHighWatermarkToTell: Bool {
        guard self.tellsHighWatermarks else { return false }
        return zip(self.reads.replies, self.reads.partitions).contains { $0.highWatermark > $1.toldHighWatermark }
    }

    /// The maximum wait. It is shorter while a broker is suspected to have failed, and after an election: a
    /// follower can add a partition to its fetch session only after its request in flight has returned.
    private var waitMax: Interval {
        guard self.reads.cold.signals.isEmpty || self.reader.isFollower else {
            // A fetch that has other records does not wait longer for the store or a slow disk.
            guard self.reads.replies.allSatisfy({ $0.byteCount == 0 }) else { return self.reader.maxWait }
            return max(self.reader.maxWait, self.source.replication.dynamic.withLock { $0.remoteFetchWaitMax })
        }
        let (replication, now) = (self.source.replication, self.loop.loop.now)
        guard self.reader.isFollower,
            replication.recentElections.exist(at: now) || !replication.suspicions.current(now: now).isEmpty
        else { return self.reader.maxWait }
        return min(self.reader.maxWait, Self.unsettledWaitMax)
    }

    private static let unsettledWaitMax = Interval.milliseconds(20)

    /// Responds to a follower immediately, because its partitions may change soon.
    func releaseFollower() {
        guard self.reader.isFollower, self.id != nil else { return }
        self.answerSoon()
    }

    // MARK: - Reading

    /// How long a disk may hold up the other partitions of a fetch. It is the time of a few seeks.
    private static let diskPatience = Interval.milliseconds(20)

    /// Reads all partitions, then continues with `step`, immediately or when the disks have done their part.
    private func read(isFirst: Bool, then step: Step) {
        let reads = self.reads.read(isFirst: isFirst) ? self.reads.planDiskReads(isLast: step == .answer) : []
        self.hasUsedDisk = !reads.isEmpty
        guard self.hasUsedDisk else { return self.proceed(step) }
        var wait = DiskWait(reads: reads, next: step)
        if self.reads.mayLeaveOut {
            wait.timer = self.loop.loop.schedule(after: Self.diskPatience) { self.leaveOutSlowDisks() }
        }
        self.diskWait = wait
        let id = self.registered()
        for read in reads {
            read.ended.notify(id.rawValue) { [loop = self.loop] in
                loop.loop.execute { (loop.confined.fetches[id] as? WaitingFetch)?.diskReadEnded() }
            }
            read.begin()
        }
    }

    private func diskReadEnded() {
        guard let wait = self.diskWait, wait.reads.allSatisfy({ $0.results != nil }) else { return }
        if let timer = wait.timer { self.loop.loop.cancel(timer) }
        self.diskWait = nil
        self.reads.add(wait.reads)
        self.proceed(wait.next)
    }

    /// Reads again, so that the other partitions also get the room in the response.
    private func leaveOutSlowDisks() {
        self.diskWait?.timer = nil
        guard let wait = self.diskWait else { return }
        let slow = wait.reads.filter { $0.results == nil }
        guard !slow.isEmpty, slow.allSatisfy({ self.reads.leaveOut($0) }) else { return }
        self.diskWait = nil
        // Only a first read checks whether a follower is a replica, and whether its log diverges.
        self.read(isFirst: self.reads.isFirstRead, then: wait.next)
    }

    private func proceed(_ step: Step) {
        switch step {
        case .begin: self.answerOrWait()
        case .goOn: self.answerOrGoOn()
        case .answer: self.answer()
        }
    }

    // MARK: - Waiting

    /// Registers a wait for every partition. Returns false if one has changed meanwhile or has too many waiting
    /// fetches.
    private func registerWaits(_ id: FetchWaiterID) -> Bool {
        self.signals = self.reads.cold.signals
        for signal in self.signals { signal.notify(id.rawValue) { [loop = self.loop] in loop.wake(id) } }
        let watchesHighWatermark = !self.isHurried && self.tellsHighWatermarks
        for (index, lookup) in self.reads.replicas.enumerated() {
            guard case .here(let replica) = lookup else { continue }
            if self.reads.replies[index].error == .notLeaderOrFollower {
                let now = self.loop.loop.now
                guard let end = replica.takeoverDeadline(now: now), let token = replica.awaitTakeover(id, now: now)
                else { return false }
                if end < self.deadline { self.schedule(after: end - now) }
                self.tokens.append((replica, token))
                continue
            }
            let end = max(self.reads.replies[index].endOffset, self.reads.partitions[index].request.fetchOffset)
            guard let token = replica.awaitFetch(id, isolation: self.reader.isolation, endOffset: end) else {
                return false
            }
            self.tokens.append((replica, token))
            guard watchesHighWatermark else { continue }
            let told = self.reads.replies[index].highWatermark
            guard let token = replica.awaitFetch(id, isolation: .highWatermark, endOffset: told) else { return false }
            self.tokens.append((replica, token))
        }
        guard case .incremental(let turn) = self.context else { return true }
        return self.source.loops.fetchSessions.withLock { $0.awaitChange(turn, id) }
    }

    private func cancelWaits() {
        for (partition, token) in self.tokens { partition.cancelFetch(token) }
        self.tokens.removeAll(keepingCapacity: true)
        guard let id = self.id, !self.signals.isEmpty else { return }
        for signal in self.signals { signal.cancel(id.rawValue) }
        self.signals = []
    }

    private func answer() {
        self.cancelWaits()
        // A pass that could still wait for more records has left their check for later.
        guard !self.reads.replies.contains(where: \.records.isUnfinished) else {
            return self.read(isFirst: false, then: .answer)
        }
        if !self.reads.countHeldRecords(), !self.hasAwaitedRoom {
            self.hasAwaitedRoom = true
            _ = self.registered()
            return self.schedule(after: FetchReply.roomPatience)
        }
        if let timer = self.timer { self.loop.loop.cancel(timer) }
        self.timer = nil
        if let id = self.id { self.loop.confined.fetches.removeValue(forKey: id) }
        self.id = nil

        self.reads.respond(to: self.request, in: self.context)
    }
}
