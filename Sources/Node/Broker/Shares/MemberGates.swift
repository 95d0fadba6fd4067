import Configuration
import Coordination
import Core
import Metadata
import Networking
import Replicas
import Replication
import Serving
import Synchronization
import System
import Wire

/// The `MemberGate`s of a broker that are not open. Thread-safe. Its lock is acquired after that of a queue.
final class MemberGates: Sendable {
    private let gates = Mutex<[ShareSessions.Key: MemberGate]>([:])
    fileprivate let claimCount = Atomic<Int64>(0)
    fileprivate let silent = Mutex(SilentBrokers())

    func withGate<Result: Sendable>(of member: ShareSessions.Key, _ body: (inout MemberGate) -> Result) -> Result {
        self.gates.withLock { gates in
            var gate = gates[member] ?? MemberGate()
            let wasOpen = gate.isOpen
            let result = body(&gate)
            if !wasOpen || !gate.isOpen { gates[member] = gate.isOpen ? nil : gate }
            return result
        }
    }
}

extension NodeCallKind {
    /// The payload is a `ClaimCall`. The response has one byte if the member is busy, and is otherwise empty.
    fileprivate static let shareClaims = NodeCallKind(90, "share-claims")
}

// The driver of the gates.
extension ShareLeader {
    func serveClaims() {
        self.calls.serve(.shareClaims) { payload, reply in
            do {
                reply(.success(self.isBusy(after: try ClaimCall(payload: payload)) ? ByteSlice([1]) : .empty))
            } catch {
                reply(.failure(.unsupported))
            }
        }
    }

    /// A fetch has read a last attempt.
    func claim(_ member: ShareSessions.Key, for partition: TopicIDPartition, waiter: UInt64) {
        let number = self.gates.claimCount.add(1, ordering: .relaxed).newValue
        let claim = MemberGate.Claim(broker: self.source.replication.configuration.nodeID, number: number)
        self.changeGate(of: member) { $0.want(partition, as: claim, waiter: waiter, now: $1, effects: &$2) }
    }

    /// Ends this broker's claim if the member has had its last attempt.
    func settleClaim(of member: ShareSessions.Key) {
        guard let claim = self.gates.withGate(of: member, { $0.delivered }), !self.hasLocks(of: member) else { return }
        self.changeGate(of: member) { gate, _, effects in gate.end(claim, effects: &effects) }
    }

    /// Calls `body` with the lock held, and then executes the effects.
    func changeGate<Result: Sendable>(
        of member: ShareSessions.Key, _ body: (inout MemberGate, Instant, inout MemberGate.Effects) -> Result
    ) -> Result {
        let now = self.clock.monotonic
        var effects = MemberGate.Effects()
        let result = self.gates.withGate(of: member) { body(&$0, now, &effects) }
        if effects.isUnconfirmed {
            self.log.warn(ShareWarning.unconfirmed, ["group": LogValue(member.group.text)])
        }
        if let claim = effects.ended { self.send(ClaimCall(member: member, claim: claim, hasEnded: true)) { _ in } }
        if let claim = effects.asked { self.ask(claim, of: member) }
        if let waiter = effects.woken {
            self.source.loops.wake(fetches: [FetchWaiterID(rawValue: waiter)], produces: [])
        }
        if let instant = effects.timer { self.setTimer(instant, of: member) }
        return result
    }

    private func isBusy(after call: ClaimCall) -> Bool {
        guard !call.hasEnded else {
            self.changeGate(of: call.member) { gate, _, effects in gate.end(call.claim, effects: &effects) }
            return false
        }
        // The gate closes first, so that no fetch acquires after the locks were counted.
        let isGranted = self.changeGate(of: call.member) { $0.grant(call.claim, now: $1, effects: &$2) }
        return !isGranted || self.isBusy(call.member)
    }

    private func ask(_ claim: MemberGate.Claim, of member: ShareSessions.Key) {
        self.send(ClaimCall(member: member, claim: claim, hasEnded: false)) { others in
            let answer = self.isBusy(member) ? MemberGate.Answer.busy : others
            self.changeGate(of: member) { $0.answered(answer, to: claim, now: $1, effects: &$2) }
        }
    }

    /// Calls the other brokers that are not fenced.
    private func send(_ call: ClaimCall, completion: @escaping @Sendable (MemberGate.Answer) -> Void) {
        let image = self.source.metadata.current.image
        let brokers = image.brokerIDs.filter { $0 != call.claim.broker && image.brokers[$0]?.isFenced == false }
        guard !brokers.isEmpty else { return completion(.idle) }
        let answers = CollectedParts<MemberGate.Answer>(count: brokers.count) { completion($0.max() ?? .idle) }
        for (index, broker) in brokers.enumerated() {
            self.calls.call(.shareClaims, call.payload, to: broker, timeout: MemberGate.timeout) { result in
                let answer: MemberGate.Answer
                switch result {
                case .success(let payload): answer = payload.isEmpty ? .idle : .busy
                // Kafka and earlier releases hold nothing back, however long this broker waits.
                case .failure(.unsupported): answer = .idle
                case .failure: answer = .silent
                }
                let now = self.clock.monotonic
                answers.add(self.gates.silent.withLock { $0.judge(answer, of: broker, now: now) }, at: index)
            }
        }
    }

    private func setTimer(_ instant: Instant, of member: ShareSessions.Key) {
        let loop = self.source.loops.largeRequests.loop
        loop.execute { [weak self] in
            _ = loop.schedule(at: instant) { [weak self] in
                guard let self else { return }
                self.settleClaim(of: member)
                self.changeGate(of: member) { $0.tick(now: $1, effects: &$2) }
            }
        }
    }
}
