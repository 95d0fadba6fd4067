import Coordination
import Core
import Metadata
import Networking
import Replicas
import Replication
import Serving
import System

/// The partitions of a ShareFetch or a ShareAcknowledge, and the steps on them that do not wait.
struct ShareFetch {
    let session: ShareSessions.Key
    let holder: ShareHolder
    let settings: ShareSettings
    /// When the wait for records ends.
    private(set) var deadline: Instant
    /// Whether the pass waits for the member's gate, which then wakes the fetch, or for send memory until the deadline.
    private(set) var isHeldBack = false
    private var access = MemberGate.Access.all
    private var hasSteppedAside = false
    /// Those that the request names, in its order, and then the others of the session.
    var parts: [SharePart]
    private(set) var cold: ColdPass
    private let request: Request
    private let leader: ShareLeader
    private let waiter: UInt64
    private let mayWriteLetters: Bool
    /// Nil if the request acquires nothing.
    private var limits: ShareCall.Limits?
    /// The indexes of the parts that are fetched, in the order of the session.
    private var order: [Int] = []
    /// What the current pass has yet to read, and its budget.
    private var unread: ArraySlice<Int> = []
    private var left: (records: Int64, bytes: Int) = (0, 0)
    /// The memory of logs that the pass may still hold without a reservation.
    private var allowance = 0
    /// The further segments that the pass has read, in all partitions.
    private var joinCount = 0
    private var throttleTime = Interval.zero

    /// The acknowledgements that a gate waits for may be behind this fetch in its connection.
    private static let heldBackWaitMax = Interval.milliseconds(50)
    /// Limit the time of a pass, and the copy of a further segment from its file.
    private static let joinCountMax = 64
    private static let joinBytesMax = 1 << 20

    init(
        _ request: Request, _ call: ShareCall, session: ShareSessions.Key, _ turn: ShareSessions.Turn, waiter: UInt64,
        leader: ShareLeader
    ) {
        self.request = request
        self.session = session
        self.holder = turn.holder
        self.waiter = waiter
        self.leader = leader
        let settings = leader.settings(of: session.group)
        self.settings = settings
        self.mayWriteLetters =
            settings.letterTopic.map { request.allows(.write, on: .topic, $0, audit: .probe) } ?? false
        self.cold = ColdPass(account: request.caller.account, isShareGroup: true)
        self.deadline = request.loop.now + (call.limits?.maxWait ?? .zero)
        self.parts = call.partitions.map { SharePart(id: $0.id, isNamed: true) }
        guard var limits = call.limits, limits.demand.recordCount > 0, !turn.partitions.isEmpty else { return }
        let source = leader.source
        limits.maxBytes = min(
            limits.maxBytes, source.fetchBytesMax, request.fetchBytesMax ?? .max,
            source.meters.throughput.whereNeeded?.fetchBytesMax(for: request.caller.account) ?? .max)
        limits.minBytes = min(limits.minBytes, max(limits.maxBytes, 1))
        self.limits = limits
        let named = Dictionary(uniqueKeysWithValues: zip(self.parts.lazy.map(\.id), self.parts.indices))
        for id in turn.partitions {
            if named[id] == nil { self.parts.append(SharePart(id: id)) }
            self.order.append(named[id] ?? self.parts.count - 1)
        }
    }

    private var source: FetchSource { self.leader.source }

    private func replica(of id: TopicIDPartition) -> Result<Partition, ShareRefusal> {
        if let denial = self.source.metadata.denial(of: id.topicID, named: "", self.request, usesIDs: 0...) {
            return .failure(ShareRefusal(denial))
        }
        switch self.source.replicas.replica(id) {
        case .here(let replica): return .success(replica)
        case .missing(let error): return .failure(ShareRefusal(error))
        }
    }

