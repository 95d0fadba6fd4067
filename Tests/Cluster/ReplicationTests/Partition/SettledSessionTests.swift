import Core
import Replication
import Testing

/// Followers that have nothing more to read are notified of the next change.
@Suite struct SettledSessionTests {
    private let session = FetchSessionSlot(sessionID: 7, slot: 3)

    private func settle(
        _ fixture: inout ReplicaFixture, epoch: LeaderEpoch = 1, start: Offset = 0, end: Offset = 10, of id: NodeID = 2
    ) -> Bool {
        fixture.replica.awaitChange(
            self.session, of: id, leaderEpoch: epoch, told: LogBounds(startOffset: start, endOffset: end),
            effects: &fixture.effects)
    }

    private func settled() -> ReplicaFixture {
        var fixture = ReplicaFixture.leaderWithOutsider()
        #expect(self.settle(&fixture) == true)
        return fixture
    }

    @Test("Only a follower with nothing to read is settled")
    func onlyAFollowerWithNothingToReadIsSettled() {
        var fixture = ReplicaFixture.leaderWithOutsider()
        #expect(self.settle(&fixture, epoch: 0) == false)
        #expect(self.settle(&fixture, start: 1) == false)
        #expect(self.settle(&fixture, end: 9) == false)
        fixture.fetch(from: 3, at: 10)
        #expect(self.settle(&fixture, of: 3) == false, "an ISR change is pending")
        fixture = ReplicaFixture.leaderWithOutsider()
        #expect(self.settle(&fixture, of: 3) == false, "the replica is not in the ISR")
        fixture.append(to: 11)
        #expect(self.settle(&fixture, end: 11) == false)
        fixture = ReplicaFixture()
        _ = fixture.assign(leader: 2, isr: [1, 2])
        #expect(self.settle(&fixture, end: 0) == false)
    }

    @Test("A settled follower is notified once of an append")
    func aSettledFollowerIsNotifiedOnceOfAnAppend() {
        var fixture = self.settled()
        fixture.append(to: 12)
        #expect(fixture.take().changedSessions == [self.session])
        fixture.append(to: 13)
        #expect(fixture.take().changedSessions == [])
    }

    @Test("A settled follower is notified of every other change")
    func aSettledFollowerIsNotifiedOfEveryOtherChange() {
        func sessions(_ change: (inout ReplicaFixture) -> Void) -> SmallArray<FetchSessionSlot> {
            var fixture = self.settled()
            change(&fixture)
            return fixture.take().changedSessions
        }
        #expect(sessions { $0.replica.logStartAdvanced(to: 4, effects: &$0.effects) } == [self.session])
        #expect(sessions { _ = $0.assign(leader: 1, isr: [1, 2]) } == [self.session])
        #expect(sessions { _ = $0.assign(leader: 1, isr: [1], sameEpoch: true) } == [self.session])
        #expect(sessions { _ = $0.assign(leader: 2, isr: [1, 2]) } == [self.session])
        #expect(sessions { $0.replica.stopped(effects: &$0.effects) } == [self.session])
        #expect(
            sessions {
                $0.replica.brokerChanged(
                    BrokerStatus(id: 2, epoch: 200, isFenced: true), now: $0.now, effects: &$0.effects)
            } == [self.session])
        #expect(
            sessions {
                $0.replica.brokerChanged(ReplicaFixture.brokers[1], now: $0.now, effects: &$0.effects)
            } == [])
    }

    @Test("Another session of the follower is notified")
    func anotherSessionOfTheFollowerIsNotified() {
        var fixture = self.settled()
        let newer = FetchSessionSlot(sessionID: 8, slot: 0)
        let isSettled = fixture.replica.awaitChange(
            newer, of: 2, leaderEpoch: 1, told: LogBounds(startOffset: 0, endOffset: 10), effects: &fixture.effects)
        #expect(isSettled == true)
        #expect(fixture.take().changedSessions == [self.session])
        fixture.append(to: 11)
        #expect(fixture.take().changedSessions == [newer])
    }

    @Test("A settled follower counts as caught up until the next append")
    func aSettledFollowerCountsAsCaughtUpUntilTheNextAppend() {
        var fixture = self.settled()
        fixture.tick(milliseconds: 100_000)
        #expect(fixture.take() == expected())
        fixture.append(to: 11)
        fixture.tick(milliseconds: 30_000)
        #expect(fixture.take().proposal == nil)
        fixture.tick(milliseconds: 1)
        #expect(fixture.take().proposal?.isr.map(\.id) == [1])
    }
}
