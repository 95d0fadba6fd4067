import Core
import Messages

/// The topology of a simulated streams group, and the replicas that its members have.
///
/// Each subtopology reads one topic and has its name, so a task is a partition. Those of the source topics write a
/// repartition topic, whose subtopology has state. The broker creates that topic and the changelog.
final class StreamsApplication {
    struct Member {
        var process: String
        var active: [TopicPartition] = []
        var standby: [TopicPartition] = []
        /// The active tasks and the standbys that the coordinator has confirmed; nil while a request has no answer.
        var reported: [[TopicPartition]]?
    }

    let repartitionTopic: String
    private let changelog: String
    private let sources: [String]
    /// What the latest response has assigned to each running member, by machine.
    var members: [String: Member] = [:]

    static let standbyCount = 1
    private static let statefulTaskCount: Int32 = 3

    init(_ id: String, sources: [String]) {
        self.repartitionTopic = "\(id)-repartition"
        self.changelog = "\(id)-changelog"
        self.sources = sources
    }

    var internalTopics: [String] { [self.repartitionTopic, self.changelog] }

    var statefulTasks: [TopicPartition] {
        (0..<Self.statefulTaskCount).map {
            TopicPartition(topic: self.repartitionTopic, partition: PartitionIndex(rawValue: $0))
        }
    }

    /// Whether the active tasks are balanced, and each stateful task has its standbys in other processes.
    var isAtRest: Bool {
        let members = Array(self.members.values)
        let counts = members.map(\.active.count)
        let replicaCount = min(Self.standbyCount + 1, Set(members.map(\.process)).count)
        return counts.max() ?? 0 <= (counts.min() ?? 0) + 1
            && self.statefulTasks.allSatisfy { task in
                let processes = members.filter { ($0.active + $0.standby).contains(task) }.map(\.process)
                return processes.count == replicaCount && Set(processes).count == replicaCount
            }
    }

    func topology(replicationFactor: Int16) -> StreamsGroupHeartbeatRequest.Topology {
        var repartition = StreamsGroupHeartbeatRequest.TopicInfo()
        repartition.name = self.repartitionTopic
        repartition.replicationFactor = replicationFactor
        var changelog = repartition
        changelog.name = self.changelog
        repartition.partitions = Self.statefulTaskCount
        var stateful = StreamsGroupHeartbeatRequest.Subtopology()
        stateful.subtopologyId = self.repartitionTopic
        stateful.repartitionSourceTopics = [repartition]
        stateful.stateChangelogTopics = [changelog]
        var topology = StreamsGroupHeartbeatRequest.Topology()
        topology.subtopologies = self.sources.map { name in
            var subtopology = StreamsGroupHeartbeatRequest.Subtopology()
            subtopology.subtopologyId = name
            subtopology.sourceTopics = [name]
            subtopology.repartitionSinkTopics = [self.repartitionTopic]
            return subtopology
        }
        topology.subtopologies.append(stateful)
        return topology
    }
}

/// StreamsGroupHeartbeat. Standbys are given up and taken at once.
struct StreamsHeartbeats: HeartbeatProtocol {
    private let link: CoordinatorLink
    private let group: ConsumingGroup
    private let application: StreamsApplication
    private let behavior: MemberBehavior
    private let process: String

    init(
        _ link: CoordinatorLink, of group: ConsumingGroup, _ application: StreamsApplication,
        _ behavior: MemberBehavior, sharesProcess: Bool
    ) {
        self.link = link
        self.group = group
        self.application = application
        self.behavior = behavior
        self.process = sharesProcess ? "shared" : link.name
    }

    func send(as member: String, epoch: Int32, owned: [TopicPartition], _ completion: @escaping (Reply) -> Void) {
        var own = self.application.members[self.link.name] ?? .init(process: self.process)
        var request = self.request(of: member, epoch: epoch)
        // Like Java's client, it repeats its tasks only if they have changed or a request has failed.
        let tasks = [owned, own.standby]
        if epoch == 0 || own.reported != tasks {
            request.activeTasks = Self.lists(owned)
            request.standbyTasks = Self.lists(own.standby)
            request.warmupTasks = []
        }
        self.application.members[self.link.name]?.reported = nil
        if epoch == 0 {
            let brokerCount = self.group.context.cluster.shape.brokers.count
            request.topology = self.application.topology(replicationFactor: Int16(min(3, brokerCount)))
            request.processId = self.process
            request.rebalanceTimeoutMs = Int32(clamping: self.behavior.rebalanceTimeout.milliseconds)
        }
        self.link.ask(request) { response in
            guard let response, response.errorCode == .noError else { return completion(.failed(response?.errorCode)) }
            own.reported = tasks
            own.active = response.activeTasks.map(Self.tasks) ?? own.active
            own.standby = response.standbyTasks.map(Self.tasks) ?? own.standby
            self.application.members[self.link.name] = own
            completion(.done((response.memberEpoch, own.active)))
        }
    }

    func leave(as member: String, _ completion: @escaping () -> Void) {
        self.link.ask(self.request(of: member, epoch: -1)) { _ in completion() }
    }

    private func request(of member: String, epoch: Int32) -> StreamsGroupHeartbeatRequest {
        var request = StreamsGroupHeartbeatRequest()
        request.groupId = self.group.id
        request.memberId = member
        request.memberEpoch = epoch
        return request
    }

    private static func lists(_ tasks: [TopicPartition]) -> [StreamsGroupHeartbeatRequest.TaskIds] {
        tasks.map { task in
            var list = StreamsGroupHeartbeatRequest.TaskIds()
            list.subtopologyId = task.topic
            list.partitions = [task.partition]
            return list
        }
    }

    private static func tasks(_ lists: [StreamsGroupHeartbeatResponse.TaskIds]) -> [TopicPartition] {
        lists.flatMap { list in list.partitions.map { TopicPartition(topic: list.subtopologyId, partition: $0) } }
    }
}