    /// The result tells whether `waiter` gets a completion when the acknowledgements are stored.
    func acknowledge(_ acknowledgements: [ShareAcknowledgement], in index: Int, waiter: UInt64) -> Result<
        Bool, ShareRefusal
    > {
        self.replica(of: self.parts[index].id).flatMap { replica in
            let epoch = replica.leaderBounds(.logEnd)?.epoch
            guard let queue = self.leader.queue(SharePartitionKey(group: self.session.group, partition: replica.id))
            else {
                return .failure(epoch == nil ? .notLeader : .notAcquired)
            }
            let now = self.request.loop.now
            var effects = ShareEffects()
            defer { queue.execute(effects) }
            return queue.serve(self.request.caller, as: self.holder, mayWrite: self.mayWriteLetters) { machine in
                machine.policy = self.settings.policy
                _ = machine.continues(in: queue.replica === replica ? epoch : nil, effects: &effects)
                return Result { () throws(ShareRefusal) in
                    try machine.acknowledge(
                        acknowledgements, by: self.holder, waiter: waiter, now: now, effects: &effects)
                }
            }
        }
    }

    // MARK: - Reading

    /// Joins the lines of the share partitions. Returns false if the request acquires nothing.
    mutating func join() -> Bool {
        guard let limits = self.limits else { return false }
        for index in self.order {
            switch self.replica(of: self.parts[index].id).flatMap(self.queue) {
            case .failure(let refusal):
                self.parts[index].fetchError = refusal
                self.leader.queue(SharePartitionKey(group: self.session.group, partition: self.parts[index].id))?
                    .checkLeadership()
            case .success(let queue):
                self.parts[index].queue = queue
                queue.serve(self.request.caller, as: self.holder, mayWrite: self.mayWriteLetters) { machine in
                    machine.policy = self.settings.policy
                    machine.join(self.waiter, of: self.holder, isDemanding: limits.minBytes > 1)
                }
            }
        }
        return true
    }

    private func queue(of replica: Partition) -> Result<ShareQueue, ShareRefusal> {
        if self.request.largeRequestLoop == nil,
            self.source.steering.whereNeeded?.refusesFetch(of: replica, on: self.request.connection) == true
        {
            return .failure(.notLeader)
        }
        let queue = self.leader.attach(
            self.holder, of: self.session, account: self.cold.account, to: replica, now: self.request.loop.now)
        return queue.map { .success($0) } ?? .failure(.notLeader)
    }

    /// Forgets what was read.
    mutating func beginPass() {
        self.unread = self.order[...]
        self.left = (self.limits?.demand.recordCount ?? 0, self.limits?.maxBytes ?? 0)
        self.allowance = self.request.connection.hasUnsentOutput ? 0 : FetchReply.uncountedBytesMax
        self.cold = ColdPass(account: self.cold.account, isShareGroup: true)
        self.joinCount = 0
        for index in self.order { (self.parts[index].read, self.parts[index].watched) = (nil, nil) }
        self.isHeldBack = false
        self.access = self.leader.gates.withGate(of: self.session) { [waiter = self.waiter] in $0.access(for: waiter) }
        switch self.access {
        case .all: break
        case .only(let id): self.unread = self.order.filter { self.parts[$0].id == id }[...]
        case .nothing:
            self.unread = []
            self.holdBack()
        }
    }

    private mutating func holdBack() {
        self.isHeldBack = true
        if self.leader.hasLocks(of: self.session) {
            self.deadline = min(self.deadline, self.request.loop.now + Self.heldBackWaitMax)
        }
        guard !self.hasSteppedAside else { return }
        self.hasSteppedAside = true
        // At the head of a line, it would hold up the other members.
        for queue in self.parts.compactMap(\.queue) {
            queue.change { [waiter = self.waiter, holder = self.holder] machine, effects in
                machine.leave(waiter, effects: &effects)
                machine.join(waiter, of: holder, isDemanding: true)
            }
        }
    }

    /// The first part whose read begins with a suspect record. The response has no records of other parts.
    private var suspect: (index: Int, suspicion: Suspicion)? {
        for index in self.order {
            if let suspicion = self.parts[index].read?.offer.suspicion, suspicion != .unsuspected {
                return (index, suspicion)
            }
        }
        return nil
    }

    var memoryShare: SendMemory.Share { self.source.disks.unsentMemory.share(of: self.cold.account) }

