import Coordination
import Core
import Metadata
import TestSupport
import Testing

struct TransactionLoadingTests {
    @Test("Many transactional ids are loaded from their records at a linear cost")
    func manyIDs() throws {
        #expect(try hasLinearCost(upTo: 50_000, Self.load))
    }

    private static func load(count: Int) throws {
        var records: [EncodedRecord] = []
        for number in 0..<count {
            var transaction = Transaction(
                producerID: ProducerID(Int64(number)), timeoutMilliseconds: 60_000,
                at: Timestamp(Int64(1000 + number)))
            transaction.state = number % 100 == 0 ? .ongoing : .completeCommit
            transaction.partitions = number % 100 == 0 ? [.a0, .b0] : []
            transaction.startedAt = 1000
            records.append(try TransactionRecord("application-\(number % 7)-\(number)", transaction).encoded())
        }
        var machine = TransactionCoordinator(policy: TransactionPolicy())
        for (offset, stored) in records.enumerated() {
            guard let record = try TransactionRecord.decode(stored, producer: nil) else { continue }
            machine.apply(record, at: Offset(Int64(offset)), epoch: 1)
        }
        let decision = machine.activated(
            MachineContext(now: Instant(nanoseconds: 0), time: 2000, appendOffset: 0, leaderEpoch: 2))
        #expect(decision.records.isEmpty && decision.response.isEmpty)
        #expect(machine.count == count)
    }
}
