import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

typealias StreamsRequest = StreamsGroupHeartbeatRequest
typealias StreamsAnswer = StreamsGroupHeartbeatResponse

extension StreamsRequest.Subtopology {
    /// - Parameters:
    ///   - repartitions: the repartition topics that it reads, with their stated partition counts.
    ///   - isJoin: whether all its inputs are copartitioned.
    init(
        _ id: String, sources: [String] = [], repartitions: KeyValuePairs<String, Int32> = [:], sinks: [String] = [],
        changelogs: [String] = [], isJoin: Bool = false
    ) {
        func topic(_ name: String, _ count: Int32) -> StreamsRequest.TopicInfo {
            var topic = StreamsRequest.TopicInfo()
            topic.name = name
            topic.partitions = count
            return topic
        }
        self.init()
        self.subtopologyId = id
        self.sourceTopics = sources
        self.repartitionSourceTopics = repartitions.map { topic($0.key, $0.value) }
        self.repartitionSinkTopics = sinks
        self.stateChangelogTopics = changelogs.map { topic($0, 0) }
        guard isJoin else { return }
        var group = StreamsRequest.CopartitionGroup()
        group.sourceTopics = sources.indices.map { Int16($0) }
        group.repartitionSourceTopics = repartitions.indices.map { Int16($0) }
        self.copartitionGroups = [group]
    }

    /// Reads `t`, and keeps its state in `log`.
    static let counting = Self("0", sources: ["t"], changelogs: ["log"])
}

extension StreamsRequest {
    /// The first heartbeat of a member of group `g`. By default it is the only one in its process.
    static func join(
        _ member: String, _ subtopologies: [Subtopology] = [.counting], process: String? = nil, topologyEpoch: Int32 = 0
    ) -> StreamsRequest {
        var topology = Topology()
        topology.epoch = topologyEpoch
        topology.subtopologies = subtopologies
        var request = Self.beat(member, 0, active: [])
        request.rebalanceTimeoutMs = 20_000
        request.topology = topology
        request.processId = process ?? member
        return request
    }

    /// - Parameter active: its tasks of subtopology 0; nil to omit the lists.
    static func beat(_ member: String, _ epoch: Int32, active: [Int32]? = nil, standby: [Int32] = []) -> StreamsRequest
    {
        func lists(_ partitions: [Int32]) -> [TaskIds] {
            var list = TaskIds()
            list.subtopologyId = "0"
            list.partitions = partitions.map(PartitionIndex.init(rawValue:))
            return partitions.isEmpty ? [] : [list]
        }
        var request = StreamsRequest()
        request.groupId = "g"
        request.memberId = member
        request.memberEpoch = epoch
        guard let active else { return request }
        request.activeTasks = lists(active)
        request.standbyTasks = lists(standby)
        request.warmupTasks = []
        return request
    }

    func with(_ change: (inout StreamsRequest) -> Void) -> StreamsRequest {
        var request = self
        change(&request)
        return request
    }
}

extension StreamsAnswer {
    /// A response of version 0 without an error.
    ///
    /// - Parameter active: the tasks of subtopology 0; nil if the lists are null.
    static func accepted(
        _ member: String, _ epoch: Int32, active: [Int32]? = nil, standby: [Int32] = [],
        _ statuses: KeyValuePairs<StreamsStatusCode, String> = [:]
    ) -> StreamsAnswer {
        func lists(_ partitions: [Int32]) -> [TaskIds] {
            var list = TaskIds()
            list.subtopologyId = "0"
            list.partitions = partitions.map(PartitionIndex.init(rawValue:))
            return partitions.isEmpty ? [] : [list]
        }
        var answer = StreamsAnswer()
        answer.memberId = member
        answer.memberEpoch = epoch
        answer.heartbeatIntervalMs = epoch < 0 ? 0 : 5000
        answer.status = statuses.map { code, detail in
            var status = Status()
            status.statusCode = code.rawValue
            status.statusDetail = detail
            return status
        }
        guard let active else { return answer }
        answer.activeTasks = lists(active)
        answer.standbyTasks = lists(standby)
        answer.warmupTasks = []
        return answer
    }

    var codes: [StreamsStatusCode?]? { self.status?.map { StreamsStatusCode(rawValue: $0.statusCode) } }
}

extension GroupHarness {
    /// A coordinator that assigns at once. `t` and `log` have four partitions.
    static func streams(
        standbyCount: Int = 0, _ change: (inout GroupConfiguration) -> Void = { _ in }
    ) throws -> GroupHarness {
        var configuration = GroupConfiguration()
        configuration.streamsTiming.assignment.value = .zero
        configuration.streamsInitialDelay.value = .zero
        configuration.streamsStandbyCount = standbyCount
        change(&configuration)
        let harness = GroupHarness(configuration)
        try harness.createTopics(["t": 4, "log": 4])
        return harness
    }

    func stream(_ request: StreamsRequest, version: Int16 = 0) throws -> StreamsAnswer {
        try self.streamWithTopics(request, version: version).response
    }

    func streamWithTopics(
        _ request: StreamsRequest, version: Int16 = 0
    ) throws -> (response: StreamsAnswer, missing: [StreamsInternalTopic]) {
        guard
            case .streamsHeartbeat(let response, let missing) = try self.ask(
                .streamsHeartbeat(request), version: version)
        else { throw UnexpectedAnswer() }
        return (response, missing)
    }

    /// Members `a` with tasks 0 and 1, and `b` with tasks 2 and 3, both in epoch 3.
    func settleTwo() throws {
        #expect(try self.stream(.join("a")) == .accepted("a", 2, active: [0, 1, 2, 3]))
        #expect(try self.stream(.join("b")) == .accepted("b", 3, active: []))
        #expect(try self.stream(.beat("a", 2)) == .accepted("a", 2, active: [0, 1]))
        #expect(try self.stream(.beat("a", 2, active: [0, 1])) == .accepted("a", 3, active: [0, 1]))
        #expect(try self.stream(.beat("b", 3)) == .accepted("b", 3, active: [2, 3]))
    }

    func describeStreams() throws -> StreamsGroupDescribeResponse.DescribedGroup {
        guard case .describeStreamsGroup(let group) = try self.ask(.describeStreamsGroup("g")) else {
            throw UnexpectedAnswer()
        }
        return group
    }

    /// Another coordinator loads the log, and must describe the same group.
    func expectSameAfterReplay(sourceLocation: SourceLocation = #_sourceLocation) throws {
        let before = try self.describeStreams()
        try self.takeOver(self.coordinator.configuration)
        #expect(try self.describeStreams() == before, sourceLocation: sourceLocation)
    }

    /// Sets configs of group `g`.
    func configureGroup(_ name: String, _ value: String) throws {
        var record = ConfigRecord()
        record.resourceType = ConfigResource.Kind.group.rawValue
        record.resourceName = "g"
        record.name = name
        record.value = value
        var image = self.image
        try image.apply(.config(record), at: image.lastOffset + 1, epoch: 0)
        self.publish(image)
    }
}