    /// Continues the pass. Returns a read that a thread of its disk must scan for `add`; nil when the pass is complete.
    mutating func read() -> (read: ShareRead, disk: ReadQueue)? {
        while let index = self.unread.first, self.left.records > 0 || self.parts[index].read != nil,
            self.left.bytes > 0 || self.isEmpty
        {
            guard var read = self.look(at: index), let replica = self.parts[index].queue?.replica else {
                self.unread.removeFirst()
                continue
            }
            guard !read.reply.records.needsDisk else { return (read, self.source.disks.queue(of: replica)) }
            read.scan()
            self.add(read)
        }
        if let suspect = self.suspect, suspect.suspicion == .lastAttempt {
            self.leader.claim(self.session, for: self.parts[suspect.index].id, waiter: self.waiter)
        } else if case .only = self.access {
            self.leader.changeGate(of: self.session) { gate, _, effects in gate.withdraw(effects: &effects) }
        }
        return nil
    }

    /// Whether the pass has found no batch.
    private var isEmpty: Bool { self.left.bytes == self.limits?.maxBytes }

    private mutating func look(at index: Int) -> ShareRead? {
        guard let queue = self.parts[index].queue, self.parts[index].fetchError == nil else { return nil }
        if let earlier = self.parts[index].read {
            guard let offset = earlier.nextOffset, self.joinCount < Self.joinCountMax else { return nil }
            self.joinCount += 1
            let next = self.fetch(earlier.offer, from: offset, in: queue, bytesMax: Self.joinBytesMax)
            return next.reply.records.needsDisk && self.request.loop.now >= self.deadline ? nil : next
        }
        let log = queue.replica.leaderBounds(self.settings.isolation).map {
            ShareLog(leaderEpoch: $0.epoch, startOffset: $0.log.startOffset, visibleEnd: $0.log.endOffset)
        }
        let waiter = self.waiter
        let holder = self.holder
        let count = self.left.records
        let now = self.request.loop.now
        switch queue.change({ $0.look(waiter, of: holder, recordCount: count, in: log, now: now, effects: &$1) }) {
        case .refuse(let refusal): self.parts[index].fetchError = refusal
        case .wait(let offset): self.parts[index].watched = offset
        case .read(let offer):
            self.parts[index].watched = log?.visibleEnd
            return self.fetch(offer, from: offer.firstOffset, in: queue, bytesMax: .max)
        }
        return nil
    }

    private mutating func fetch(_ offer: ShareOffer, from offset: Offset, in queue: ShareQueue, bytesMax: Int)
        -> ShareRead
    {
        let fetch = ConsumerFetch(
            fetchOffset: offset, currentLeaderEpoch: nil, lastFetchedEpoch: nil,
            isolation: self.settings.isolation, mayReadFollower: false)
        let budget = FetchBudget(
            bytesMax: min(bytesMax, self.left.bytes, queue.bytesToRead(for: offer)), minOneBatch: self.isEmpty,
            time: self.request.loop.clock.wall)
        return ShareRead(offer, self.source.fetch(fetch, from: queue.replica, budget: budget, pass: &self.cold))
    }

    /// Takes the scanned read of the next partition, or of a further segment of the same one.
    mutating func add(_ read: ShareRead) {
        guard let index = self.unread.first else { return }
        let countBefore = self.parts[index].read?.offer.recordCount ?? 0
        let isTaken = self.parts[index].read == nil ? self.addFirst(read, at: index) : self.addFurther(read, at: index)
        if !isTaken || read.nextOffset == nil { self.unread.removeFirst() }
        guard isTaken else { return }
        self.left.records -= read.offer.recordCount - countBefore
        self.left.bytes -= read.byteCount
        if read.takesWholeReply { self.source.coldReads?.tookLastReply(of: self.cold) }
    }

    /// A further segment that fails or has no room is left to the next fetch, which begins there.
    private mutating func addFurther(_ read: ShareRead, at index: Int) -> Bool {
        var read = read
        let share = self.memoryShare
        guard read.countHeldRecords(allowance: &self.allowance, share: share) else { return false }
        return self.parts[index].read?.join(read) ?? false
    }

