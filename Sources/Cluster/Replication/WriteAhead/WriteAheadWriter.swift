package import Core

/// Writes the records of all cloud partitions of a broker to one write-ahead log of numbered objects.
///
/// The life of an object:
///
/// | From | To | Cause |
/// |---|---|---|
/// | (none) | putting | records wait, and they fill an object or the linger has passed, or a part of it after `hurry` |
/// | putting | stored | `stored` |
/// | stored | confirmed | `looked`, for a look that began when it and all earlier objects were stored |
/// | confirmed | (deleted) | all of its chunks are released |
///
/// A term is led from `began` to `ended`. After that its chunks stay until `superseded`, because its successor reads them.
package struct WriteAheadWriter: Sendable {
    package let limits: Limits
    /// The size of the records that were appended and are not confirmed.
    package private(set) var pendingByteCount = 0

    var tails: [LeaderTerm: TermTail] = [:]
    /// The chunks of ended terms.
    private var orphans: [LeaderTerm: [TermTail.Hold]] = [:]
    /// The objects that are not deleted.
    private(set) var objects: [Int64: Object] = [:]
    /// The total size of the objects that have a chunk of a term that is led, and their number.
    private(set) var load = (byteCount: 0, count: 0)
    /// The terms with something to write, the one that has waited longest first.
    private var queue: [LeaderTerm] = []
    private var waitingByteCount = 0
    /// The number of tails that must be carried.
    private(set) var carryCount = 0
    /// All objects below these numbers were begun, stored and confirmed.
    private var begunEnd: Int64 = 0
    private var storedEnd: Int64 = 0
    private(set) var confirmedEnd: Int64 = 0
    /// Whether the bound must be checked again.
    var mustCheckBound = false
    private var lastBegin: Instant?
    private var timer: Instant?
    /// Whether producers can send nothing more until the waiting records are confirmed, and since when that is known.
    private var isHurried = false
    private var hurriedAt: Instant?

    package struct Limits: Equatable, Sendable {
        /// `apus.cloud.linger.ms`: the least time between two objects that are neither full nor early.
        package var linger: Interval
        /// `apus.cloud.stream.bytes`. A takeover reads at most about this much.
        package var logBytes: Int
        /// A takeover sends a request for each object.
        package var objectCount = 1000
        /// Old objects are freed beyond this number, which a takeover reads at once, if the average object is small.
        package var smallObjectCount = 64
        /// A put takes hardly longer for this many more bytes.
        package var smallObjectBytes = 16 << 10
        /// An object of this size is written without waiting for the linger.
        package var objectBytes = 8 << 20
        /// The number of objects that are not confirmed. Each is in memory until it is stored.
        package var overlap = 16
        /// A smaller tail is carried, because an upload takes three requests for one partition.
        package var uploadBytesMin = 1 << 20
        /// A tail of this size is uploaded in any case, so that its partition moves quickly.
        package var tailBytesMax = 32 << 20

        /// The least time between an early object and the one before. It bounds the puts that clients can cause.
        var earlyLinger: Interval { Interval(nanoseconds: self.linger.nanoseconds / 4) }
        /// An early object waits this long for the other requests that the same event has released.
        var gatheringTime: Interval { min(self.earlyLinger, .milliseconds(2)) }

        package init(linger: Interval, logBytes: Int) {
            self.linger = linger
            self.logBytes = logBytes
        }
    }

    /// Whole batches that follow the earlier ones of their term.
    package struct Append: Equatable, Sendable {
        package var endOffset: Offset
        package var byteCount: Int

        package init(endOffset: Offset, byteCount: Int) {
            self.endOffset = endOffset
            self.byteCount = byteCount
        }
    }

    package enum Effect: Equatable, Sendable {
        /// Put these ranges of the local logs as one object, until it succeeds, and call `stored`. Call `ended` first for a
        /// term whose range cannot be read.
        case put(Int64, [WriteAheadRange])
        /// Look for notices, call `ended` for the terms that have ended, and then `looked`.
        case look(through: Int64)
        /// The records below the offset are durable: every later leader has them.
        case confirm(LeaderTerm, upTo: Offset)
        /// Upload the records below the offset as a segment, and call `manifestConfirmed`.
        case upload(LeaderTerm, upTo: Offset)
        case delete([Int64])
        /// Call `timerFired` then. It replaces an earlier timer.
        case startTimer(Instant)
    }

    struct Object: Sendable {
        /// Empty once the object is confirmed.
        var chunks: [(term: LeaderTerm, endOffset: Offset, isCarried: Bool)] = []
        var byteCount = 0
        /// The part of `byteCount` that is in no earlier object.
        var freshByteCount = 0
        /// The number of its chunks that are not released, of terms that are led and of ended ones.
        var ledHolds = 0
        var orphanedHolds = 0
        var isStored = false
    }

    package init(limits: Limits) {
        self.limits = limits
    }

    /// The ended terms whose chunks are still in the write-ahead log, in ascending order.
    package var orphanedTerms: [LeaderTerm] { self.orphans.keys.sorted() }

    /// The terms with chunks in the objects up to `number` that are not confirmed. A term may occur more than once.
    package func unconfirmedTerms(through number: Int64) -> [LeaderTerm] {
        stride(from: self.confirmedEnd, through: number, by: 1).flatMap { self.objects[$0]?.chunks.map(\.term) ?? [] }
    }

    /// Whether the object was deleted. A put that timed out may have created it again.
    package func hasDeleted(_ number: Int64) -> Bool { number < self.confirmedEnd && self.objects[number] == nil }

    // MARK: - Terms

    /// A confirmed manifest of the term names this write-ahead log and ends at `endOffset`, where the log ends.
    package mutating func began(_ term: LeaderTerm, at endOffset: Offset) {
        precondition(self.tails[term] == nil && self.orphans[term] == nil, "a term begins once")
        self.tails[term] = TermTail(at: endOffset)
    }

    /// Records were appended to the local log. Call `advance` after the appends of all terms.
    package mutating func appended(_ appends: [Append], in term: LeaderTerm) {
        guard let isQueued = self.tails[term].map({ !$0.waiting.isEmpty || $0.mustCarry }), !appends.isEmpty else {
            return
        }
        if !isQueued { self.queue.append(term) }
        self.tails[term]?.waiting += appends
        let byteCount = appends.reduce(0) { $0 + $1.byteCount }
        self.waitingByteCount += byteCount
        self.pendingByteCount += byteCount
        if self.tails[term]?.followsPause == true { self.hurry() }
    }

    /// A producer sends nothing more until its records are confirmed, so the waiting ones go into an early object. Call
    /// `advance` afterwards.
    package mutating func hurry() { self.isHurried = self.waitingByteCount > 0 }

    /// This broker no longer leads the term. Nothing more of it is written or confirmed. Call `advance` afterwards.
    package mutating func ended(_ term: LeaderTerm) {
        guard let tail = self.tails.removeValue(forKey: term) else { return }
        let byteCount = tail.waiting.reduce(0) { $0 + $1.byteCount }
        self.waitingByteCount -= byteCount
        self.pendingByteCount -= byteCount
        if tail.mustCarry { self.carryCount -= 1 }
        self.mustCheckBound = true
        for hold in tail.holds {
            self.objects[hold.object]?.orphanedHolds += 1
            self.unload(hold)
        }
        if !tail.holds.isEmpty { self.orphans[term] = tail.holds }
    }

    /// A trusted manifest has a later epoch than an ended term, or its topic was deleted.
    package mutating func superseded(_ term: LeaderTerm) -> [Effect] {
        let holds = self.orphans.removeValue(forKey: term) ?? []
        for hold in holds { self.objects[hold.object]?.orphanedHolds -= 1 }
        return self.deleteUnheld(holds.map(\.object))
    }

    /// A manifest of the term that ends at `endOffset` was confirmed.
    package mutating func manifestConfirmed(_ term: LeaderTerm, endOffset: Offset, now: Instant) -> [Effect] {
        guard var tail = self.tails.removeValue(forKey: term) else { return [] }
        precondition(endOffset <= tail.confirmedEnd, "only confirmed records are uploaded")
        tail.manifestEnd = max(tail.manifestEnd, endOffset)
        tail.isUploading = false
        let released = tail.release { $0.endOffset <= endOffset }
        self.tails[term] = tail
        for hold in released { self.unload(hold) }
        self.mustCheckBound = true
        return self.deleteUnheld(released.map(\.object)) + self.advance(now: now)
    }

    // MARK: - Objects

    /// Begins the objects that are due.
    package mutating func advance(now: Instant) -> [Effect] {
        var effects = self.freeOldObjects()
        while self.carryCount > 0 || (self.waitingByteCount > 0 && !self.isFull),
            self.begunEnd - self.confirmedEnd < self.limits.overlap
        {
            let due = self.nextBegin(now: now)
            guard due <= now || self.waitingByteCount >= self.limits.objectBytes else {
                if self.timer != due { effects.append(.startTimer(due)) }
                self.timer = due
                break
            }
            self.lastBegin = now
            effects += self.beginObject()
            effects += self.freeOldObjects()
        }
        return effects
    }

    /// When an object that is not full begins.
    private mutating func nextBegin(now: Instant) -> Instant {
        guard let last = self.lastBegin else { return now }
        guard self.isHurried else { return last + self.limits.linger }
        let hurriedAt = self.hurriedAt ?? now
        self.hurriedAt = hurriedAt
        let early = max(last + self.limits.earlyLinger, hurriedAt + self.limits.gatheringTime)
        return min(early, last + self.limits.linger)
    }

    package mutating func timerFired(now: Instant) -> [Effect] {
        self.timer = nil
        return self.advance(now: now)
    }

    /// The put of an object has succeeded.
    package mutating func stored(_ number: Int64) -> [Effect] {
        self.objects[number]?.isStored = true
        let before = self.storedEnd
        while self.objects[self.storedEnd]?.isStored == true { self.storedEnd += 1 }
        return self.storedEnd > before ? [.look(through: self.storedEnd - 1)] : []
    }

    /// A look has ended, and `ended` was called for each term that the metadata after it has ended.
    package mutating func looked(through number: Int64, now: Instant) -> [Effect] {
        precondition(number < self.storedEnd, "a look follows the puts")
        var confirmed: Set<LeaderTerm> = []
        var candidates: [Int64] = []
        while self.confirmedEnd <= number {
            candidates += self.confirmNext(&confirmed)
        }
        var effects: [Effect] = []
        for term in confirmed.sorted() {
            guard let tail = self.tails[term] else { continue }
            effects.append(.confirm(term, upTo: tail.confirmedEnd))
            if tail.byteCount >= self.limits.tailBytesMax { effects += self.upload(term) }
        }
        self.mustCheckBound = true
        return effects + self.deleteUnheld(candidates) + self.advance(now: now)
    }

    /// Returns the objects that may have no holds now.
    private mutating func confirmNext(_ confirmed: inout Set<LeaderTerm>) -> [Int64] {
        let number = self.confirmedEnd
        guard let object = self.objects[number] else { preconditionFailure("only confirmed objects are deleted") }
        self.confirmedEnd += 1
        self.objects[number]?.chunks = []
        self.pendingByteCount -= object.freshByteCount
        var candidates = [number]
        for chunk in object.chunks where self.tails[chunk.term] != nil {
            confirmed.insert(chunk.term)
            self.tails[chunk.term]?.confirmedEnd = chunk.endOffset
            guard chunk.isCarried else { continue }
            for hold in self.tails[chunk.term]?.release(while: { $0.object < number }) ?? [] {
                self.unload(hold)
                candidates.append(hold.object)
            }
        }
        return candidates
    }

    private mutating func beginObject() -> [Effect] {
        let number = self.begunEnd
        let takesAppends = !self.isFull
        var object = Object()
        var chunks: [WriteAheadRange] = []
        var (passed, served): ([LeaderTerm], [LeaderTerm]) = ([], [])
        for term in self.queue {
            guard var tail = self.tails.removeValue(forKey: term) else { continue }
            let hasRoom = object.byteCount < self.limits.objectBytes
            if hasRoom, let chunk = self.take(from: &tail, of: term, into: &object, takesAppends: takesAppends) {
                chunks.append(chunk)
            }
            if tail.mustCarry || !tail.waiting.isEmpty {
                if hasRoom { served.append(term) } else { passed.append(term) }
            }
            self.tails[term] = tail
        }
        self.queue = passed + served
        self.isHurried = self.isHurried && self.waitingByteCount > 0
        self.hurriedAt = nil
        guard !chunks.isEmpty else { return [] }
        self.objects[number] = object
        self.load = (self.load.byteCount + object.byteCount, self.load.count + 1)
        self.begunEnd += 1
        return [.put(number, chunks)]
    }

    /// Adds the next chunk of a tail to the object that is being begun; nil if there is nothing to write.
    private mutating func take(
        from tail: inout TermTail, of term: LeaderTerm, into object: inout Object, takesAppends: Bool
    ) -> WriteAheadRange? {
        if tail.mustCarry { self.carryCount -= 1 }
        let isCarried = tail.mustCarry && !tail.holds.isEmpty
        tail.mustCarry = false
        let (start, repeated) = isCarried ? (tail.manifestEnd, tail.byteCount) : (tail.writtenEnd, 0)
        var (count, fresh) = (0, 0)
        while takesAppends, count < tail.waiting.count, object.byteCount + fresh < self.limits.objectBytes {
            fresh += tail.waiting[count].byteCount
            tail.writtenEnd = tail.waiting[count].endOffset
            count += 1
        }
        guard start < tail.writtenEnd else { return nil }
        tail.waiting.removeFirst(count)
        self.waitingByteCount -= fresh
        let byteCount = repeated + fresh
        tail.add(.init(object: self.begunEnd, endOffset: tail.writtenEnd, byteCount: byteCount), isCarried: isCarried)
        object.chunks.append((term, tail.writtenEnd, isCarried))
        object.byteCount += byteCount
        object.freshByteCount += fresh
        object.ledHolds += 1
        return WriteAheadRange(term, start..<tail.writtenEnd, byteCount: byteCount)
    }

    /// A chunk of a term that is led was released or orphaned.
    private mutating func unload(_ hold: TermTail.Hold) {
        self.objects[hold.object]?.ledHolds -= 1
        guard let object = self.objects[hold.object], object.ledHolds == 0 else { return }
        self.load = (self.load.byteCount - object.byteCount, self.load.count - 1)
    }

    private mutating func deleteUnheld(_ candidates: [Int64]) -> [Effect] {
        let unheld = Set(candidates).sorted().filter { number in
            number < self.confirmedEnd && self.objects[number].map { $0.ledHolds + $0.orphanedHolds == 0 } ?? false
        }
        for number in unheld { self.objects[number] = nil }
        return unheld.isEmpty ? [] : [.delete(unheld)]
    }

    /// Writes the whole tail again with its next chunk.
    mutating func carry(_ term: LeaderTerm) {
        guard let tail = self.tails[term], !tail.mustCarry else { return }
        if tail.waiting.isEmpty { self.queue.append(term) }
        self.tails[term]?.mustCarry = true
        self.carryCount += 1
    }
}
