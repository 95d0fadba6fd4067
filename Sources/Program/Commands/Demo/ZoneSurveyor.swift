import Administration
import Chaos
import Client
import Core
import Synchronization

/// Requests the state of the zones repeatedly in its own task, because responses may take long while nodes are down.
final class ZoneSurveyor: Sendable {
    private struct State {
        var picture: ZonePicture
        var answers = 0
        var isStopped = false
    }

    private static let pause = Duration.milliseconds(100)
    private let cluster: LocalCluster
    private let topic: String
    private let state: Mutex<State>

    init(_ cluster: LocalCluster, topic: String, partitionCount: Int) {
        self.cluster = cluster
        self.topic = topic
        let zones = cluster.layout.zones.map { zone in
            ZonePicture.Zone(name: zone, nodes: cluster.nodes.filter { cluster.layout.zone(of: $0) == zone })
        }
        self.state = Mutex(State(picture: ZonePicture(zones: zones, partitionCount: partitionCount)))
    }

    /// Sends requests until `stop`.
    func start(_ client: ClusterClient) {
        Task.detached {
            let admin = Admin(client, timeout: .seconds(5))
            while !self.state.withLock({ $0.isStopped }) {
                do {
                    self.take(try await admin.topics([self.topic]).first?.partitions ?? [])
                } catch {
                    // No broker responds at the moment; retry in the next round.
                }
                do {
                    try await Task.sleep(for: Self.pause)
                } catch {
                    return
                }
            }
        }
    }

    func stop() {
        self.state.withLock { $0.isStopped = true }
    }

    /// The number of responses. After it has increased by two, the picture is newer than the call.
    var answers: Int { self.state.withLock { $0.answers } }

    /// The leaders as of the last response, and the processes as of now.
    func picture() -> ZonePicture {
        var picture = self.state.withLock { $0.picture }
        for index in picture.zones.indices {
            picture.zones[index].runningNodes = picture.zones[index].nodes.filter {
                self.cluster.process(of: $0) != nil
            }
        }
        return picture
    }

    private func take(_ partitions: [DescribedPartition]) {
        self.state.withLock { state in
            for index in state.picture.zones.indices {
                let nodes = state.picture.zones[index].nodes
                state.picture.zones[index].leaderCount =
                    partitions.filter { nodes.contains(Int($0.leader.rawValue)) }.count
            }
            state.picture.fullCount = partitions.filter { $0.isr.count == $0.replicas.count }.count
            state.answers += 1
        }
    }
}
