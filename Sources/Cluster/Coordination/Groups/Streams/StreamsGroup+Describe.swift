import Core
import Messages
import Metadata

extension StreamsGroup {
    private typealias Response = StreamsGroupDescribeResponse

    /// The group as returned by StreamsGroupDescribe.
    func description(_ image: MetadataImage) -> StreamsGroupDescribeResponse.DescribedGroup {
        var description = Response.DescribedGroup()
        description.groupId = self.id.text
        description.groupState = self.stateName
        description.groupEpoch = self.epoch
        description.assignmentEpoch = self.targetEpoch
        description.assignorName = StickyAssignor.name
        description.members = self.sortedMembers.map(self.describe)
        description.topology = self.topology.map { topology in
            // Until the topics are ready, the partition counts are those that the application has stated.
            let layout = self.isReady ? TopologyLayout(topology, image) : nil
            return Self.describe(topology, counts: layout?.obstacle == nil ? layout?.internalCounts ?? [:] : [:])
        }
        return description
    }

    private func describe(_ member: StreamsMember) -> Response.Member {
        var entry = Response.Member()
        entry.memberId = member.id
        entry.memberEpoch = member.epoch
        entry.instanceId = member.instanceID
        entry.rackId = member.metadata.rackId
        entry.clientId = member.metadata.clientId
        entry.clientHost = member.metadata.clientHost
        entry.topologyEpoch = member.metadata.topologyEpoch
        entry.processId = member.process
        entry.userEndpoint = member.metadata.userEndpoint.map { stored in
            var endpoint = Response.Endpoint()
            endpoint.host = stored.host
            endpoint.port = stored.port
            return endpoint
        }
        entry.clientTags = member.metadata.clientTags.map { Self.pair($0.key, $0.value) }
        entry.taskOffsets = (self.progress[member.id]?.offsets ?? []).map(Self.describe)
        entry.taskEndOffsets = (self.progress[member.id]?.endOffsets ?? []).map(Self.describe)
        entry.assignment = Self.describe(member.held)
        entry.targetAssignment = Self.describe(self.targets[member.id] ?? [])
        return entry
    }

    private static func describe(_ reported: StreamsGroupHeartbeatRequest.TaskOffset) -> Response.TaskOffset {
        var entry = Response.TaskOffset()
        entry.subtopologyId = reported.subtopologyId
        entry.partition = reported.partition
        entry.offset = reported.offset
        return entry
    }

    private static func describe(_ replicas: some Collection<TaskReplica>) -> Response.Assignment {
        var assignment = Response.Assignment()
        assignment.activeTasks = replicas.lists(.active)
        assignment.standbyTasks = replicas.lists(.standby)
        assignment.warmupTasks = replicas.lists(.warmup)
        return assignment
    }

    private static func describe(_ topology: StreamsTopology, counts: [String: Int32]) -> Response.Topology {
        func describe(_ topics: [StreamsGroupTopologyValue.TopicInfo]) -> [Response.TopicInfo] {
            topics.sorted { $0.name < $1.name }.map { topic in
                var entry = Response.TopicInfo()
                entry.name = topic.name
                entry.partitions = counts[topic.name] ?? topic.partitions
                entry.replicationFactor = topic.replicationFactor
                entry.topicConfigs = topic.topicConfigs.map { Self.pair($0.key, $0.value) }
                return entry
            }
        }
        var description = Response.Topology()
        description.epoch = topology.epoch
        description.subtopologies = topology.sortedSubtopologies.map { subtopology in
            var entry = Response.Subtopology()
            entry.subtopologyId = subtopology.subtopologyId
            entry.sourceTopics = subtopology.sourceTopics.sorted()
            entry.repartitionSinkTopics = subtopology.repartitionSinkTopics.sorted()
            entry.repartitionSourceTopics = describe(subtopology.repartitionSourceTopics)
            entry.stateChangelogTopics = describe(subtopology.stateChangelogTopics)
            return entry
        }
        return description
    }

    private static func pair(_ key: String, _ value: String) -> Response.KeyValue {
        var pair = Response.KeyValue()
        pair.key = key
        pair.value = value
        return pair
    }
}
