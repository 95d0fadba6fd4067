import Coordination
import Core
import Metadata
import TestSupport
import Testing

struct MarkerTests {
    private func coordinator() -> Coordinator {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        _ = coordinator.add("t", .of(1001, 0), .a0, .b0)
        _ = coordinator.end("t", .of(1001, 0), isCommit: true)
        return coordinator
    }

    @Test(
        "Markers are sent again until every partition has its own",
        arguments: [
            MarkerResult.Outcome.unreachable, .answered(.notLeaderOrFollower), .answered(.notEnoughReplicas),
            .answered(.unknownTopicOrPartition),
        ])
    func retry(outcome: MarkerResult.Outcome) {
        var coordinator = self.coordinator()
        let markers = coordinator.markers
        for _ in 0..<20 {
            coordinator.answerMarkers(outcome)
            #expect(coordinator.markers.isEmpty)
            #expect(coordinator.initialize("t") == .refused(.concurrentTransactions))
            coordinator.advance(milliseconds: 640)
            #expect(coordinator.markers == markers)
        }
        coordinator.answerMarkers()
        #expect(coordinator.machine["t"]?.state == .completeCommit)
        #expect(coordinator.machine.nextDeadline > coordinator.context.now + .seconds(1))
    }

    @Test("A transaction with many partitions is committed at a linear cost")
    func manyPartitions() {
        #expect(hasLinearCost(upTo: 40_000, Self.commit))
    }

    private static func commit(partitionCount: Int) {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        let partitions = (0..<Int32(partitionCount)).map { TopicPartition(topic: "a", partition: PartitionIndex($0)) }
        let addition = PartitionAddition(
            transactionalID: "t", producer: .of(1001, 0), partitions: partitions, clientVersion: 2)
        _ = coordinator.run { machine, call, context, _ in machine.addPartitions(call, [addition], context) }
        _ = coordinator.end("t", .of(1001, 0), isCommit: true)
        coordinator.answerMarkers()
        #expect(coordinator.machine["t"]?.state == .completeCommit)
    }

    @Test("Partitions that are added one by one are stored once and in order")
    func partitionsOneByOne() {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        for index in [5, 1, 9, 5, 0, 1] as [Int32] {
            let partition = TopicPartition(topic: "a", partition: PartitionIndex(rawValue: index))
            #expect(coordinator.add("t", .of(1001, 0), partition) == .partitions([[.noError]]))
        }
        #expect(coordinator.machine["t"]?.partitions.map(\.partition) == [0, 1, 5, 9])
    }

    @Test("A deleted partition needs no marker")
    func deletedPartition() {
        var coordinator = self.coordinator()
        coordinator.answerMarkers(.partitionDeleted)
        #expect(coordinator.machine["t"]?.state == .completeCommit)
    }

    @Test(
        "A permanent error blocks the transactional id until its coordinator loads it again",
        arguments: [
            ErrorCode.transactionCoordinatorFenced, .invalidProducerEpoch,
        ])
    func fenced(error: ErrorCode) throws {
        var coordinator = self.coordinator()
        coordinator.answerMarkers(.answered(error))
        #expect(coordinator.stuck == [error])
        coordinator.advance(milliseconds: 100_000)
        #expect(coordinator.markers.isEmpty)
        #expect(coordinator.initialize("t") == .refused(.concurrentTransactions))
        try coordinator.failOver()
        #expect(coordinator.markers.map(\.coordinatorEpoch) == [2])
        coordinator.answerMarkers()
        #expect(coordinator.initialize("t") == .producer(.of(1001, 2)))
    }

    @Test("A new coordinator sends all markers of ended transactions again, and ignores results of its last term")
    func failover() throws {
        var coordinator = self.coordinator()
        let earlier = coordinator.markers
        try coordinator.failOver()
        var expected = earlier
        expected[0].coordinatorEpoch = 2
        #expect(coordinator.markers == expected)
        let late = earlier[0].partitions.map {
            MarkerResult(
                transactionalID: "t", producer: earlier[0].producer, coordinatorEpoch: 1, partition: $0,
                outcome: .answered(.transactionCoordinatorFenced))
        }
        #expect(coordinator.run { machine, call, context, _ in machine.markersAnswered(call, late, context) } == .done)
        #expect(coordinator.stuck.isEmpty)
        coordinator.answerMarkers()
        #expect(coordinator.machine["t"]?.state == .completeCommit)
    }

    @Test("After a failed append the coordinator pauses, regardless of the number of late transactions")
    func manyRefusedRecords() {
        var machine = TransactionCoordinator(policy: TransactionPolicy())
        for number in 0..<600 {
            var transaction = Transaction(producerID: ProducerID(Int64(number)), timeoutMilliseconds: 1, at: 1000)
            transaction.state = .ongoing
            transaction.partitions = [.a0]
            transaction.startedAt = 1000
            machine.apply(TransactionRecord("\(number)", transaction), at: Offset(Int64(number)), epoch: 1)
        }
        var context = MachineContext(
            now: Instant(nanoseconds: 0), time: 2000, appendOffset: 600, leaderEpoch: 2)
        _ = machine.activated(context)
        context.now = context.now + .seconds(11)
        context.time += 11_000
        for _ in 0..<5 where machine.nextDeadline <= context.now {
            let decision = machine.tick(context)
            #expect(machine.refused(decision.records, .notEnoughReplicas, context) == [])
        }
        #expect(machine.nextDeadline > context.now)
    }

    @Test("Failed appends delay completion, timeouts and expiry")
    func refusedRecords() {
        var coordinator = self.coordinator()
        coordinator.isLogFull = true
        coordinator.answerMarkers()
        #expect(coordinator.machine["t"]?.state == .prepareCommit)
        coordinator.advance(milliseconds: 100)
        coordinator.isLogFull = false
        coordinator.advance(milliseconds: 1000)
        #expect(coordinator.machine["t"]?.state == .completeCommit)

        _ = coordinator.add("t", .of(1001, 1), .a0)
        coordinator.isLogFull = true
        coordinator.advance(milliseconds: 75_000)
        #expect(coordinator.machine["t"]?.state == .ongoing)
        coordinator.isLogFull = false
        coordinator.advance(milliseconds: 10_000)
        #expect(coordinator.machine["t"]?.state == .prepareAbort)
        coordinator.answerMarkers()

        coordinator.isLogFull = true
        coordinator.advance(milliseconds: 604_800_000 + 3_600_000)
        #expect(coordinator.machine.count == 1)
        coordinator.isLogFull = false
        coordinator.advance(milliseconds: 7_200_000)
        #expect(coordinator.machine.count == 0)
    }
}
