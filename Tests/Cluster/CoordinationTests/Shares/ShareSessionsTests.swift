import Core
import Testing

@testable import Coordination

@Suite struct ShareSessionsTests {
    private func partition(_ index: Int32) -> TopicIDPartition {
        TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: PartitionIndex(index))
    }

    /// The holder and the partitions, or the error.
    private func send(
        _ sessions: inout ShareSessions, _ member: String = "m", epoch: Int32, on connection: UInt64 = 1,
        add: [Int32] = [],
        forget: [Int32] = []
    ) -> String {
        var request = ShareSessions.Request(
            key: .init(group: "g", member: member), epoch: epoch, connection: connection, account: Account(of: "u"))
        (request.added, request.forgotten) = (add.map(self.partition), forget.map(self.partition))
        do {
            let turn = try sessions.handle(request)
            return "\(turn.holder.rawValue) \(turn.partitions.map(\.partition))"
        } catch {
            return "\(error.code.rawValue)"
        }
    }

    @Test("On a full broker, an account takes sessions from a greedy one until both have the same")
    func accounts() throws {
        var sessions = ShareSessions(countMax: 4)
        func open(_ user: String, _ number: UInt64) throws -> UInt64? {
            let request = ShareSessions.Request(
                key: .init(group: user, member: "\(number)"), epoch: 0, connection: number, account: Account(of: user))
            return try sessions.handle(request).evicted?.holder.rawValue
        }
        #expect(try (1...4).map { try open("greedy", $0) } == [nil, nil, nil, nil])
        #expect(try (5...6).map { try open("bob", $0) } == [4, 3])
        for user in ["greedy", "bob"] { #expect(throws: ShareRefusal.self) { try open(user, 7) } }
        #expect(sessions.count == 4)
    }

    @Test("A session counts its requests and remembers its partitions")
    func epochs() {
        var sessions = ShareSessions(countMax: 9)
        #expect(self.send(&sessions, epoch: 1) == "122")
        #expect(self.send(&sessions, epoch: 0, add: [2, 0, 2]) == "1 [2, 0]")
        #expect(self.send(&sessions, epoch: 2) == "123")
        #expect(self.send(&sessions, epoch: -2) == "123")
        #expect(self.send(&sessions, epoch: 1, add: [0, 1, 3], forget: [2, 3]) == "1 [0, 1]")
        #expect(self.send(&sessions, epoch: 2) == "1 [0, 1]")
        #expect(self.send(&sessions, epoch: -1) == "1 []")
        #expect(self.send(&sessions, epoch: -1) == "122")
        #expect(self.send(&sessions, epoch: 0) == "2 []")
    }

    @Test("A session that replaces another keeps its locks, and ends only with its own connection")
    func replacing() {
        var sessions = ShareSessions(countMax: 1)
        #expect(self.send(&sessions, epoch: 0, add: [0]) == "1 [0]")
        #expect(self.send(&sessions, epoch: 0, on: 2, add: [1]) == "1 [1]")
        for epoch: Int32 in [1, -1] { #expect(self.send(&sessions, epoch: epoch, on: 1) == "122") }
        #expect(self.send(&sessions, epoch: 1, on: 2) == "1 [1]")
        #expect(sessions.connectionClosed(1).isEmpty)
        #expect(sessions.connectionClosed(2).map(\.holder.rawValue) == [1])
        #expect(sessions.count == 0)
    }

    @Test("The sessions of a broker and of a connection, and the partitions of a session are limited")
    func limits() {
        var sessions = ShareSessions(countMax: 33)
        for index in 0..<32 { #expect(self.send(&sessions, "m\(index)", epoch: 0) == "\(index + 1) []") }
        #expect(self.send(&sessions, "a", epoch: 0) == "133")
        #expect(self.send(&sessions, "m0", epoch: 0) == "1 []")
        #expect(self.send(&sessions, "a", epoch: 0, on: 2) != "133")
        #expect(self.send(&sessions, "b", epoch: 0, on: 3) == "133")
        #expect(self.send(&sessions, "m0", epoch: 1, add: Array(0...5000)) == "42")
        #expect(self.send(&sessions, "m0", epoch: 1) == "1 []")
    }
}
