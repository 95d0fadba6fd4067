import Core
import Mirroring
import Testing

struct ComparisonPatienceTests {
    /// The steps after responses that each take 20 seconds, and throttle for a minute.
    private func steps(_ errors: [ErrorCode?], isCompacted: Bool = true) throws -> [ComparisonPatience.Step] {
        var now = Instant(nanoseconds: 0)
        var patience = ComparisonPatience(isCompacted: isCompacted, now: now)
        return try errors.map { error in
            defer { now = now + .seconds(80) }
            return try patience.receivedNothing(error, pause: .seconds(60), askedAt: now, now: now + .seconds(20))
        }
    }

    @Test("A gap or an error ends a comparison after 30 seconds, in which throttle times do not count")
    func silence() throws {
        #expect(try self.steps([nil, .noError, .noError]) == [.fetchAgain, .findLeader, .finish])
        #expect(try self.steps([.noError, .noError], isCompacted: false) == [.findLeader, .fail(.noError)])
        #expect(try self.steps([.noError, .notLeaderOrFollower]) == [.findLeader, .fail(.notLeaderOrFollower)])
        #expect(try self.steps([.offsetOutOfRange]) == [.startOver])
    }

    @Test("Five minutes of withheld responses end a comparison")
    func throttled() throws {
        #expect(try self.steps([nil, nil, nil]) == [.fetchAgain, .fetchAgain, .fetchAgain])
        #expect(throws: MirrorProblem.self) { try self.steps([nil, nil, nil, nil]) }
    }
}
