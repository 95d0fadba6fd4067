import Coordination
import Core
import Testing

/// The gate of broker 1, whose fetch has the number 7.
@Suite final class MemberGateTests {
    private var gate = MemberGate()
    private var now = Instant(nanoseconds: 0)
    private let own = MemberGate.Claim(broker: 1, number: 1)
    private let partition = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0)

    @discardableResult
    private func run(_ body: (inout MemberGate, inout MemberGate.Effects) -> Void) -> MemberGate.Effects {
        var effects = MemberGate.Effects()
        body(&self.gate, &effects)
        return effects
    }

    private func want() -> MemberGate.Claim? {
        self.run { $0.want(self.partition, as: self.own, waiter: 7, now: self.now, effects: &$1) }.asked
    }

    private func answer(_ answer: MemberGate.Answer) -> MemberGate.Effects {
        self.run { $0.answered(answer, to: self.own, now: self.now, effects: &$1) }
    }

    private func grant(to broker: NodeID) -> Bool {
        var effects = MemberGate.Effects()
        return self.gate.grant(.init(broker: broker, number: 1), now: self.now, effects: &effects)
    }

    private func advance(seconds: Int64) -> MemberGate.Effects {
        self.now = self.now + .seconds(seconds)
        return self.run { $0.tick(now: self.now, effects: &$1) }
    }

    private var admitted: [Suspicion] { [.unsuspected, .lastAttempt].filter { self.gate.admit($0, now: self.now) } }

    @Test("A last attempt waits until the member holds nothing, and is then its only record")
    func alone() {
        #expect(self.admitted == [.unsuspected])
        #expect(self.want() == self.own)
        #expect(self.answer(.busy).woken == 7)
        #expect(self.admitted == [])
        #expect(self.advance(seconds: 1).asked == self.own)
        #expect(self.answer(.idle).woken == 7)
        #expect([self.admitted, self.admitted] == [[.lastAttempt], []])
        #expect(!self.grant(to: 0))
        #expect(self.advance(seconds: 3).asked == self.own)
        #expect(self.run { $0.end(self.own, effects: &$1) }.ended == self.own)
        #expect(self.admitted == [.unsuspected])
    }

    @Test("The broker with the lower id goes first, and its claim ends unless it is repeated")
    func competing() {
        #expect(self.want() == self.own)
        #expect([self.grant(to: 2), self.grant(to: 0)] == [false, true])
        #expect(self.answer(.idle) == MemberGate.Effects())
        #expect(self.want() == nil)
        #expect(self.admitted == [])
        #expect(self.advance(seconds: 4).woken == 7)
        #expect(self.admitted == [.unsuspected])
    }

    @Test("A silent broker holds a last attempt up for ten seconds")
    func silent() {
        for _ in 0..<10 {
            _ = self.want()
            #expect(!self.answer(.silent).isUnconfirmed)
            #expect(self.admitted == [])
            #expect(self.advance(seconds: 1).asked == self.own)
        }
        #expect(self.answer(.silent).isUnconfirmed)
        #expect(self.admitted == [.lastAttempt])
    }

    @Test("A claim ends when its member no longer fetches")
    func unwanted() {
        #expect(self.want() == self.own)
        #expect(self.advance(seconds: 2).ended == self.own)
    }

    @Test("A broker that was silent to earlier claims holds up no further one, until it has answered")
    func unreachable() {
        var brokers = SilentBrokers()
        let calls: [(Int64, MemberGate.Answer)] = [
            (0, .silent), (10, .silent), (11, .idle), (12, .silent), (99, .silent),
        ]
        let judged = calls.map { brokers.judge($0.1, of: 2, now: self.now + Interval.seconds($0.0)) }
        #expect(judged == [.silent, .unreachable, .idle, .silent, .silent])
        #expect(self.want() == self.own)
        #expect(self.answer(.unreachable).isUnconfirmed)
        #expect(self.admitted == [.lastAttempt])
    }

    @Test("A member whose session has ended with locks stays busy for four seconds")
    func closing() {
        var members = ClosingMembers()
        let member = ShareSessions.Key(group: "g", member: "m")
        members.insert(member, now: self.now)
        let found = [Interval.seconds(3), .seconds(4)].map { members.contains(member, now: self.now + $0) }
        #expect(found == [true, false])
    }
}
