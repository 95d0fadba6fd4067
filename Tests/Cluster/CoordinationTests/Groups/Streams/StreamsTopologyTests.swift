import Core
import Messages
import Testing

@testable import Coordination

@Suite struct StreamsTopologyTests {
    /// The internal topics that the first member of a topology causes to be created, with their partition counts.
    private func created(
        _ topology: [StreamsRequest.Subtopology], topics: KeyValuePairs<String, Int>
    ) throws -> [String: Int32] {
        let harness = try GroupHarness.streams()
        try harness.createTopics(topics)
        let missing = try harness.streamWithTopics(.join("a", topology)).missing
        return Dictionary(uniqueKeysWithValues: missing.map { ($0.name, $0.partitionCount) })
    }

    @Test("While a source topic is missing, heartbeats succeed, nothing is created, and no subtopology has tasks")
    func missingSource() throws {
        let harness = try GroupHarness.streams()
        let topology: [StreamsRequest.Subtopology] = [.counting, .init("1", sources: ["u"], changelogs: ["other"])]
        let (response, missing) = try harness.streamWithTopics(.join("a", topology))
        let detail = "The source topics u are missing. Create them."
        #expect(response == .accepted("a", 2, active: [], [.missingSourceTopics: detail]))
        #expect(missing == [])
        #expect(try harness.describeStreams().groupState == "NotReady")
        try harness.expectSameAfterReplay()
    }

