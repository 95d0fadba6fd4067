import Core
import Replication
import Testing

/// The broker's part of KIP-227.
@Suite struct FetchSessionCacheTests {
    private var cache = FetchSessionCache(capacity: 2, evictionAge: .seconds(120), seed: 1)
    private let topic = TopicID(KafkaUUID(high: 1, low: 2))
    private var now = Instant(nanoseconds: 0)

    private func asked(_ index: Int32, at offset: Offset = 0) -> FetchPartitionRequest {
        FetchPartitionRequest(
            key: FetchPartitionKey(topicID: self.topic, partition: PartitionIndex(index)), currentLeaderEpoch: 1,
            fetchOffset: offset, lastFetchedEpoch: .unknown, logStartOffset: -1, maxBytes: 100)
    }

    private func head(_ id: Int32, _ epoch: Int32, follower: Bool = false, ids: Bool = true) -> FetchSessionRequest {
        FetchSessionRequest(
            metadata: FetchSessionMetadata(sessionID: id, epoch: epoch), usesTopicIDs: ids, isFollower: follower)
    }

    private func answer(
        _ slot: Int32, highWatermark: Offset = 5, start: Offset = 0, size: Int = 0, error: ErrorCode = .noError,
        redirects: Bool = false, upToDate: Bool = false
    ) -> FetchPartitionAnswer {
        FetchPartitionAnswer(
            slot: slot, highWatermark: highWatermark, logStartOffset: start, recordsSize: size, error: error,
            hasRedirection: redirects, isUpToDate: upToDate)
    }

    /// A session over partitions 0 ..< `count`, all with high watermark 5.
    private mutating func open(_ count: Int32, follower: Bool = false) -> Int32 {
        let partitions = (0..<count).map { self.asked($0) }
        let head = self.head(0, 0, follower: follower)
        #expect(self.cache.begin(head, partitions: partitions, forgotten: [], now: self.now) == .full)
        return self.cache.open(
            head, partitions: partitions, answers: (0..<count).map { self.answer($0) }, now: self.now)
    }

    private mutating func turn(
        _ id: Int32, _ epoch: Int32, adding: [FetchPartitionRequest] = [], forgetting: [Int32] = []
    ) -> FetchSessionTurn? {
        let context = self.cache.begin(
            self.head(id, epoch), partitions: adding,
            forgotten: forgetting.map { FetchPartitionKey(topicID: self.topic, partition: PartitionIndex($0)) },
            now: self.now)
        guard case .incremental(let turn) = context else { return nil }
        return turn
    }

    private mutating func started(
        _ id: Int32, _ epoch: Int32, adding: [FetchPartitionRequest] = [], forgetting: [Int32] = []
    ) throws -> FetchSessionTurn {
        let turn = self.turn(id, epoch, adding: adding, forgetting: forgetting)
        return try #require(turn)
    }

    private mutating func order(_ turn: FetchSessionTurn) -> [Int32] {
        var partitions: [FetchSessionPartition] = []
        self.cache.list(turn, into: &partitions)
        return partitions.map(\.request.key.partition.rawValue)
    }

    @Test(
        "only a follower has a session with a partition that is unknown or forbidden",
        arguments: [ErrorCode.unknownTopicID, .unknownTopicOrPartition, .topicAuthorizationFailed], [false, true])
    mutating func hiddenPartition(error: ErrorCode, isFollower: Bool) throws {
        let answers = [self.answer(0, error: error)]
        let opened = self.cache.open(
            self.head(0, 0, follower: isFollower), partitions: [self.asked(0)], answers: answers, now: self.now)
        #expect((opened != 0) == isFollower)
        let id = self.open(1, follower: isFollower)
        let turn = try self.started(id, 1)
        #expect(self.told(turn, answers) == [0])
        #expect(self.cache.sessionID(after: turn) == (isFollower ? id : 0))
    }

    /// The answers that a response contains.
    private mutating func told(_ turn: FetchSessionTurn, _ answers: [FetchPartitionAnswer]) -> [Int32] {
        var answers = answers
        #expect(self.cache.finish(turn, answers: &answers) == .noError)
        return answers.filter(\.isIncluded).map(\.slot)
    }

