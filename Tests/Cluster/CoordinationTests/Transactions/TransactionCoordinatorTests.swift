import Coordination
import Core
import Metadata
import Testing
import Wire

struct TransactionCoordinatorTests {
    @Test("Partitions are added only to the producer's own transaction, and can be verified without changes")
    func partitions() {
        var coordinator = Coordinator()
        #expect(coordinator.add("t", .of(1001, 0), .a0) == .partitions([[.invalidProducerIDMapping]]))
        _ = coordinator.initialize("t")
        #expect(coordinator.add("t", .of(999, 0), .a0) == .partitions([[.invalidProducerIDMapping]]))
        #expect(coordinator.add("t", .of(1001, 1), .a0) == .partitions([[.producerFenced]]))
        #expect(coordinator.add("t", .of(1001, 0), .b0, .a0) == .partitions([[.noError, .noError]]))
        #expect(coordinator.add("t", .of(1001, 0), .a0) == .partitions([[.noError]]))
        #expect(coordinator.log.count == 2)
        #expect(
            coordinator.add("t", .of(1001, 0), .a0, .a1, isVerification: true)
                == .partitions([[.noError, .transactionAbortable]]))
        #expect(coordinator.add("t", .of(1001, 0), .a1) == .partitions([[.noError]]))
        #expect(coordinator.machine["t"]?.partitions == [.a0, .a1, .b0])
        #expect(coordinator.log.count == 3)
    }

    @Test("Records have the old format until the cluster supports the new one", arguments: [0, 1, 2] as [Int16])
    func recordVersion(level: Int16) {
        var policy = TransactionPolicy()
        policy.transactionVersion = level
        var coordinator = Coordinator(policy: policy)
        _ = coordinator.initialize("t")
        #expect(coordinator.log.map(\.valueVersion) == [level == 0 ? 0 : 1])
    }

    @Test("A request that contains a transactional id twice adds the partitions of both")
    func oneIDTwice() {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        let additions = [TopicPartition.a0, .b0].map {
            PartitionAddition(transactionalID: "t", producer: .of(1001, 0), partitions: [$0], clientVersion: 2)
        }
        let answer = coordinator.run { machine, call, context, _ in machine.addPartitions(call, additions, context) }
        #expect(answer == .partitions([[.noError], [.noError]]))
        #expect(coordinator.machine["t"]?.partitions == [.a0, .b0])
    }

    @Test("Transactional ids expire after the configured idle time, but not during a transaction")
    func expiry() {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        _ = coordinator.initialize("u")
        coordinator.advance(milliseconds: 600_000_000)
        _ = coordinator.initialize("u")
        coordinator.advance(milliseconds: 8_400_000)
        #expect(coordinator.log.last == TransactionRecord("t", nil))
        #expect(coordinator.add("t", .of(1001, 0), .a0) == .partitions([[.invalidProducerIDMapping]]))
        #expect(coordinator.machine.count == 1)
        coordinator.advance(milliseconds: 604_800_000)
        #expect(coordinator.machine.count == 0)
        #expect(coordinator.machine.nextDeadline == .distantFuture)
    }

    @Test("A new coordinator restores its state from the log, including timeouts")
    func replay() throws {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t", timeout: 20_000)
        _ = coordinator.initialize("u")
        _ = coordinator.add("t", .of(1001, 0), .a0, .b0, .a1)
        let before = coordinator.machine["t"]
        coordinator.advance(milliseconds: 15_000)
        try coordinator.failOver()
        #expect(coordinator.machine["t"] == before)
        #expect(coordinator.machine.count == 2)
        coordinator.advance(milliseconds: 10_000)
        #expect(coordinator.machine["t"]?.state == .prepareAbort)
        #expect(coordinator.markers.map(\.partitions) == [[.a0, .a1, .b0]])
    }

    @Test("A transaction whose time is up is aborted, though the time of day was set back")
    func clockSetBack() {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t", timeout: 20_000)
        _ = coordinator.add("t", .of(1001, 0), .a0)
        coordinator.advance(milliseconds: 10_000)
        coordinator.context.time += -3_600_000
        coordinator.advance(milliseconds: 10_000)
        #expect(coordinator.machine["t"]?.state == .ongoing)
        coordinator.advance(milliseconds: 10_000)
        #expect(coordinator.machine["t"]?.state == .prepareAbort)
    }

    @Test("A new coordinator whose time of day is behind gives a transaction its timeout, and no more")
    func clockBehind() throws {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t", timeout: 20_000)
        _ = coordinator.add("t", .of(1001, 0), .a0)
        coordinator.context.time += -3_600_000
        try coordinator.failOver()
        coordinator.advance(milliseconds: 10_000)
        coordinator.advance(milliseconds: 20_000)
        #expect(coordinator.machine["t"]?.state == .ongoing)
        coordinator.advance(milliseconds: 10_000)
        #expect(coordinator.machine["t"]?.state == .prepareAbort)
    }

    @Test("A transaction has the timeout that its producer asked for last, though that before it had a longer one")
    func shorterTimeout() {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t", timeout: 600_000)
        _ = coordinator.add("t", .of(1001, 0), .a0)
        coordinator.advance(milliseconds: 10_000)
        _ = coordinator.end("t", .of(1001, 0), isCommit: true)
        coordinator.answerMarkers()
        #expect(coordinator.initialize("t", timeout: 1000) == .producer(.of(1001, 2)))
        _ = coordinator.add("t", .of(1001, 2), .a0)
        coordinator.advance(milliseconds: 10_000)
        #expect(coordinator.machine["t"]?.state == .prepareAbort)
    }

    @Test("Transactions are listed by state, producer and duration, and described")
    func listing() {
        var coordinator = Coordinator()
        for id in ["c", "b", "a"] { _ = coordinator.initialize(id) }
        _ = coordinator.add("b", .of(1002, 0), .a0)
        coordinator.advance(milliseconds: 500)
        func ids(_ filter: TransactionFilter) -> [String] {
            guard
                case .listing(let found)? = coordinator.run({ machine, call, context, _ in
                    machine.list(call, filter, context)
                })
            else { return [] }
            return found.map(\.transactionalID)
        }
        #expect(ids(TransactionFilter()) == ["a", "b", "c"])
        #expect(ids(TransactionFilter(states: [.ongoing])) == ["b"])
        #expect(ids(TransactionFilter(producerIDs: [1003])) == ["a"])
        #expect(ids(TransactionFilter(durationMilliseconds: 499)) == ["a", "b", "c"])
        #expect(ids(TransactionFilter(durationMilliseconds: 500)) == ["a", "c"])
        #expect(coordinator.run { m, call, _, _ in m.describe(call, "x") } == .refused(.transactionalIDNotFound))
        #expect(
            coordinator.run { m, call, _, _ in m.describe(call, "b") }
                == coordinator.machine["b"].map { .transaction($0) })
    }

    @Test("Records of unknown types are skipped, invalid ones are an error")
    func strangeRecords() throws {
        let foreign = EncodedRecord(key: ByteSlice([0, 9, 1, 2]), value: nil)
        #expect(try TransactionRecord.decode(foreign, producer: nil) == nil)
        var record = try TransactionRecord("t", Transaction(producerID: 1, timeoutMilliseconds: 1, at: 5)).encoded()
        record.value = ByteSlice([0, 7, 0])
        #expect(throws: DecodeError.self) { try TransactionRecord.decode(record, producer: nil) }
        #expect(throws: UnstorableValue.self) {
            try TransactionRecord(String(repeating: "x", count: 40_000), nil).encoded()
        }
    }
}
