import Commands
import Core
import Metadata
import Testing

@testable import Administration
@testable import Client

@Suite("Output of apus groups")
struct GroupCommandTests {
    private static func partition(_ index: Int32) -> TopicPartition {
        TopicPartition(topic: "orders", partition: PartitionIndex(index))
    }

    private static func member(_ id: String, _ partitions: [TopicPartition]) -> DescribedGroup.Member {
        DescribedGroup.Member(id: id, instanceID: nil, clientID: id, host: "/10.0.0.1", partitions: partitions)
    }

    @Test("The description contains lag, unassigned partitions, and members without partitions")
    func report() {
        let group = DescribedGroup(
            id: "billing", state: "Stable", protocolType: "consumer", protocolName: "range", coordinator: 2,
            members: [Self.member("a", [Self.partition(0), Self.partition(1)]), Self.member("b", [])])
        let committed = [Self.partition(0): Offset(7), Self.partition(2): Offset(5)]
        let ends = [Self.partition(0): Offset(10), Self.partition(1): Offset(4), Self.partition(2): Offset(5)]
        let report = GroupReport(
            group, committed: committed, ends: ends,
            unread: [Self.partition(0): UnreadSample(firstTime: 1_000_000, bytes: 500, offsetCount: 5)],
            newest: [Self.partition(2): 1_000_000], now: 1_150_000)
        #expect(
            report.text == """
                Group billing  state Stable  members 2  coordinator 2  assignment range
                Topic   Partition  Committed  End  Lag   Bytes  Waiting  Client  Host       Note
                orders          0          7   10    3  ~300 B    2 min  a       /10.0.0.1
                orders          1          -    4    -       -        -  a       /10.0.0.1
                orders          2          5    5    0       0        0                     no member, idle for 2 min
                Total lag 3, about 300 B, waiting for 2 min, members without a partition 1

                """)
    }

    @Test("The size of a lag is the broker's figure, and a sample is not extrapolated without a limit")
    func lagBytes() throws {
        let group = DescribedGroup(
            id: "lg", state: "Empty", protocolType: "consumer", protocolName: "", coordinator: 2, members: [])
        var report = GroupReport(
            group, committed: [Self.partition(0): 0], ends: [Self.partition(0): 310],
            unread: [Self.partition(0): UnreadSample(firstTime: 1000, bytes: 500_072, offsetCount: 1)], newest: [:],
            now: 6000)
        #expect(report.text.hasSuffix("Total lag 310, waiting for 5 s\n"))
        let details = #"{"offsets":[{"topic":"orders","partition":0,"lag":{"bytes":"700","seconds":4}}]}"#
        report.add(details: try #require(JSONValue(Array(details.utf8))))
        #expect(report.text.hasSuffix("Total lag 310, about 700 B, waiting for 4 s\n"))
    }

    @Test("Partitions whose share state is unknown for one reason make one complaint")
    func gaps() {
        let group = DescribedGroup(
            id: "q", kind: .share, state: "Empty", protocolType: "share", protocolName: "", coordinator: 2, members: [])
        var lost = ShareOffset(start: .unknown, lag: nil)
        lost.problem = "It is lost."
        let shares = [
            Self.partition(0): ShareOffset(start: 7, lag: 2), Self.partition(1): lost, Self.partition(2): lost,
        ]
        let report = GroupReport(
            group, committed: shares.mapValues(\.start), ends: [:], unread: [:], newest: [:], shares: shares, now: 0)
        #expect(report.gaps == ["the lag of group 'q' leaves out orders-1 and 1 more. It is lost."])
    }

    @Test("A share group shows its start offsets, the lag without finished records, and its deliveries")
    func queue() throws {
        let group = DescribedGroup(
            id: "q", kind: .share, state: "Stable", protocolType: "share", protocolName: "simple", coordinator: 2,
            members: [Self.member("a", [Self.partition(0), Self.partition(1)])])
        var report = GroupReport(
            group, committed: [Self.partition(0): 7], ends: [Self.partition(0): 10, Self.partition(1): 4],
            unread: [Self.partition(0): UnreadSample(firstTime: 1000, bytes: 500, offsetCount: 5)], newest: [:],
            shares: [Self.partition(0): ShareOffset(start: 7, lag: 2)], now: 6000)
        let details =
            #"{"offsets":[{"topic":"orders","partition":0,"in_flight":"1","redelivered":"4","stalled_seconds":3}]}"#
        report.add(details: try #require(JSONValue(Array(details.utf8))))
        #expect(
            report.text == """
                Group q  state Stable  members 1  coordinator 2  assignment simple  type share
                Topic   Partition  Start  End  Lag   Bytes  Waiting  In flight  Redelivered  Note
                orders          0      7   10    2  ~200 B      5 s          1            4  at the limit of locks for 3 s
                orders          1      -    4    -       -        -          -            -
                Total lag 2, about 200 B, waiting for 5 s

                """)
        let waiting =
            #"{"offsets":[{"topic":"orders","partition":0,"in_flight":"0","redelivered":"0","#
            + #""stalled_seconds":3,"jobs":{"delayed":"10000"}}]}"#
        report.add(details: try #require(JSONValue(Array(waiting.utf8))))
        #expect(report.text.contains("at the limit of unfinished jobs for 3 s, 10000 awaiting a retry"))
    }

    @Test("A streams group shows its topology, its tasks and why it is not ready, without control characters")
    func streams() {
        var member = Self.member("a", [])
        member.tasks = DescribedGroup.Tasks(processID: "p", active: [.init("0", 1), .init("\u{1B}", 2)], standby: [])
        var group = DescribedGroup(
            id: "s", kind: .streams, state: "NotReady", protocolType: "streams", protocolName: "", coordinator: 2,
            members: [member])
        group.topology = [DescribedGroup.Subtopology(id: "0")]
        group.topology?[0].sourceTopics = ["orders", "prices"]
        var report = GroupReport(group, committed: [:], ends: [:], unread: [:], newest: [:], now: 0)
        #expect(report.text.contains("Not ready: Its topics are missing or do not fit."))
        report.add(details: .object(["not_ready": .string("Create prices.")]))
        #expect(
            report.text == """
                Group s  state NotReady  members 1  coordinator 2  type streams
                Not ready: Create prices.
                Total lag 0, members without a partition 1

                Subtopology  Reads          Repartitions to  Changelogs
                0            orders,prices  -                -

                """)
        #expect(report.membersText.contains("0_1,") && !report.membersText.contains("\u{1B}"))
    }

    @Test("Unknown values are shown as unknown, not as zero")
    func unknown() {
        let group = DescribedGroup(
            id: "billing", state: "Empty", protocolType: "consumer", protocolName: "", coordinator: 2, members: [])
        let report = GroupReport(
            group, committed: [Self.partition(0): 7, Self.partition(3): 7, Self.partition(4): 7],
            ends: [Self.partition(0): 10], unread: [:], newest: [:], leaderless: [Self.partition(4)], now: 0)
        #expect(
            report.text == """
                Group billing  state Empty  members 0  coordinator 2
                Topic   Partition  Committed  End  Lag  Bytes  Waiting  Client  Host  Note
                orders          0          7   10    3      -        -                no member
                orders          3          7    -    -      -        -                partition does not exist
                orders          4          7    -    -      -        -                no leader
                Total lag 3

                """)
    }

    @Test(
        "A reset is limited to the offsets of the partition",
        arguments: [
            (PlannedOffset.Target.earliest, 10), (.latest, 100), (.offset(50), 50), (.offset(5), 10),
            (.offset(500), 100),
            (.shift(-20), 20), (.shift(-35), 10), (.shift(.min), 10), (.shift(.max), 100), (.timestamp(1), 60),
        ] as [(PlannedOffset.Target, Offset)])
    func reset(target: PlannedOffset.Target, expected: Offset) {
        #expect(target.offset(current: 40, in: 10...100, atTime: 60) == expected)
    }
}
