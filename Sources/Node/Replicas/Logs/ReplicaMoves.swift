package import Core
import Replication

/// Decides the order and the pace of moves between log directories, and when a copy may replace its original.
///
/// A move that has begun copying goes first, so that few replicas need space twice. There is at most one move per replica.
///
/// | From | To | Cause |
/// |---|---|---|
/// | | queued | `begin` |
/// | queued | working | a thread is free, and the throttle allows it |
/// | working | queued | the copy is behind |
/// | working | waiting | the copy has caught up, but the metadata does not name the target |
/// | working | working | the copy has caught up, and the metadata names the target: the swap begins |
/// | waiting | queued | the metadata names the target |
/// | any | | `end` |
///
/// Source: KIP-113, KIP-858.
package struct ReplicaMoves: Sendable {
    package enum Effect: Equatable, Sendable {
        /// Copy about this many bytes, then call `copied`.
        case copy(TopicIDPartition, bytesMax: Int)
        /// Replace the original by the copy, then call `end`, or `copied` if the copy has fallen behind.
        case swap(TopicIDPartition)
        /// Tell the controller that the replica is in the target directory.
        case announce(TopicIDPartition, directory: KafkaUUID)
        /// Tell the controller that the replica has stayed where it was.
        case withdraw(TopicIDPartition)
        /// Call `timerFired` at this time. The new timer replaces the previous one.
        case setTimer(Instant)
    }

    private struct Move {
        enum Phase { case queued, working, waiting }

        let target: KafkaUUID
        var phase = Phase.queued
        var isAnnounced: Bool
        /// Whether the metadata names the target.
        var isNamed: Bool
    }

    /// The size of a step without a throttle. A step takes some milliseconds, so that a move can be ended quickly.
    package static let stepBytesMax = 2 << 20
    private static let stepBytesMin = 1024
    /// The pause after a step that could not read, because its log was being truncated.
    private static let retryPause = Interval.milliseconds(10)

    private var moves: [TopicIDPartition: Move] = [:]
    /// The queued moves that have copied something, the next one last. Both lists may contain moves that have ended.
    private var begun: [TopicIDPartition] = []
    /// The other queued moves, the next one first.
    private var fresh: ArraySlice<TopicIDPartition> = []
    private var workingCount = 0
    private let workingCountMax: Int
    private var bytesPerSecond: Int64?
    private var limit = ByteRateLimit()
    private var restEnd = Instant(nanoseconds: 0)
    private var timer: Instant?

    /// - Parameter workingCountMax: how many replicas are copied at the same time.
    package init(workingCountMax: Int) {
        precondition(workingCountMax > 0)
        self.workingCountMax = workingCountMax
    }

    /// The log directory that the metadata must name for a replica instead of its current one; nil if there is none.
    package func announcedDirectory(of id: TopicIDPartition) -> KafkaUUID? {
        self.moves[id].flatMap { $0.isAnnounced ? $0.target : nil }
    }

    /// Adds a move. The replica must not have one.
    ///
    /// - Parameter isNamed: whether the metadata already names the target, as after a restart.
    package mutating func begin(_ id: TopicIDPartition, target: KafkaUUID, isNamed: Bool, now: Instant) -> [Effect] {
        precondition(self.moves[id] == nil, "the previous move must be ended first")
        self.moves[id] = Move(target: target, isAnnounced: isNamed, isNamed: isNamed)
        self.fresh.append(id)
        return (isNamed ? [.announce(id, directory: target)] : []) + self.dispatch(now: now)
    }

    /// Removes a move that is complete, cancelled or has failed. None of its work is running any more.
    package mutating func end(_ id: TopicIDPartition, isSwapped: Bool, now: Instant) -> [Effect] {
        guard let move = self.moves.removeValue(forKey: id) else { return [] }
        if move.phase == .working { self.workingCount -= 1 }
        if self.begun.count + self.fresh.count > 2 * self.moves.count { self.dropEnded() }
        return (move.isAnnounced && !isSwapped ? [.withdraw(id)] : []) + self.dispatch(now: now)
    }

    /// The metadata names this log directory for a replica.
    package mutating func metadataNames(_ directory: KafkaUUID?, of id: TopicIDPartition, now: Instant) -> [Effect] {
        guard var move = self.moves[id] else { return [] }
        move.isNamed = directory == move.target
        if move.isNamed, move.phase == .waiting {
            move.phase = .queued
            self.begun.append(id)
        }
        self.moves[id] = move
        return self.dispatch(now: now)
    }

    /// A step has copied this many bytes.
    package mutating func copied(_ id: TopicIDPartition, bytes: Int, isCaughtUp: Bool, now: Instant) -> [Effect] {
        guard var move = self.moves[id], move.phase == .working else { return [] }
        if let rate = self.bytesPerSecond {
            self.restEnd = now + self.limit.rest(after: bytes, perSecond: Double(rate), now: now)
        }
        var effects: [Effect] = []
        if isCaughtUp {
            if !move.isAnnounced { effects.append(.announce(id, directory: move.target)) }
            move.isAnnounced = true
            if move.isNamed { effects.append(.swap(id)) } else { move.phase = .waiting }
        } else {
            move.phase = .queued
            self.begun.append(id)
            if bytes == 0 { self.restEnd = max(self.restEnd, now + Self.retryPause) }
        }
        if move.phase != .working { self.workingCount -= 1 }
        self.moves[id] = move
        return effects + self.dispatch(now: now)
    }

    /// Sets the throttle of all moves together; nil removes it. A pause that the previous one has caused ends.
    package mutating func setThrottle(bytesPerSecond: Int64?, now: Instant) -> [Effect] {
        guard bytesPerSecond != self.bytesPerSecond else { return [] }
        (self.bytesPerSecond, self.limit, self.restEnd) = (bytesPerSecond, ByteRateLimit(), now)
        return self.dispatch(now: now)
    }

    package mutating func timerFired(now: Instant) -> [Effect] {
        self.timer = nil
        return self.dispatch(now: now)
    }

    private mutating func dispatch(now: Instant) -> [Effect] {
        var effects: [Effect] = []
        while self.workingCount < self.workingCountMax, !self.begun.isEmpty || !self.fresh.isEmpty {
            guard now >= self.restEnd else {
                if self.timer != self.restEnd { effects.append(.setTimer(self.restEnd)) }
                self.timer = self.restEnd
                break
            }
            guard let id = self.begun.popLast() ?? self.fresh.popFirst(), self.moves[id]?.phase == .queued else {
                continue
            }
            self.moves[id]?.phase = .working
            self.workingCount += 1
            effects.append(.copy(id, bytesMax: self.stepBytes))
        }
        return effects
    }

    /// Several steps per second, so that the rate is steady.
    private var stepBytes: Int {
        guard let rate = self.bytesPerSecond else { return Self.stepBytesMax }
        return max(Self.stepBytesMin, min(Self.stepBytesMax, Int(clamping: rate) / 4 / self.workingCountMax))
    }

    private mutating func dropEnded() {
        var queued = Set(self.moves.filter { $0.value.phase == .queued }.keys)
        self.begun = self.begun.filter { queued.remove($0) != nil }
        self.fresh = Array(self.fresh).filter { queued.remove($0) != nil }[...]
    }
}
