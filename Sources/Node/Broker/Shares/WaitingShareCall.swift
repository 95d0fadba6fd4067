import Coordination
import Core
import Networking
import Replicas
import Replication
import Serving
import System

/// A ShareFetch or a ShareAcknowledge that is being processed, on the loop of its request.
///
/// It first waits until its acknowledgements are stored, and then for records. Records are acquired only in the step that
/// sends the response, so a fetch never holds records that its consumer does not get.
final class WaitingShareCall: DelayedFetch {
    private enum Step {
        case storing
        /// Reads the partitions, or waits for them to change.
        case fetching
        /// Another thread reads from the disk.
        case reading(isWoken: Bool)
        case answered
    }

    private let request: Request
    private let leader: ShareLeader
    private let loop: ServingLoop
    private let id: FetchWaiterID
    private var fetch: ShareFetch
    private var step = Step.storing
    private var storingCount = 0
    private var timer: TimerID?
    private var lastRound: UInt64?
    private var tokens: [(partition: Partition, token: FetchWaitToken)] = []
    private var signals: [ColdSignal] = []

    /// How long a response waits for a share coordinator. Clients give up after 30 s.
    private static let storeTimeout = Interval.seconds(20)

    init(
        _ request: Request, _ call: ShareCall, session: ShareSessions.Key, _ turn: ShareSessions.Turn,
        leader: ShareLeader
    ) {
        self.request = request.withoutBytes()
        self.leader = leader
        self.loop = leader.source.loops.servingLoop(of: request.loop)
        self.id = FetchWaiterID(rawValue: self.loop.confined.nextWaiterNumber())
        self.fetch = ShareFetch(self.request, call, session: session, turn, waiter: self.id.rawValue, leader: leader)
    }

    // MARK: - Acknowledgements

    func begin(_ call: ShareCall) {
        self.loop.confined.fetches[self.id] = self
        // The named partitions are the first parts.
        for (index, named) in call.partitions.enumerated() {
            switch named.acknowledgements {
            case .failure(let refusal): self.fetch.parts[index].acknowledgeError = refusal
            case .success(let list): if !list.isEmpty { self.acknowledge(list, in: index) }
            }
        }
        if call.epoch == ShareSessions.closingEpoch {
            self.leader.release(self.fetch.holder, of: self.fetch.session.group)
        }
        self.leader.settleClaim(of: self.fetch.session)
        guard self.storingCount > 0 else { return self.beginFetching() }
        self.setTimer(at: self.loop.loop.now + Self.storeTimeout) { $0.giveUpStoring() }
    }

    private func acknowledge(_ acknowledgements: [ShareAcknowledgement], in index: Int) {
        let waiter = self.loop.confined.nextWaiterNumber()
        switch self.fetch.acknowledge(acknowledgements, in: index, waiter: waiter) {
        case .failure(let refusal): self.fetch.parts[index].acknowledgeError = refusal
        case .success(false): break
        case .success(true):
            self.storingCount += 1
            self.fetch.parts[index].storing = waiter
            self.loop.confined.produces[ProduceWaiterID(rawValue: waiter)] = .journal { self.stored(index, $0) }
        }
    }

    private func stored(_ index: Int, _ error: ErrorCode) {
        self.fetch.parts[index].storing = nil
        if error != .noError { self.fetch.parts[index].acknowledgeError = ShareRefusal(error) }
        self.storingCount -= 1
        if self.storingCount == 0 { self.beginFetching() }
    }

    private func giveUpStoring() {
        for index in self.fetch.parts.indices {
            guard let waiter = self.fetch.parts[index].storing.take() else { continue }
            self.loop.confined.produces[ProduceWaiterID(rawValue: waiter)] = nil
            self.fetch.parts[index].acknowledgeError = ShareRefusal(
                .coordinatorNotAvailable,
                "the share coordinator is unavailable; the acknowledgements may still take effect")
        }
        self.answer()
    }

    // MARK: - Records

