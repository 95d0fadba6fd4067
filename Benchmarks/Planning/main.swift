import Controller
import Core
import Glibc
import Metadata

func cluster(partitions total: Int) -> ClusterLoad {
    var random = SeededRandom(seed: 1)
    var topics: [ClusterLoad.Topic] = []
    var left = total
    while left > 0 {
        let count = min(left, topics.isEmpty ? max(1, total / 10) : Int.random(in: 1...50, using: &random))
        let partitions = (0..<count).map { _ in
            let replicas = (0..<3).map { NodeID($0 + 3 * Int32.random(in: 0..<5, using: &random)) }
                .shuffled(using: &random)
            var partition = ClusterLoad.Partition(replicas: replicas, isr: replicas, leader: replicas[0])
            partition.bytes =
                Int64.random(in: 1_000_000...2_000_000, using: &random) << Int.random(in: 0...9, using: &random)
            return partition
        }
        topics.append(
            ClusterLoad.Topic(
                name: "topic-\(topics.count)", id: .zero, preference: LeaderPreference(), partitions: partitions))
        left -= count
    }
    let brokers = (0..<Int32(30)).map { ClusterLoad.Broker(id: NodeID($0), zone: "zone-\($0 % 3)", isUp: true) }
    return ClusterLoad(brokers: brokers, topics: topics, decommissioned: [])
}

func cpuSeconds() -> Double {
    var time = timespec()
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
    return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
}

for total in CommandLine.arguments.dropFirst().compactMap({ Int($0) }) {
    let load = cluster(partitions: total)
    var (fastest, moves) = (Double.infinity, 0)
    for _ in 0..<3 {
        let start = cpuSeconds()
        moves = BalancePlan(for: load, scope: .imbalance, diskPercentMax: 80).moves.count
        fastest = min(fastest, cpuSeconds() - start)
    }
    print(total, fastest, moves)
}
