import Coordination
import Core
import Messages
import Testing

@Suite struct StreamsGroupTests {
    @Test("The first member gets all tasks, and the group writes Kafka's records in Kafka's order")
    func firstMember() throws {
        let harness = try GroupHarness.streams()
        #expect(try harness.stream(.join("a")) == .accepted("a", 2, active: [0, 1, 2, 3]))
        #expect(harness.recordTypes() == [19, 23, 17, 21, 20, 22])
        #expect(try harness.stream(.beat("a", 2, active: [0, 1, 2, 3])) == .accepted("a", 2, active: [0, 1, 2, 3]))
        #expect(harness.log.count == 6)
        try harness.expectSameAfterReplay()
        #expect(try harness.describeStreams().groupState == "Stable")
    }

    @Test("A task is handed out only after its owner has reported it gone")
    func handover() throws {
        let harness = try GroupHarness.streams()
        _ = try harness.stream(.join("a"))
        #expect(try harness.stream(.join("b")) == .accepted("b", 3, active: []))
        #expect(try harness.stream(.beat("a", 2)) == .accepted("a", 2, active: [0, 1]))
        let count = harness.log.count
        #expect(try harness.stream(.beat("a", 2)) == .accepted("a", 2))
        #expect(try harness.stream(.beat("a", 2, active: [0, 1, 3])) == .accepted("a", 2, active: [0, 1]))
        #expect(try harness.stream(.beat("b", 3)) == .accepted("b", 3))
        #expect(harness.log.count == count)
        #expect(try harness.describeStreams().groupState == "Reconciling")
        #expect(try harness.describeStreams().members[0].assignment.activeTasks.map(\.partitions) == [[0, 1, 2, 3]])
        try harness.expectSameAfterReplay()
        #expect(try harness.stream(.beat("b", 3)).activeTasks == nil)
        #expect(try harness.stream(.beat("a", 2, active: [0, 1])).memberEpoch == 3)
        #expect(try harness.stream(.beat("b", 3)).activeTasks?.map(\.partitions) == [[2, 3]])
        #expect(try harness.describeStreams().groupState == "Stable")
    }

    @Test("A member that has missed a response gets its tasks again, and may send its previous epoch")
    func lostResponse() throws {
        let harness = try GroupHarness.streams()
        try harness.settleTwo()
        #expect(try harness.stream(.beat("b", 3, active: [])) == .accepted("b", 3, active: [2, 3]))
        #expect(try harness.stream(.beat("a", 2, active: [0, 1])) == .accepted("a", 3, active: [0, 1]))
        for request in [StreamsRequest.beat("a", 2, active: [0, 2]), .beat("a", 2), .beat("a", 1), .beat("a", 4)] {
            #expect(try harness.stream(request).errorCode == .fencedMemberEpoch)
        }
    }