    private func beginFetching() {
        self.cancelTimer()
        guard self.fetch.join() else { return self.answer() }
        self.step = .fetching
        self.read()
    }

    func wake(inRound round: UInt64) {
        guard round != self.lastRound else { return }
        self.lastRound = round
        self.wake()
    }

    private func wake() {
        switch self.step {
        case .storing, .answered: break
        case .reading: self.step = .reading(isWoken: true)
        case .fetching: self.read()
        }
    }

    /// The connection was closed.
    func answerSoon() {
        switch self.step {
        case .storing, .answered: break
        case .reading, .fetching: self.answer()
        }
    }

    func releaseFollower() {}

    private func read() {
        self.cancelWaits()
        self.fetch.beginPass()
        self.continueReading(isWoken: false)
    }

    private func continueReading(isWoken: Bool) {
        guard let slow = self.fetch.read() else { return self.conclude(isWoken: isWoken) }
        self.step = .reading(isWoken: isWoken)
        let isAccepted = slow.disk.submit { [id = self.id, loop = self.loop, share = self.fetch.memoryShare] in
            var read = slow.read
            read.scan(on: slow.disk, share: share)
            loop.loop.execute { [read] in (loop.confined.fetches[id] as? WaitingShareCall)?.found(read) }
        }
        // The member fetches again.
        if !isAccepted { self.answer() }
    }

    private func found(_ read: ShareRead) {
        guard case .reading(let isWoken) = self.step else { return }
        self.step = .fetching
        self.fetch.add(read)
        self.continueReading(isWoken: isWoken)
    }

    private func conclude(isWoken: Bool) {
        let isLate = self.loop.loop.now >= self.fetch.deadline
        var mustReadAgain = isWoken
        if isLate || self.fetch.isSatisfied {
            // If the batches have yielded nothing, they were aborted or another fetch was faster.
            guard !self.fetch.acquire(), !isLate, !self.fetch.mustAnswer else { return self.answer() }
            mustReadAgain = isWoken || !self.fetch.isHeldBack
        }
        if self.timer == nil {
            self.request.connection.endWhenClosed(ConnectionFetch(id: self.id, loop: self.loop))
            self.setTimer(at: self.fetch.deadline) { $0.wake() }
        } else if self.fetch.isHeldBack {
            // The deadline may have moved.
            self.cancelTimer()
            self.setTimer(at: self.fetch.deadline) { $0.wake() }
        }
        if mustReadAgain || !self.registerWaits() { self.loop.wake(self.id) }
    }

    /// Returns false if a partition has changed since it was read.
    private func registerWaits() -> Bool {
        self.signals = self.fetch.cold.signals
        for signal in self.signals {
            signal.notify(self.id.rawValue) { [id = self.id, loop = self.loop] in loop.wake(id) }
        }
        for part in self.fetch.parts {
            guard let offset = part.watched, let replica = part.queue?.replica else { continue }
            let isolation = self.fetch.settings.isolation
            if let token = replica.awaitFetch(self.id, isolation: isolation, endOffset: offset) {
                self.tokens.append((replica, token))
            } else if replica.leaderBounds(isolation)?.log.endOffset != offset {
                return false
            }
        }
        return true
    }

    private func cancelWaits() {
        for (partition, token) in self.tokens { partition.cancelFetch(token) }
        self.tokens.removeAll(keepingCapacity: true)
        for signal in self.signals { signal.cancel(self.id.rawValue) }
        self.signals = []
    }

    private func setTimer(at instant: Instant, _ action: @escaping (WaitingShareCall) -> Void) {
        self.timer = self.loop.loop.schedule(at: instant) {
            self.timer = nil
            action(self)
        }
    }

    private func cancelTimer() {
        if let timer = self.timer.take() { self.loop.loop.cancel(timer) }
    }

    private func answer() {
        self.step = .answered
        self.cancelWaits()
        self.cancelTimer()
        self.loop.confined.fetches[self.id] = nil
        self.fetch.respond()
    }
}
