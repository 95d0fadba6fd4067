import Core
import Messages
import Testing
import Wire

@testable import Metadata

/// Broker 1 leads the topics `a` and `B` and coordinates `g`; broker 2 leads `c`.
struct ClusterReportTests {
    private let image: MetadataImage
    private static let names = ["a", "B", "c"]

    init() throws {
        var records: [MetadataRecord] = []
        for id: NodeID in [1, 2] {
            var broker = RegisterBrokerRecord()
            (broker.brokerId, broker.fenced) = (id, false)
            records.append(.registerBroker(broker))
        }
        for (index, name) in Self.names.enumerated() {
            var (topic, partition) = (TopicRecord(), PartitionRecord())
            let leader: NodeID = index < 2 ? 1 : 2
            (topic.name, topic.topicId) = (name, Self.id(index).topicID)
            (partition.topicId, partition.partitionId) = (topic.topicId, 0)
            (partition.replicas, partition.isr, partition.leader) = ([leader], [leader], leader)
            records += [.topic(topic), .partition(partition)]
        }
        var image = MetadataImage()
        for (offset, record) in records.enumerated() { try image.apply(record, at: Offset(Int64(offset)), epoch: 0) }
        self.image = image
    }

    private static func id(_ index: Int) -> TopicIDPartition {
        TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: UInt64(index))), partition: 0)
    }

    private static func report(_ topics: [Int], at time: Timestamp) -> BrokerReport {
        let traffic = Traffic(bytesIn: 2 * time.rawValue, recordsIn: 0, bytesOut: 0)
        let partitions = topics.map {
            PartitionReport(id: Self.id($0), start: 2, end: 9, bytes: Int64(100 + $0), traffic: traffic)
        }
        return BrokerReport(
            version: "1", time: time, traffic: traffic, replicas: 2, logBytes: 5, partitions: partitions,
            figures: [Figure(name: "disk", subject: "/", value: 0.5)])
    }

    private static let group = CoordinatedGroup(
        id: "g", type: "classic", state: "Empty", protocolType: "", members: 0, rebalances: 1,
        lastRebalance: Rebalance(time: 1, epoch: 2, cause: "member left", reason: "订单", duration: nil),
        commits: [0, 2].map { ReportedCommit(position: LogPlace(partition: Self.id($0), offset: 5), time: 1) })

    /// A report in which `brokers` respond, and each log ends at `end`.
    private func report(of brokers: [NodeID], at time: Timestamp, end: Offset = 9, after previous: ClusterReport? = nil)
        -> ClusterReport
    {
        var answers = ClusterReport.Answers()
        for broker in brokers {
            answers.reports[broker] = Self.report(broker == 1 ? [0, 1] : [2], at: time)
            answers.groups[broker] = broker == 1 ? [Self.group] : []
            answers.logs[LogPlace(partition: Self.id(broker == 1 ? 0 : 2), offset: 5)] = UnreadLog(
                end: end, first: .data(0), bytes: 40)
        }
        return ClusterReport(answers, image: self.image, time: time, previous: previous)
    }

    @Test("the exporter leaves out what a silent broker has, and whole topics and groups beyond its limit")
    func exporter() {
        func values(_ name: String, _ report: ClusterReport, limit: Int = 100) -> [Int64] {
            let series = ExporterSeries(report, image: self.image, addresses: [:], seriesMax: limit)
            return series.families[name]?.samples.map { $0.value } ?? []
        }
        let whole = self.report(of: [1, 2], at: 1)
        #expect(values("kafka_consumergroup_lag", whole) == [4, 4])
        #expect(values("kafka_topic_partition_leader", whole) == [1, 1, 2])
        #expect(values("kafka_topic_partition_leader", whole, limit: 8) == [1])
        #expect(values("apus_exporter_omitted", whole, limit: 8) == [3])
        let withoutLeader = self.report(of: [1], at: 2, after: whole)
        #expect(values("kafka_topic_partition_current_offset", withoutLeader) == [9, 9])
        #expect(values("kafka_consumergroup_lag", withoutLeader) == [4])
        #expect(values("apus_exporter_brokers_missing", withoutLeader) == [1])
        let withoutCoordinator = self.report(of: [2], at: 2, after: whole)
        #expect(values("kafka_consumergroup_current_offset", withoutCoordinator).isEmpty)
    }

    @Test("the traffic of a topic does not fall when a replica leaves or returns")
    func topicTraffic() {
        var traffic = TopicTraffic()
        var totals: [Int64?] = []
        let scrapes: [[Int64]] = [[10, 20], [11], [11, 5], [11, 2], []]
        for counts in scrapes {
            traffic.update(
                counts.indices.map { index -> TopicTraffic.Reading in
                    (Self.id(index), "a", Traffic(bytesIn: counts[index], recordsIn: 0, bytesOut: 0))
                })
            totals.append(traffic.totals["a"]?.bytesIn)
        }
        #expect(totals == [30, 31, 36, 38, nil])
    }

    @Test("reports survive their encoding, and each shorter payload is refused")
    func encoding() throws {
        let (report, groups) = (Self.report([0, 1], at: 7), [Self.group])
        let logs = [UnreadLog(start: 1, end: 5, stableEnd: 3, first: .data(9), bytes: 2, logBytes: 8), nil]
        #expect(try BrokerReport(payload: report.payload) == report)
        #expect(try [CoordinatedGroup](payload: groups.payload) == groups)
        // Earlier releases send and read only the groups.
        #expect(try CoordinatedGroups(payload: groups.payload).groups == groups)
        #expect(try [CoordinatedGroup](payload: CoordinatedGroups(groups).payload) == groups)
        var answer = UnreadLogs(logs)
        #expect(try UnreadLogs(payload: logs.payload) == answer)
        answer.logs[0]?.skipped = 3
        answer.logs[0]?.bytesAfterSegment = 4
        #expect(try UnreadLogs(payload: answer.payload) == answer)
        #expect(try [UnreadLog?](payload: answer.payload) == logs)
        for count in 0..<report.payload.count {
            #expect(throws: DecodeError.self) { try BrokerReport(payload: report.payload[0..<count]) }
        }
    }

    @Test("rates need two reports, and the age of a lag begins when the group was last without one")
    func history() {
        let first = self.report(of: [1, 2], at: 1000, end: 5)
        let second = self.report(of: [1, 2], at: 3000, after: first)
        #expect([first, second].map { $0.topic(Self.id(0).topicID)?.rates?.bytesIn } == [nil, 2000])
        #expect(second.group("g")?.lag == PartitionLag(records: 8, bytes: 80, milliseconds: 2000))
    }

    @Test("a silent leader or coordinator makes figures unknown and removes no group")
    func silence() {
        let whole = self.report(of: [1, 2], at: 1000)
        for (responding, missing): (NodeID, NodeID) in [(1, 2), (2, 1)] {
            let report = self.report(of: [responding], at: 2000, after: whole)
            #expect(report.missingBrokers == [missing])
            #expect(report.groups.map(\.lag) == [.unknown])
            #expect([0, 2].map { report.topic(Self.id($0).topicID) == nil } == [missing == 1, missing == 2])
            #expect(report.reports[missing]?.time == 1000)
        }
    }

    @Test("lists have what the viewer may describe, with unknown figures last")
    func lists() {
        var query = TopicQuery()
        (query.order, query.isDescending) = (.bytes, true)
        #expect(query.list(self.image, self.report(of: [1], at: 1)) { _ in true }.map(\.name) == ["B", "a", "c"])
        let report = self.report(of: [1, 2], at: 1)
        #expect(query.list(self.image, report) { $0 != "a" }.map(\.name) == ["c", "B"])
        query.search = "b"
        #expect(query.list(self.image, report) { _ in true }.map(\.name) == ["B"])
        let groups = GroupQuery().list(report, mayDescribeGroup: { _ in true }, mayDescribeTopic: { $0 == "c" })
        #expect(groups.map(\.topics) == [["c"]] && groups.map(\.lag.records) == [4])
        #expect(GroupQuery().list(report, mayDescribeGroup: { _ in false }, mayDescribeTopic: { _ in true }).isEmpty)
    }

    /// The share group `q` at offset 5 of `a`, with one later record finished.
    private func queue(in image: MetadataImage, _ change: (inout QueueReport) -> Void = { _ in }) throws -> GroupSummary
    {
        let start = LogPlace(partition: Self.id(0), offset: 5)
        var delivery = QueueDelivery(partition: start.partition)
        delivery.inFlightCount = 2
        delivery.stalledFor = 9
        var report = QueueReport(
            coordinated: [0],
            positions: [ReportedQueue(id: "q", entries: [QueuePosition(start: start, finishedCount: 1)])],
            deliveries: [ReportedQueue(id: "q", entries: [delivery])])
        change(&report)
        var answers = ClusterReport.Answers()
        answers.groups[2] = [
            CoordinatedGroup(
                id: "q", type: "share", state: "Stable", protocolType: "share", members: 1, rebalances: 0,
                lastRebalance: nil, commits: [])
        ]
        answers.queues[1] = try QueueReport(payload: report.payload)
        for place in answers.places { answers.logs[place] = UnreadLog(end: 9, first: .data(0), bytes: 40) }
        return try #require(ClusterReport(answers, image: image, time: 7, previous: nil).group("q"))
    }

    @Test("the lag of a share group omits finished records, and is unknown without all share coordinators")
    func queues() throws {
        var (image, topic, partition) = (self.image, TopicRecord(), PartitionRecord())
        (topic.name, topic.topicId) = (InternalTopic.shares, Self.id(9).topicID)
        (partition.topicId, partition.partitionId) = (topic.topicId, 0)
        (partition.replicas, partition.isr, partition.leader) = ([1], [1], 1)
        try image.apply(.topic(topic), at: 100, epoch: 0)
        try image.apply(.partition(partition), at: 101, epoch: 0)
        let whole = try self.queue(in: image)
        #expect(whole.lag == PartitionLag(records: 3, bytes: 30, milliseconds: 7))
        #expect(whole.positions.map(\.delivery?.stalledFor) == [9])
        #expect(try self.queue(in: image) { $0.deliveries = [] }.positions.map(\.delivery?.inFlightCount) == [0])
        #expect(try self.queue(in: image) { $0.deliveries[0].entries = nil }.positions.map(\.delivery) == [nil])
        for group in [
            try self.queue(in: image) { $0.coordinated = [] },
            try self.queue(in: image) { $0.positions[0].entries = nil },
        ] {
            #expect(group.lag == .unknown && !group.hasAllPositions)
        }
    }

    @Test("a report has whole share groups within its limit, and names the others")
    func queueLimit() {
        let entries = ["b", "a", "b", "c"].map { (group: ExactText($0), entry: 1) }
        #expect(ReportedQueue.list(entries, countMax: 2, in: self.image).map(\.entries) == [[1], nil, [1]])
    }

    @Test("the rates of a broker begin anew when it restarts or is silent")
    func samples() {
        var figures = BrokerFigures()
        var rates: [Double?] = []
        for (time, count): (Timestamp, Int64) in [(0, 0), (1000, 10), (2000, 40), (3000, 40), (4000, 1), (5000, 3)] {
            let traffic = Traffic(bytesIn: 0, recordsIn: 0, bytesOut: 0)
            figures.responded(BrokerTotals(time: time, traffic: traffic, requests: count, connections: 1))
            rates.append(figures.requestsPerSecond)
        }
        #expect(rates == [nil, 10, 20, 15, nil, 2])
        figures.failed(.silent("timeout"))
        #expect(figures.requestsPerSecond == nil)
    }
}