    @Test("Missing internal topics are requested with their configs, and the group notices when they exist")
    func internalTopics() throws {
        let harness = try GroupHarness.streams()
        try harness.createTopics(["t": 4])
        var config = StreamsRequest.KeyValue()
        config.key = "cleanup.policy"
        config.value = "compact"
        var subtopology = StreamsRequest.Subtopology.counting
        subtopology.stateChangelogTopics[0].topicConfigs = [config]
        subtopology.stateChangelogTopics[0].replicationFactor = 2
        let (response, missing) = try harness.streamWithTopics(.join("a", [subtopology]))
        let detail = "The internal topics log do not exist yet."
        #expect(response == .accepted("a", 2, active: [], [.missingInternalTopics: detail]))
        #expect(
            missing == [
                .init(name: "log", partitionCount: 4, replicationFactor: 2, configs: ["cleanup.policy": "compact"])
            ])
        try harness.createTopics(["t": 4, "log": 4])
        #expect(try harness.stream(.beat("a", 2)) == .accepted("a", 3, active: [0, 1, 2, 3]))
        let described = try harness.describeStreams().topology?.subtopologies?.first?.stateChangelogTopics
        #expect(described?.map(\.partitions) == [4])
        try harness.expectSameAfterReplay()
    }

    @Test("More partitions give a stateless application more tasks, and stop a stateful one")
    func growth() throws {
        let stateless = try GroupHarness.streams()
        _ = try stateless.stream(.join("a", [.init("0", sources: ["t"])]))
        try stateless.createTopics(["t": 5])
        #expect(try stateless.stream(.beat("a", 2)) == .accepted("a", 3, active: [0, 1, 2, 3, 4]))
        // The topic was created again. The member may still report the tasks that it has.
        try stateless.createTopics(["t": 1])
        #expect(try stateless.stream(.beat("a", 3, active: [0, 1, 2, 3, 4])) == .accepted("a", 3, active: [0]))

        let stateful = try GroupHarness.streams()
        _ = try stateful.stream(.join("a"))
        try stateful.createTopics(["t": 5, "log": 4])
        let detail =
            "The internal topic log has 4 partitions, but the topology needs 5. Reset the application, which deletes its "
            + "internal topics."
        #expect(
            try stateful.stream(.beat("a", 2)) == .accepted("a", 2, active: [], [.incorrectlyPartitionedTopics: detail])
        )
    }

    @Test("A repartition topic has its stated count, or the largest among the inputs of its writer")
    func repartitionCounts() throws {
        let topology: [StreamsRequest.Subtopology] = [
            .init("0", repartitions: ["second": 0], changelogs: ["log"]),
            .init("1", repartitions: ["first": 0, "stated": 2], sinks: ["second"]),
            .init("2", sources: ["t", "u"], sinks: ["first", "stated"]),
        ]
        // Kafka sizes `second` in its first pass, in which only `stated` is known.
        #expect(
            try self.created(topology, topics: ["t": 3, "u": 5]) == ["first": 5, "stated": 2, "second": 2, "log": 2])
    }

    @Test("Copartitioning decides the count of a repartition topic before changelogs are sized")
    func copartitioning() throws {
        let writers: [StreamsRequest.Subtopology] = [
            .init("0", sources: ["t"], sinks: ["r"]), .init("1", sources: ["u"], sinks: ["s"]),
        ]
        func joined(sources: [String] = [], _ repartitions: KeyValuePairs<String, Int32>) throws -> [String: Int32] {
            let join = StreamsRequest.Subtopology(
                "2", sources: sources, repartitions: repartitions, changelogs: ["log"], isJoin: true)
            return try self.created(writers + [join], topics: ["t": 8, "u": 6, "v": 3])
        }
        #expect(try joined(sources: ["v"], ["r": 0]) == ["r": 3, "log": 3])
        #expect(try joined(["r": 0, "s": 0]) == ["r": 8, "s": 8, "log": 8])
        #expect(try joined(["r": 0, "s": 2]) == ["r": 2, "s": 2, "log": 2])
        #expect(try joined(sources: ["v"], ["r": 4]) == [:])
    }

    @Test("Joined source topics with different partition counts are named in the status")
    func notCopartitioned() throws {
        let harness = try GroupHarness.streams()
        try harness.createTopics(["t": 2, "u": 3])
        let detail =
            "Topics that are joined need the same number of partitions, but t has 2 and u has 3. Add partitions to one, "
            + "or repartition it in the application."
        #expect(
            try harness.stream(.join("a", [.init("0", sources: ["t", "u"], isJoin: true)]))
                == .accepted("a", 2, active: [], [.incorrectlyPartitionedTopics: detail]))
    }

    @Test("Topologies that can never run, or that are too large, are refused before they are stored")
    func invalidTopologies() throws {
        var sized = StreamsRequest.Subtopology.counting
        sized.stateChangelogTopics[0].partitions = 4
        var wrongIndex = StreamsRequest.Subtopology("0", sources: ["t"], isJoin: true)
        wrongIndex.copartitionGroups[0].sourceTopics = [-1]
        let topologies: [[StreamsRequest.Subtopology]] = [
            [sized], [wrongIndex], [.counting, .counting], [.init("0")], [.init("0", repartitions: ["r": 0])],
            [.init("0", repartitions: ["r": 0], sinks: ["s"]), .init("1", repartitions: ["s": 0], sinks: ["r"])],
            [.init("0", repartitions: ["r": -1])], [.init("0", repartitions: ["r": .max])],
            [.init(String(repeating: "x", count: 256), sources: ["t"])],
            (0...2000).map { .init("\($0)", sources: ["t"]) },
            [.init("0", sources: Array(repeating: String(repeating: "t", count: 200), count: 3000))],
        ]
        let harness = try GroupHarness.streams()
        for (index, topology) in topologies.enumerated() {
            #expect(try harness.stream(.join("a", topology)).errorCode == .streamsInvalidTopology, "topology \(index)")
        }
        #expect(harness.log.isEmpty)
    }

    @Test("A topology with too many tasks gets a status, and no topics")
    func tooManyTasks() throws {
        let topology: [StreamsRequest.Subtopology] = [.counting, .init("1", repartitions: ["r": 50_000])]
        let (response, missing) = try GroupHarness.streams().streamWithTopics(.join("a", topology))
        #expect(response.codes == [.incorrectlyPartitionedTopics] && missing.isEmpty)
    }

    @Test("A topology that leaves no room for standbys runs without them")
    func noRoomForStandbys() throws {
        let id = String(repeating: "i", count: 250)
        let topology: [StreamsRequest.Subtopology] = [.init(id, sources: ["wide"], changelogs: ["wide-log"])]
        let harness = try GroupHarness.streams(standbyCount: 1)
        try harness.createTopics(["wide": 2000, "wide-log": 2000])
        #expect(try harness.stream(.join("a", topology)).codes == [])
        #expect(try harness.stream(.join("b", topology)).codes == [])
        let targets = try harness.describeStreams().members.map(\.targetAssignment)
        #expect(targets.map { $0.activeTasks.flatMap(\.partitions).count } == [1000, 1000])
        #expect(targets.flatMap(\.standbyTasks).isEmpty)
    }

    @Test("A member may list joins and their topics in another order, but not other joins")
    func orderOfJoins() throws {
        let harness = try GroupHarness.streams()
        func join(_ member: String, _ joins: [[Int16]]) throws -> ErrorCode {
            var subtopology = StreamsRequest.Subtopology("0", sources: ["t", "u", "v"])
            subtopology.copartitionGroups = joins.map { indexes in
                var group = StreamsRequest.CopartitionGroup()
                group.sourceTopics = indexes
                return group
            }
            return try harness.stream(.join(member, [subtopology])).errorCode
        }
        #expect(try join("a", [[0, 1], [1, 2]]) == .noError)
        #expect(try join("b", [[2, 1], [1, 0]]) == .noError)
        #expect(try join("c", [[0, 1], [0, 2]]) == .streamsInvalidTopologyEpoch)
    }

    @Test("A group with members keeps its topology, and an empty one takes another")
    func changedTopology() throws {
        let harness = try GroupHarness.streams()
        let other: [StreamsRequest.Subtopology] = [.init("0", sources: ["u"])]
        try harness.createTopics(["t": 4, "log": 4, "u": 2])
        _ = try harness.stream(.join("a", topologyEpoch: 1))
        #expect(try harness.stream(.join("b", other, topologyEpoch: 1)).errorCode == .streamsInvalidTopologyEpoch)
        #expect(try harness.stream(.join("b", other, topologyEpoch: 2)).errorCode == .invalidRequest)
        #expect(try harness.stream(.join("b", [.counting, .init("1", sources: ["u"])])).codes == [.staleTopology])
        _ = try harness.stream(.beat("a", -1))
        #expect(try harness.stream(.beat("b", 3)).activeTasks?.map(\.partitions) == [[0, 1, 2, 3]])
        _ = try harness.stream(.beat("b", -1))
        #expect(try harness.stream(.join("c", other)) == .accepted("c", 6, active: [0, 1]))
        #expect(try harness.stream(.beat("c", 6)) == .accepted("c", 6))
        try harness.expectSameAfterReplay()
    }
}
