import Commands
import Core
import Testing

@testable import Administration
@testable import Client

@Suite("The page of apus top")
struct TopPageTests {
    private static let orders = TopicPartition(topic: "orders", partition: 0)

    private static func sample(
        at seconds: Int64, end: Offset, bytes: Int64, committed: Offset, group: String = "billing", leader: NodeID = 0,
        controller: ClusterOverview.Controller = .active(0)
    ) -> ClusterSample {
        let cluster = DescribedCluster(
            clusterID: "id", controllerID: 0,
            brokers: [0, 1].map { BrokerEndpoint(node: $0, host: "host", port: 9092, rack: "zone-\($0)") }, fenced: [1])
        let partition = DescribedPartition(leader: leader, leaderEpoch: 0, replicas: [0, 1], isr: [0])
        var report = ClusterSample.Report()
        report.ends[self.orders] = end
        report.disks = BrokerDisks()
        report.disks?.replicas[self.orders] = .init(directory: "/data", bytes: bytes)
        report.groups[ExactText(group)] = .init(state: "Stable", committed: [self.orders: committed])
        let topics = [TopicMetadata(name: "orders", id: .zero, partitions: [partition])]
        return ClusterSample(
            time: Instant(nanoseconds: 0) + .seconds(seconds),
            overview: ClusterOverview(cluster, topics: topics, controller: controller), moves: [], reports: [0: report])
    }

    private static let first = Self.sample(at: 0, end: 1000, bytes: 1_000_000, committed: 1000)

    @Test("shows the rates between two samples, and the lag with its trend")
    func rates() {
        let later = Self.sample(at: 10, end: 21_000, bytes: 26_000_000, committed: 16_000)
        #expect(
            TopPage(ClusterActivity(from: Self.first, to: later), at: 3_723_000).text == """
                01:02:03 UTC  degraded  1 of 2 brokers up, controller 0  id
                1 topic, 1 partition, 1 under-replicated, 0 offline
                In: 2.00k records/s, 2.50 MB/s   Stored: 26.0 MB

                Broker    State Leaders Replicas Behind Records/s  Bytes/s   Stored     Free
                0 zone-0     up       1        1      0     2.00k  2.50 MB  26.0 MB        -
                1 zone-1   down       0        1      1         -        -        -        -

                Topic  Partitions Records/s  Bytes/s   Stored
                orders          1     2.00k  2.50 MB  26.0 MB

                Group          Lag  Change/s   Read/s       State
                billing      5.00k      +500    1.50k      Stable

                """)
    }

    @Test("does not call a cluster healthy while a broker is silent")
    func silentBroker() {
        var sample = Self.first
        let endpoints = sample.overview.brokers.map(\.endpoint)
        let cluster = DescribedCluster(clusterID: "id", controllerID: 0, brokers: endpoints, fenced: [])
        sample.overview = ClusterOverview(cluster, topics: [], controller: .active(0))
        let page = TopPage(ClusterActivity(from: sample, to: sample), at: 0)
        #expect(page.json["condition"] == .string("degraded"))
        #expect(page.text.hasPrefix("00:00:00 UTC  degraded  2 of 2 brokers up, controller 0, 1 silent"))
    }

    @Test("has no negative rates after retention, a truncation or a reset of offsets")
    func shrinking() {
        let activity = ClusterActivity(from: Self.first, to: Self.sample(at: 1, end: 10, bytes: 5, committed: 0))
        #expect([activity.total.recordsPerSecond, activity.total.bytesPerSecond] == [0, 0])
        #expect(activity.groups.map(\.recordsPerSecond) == [0])
    }

    @Test("fits into any terminal, and escapes names")
    func sizes() {
        let name = "\u{1b}[2J\n" + String(repeating: "x", count: 300)
        let later = Self.sample(at: 1, end: Offset(.max), bytes: .max, committed: 0, group: name)
        let page = TopPage(ClusterActivity(from: Self.first, to: later), at: 0)
        for height in 0...16 {
            for width in [1, 40, 80, 300] {
                let lines = page.lines(width: width, height: height)
                #expect(lines.count <= height)
                #expect(lines.dropFirst(3).allSatisfy { $0.text.count <= max(width, 40) })
                #expect(!lines.contains { $0.text.utf8.contains { $0 < 0x20 } })
            }
        }
    }

    @Test("calls a cluster without a controller or without leaders down")
    func condition() {
        let samples = [
            Self.sample(at: 0, end: 0, bytes: 0, committed: 0, controller: .unknown),
            Self.sample(at: 0, end: 0, bytes: 0, committed: 0, controller: .unreachable),
            Self.sample(at: 0, end: 0, bytes: 0, committed: 0, leader: .none),
        ]
        #expect(samples.map(\.overview.condition) == [.degraded, .down, .down])
    }
}
