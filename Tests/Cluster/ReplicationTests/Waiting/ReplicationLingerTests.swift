import Core
import Replication
import Testing

@Suite struct ReplicationLingerTests {
    private func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: 0) + .milliseconds(milliseconds) }

    private func fetches(_ numbers: UInt64...) -> [FetchWaiterID] { numbers.map { FetchWaiterID(rawValue: $0) } }

    @Test("fetches are woken once in each interval, and at once after a quiet one")
    func oncePerInterval() {
        var linger = ReplicationLinger(interval: .milliseconds(5))
        #expect(linger.appended(waking: self.fetches(1), now: self.at(0)) == .wake)
        #expect(linger.appended(waking: self.fetches(2), now: self.at(1)) == .setTimer(self.at(5)))
        #expect(linger.appended(waking: self.fetches(3, 4), now: self.at(2)) == .wait)
        #expect(linger.release(now: self.at(5)) == self.fetches(2, 3, 4))
        #expect(linger.appended(waking: self.fetches(5), now: self.at(9)) == .setTimer(self.at(10)))
        #expect(linger.release(now: self.at(10)) == self.fetches(5))
        #expect(linger.release(now: self.at(14)) == [])
        #expect(linger.appended(waking: self.fetches(6), now: self.at(15)) == .wake)
    }

    @Test("a follower's append ends the linger only in its second half")
    func earlyEnd() {
        var linger = ReplicationLinger(interval: .milliseconds(10))
        #expect(linger.appended(waking: self.fetches(1), now: self.at(0)) == .wake)
        #expect(linger.appended(waking: self.fetches(2), now: self.at(1)) == .setTimer(self.at(10)))
        let earlyMax = linger.earlyMax
        #expect(linger.release(now: self.at(4), ifDueBy: self.at(4) + earlyMax) == [])
        #expect(linger.isLingering)
        #expect(linger.release(now: self.at(5), ifDueBy: self.at(5) + earlyMax) == self.fetches(2))
        #expect(!linger.isLingering)
    }

    @Test("the timer of a linger that has ended early leaves the next one to its own timer")
    func earlierTimer() {
        var linger = ReplicationLinger(interval: .milliseconds(10))
        #expect(linger.appended(waking: self.fetches(1), now: self.at(0)) == .wake)
        #expect(linger.appended(waking: self.fetches(2), now: self.at(1)) == .setTimer(self.at(10)))
        #expect(linger.release(now: self.at(6)) == self.fetches(2))
        #expect(linger.appended(waking: self.fetches(3), now: self.at(7)) == .setTimer(self.at(16)))
        // Both timers are late.
        #expect(linger.release(now: self.at(20), ifDueBy: self.at(10)) == [])
        #expect(linger.release(now: self.at(20), ifDueBy: self.at(16)) == self.fetches(3))
        #expect(linger.release(now: self.at(20), ifDueBy: self.at(16)) == [])
    }

    @Test("only small requests after a long pause may linger")
    func urgency() {
        let linger = Interval.milliseconds(5)
        #expect(AppendUrgency(requestBytes: 16384, pause: .milliseconds(50), linger: linger) == .mayLinger)
        #expect(AppendUrgency(requestBytes: 16385, pause: .milliseconds(50), linger: linger) == .immediate)
        #expect(AppendUrgency(requestBytes: 100, pause: .milliseconds(49), linger: linger) == .immediate)
        #expect(AppendUrgency(requestBytes: 100, pause: nil, linger: linger) == .immediate)
        #expect(AppendUrgency(requestBytes: 100, pause: .seconds(1), linger: .zero) == .immediate)
    }
}