    /// Returns whether the part has batches now.
    private mutating func addFirst(_ read: ShareRead, at index: Int) -> Bool {
        switch read.reply.error {
        case .noError:
            var read = read
            let share = self.memoryShare
            guard read.countHeldRecords(allowance: &self.allowance, share: share) else {
                self.isHeldBack = true
                self.deadline = min(self.deadline, self.request.loop.now + FetchReply.roomPatience)
                return false
            }
            self.parts[index].read = read.offer.batches.isEmpty ? nil : read
            // A read that waits for the object store says nothing about the size of the batches.
            if read.byteCount > 0 || self.cold.signals.isEmpty { self.parts[index].queue?.learn(from: read) }
        // The log start offset has just passed the offer, which the next pass sees.
        case .offsetOutOfRange: self.parts[index].watched = .unknown
        case let error: self.parts[index].fetchError = ShareRefusal(error)
        }
        return self.parts[index].read != nil
    }

    /// Whether the response is sent even without records. A partition that is unknown or forbidden does not end the wait for the
    /// others, or their consumer would fetch without a pause.
    var mustAnswer: Bool {
        let errors = self.order.compactMap { self.parts[$0].fetchError?.code }
        return self.limits?.minBytes == 0 || errors.count == self.order.count
            || !errors.allSatisfy(\.hidesPartition)
    }

    /// Whether the pass has found enough, or waiting would not bring more.
    var isSatisfied: Bool {
        var bytes = 0
        for index in self.order {
            guard let reply = self.parts[index].read?.reply else { continue }
            if reply.endsWithSegment { return true }
            bytes += max(reply.byteCount, reply.availableBytes)
        }
        return bytes >= self.limits?.minBytes ?? 0 || self.left.records <= 0 || self.cold.byteCount > 0
            || self.mustAnswer || self.suspect != nil
    }

    // MARK: - Responding

    /// Locks the records that the pass has read, if the client's quota allows to send them. Returns true if the response is
    /// due.
    mutating func acquire() -> Bool {
        guard var demand = self.limits?.demand, !self.isEmpty else { return false }
        var unsentBytes = (self.limits?.maxBytes ?? 0) - self.left.bytes
        self.throttleTime = self.request.fetched(unsentBytes)
        guard self.throttleTime == .zero else { return true }
        let holder = self.holder
        let now = self.request.loop.now
        let wanted = demand.recordCount
        let suspect = self.suspect
        demand.suspicionMax = suspect?.suspicion ?? .unsuspected
        for index in suspect.map({ [$0.index] }) ?? self.order where demand.recordCount > 0 {
            guard let offer = self.parts[index].read?.offer, let queue = self.parts[index].queue else { continue }
            let ranges = queue.change {
                [gates = self.leader.gates, session = self.session] machine, effects -> [AcquiredRange]? in
                guard gates.withGate(of: session, { $0.admit(demand.suspicionMax, now: now) }) else { return nil }
                return machine.acquire(offer, by: holder, demand, now: now, effects: &effects)
            }
            guard let ranges else {
                // Otherwise the gate has just closed, which the next pass sees.
                if demand.suspicionMax == .lastAttempt { self.holdBack() }
                break
            }
            if ranges.isEmpty { self.leader.settleClaim(of: self.session) }
            self.parts[index].acquired = ranges
            self.parts[index].read?.keep(ranges)
            unsentBytes -= self.parts[index].read?.reply.byteCount ?? 0
            demand.recordCount -= ranges.reduce(0) { $0 + ($1.lastOffset - $1.firstOffset + 1) }
        }
        if unsentBytes > 0 { self.request.withheld(unsentBytes) }
        return demand.recordCount < wanted
    }

    /// Leaves the lines, counts the acquired records as consumed, and sends the response.
    func respond() {
        var charge = FetchCharge(
            self.request, on: self.request.loop, zone: nil, isFollower: false, source: self.source)
        for part in self.parts {
            guard let queue = part.queue else { continue }
            queue.change { $0.leave(self.waiter, effects: &$1) }
            guard !part.acquired.isEmpty, let read = part.read else { continue }
            charge.add(read.reply.byteCount, of: queue.replica)
        }
        self.request.respond(
            with: self.parts, lockDuration: self.settings.policy.lockDuration,
            throttleTime: max(self.throttleTime, charge.finish()), metadata: self.source.metadata)
    }
}