    @Test("Standbys go to other processes, never to another thread of the same one")
    func standbys() throws {
        let harness = try GroupHarness.streams(standbyCount: 1)
        _ = try harness.stream(.join("a", process: "p"))
        _ = try harness.stream(.join("b", process: "p"))
        #expect(try harness.describeStreams().members.flatMap(\.targetAssignment.standbyTasks) == [])
        _ = try harness.stream(.beat("b", -1))
        #expect(try harness.stream(.join("c", process: "q")) == .accepted("c", 5, active: [], standby: [0, 1]))
        #expect(try harness.stream(.beat("a", 2)) == .accepted("a", 2, active: [0, 1]))
        #expect(
            try harness.stream(.beat("a", 2, active: [0, 1])) == .accepted("a", 5, active: [0, 1], standby: [2, 3]))
        #expect(try harness.stream(.beat("c", 5)) == .accepted("c", 5, active: [2, 3], standby: [0, 1]))
        try harness.expectSameAfterReplay()
    }

    @Test("A thread waits for a task until the other threads of its process have given up its standby")
    func standbyWithinProcess() throws {
        let harness = try GroupHarness.streams(standbyCount: 1)
        _ = try harness.stream(.join("a", process: "p"))
        _ = try harness.stream(.join("c", process: "q"))
        _ = try harness.stream(.beat("a", 2, active: [0, 1]))
        #expect(try harness.stream(.beat("c", 3)) == .accepted("c", 3, active: [2, 3], standby: [0, 1]))
        #expect(try harness.stream(.join("d", process: "q")) == .accepted("d", 4, active: []))
        #expect(
            try harness.stream(.beat("c", 3, active: [2], standby: [0, 1]))
                == .accepted("c", 4, active: [2], standby: [0, 1]))
        _ = try harness.stream(.beat("a", -1))
        #expect(try harness.stream(.beat("d", 4)) == .accepted("d", 5, active: [3]))
        #expect(try harness.stream(.beat("c", 4)) == .accepted("c", 4, active: [2]))
        #expect(try harness.stream(.beat("d", 5)) == .accepted("d", 5))
        #expect(try harness.stream(.beat("c", 4, active: [2])) == .accepted("c", 5, active: [0, 2]))
        #expect(try harness.stream(.beat("d", 5)) == .accepted("d", 5, active: [1, 3]))
    }

    @Test("A change of the number of standbys begins an epoch, within the limit of the broker")
    func standbyConfig() throws {
        let harness = try GroupHarness.streams { $0.streamsStandbyCountMax = 1 }
        try harness.settleTwo()
        try harness.configureGroup("streams.num.standby.replicas", "2")
        #expect(try harness.stream(.beat("a", 3)) == .accepted("a", 4, active: [0, 1], standby: [2, 3]))
        try harness.configureGroup("streams.num.standby.replicas", "1")
        #expect(try harness.stream(.beat("a", 4)) == .accepted("a", 4))
    }

    @Test("Members are removed when they leave, fall silent, or keep a revoked task for too long")
    func removal() throws {
        let harness = try GroupHarness.streams()
        try harness.settleTwo()
        let count = harness.log.count
        #expect(try harness.stream(.beat("b", -1)) == .accepted("b", -1))
        #expect(harness.recordTypes(from: count) == [-22, -21, -19, 17])
        #expect(try harness.stream(.beat("a", 3)) == .accepted("a", 4, active: [0, 1, 2, 3]))
        _ = try harness.stream(.join("c"))
        _ = try harness.stream(.beat("a", 4))
        try harness.expectSameAfterReplay()
        harness.advance(.seconds(19))
        #expect(try harness.stream(.beat("a", 4)).errorCode == .noError)
        harness.advance(.seconds(1))
        #expect(try harness.stream(.beat("a", 4)).errorCode == .unknownMemberID)
        harness.advance(.seconds(25))
        #expect(try harness.describeStreams().groupState == "Empty")
        #expect(harness.causes.suffix(2) == [.memberExpired, .memberExpired])
    }

    @Test("A new group waits for more members, and later assignments wait for their interval")
    func delays() throws {
        let harness = GroupHarness()
        try harness.createTopics(["t": 4, "log": 4])
        let initial = "The group waits for more members until streams.initial.rebalance.delay.ms has passed."
        #expect(try harness.stream(.join("a")) == .accepted("a", 1, active: [], [.assignmentDelayed: initial]))
        harness.advance(.milliseconds(2999))
        #expect(try harness.stream(.join("b")) == .accepted("b", 1, active: [], [.assignmentDelayed: initial]))
        #expect(try harness.describeStreams().groupState == "Assigning")
        harness.advance(.milliseconds(1))
        #expect(try harness.stream(.beat("a", 1)) == .accepted("a", 3, active: [0, 2]))
        let interval = "The next assignment waits until streams.assignment.interval.ms has passed."
        #expect(try harness.stream(.join("c")) == .accepted("c", 3, active: [], [.assignmentDelayed: interval]))
        harness.advance(.seconds(1))
        #expect(try harness.stream(.beat("c", 3)).codes == [])
    }

    @Test("The first member of a group that has become empty does not wait for the assignment interval")
    func afterLastMember() throws {
        let harness = try GroupHarness.streams { $0.streamsTiming.assignment.value = .seconds(1) }
        _ = try harness.stream(.join("a"))
        _ = try harness.stream(.beat("a", -1))
        #expect(try harness.describeStreams().assignmentEpoch == 3)
        #expect(try harness.stream(.join("b")) == .accepted("b", 4, active: [0, 1, 2, 3]))
    }

    @Test("A group has its own session timeout, heartbeat interval and initial delay")
    func groupConfigs() throws {
        let harness = try GroupHarness.streams()
        try harness.configureGroup("streams.heartbeat.interval.ms", "7000")
        try harness.configureGroup("streams.session.timeout.ms", "50000")
        try harness.configureGroup("streams.initial.rebalance.delay.ms", "100")
        let response = try harness.stream(.join("a"))
        #expect(response.heartbeatIntervalMs == 7000 && response.codes == [.assignmentDelayed])
        harness.advance(.seconds(49))
        #expect(try harness.describeStreams().members.count == 1)
        harness.advance(.seconds(1))
        #expect(try harness.describeStreams().members.isEmpty)
    }

    @Test("A request to shut down reaches all members, also from one that leaves, and ends with the last member")
    func shutdown() throws {
        let harness = try GroupHarness.streams()
        try harness.settleTwo()
        #expect(try harness.stream(.beat("x", -1).with { $0.shutdownApplication = true }).errorCode == .unknownMemberID)
        #expect(try harness.stream(.beat("a", 3)).codes == [])
        _ = try harness.stream(.beat("b", -1).with { $0.shutdownApplication = true })
        let detail = "Member b has asked all instances to shut down. Its log has the cause."
        #expect(
            try harness.stream(.beat("a", 3))
                == .accepted("a", 4, active: [0, 1, 2, 3], [.shutdownApplication: detail]))
        _ = try harness.stream(.beat("a", -1))
        #expect(try harness.stream(.join("a")).codes == [])
    }

    @Test("A request to shut down ends when all static members have left")
    func shutdownOfStaticMembers() throws {
        let harness = try GroupHarness.streams()
        _ = try harness.stream(.join("a").with { $0.instanceId = "i" })
        _ = try harness.stream(.beat("a", -2).with { ($0.instanceId, $0.shutdownApplication) = ("i", true) })
        #expect(try harness.stream(.join("b", process: "a").with { $0.instanceId = "i" }).codes == [])
    }

    @Test("An older topology must name the topics of the group, because the rights on those were checked")
    func olderTopology() throws {
        let harness = try GroupHarness.streams()
        _ = try harness.stream(.join("a", topologyEpoch: 1))
        #expect(try harness.stream(.join("b", [])).errorCode == .invalidRequest)
        #expect(try harness.stream(.join("b", topologyEpoch: -1)).errorCode == .streamsInvalidTopology)
    }

    @Test("The threads of a process share one entry of its endpoint")
    func sharedEndpoint() throws {
        let harness = try GroupHarness.streams()
        try harness.settleTwo()
        var endpoint = StreamsRequest.Endpoint()
        endpoint.host = "host"
        _ = try harness.stream(.beat("a", 3).with { $0.userEndpoint = endpoint })
        let entries = try harness.stream(.beat("b", 3).with { $0.userEndpoint = endpoint }).partitionsByUserEndpoint
        #expect(entries?.map { $0.activePartitions.flatMap(\.partitions) } == [[0, 1, 2, 3]])
    }

    @Test("The first heartbeat of a group can request a shutdown and report task offsets")
    func reportsOfFirstMember() throws {
        let harness = try GroupHarness.streams()
        var offset = StreamsRequest.TaskOffset()
        offset.subtopologyId = "0"
        offset.offset = 70
        let join = StreamsRequest.join("a").with {
            $0.shutdownApplication = true
            $0.taskOffsets = [offset, offset, StreamsRequest.TaskOffset()]
        }
        #expect(try harness.stream(join, version: 1).taskOffsetIntervalMs == 60_000)
        #expect(try harness.stream(.beat("a", 2)).codes == [.shutdownApplication])
        #expect(try harness.describeStreams().members.flatMap(\.taskOffsets).map(\.offset) == [70])
    }

    @Test("A full group refuses new members, but not one that joins again")
    func fullGroup() throws {
        let harness = try GroupHarness.streams { $0.streamsMemberCountMax = 2 }
        try harness.settleTwo()
        #expect(try harness.stream(.join("c")).errorCode == .groupMaxSizeReached)
        #expect(try harness.stream(.join("b")) == .accepted("b", 3, active: [2, 3]))
    }

    @Test("A static member keeps its tasks while it restarts, also in another process")
    func staticMember() throws {
        func join(_ member: String, process: String) -> StreamsRequest {
            StreamsRequest.join(member, process: process).with { $0.instanceId = "i" }
        }
        let harness = try GroupHarness.streams()
        try harness.settleTwo()
        #expect(try harness.stream(join("b", process: "b")).errorCode == .invalidRequest)
        _ = try harness.stream(.beat("b", -1))
        for _ in 0..<2 { #expect(try harness.stream(join("b", process: "b")) == .accepted("b", 5, active: [2, 3])) }
        #expect(try harness.stream(join("b2", process: "b")).errorCode == .unreleasedInstanceID)
        #expect(try harness.stream(.beat("b", -2).with { $0.instanceId = "i" }) == .accepted("b", -2))
        #expect(try harness.stream(join("a", process: "a")).errorCode == .invalidRequest)
        #expect(try harness.stream(.beat("a", 3)) == .accepted("a", 5))
        #expect(try harness.stream(join("b2", process: "b")) == .accepted("b2", 5, active: [2, 3]))
        #expect(try harness.stream(.beat("b", 5).with { $0.instanceId = "i" }).errorCode == .fencedInstanceID)
        _ = try harness.stream(.beat("b2", -2).with { $0.instanceId = "i" })
        #expect(try harness.stream(join("b3", process: "new")) == .accepted("b3", 6, active: [2, 3]))
        #expect(try harness.describeStreams().members.map(\.memberId) == ["a", "b3"])
        try harness.expectSameAfterReplay()
    }

    @Test("A member keeps its rack until it joins without one")
    func rack() throws {
        let harness = try GroupHarness.streams()
        let requests: [StreamsRequest] = [.join("a").with { $0.rackId = "r" }, .beat("a", 2), .join("a")]
        let racks: [[String?]] = try requests.map { request in
            _ = try harness.stream(request)
            return try harness.describeStreams().members.map(\.rackId)
        }
        #expect(racks == [["r"], ["r"], [nil]])
    }

    @Test("Members get the partitions of all endpoints after each change, and after a change of the coordinator")
    func endpoints() throws {
        func join(_ member: String) -> StreamsRequest {
            var endpoint = StreamsRequest.Endpoint()
            endpoint.host = member
            endpoint.port = 80
            return StreamsRequest.join(member, [.init("0", sources: ["t", "u"])]).with { $0.userEndpoint = endpoint }
        }
        let harness = try GroupHarness.streams()
        try harness.createTopics(["t": 2, "u": 1])
        var known: Int32 = 0
        func listed(_ request: StreamsRequest) throws -> [String]? {
            let response = try harness.stream(request.with { $0.endpointInformationEpoch = known })
            known = response.endpointInformationEpoch
            return response.partitionsByUserEndpoint?.map { entry in
                "\(entry.userEndpoint.host):" + entry.activePartitions.map { " \($0.topic)\($0.partitions)" }.joined()
            }
        }
        #expect(try listed(join("a")) == ["a: t[0, 1] u[0]"])
        #expect(try listed(.beat("a", 2)) == nil)
        _ = try harness.stream(join("b"))
        #expect(try listed(.beat("a", 2, active: [0])) == ["a: t[0] u[0]", "b:"])
        _ = try harness.stream(.beat("b", 3))
        #expect(try listed(.beat("a", 3)) == ["a: t[0] u[0]", "b: t[1]"])
        try harness.expectSameAfterReplay()
        #expect(try listed(.beat("a", 3)) == ["a: t[0] u[0]", "b: t[1]"])
        _ = try harness.stream(.beat("a", -1))
        #expect(try listed(.beat("b", 3)) == ["b: t[0, 1] u[0]"])
    }

    @Test("A refused append changes nothing")
    func refusedAppend() throws {
        let harness = try GroupHarness.streams()
        harness.appendError = .notEnoughReplicas
        _ = harness.send(.streamsHeartbeat(.join("x", [.init("0", sources: ["log"])])))
        #expect(try harness.describeStreams().errorCode == .groupIDNotFound)
        harness.appendError = nil
        try harness.settleTwo()
        let before = try harness.describeStreams()
        harness.appendError = .notEnoughReplicas
        _ = harness.send(.streamsHeartbeat(.join("c")))
        harness.advance(.seconds(50))
        #expect(try harness.describeStreams() == before)
        harness.appendError = nil
        harness.advance(.seconds(10))
        #expect(try harness.describeStreams().groupState == "Empty")
    }

    @Test("Invalid heartbeats are refused and write nothing")
    func invalidRequests() throws {
        let harness = try GroupHarness.streams()
        try harness.settleTwo()
        let count = harness.log.count
        let join = StreamsRequest.join("c")
        let invalid: [StreamsRequest] = [
            join.with { $0.groupId = " " }, join.with { $0.memberId = "" }, join.with { $0.instanceId = "" },
            join.with { $0.rackId = "" }, join.with { $0.topology = nil }, join.with { $0.rebalanceTimeoutMs = -1 },
            join.with { $0.warmupTasks = nil }, join.with { $0.memberEpoch = 3 }, .beat("a", -3), .beat("a", -2),
            join.with { $0.activeTasks = [.init()] },
            join.with { $0.topology?.subtopologies[0].sourceTopicRegex = ["t"] },
            .beat("a", 3, active: [4]), .beat("a", 3, active: [0], standby: [-1]),
            .beat("a", 3, active: [0]).with { $0.standbyTasks = nil },
            .beat("a", 3, active: Array(repeating: 0, count: 50_001)),
            join.with { $0.processId = String(repeating: "p", count: 1101) },
            join.with { $0.clientTags = Array(repeating: .init(), count: 101) },
        ]
        for (index, request) in invalid.enumerated() {
            #expect(try harness.stream(request).errorCode == .invalidRequest, "request \(index)")
        }
        #expect(try harness.stream(.beat("c", 3)).errorCode == .unknownMemberID)
        #expect(try harness.stream(.beat("a", 3).with { $0.groupId = "h" }).errorCode == .unknownMemberID)
        #expect(try harness.stream(.beat("a", -1).with { $0.groupId = "h" }).errorCode == .unknownMemberID)
        #expect(harness.log.count == count)
    }
}
