import Coordination
import Core
import Foundation
import Messages
import Metadata
import Testing
import Wire

/// Coordinators with many groups and offsets. `APUS_MEASURE=1 APUS_UNIT=Coordination swift test -c release
/// --filter CoordinatorLoadTests` runs them at full size with time limits. Otherwise they are small and have no
/// time limit.
@Suite(.serialized)
struct CoordinatorLoadTests {
    private static let isMeasured = ProcessInfo.processInfo.environment["APUS_MEASURE"] != nil

    /// The memory that the process uses, in bytes.
    private static func residentBytes() throws -> Int {
        let fields = try String(contentsOfFile: "/proc/self/statm", encoding: .utf8).split(separator: " ")
        return (Int(fields[1]) ?? 0) * 4096
    }

    /// The CPU time of `body`, which does not depend on other processes.
    private static func measure(_ body: () throws -> Void) rethrows -> Duration {
        func now() -> Duration {
            var time = timespec()
            clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
            return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
        }
        let start = now()
        try body()
        return now() - start
    }

    private static func check(_ duration: Duration, _ limit: Duration, _ what: String) {
        guard Self.isMeasured else { return }
        print("\(what): \(duration)")
        #expect(duration < limit)
    }

    @Test("A million committed offsets are loaded in two seconds")
    func offsets() throws {
        let groupCount = Self.isMeasured ? 10_000 : 100
        var records: [EncodedRecord] = []
        for index in 0..<groupCount * 100 {
            var key = OffsetCommitKey()
            key.group = "a-consumer-group-\(index % groupCount)"
            key.topic = "some-topic-of-events-\(index / groupCount / 10)"
            key.partition = PartitionIndex(Int32(index / groupCount % 10))
            var value = OffsetCommitValue()
            value.offset = Offset(Int64(index))
            value.topicId = TopicID(KafkaUUID(high: 1, low: UInt64(index / groupCount / 10)))
            records.append(try GroupRecord.offset(key, value, nil).encoded())
        }
        var coordinator = GroupCoordinator(configuration: GroupConfiguration(), seed: 1)
        let before = try Self.residentBytes()
        let duration = try Self.measure {
            for (offset, record) in records.enumerated() {
                guard let decoded = try GroupRecord.decode(record, producer: nil) else { continue }
                coordinator.apply(decoded, at: Offset(Int64(offset)), epoch: 0)
            }
        }
        #expect(coordinator.figures.offsetCount == groupCount * 100)
        let size = (try Self.residentBytes() - before) >> 20
        Self.check(duration, .seconds(2), "\(groupCount * 100) offsets in \(size) MiB")
    }

    @Test("The cost of heartbeats and commits does not depend on the size of the group")
    func heartbeats() throws {
        let memberCount = Self.isMeasured ? 10_000 : 50
        let harness = GroupHarness()
        let members = try harness.stableGroup("g", memberCount: memberCount, session: 600_000)
        let context = MachineContext(now: harness.now, time: GroupHarness.start, appendOffset: 0)
        let caller = GroupCaller(apiVersion: 4, clientID: "c", clientHost: "/10.0.0.1")
        var coordinator = harness.takeCoordinator()
        var errorCount = 0
        let duration = Self.measure {
            for index in 0..<100_000 where Self.isMeasured || index < 100 {
                var request = HeartbeatRequest()
                request.groupId = "g"
                request.memberId = members[index % members.count]
                request.generationId = 1
                let call = CallID(rawValue: UInt64(index))
                let result = coordinator.handle(.heartbeat(request), from: caller, call: call, context)
                if result.response != [.answer(call, .heartbeat(HeartbeatResponse()))] { errorCount += 1 }
            }
        }
        #expect(errorCount == 0)
        Self.check(duration, .milliseconds(500), "100,000 heartbeats in a group of \(memberCount)")
    }
}
