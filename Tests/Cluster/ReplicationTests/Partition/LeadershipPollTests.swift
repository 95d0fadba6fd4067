import Core
import Replication
import Testing

@Suite struct LeadershipPollTests {
    /// The result at the start, after the answer of follower 3, and after that of follower 2.
    private func results(isr: [NodeID], minISR: Int, agreeing: [NodeID]) throws -> [Bool?] {
        let replica = ReplicaFixture.leader(isr: isr, minISR: minISR).replica
        var poll = try #require(LeadershipPoll(of: replica, leadingSince: 1))
        var results = [poll.isConfirmed]
        for follower in [3, 2] as [NodeID] {
            poll.answered(by: follower, agrees: agreeing.contains(follower))
            results.append(poll.isConfirmed)
        }
        return results
    }

    @Test("a leader is confirmed when the other followers are too few for a commit")
    func tooFewForCommit() throws {
        #expect(try self.results(isr: [1, 2, 3], minISR: 2, agreeing: [3]) == [nil, true, true])
        #expect(try self.results(isr: [1, 2, 3], minISR: 2, agreeing: [2]) == [nil, nil, true])
        #expect(try self.results(isr: [1, 2, 3], minISR: 2, agreeing: []) == [nil, nil, false])
        #expect(try self.results(isr: [1, 2], minISR: 3, agreeing: []) == [true, true, true])
    }

    @Test("if one replica can commit alone, all in-sync followers must agree")
    func allInSync() throws {
        #expect(try self.results(isr: [1, 2, 3], minISR: 1, agreeing: [3]) == [nil, nil, false])
        #expect(try self.results(isr: [1, 3], minISR: 1, agreeing: [3]) == [nil, true, true])
        #expect(try self.results(isr: [1], minISR: 1, agreeing: []) == [true, true, true])
    }

    @Test("a lone leader below the minimum needs a follower, because an eligible one may have replaced it")
    func belowMinimum() throws {
        #expect(try self.results(isr: [1], minISR: 2, agreeing: []) == [nil, nil, false])
        #expect(try self.results(isr: [1], minISR: 2, agreeing: [3]) == [nil, true, true])
    }

    @Test("a poll asks about the latest epoch, and needs an uninterrupted leadership")
    func epochs() {
        var fixture = ReplicaFixture.leader()
        _ = fixture.assign(leader: 1, isr: [1, 2])
        #expect(LeadershipPoll(of: fixture.replica, leadingSince: 1)?.epoch == 2)
        _ = fixture.assign(leader: 2, isr: [1, 2])
        _ = fixture.assign(leader: 1, isr: [1, 2])
        #expect(LeadershipPoll(of: fixture.replica, leadingSince: 1) == nil)
    }
}