    @Test("Only changes are returned")
    mutating func onlyChangesAreReturned() throws {
        let id = self.open(3)
        let first = try self.started(id, 1)
        #expect(first.sessionID == id)
        #expect(self.told(first, [self.answer(0), self.answer(1), self.answer(2)]) == [])
        let second = try self.started(id, 2)
        #expect(
            self.told(second, [self.answer(0, highWatermark: 6), self.answer(1, start: 1), self.answer(2, size: 9)])
                == [0, 1, 2])
        let third = try self.started(id, 3)
        #expect(
            self.told(
                third, [self.answer(0, highWatermark: 6), self.answer(1, start: 1), self.answer(2, redirects: true)])
                == [2])
    }

    @Test("A follower that begins a partition anew is told its offsets again", arguments: [false, true])
    mutating func beginsAnew(isFollower: Bool) throws {
        let id = self.open(3, follower: isFollower)
        var later = self.asked(0)
        later.currentLeaderEpoch = 2
        let turn = try self.started(id, 1, adding: [later, self.asked(1), self.asked(2, at: 5)])
        #expect(self.told(turn, [self.answer(0), self.answer(1), self.answer(2)]) == (isFollower ? [0, 1] : []))
    }

    @Test("A follower is told its offsets again after a divergence, and the log start offset until it has it")
    mutating func toldAgain() throws {
        let (head, partitions) = (self.head(0, 0, follower: true), (0..<3).map { self.asked($0) })
        #expect(self.cache.begin(head, partitions: partitions, forgotten: [], now: self.now) == .full)
        let answers = [self.answer(0), self.answer(1), self.answer(2, start: 5)]
        let id = self.cache.open(
            head, partitions: partitions, answers: [self.answer(0, redirects: true)] + answers[1...], now: self.now)
        let diverging = [self.answer(0), self.answer(1, redirects: true), self.answer(2, start: 5)]
        #expect(self.told(try self.started(id, 1), diverging) == [0, 1, 2])
        #expect(self.told(try self.started(id, 2), answers) == [1, 2])
        var started = self.asked(2)
        started.logStartOffset = 5
        #expect(self.told(try self.started(id, 3, adding: [started]), answers) == [])
    }

    @Test("What a client was told of a high watermark is listed")
    mutating func whatAClientWasToldOfAHighWatermarkIsListed() throws {
        func listed(_ turn: FetchSessionTurn) -> [Offset] {
            var partitions: [FetchSessionPartition] = []
            self.cache.list(turn, into: &partitions)
            return partitions.map(\.toldHighWatermark)
        }
        let id = self.open(2)
        let first = try self.started(id, 1, adding: [self.asked(9)])
        #expect(listed(first) == [5, 5, -1])
        _ = self.told(first, [self.answer(0, highWatermark: 6), self.answer(1, error: .notLeaderOrFollower)])
        #expect(listed(try self.started(id, 2)) == [6, -1, -1])
    }

    @Test("An error is told each time and its end too")
    mutating func anErrorIsToldEachTimeAndItsEndToo() throws {
        let id = self.open(1)
        let first = try self.started(id, 1)
        #expect(self.told(first, [self.answer(0, error: .notLeaderOrFollower)]) == [0])
        let second = try self.started(id, 2)
        #expect(self.told(second, [self.answer(0, error: .notLeaderOrFollower)]) == [0])
        let third = try self.started(id, 3)
        #expect(self.told(third, [self.answer(0)]) == [0])
        let fourth = try self.started(id, 4)
        #expect(self.told(fourth, [self.answer(0)]) == [])
    }

    @Test("Partitions with records go last")
    mutating func partitionsWithRecordsGoLast() throws {
        let id = self.open(3)
        let first = try self.started(id, 1)
        #expect(self.order(first) == [0, 1, 2])
        _ = self.told(first, [self.answer(0, size: 10), self.answer(1), self.answer(2)])
        let second = try self.started(id, 2, adding: [self.asked(7), self.asked(1, at: 4)], forgetting: [2])
        #expect(self.order(second) == [1, 0, 7])
        var partitions: [FetchSessionPartition] = []
        self.cache.list(second, into: &partitions)
        #expect(partitions.first?.request == self.asked(1, at: 4))
    }

    @Test("A new partition is told once")
    mutating func aNewPartitionIsToldOnce() throws {
        let id = self.open(1)
        let first = try self.started(id, 1, adding: [self.asked(9)])
        #expect(self.told(first, [self.answer(0), self.answer(1)]) == [1])
        let second = try self.started(id, 2)
        #expect(self.told(second, [self.answer(0), self.answer(1)]) == [])
    }

    @Test("A wrong ID epoch or version is refused")
    mutating func aWrongIDEpochOrVersionIsRefused() {
        let id = self.open(1)
        func begin(_ head: FetchSessionRequest) -> FetchContext {
            self.cache.begin(head, partitions: [], forgotten: [], now: self.now)
        }
        #expect(begin(self.head(id == 1 ? 2 : 1, 1)) == .refused(.fetchSessionIDNotFound))
        #expect(begin(self.head(id, 2)) == .refused(.invalidFetchSessionEpoch))
        #expect(begin(self.head(id, 1, ids: false)) == .refused(.fetchSessionTopicIDError))
        #expect(begin(self.head(0, -1)) == .sessionless)
        #expect(begin(self.head(id, -1)) == .sessionless)
        #expect(begin(self.head(id, 1)) == .refused(.fetchSessionIDNotFound))
    }

    @Test("A second request over an unfinished one invalidates it")
    mutating func aSecondRequestOverAnUnfinishedOneInvalidatesIt() throws {
        let id = self.open(1)
        let first = try self.started(id, 1)
        let second = try self.started(id, 2)
        var answers = [self.answer(0)]
        #expect(self.cache.finish(first, answers: &answers) == .invalidFetchSessionEpoch)
        #expect(self.told(second, [self.answer(0)]) == [])
    }

    @Test("A session that forgets everything ends")
    mutating func aSessionThatForgetsEverythingEnds() {
        let id = self.open(1)
        #expect(self.turn(id, 1, forgetting: [0]) == nil)
        #expect(self.cache.count == 0)
    }

    @Test("The epoch wraps to one")
    mutating func theEpochWrapsToOne() {
        let id = self.open(1)
        for epoch in Int32(1)...3 { #expect(self.turn(id, epoch) != nil) }
        var client = FetchSessionClient()
        #expect(client.responded(error: .noError, sessionID: id) == true)
        #expect(client.next == FetchSessionMetadata(sessionID: id, epoch: 1))
    }

    @Test("A settled partition is read again after a change")
    mutating func aSettledPartitionIsReadAgainAfterAChange() throws {
        let id = self.open(4, follower: true)
        let waiter = FetchWaiterID(rawValue: 7)
        let first = try self.started(id, 1)
        #expect(self.order(first) == [0, 1, 2, 3])
        #expect(self.told(first, (0..<4).map { self.answer($0, upToDate: $0 != 1) }) == [])

        let second = try self.started(id, 2)
        #expect(self.order(second) == [1])
        #expect(self.cache.awaitChange(second, waiter) == true)
        #expect(self.cache.partitionsChanged([FetchSessionSlot(sessionID: id, slot: 2)]) == [waiter])
        // The request is woken once, and finds all changes since.
        #expect(self.cache.partitionsChanged([FetchSessionSlot(sessionID: id, slot: 3)]) == [])
        #expect(self.cache.awaitChange(second, waiter) == false)
        var changed: [FetchSessionPartition] = []
        self.cache.listChanges(second, into: &changed)
        #expect(changed.map(\.slot) == [2, 3])
        #expect(self.cache.awaitChange(second, waiter) == true)

        let third = try self.started(id, 3, adding: [self.asked(0, at: 5)])
        #expect(self.order(third) == [1, 2, 3, 0])
    }

    @Test("A change of an unknown session is ignored")
    mutating func aChangeOfAnUnknownSessionIsIgnored() throws {
        let id = self.open(1, follower: true)
        let turn = try self.started(id, 1)
        _ = self.told(turn, [self.answer(0, upToDate: true)])
        let unknown = FetchSessionSlot(sessionID: id == 1 ? 2 : 1, slot: 0)
        #expect(self.cache.partitionsChanged([unknown, FetchSessionSlot(sessionID: id, slot: 9)]) == [])
        #expect(self.order(try self.started(id, 2)) == [])
    }

    @Test("A session of settled partitions ends with the last of them")
    mutating func aSessionOfSettledPartitionsEndsWithTheLastOfThem() throws {
        let id = self.open(2, follower: true)
        let turn = try self.started(id, 1)
        _ = self.told(turn, [self.answer(0, upToDate: true), self.answer(1, upToDate: true)])
        #expect(self.turn(id, 2, forgetting: [0]) != nil)
        #expect(self.turn(id, 3, forgetting: [1]) == nil)
        #expect(self.cache.count == 0)
    }

    @Test("A full cache gives way to followers then to what is unused")
    mutating func aFullCacheGivesWayToFollowersThenToWhatIsUnused() {
        let first = self.open(2)
        let second = self.open(1)
        #expect(first != 0 && second != 0)
        // Recent sessions of consumers are not evicted by other consumers.
        #expect(self.open(9) == 0)
        let follower = self.open(1, follower: true)
        #expect(follower != 0)
        #expect(self.cache.count == 2)
        // The session of the smaller consumer was evicted.
        #expect(self.turn(second, 1) == nil)
        #expect(self.turn(first, 1) != nil)
        // A follower's session is not evicted by other followers.
        _ = self.open(1, follower: true)
        #expect(self.turn(first, 2) == nil)
        #expect(self.open(50, follower: true) == 0)
        self.now = self.now + .seconds(121)
        #expect(self.open(1) != 0)
        #expect(self.cache.count == 2)
    }

    @Test("An old session gives way to a larger one")
    mutating func anOldSessionGivesWayToALargerOne() {
        let first = self.open(2)
        let second = self.open(3)
        self.now = self.now + .seconds(100)
        _ = self.turn(first, 1)
        _ = self.turn(second, 1)
        self.now = self.now + .seconds(30)
        _ = self.turn(first, 2)
        _ = self.turn(second, 2)
        #expect(self.open(1) == 0)
        #expect(self.open(2) != 0 || first > 0)
        #expect(self.open(4) != 0)
        #expect(self.turn(first, 3) == nil)
    }

    @Test("A session that grows too large ends")
    mutating func aSessionThatGrowsTooLargeEnds() {
        for forgotten in [0, 100_001] as [Int32] {
            let id = self.open(1)
            let added = (1...100_001).map { self.asked($0) }
            let context = self.cache.begin(
                self.head(id, 1), partitions: added,
                forgotten: (0..<forgotten).map {
                    FetchPartitionKey(topicID: self.topic, partition: PartitionIndex($0))
                }, now: self.now)
            #expect(context == .refused(.fetchSessionIDNotFound))
            #expect(self.cache.count == 0)
        }
    }

    @Test("The partitions of all sessions are limited")
    mutating func thePartitionsOfAllSessionsAreLimited() {
        self.cache = FetchSessionCache(capacity: 100, evictionAge: .seconds(120), seed: 1)
        let consumers = (0..<5).map { self.open($0 < 4 ? 100_000 : 99_999) }
        #expect(!consumers.contains(0))
        let last = self.open(1)
        #expect(last != 0 && self.open(1) == 0)
        // A session must not grow either.
        #expect(self.turn(last, 1, adding: [self.asked(1)]) == nil)
        #expect(self.cache.count == 5)
        // Followers have priority.
        let follower = self.open(100_000, follower: true)
        #expect(follower != 0 && self.cache.count == 5)
        self.now = self.now + .seconds(121)
        #expect(self.turn(follower, 1) != nil)
        #expect(self.open(100_000) != 0)
    }

    @Test("The client follows its table")
    func theClientFollowsItsTable() {
        var client = FetchSessionClient()
        #expect(client.next == .initial)
        #expect(client.responded(error: .noError, sessionID: 0) == true)
        #expect(client.next == .initial)
        #expect(client.responded(error: .noError, sessionID: 7) == true)
        #expect(client.next == FetchSessionMetadata(sessionID: 7, epoch: 1))
        #expect(client.responded(error: .noError, sessionID: 7) == true)
        #expect(client.next == FetchSessionMetadata(sessionID: 7, epoch: 2))
        #expect(client.responded(error: .invalidFetchSessionEpoch, sessionID: 0) == false)
        #expect(client.next == FetchSessionMetadata(sessionID: 7, epoch: 0))
        #expect(client.responded(error: .noError, sessionID: 8) == true)
        #expect(client.responded(error: .noError, sessionID: 9) == false)
        #expect(client.next == FetchSessionMetadata(sessionID: 8, epoch: 0))
        #expect(client.responded(error: .noError, sessionID: 8) == true)
        #expect(client.responded(error: .noError, sessionID: 0) == true)
        #expect(client.next == .initial)
        #expect(client.responded(error: .fetchSessionIDNotFound, sessionID: 0) == false)
        #expect(client.next == .initial)
        #expect(client.next.isFull)
    }

    @Test("The fetch offset of a session goes back after the client has truncated its log")
    mutating func earlierOffset() throws {
        let id = self.open(1)
        for (epoch, offset) in [(1, 5), (2, 3)] as [(Int32, Offset)] {
            let turn = try self.started(id, epoch, adding: [self.asked(0, at: offset)])
            var partitions: [FetchSessionPartition] = []
            self.cache.list(turn, into: &partitions)
            #expect(partitions.map(\.request.fetchOffset) == [offset])
            _ = self.told(turn, [self.answer(0)])
        }
    }
}
