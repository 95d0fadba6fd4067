import Core
import Messages
import Metadata

/// The heartbeats of a member that gets its assignment from the coordinator.
protocol HeartbeatProtocol {
    /// The member's epoch with all partitions that are assigned to it.
    typealias Reply = CoordinatorLink.Reply<(epoch: Int32, assigned: [TopicPartition])>

    /// - Parameter owned: in ascending order.
    func send(as member: String, epoch: Int32, owned: [TopicPartition], _ completion: @escaping (Reply) -> Void)
    func leave(as member: String, _ completion: @escaping () -> Void)
}

/// ConsumerGroupHeartbeat with all fields, so that each response has the assignment.
struct ConsumerHeartbeats: HeartbeatProtocol {
    let link: CoordinatorLink
    let group: ConsumingGroup
    let behavior: MemberBehavior
    let assignor: String

    private var metadata: MetadataImage { self.group.context.watch.memory.metadata }

    func send(as member: String, epoch: Int32, owned: [TopicPartition], _ completion: @escaping (Reply) -> Void) {
        var request = self.request(of: member, epoch: epoch)
        request.rebalanceTimeoutMs = Int32(clamping: self.behavior.rebalanceTimeout.milliseconds)
        request.subscribedTopicNames = self.group.topics
        request.serverAssignor = self.assignor
        request.topicPartitions = self.group.topics.compactMap { name in
            var entry = ConsumerGroupHeartbeatRequest.TopicPartitions()
            entry.topicId = self.metadata.topic(named: name)?.id ?? .zero
            entry.partitions = owned.filter { $0.topic == name }.map(\.partition)
            return entry.partitions.isEmpty ? nil : entry
        }
        self.link.ask(request) { response in
            guard let response, response.errorCode == .noError else { return completion(.failed(response?.errorCode)) }
            let assigned = (response.assignment?.topicPartitions ?? []).flatMap { topic in
                let name = self.metadata.topic(id: topic.topicId)?.name ?? ""
                return topic.partitions.map { TopicPartition(topic: name, partition: $0) }
            }
            completion(.done((response.memberEpoch, assigned)))
        }
    }

    func leave(as member: String, _ completion: @escaping () -> Void) {
        self.link.ask(self.request(of: member, epoch: -1)) { _ in completion() }
    }

    private func request(of member: String, epoch: Int32) -> ConsumerGroupHeartbeatRequest {
        var request = ConsumerGroupHeartbeatRequest()
        request.groupId = self.group.id
        request.memberId = member
        request.memberEpoch = epoch
        return request
    }
}
