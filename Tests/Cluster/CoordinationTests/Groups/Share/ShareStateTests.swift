import Coordination
import Core
import Messages
import Testing

/// What a share group asks of the share coordinators.
struct ShareStateTests {
    private typealias Harness = GroupHarness

    private static let both = [Harness.partition(0), Harness.partition(1)]

    @Test("Partitions that are added to a topic begin at offset 0, also after a failure and a failover")
    func addedPartitions() throws {
        let harness = try Harness.sharing()
        try harness.startReading()
        try harness.createTopics(["t": 4, "u": 2])
        #expect(try harness.share("a", epoch: 3) == .accepted("a", epoch: 4, assigned: nil))
        #expect(try harness.concludeChange(.coordinatorNotAvailable) == Harness.initialize([2: 0, 3: 0], epoch: 4))
        try harness.replayShareGroup()
        try harness.share("a", epoch: 4)
        #expect(try harness.concludeChange() == Harness.initialize([2: 0, 3: 0], epoch: 5))
        #expect(try harness.share("a", epoch: 5) == .accepted("a", epoch: 6, assigned: [0, 1, 2, 3]))
    }

    @Test("A topic that is created while a member subscribes to its name begins at offset 0", arguments: [true, false])
    func lateTopic(failsOver: Bool) throws {
        let harness = try Harness.sharing()
        try harness.createTopics([:])
        try harness.share("a", epoch: 0, topics: ["t"])
        if failsOver { try harness.replayShareGroup() }
        try harness.createTopics(["t": 2])
        try harness.share("a", epoch: 2)
        #expect(try harness.concludeChange() == Harness.initialize([0: 0, 1: 0], epoch: 3))
    }

    @Test("A new coordinator begins a topic at offset 0 that its predecessor has not shown to the members")
    func topicBeforeFailover() throws {
        let harness = try Harness.sharing()
        try harness.createTopics([:])
        try harness.share("a", epoch: 0, topics: ["t"])
        try harness.createTopics(["t": 2])
        try harness.replayShareGroup()
        try harness.share("a", epoch: 2)
        #expect(try harness.concludeChange() == Harness.initialize([0: 0, 1: 0], epoch: 3))
    }

    @Test("A new topic begins at offset 0 also if the coordinator changes while it stores that start")
    func failoverDuringFirstStart() throws {
        let harness = try Harness.sharing()
        try harness.createTopics([:])
        try harness.share("a", epoch: 0, topics: ["t"])
        try harness.createTopics(["t": 2])
        try harness.share("a", epoch: 2)
        try harness.concludeChange(.requestTimedOut)
        try harness.replayShareGroup()
        try harness.share("a", epoch: 3)
        #expect(try harness.concludeChange() == Harness.initialize([0: 0, 1: 0], epoch: 4))
    }

    @Test(
        "A new topic begins at offset 0 also if its last subscriber leaves first, unless its offsets are deleted",
        arguments: [true, false])
    func leavingBeforeFirstStart(deletesOffsets: Bool) throws {
        let harness = try Harness.sharing()
        try harness.createTopics([:])
        try harness.share("a", epoch: 0, topics: ["t"])
        try harness.createTopics(["t": 2])
        try harness.share("a", epoch: -1)
        try harness.replayShareGroup()
        if deletesOffsets {
            _ = harness.deleteShareOffsets(["t"])
            try harness.concludeChange()
        }
        try harness.share("b", epoch: 0, topics: ["t"])
        let start: Offset = deletesOffsets ? -1 : 0
        #expect(try harness.concludeChange() == Harness.initialize([0: start, 1: start], epoch: 4))
    }

    @Test("An overdue initialization is repeated in a new epoch, and its late outcome is ignored")
    func overdue() throws {
        let harness = try Harness.sharing()
        try harness.share("a", epoch: 0, topics: ["t"])
        harness.advance(.seconds(29))
        try harness.share("a", epoch: 2)
        #expect(harness.shareStateChanges.count == 1)
        harness.advance(.seconds(1))
        #expect(try harness.share("a", epoch: 2) == .accepted("a", epoch: 3, assigned: nil))
        #expect(try harness.concludeChange() == Harness.initialize([0: -1, 1: -1], epoch: 2))
        #expect(try harness.initialized() == [])
        #expect(try harness.concludeChange() == Harness.initialize([0: -1, 1: -1], epoch: 3))
        #expect(try harness.initialized() == Self.both)
    }

    @Test("An initialization whose record was refused does not delay the next one")
    func refusedAppend() throws {
        let harness = try Harness.sharing()
        harness.appendError = .notEnoughReplicas
        _ = harness.alter([0: 1])
        #expect(harness.log.isEmpty && harness.shareStateChanges == [])
        harness.appendError = nil
        try harness.startReading()
    }

    @Test("Deleted topics are forgotten, with or without members")
    func deletedTopics() throws {
        for hasMember in [true, false] {
            let harness = try Harness.sharing()
            try harness.startReading()
            if !hasMember { try harness.share("a", epoch: -1) }
            harness.deleteTopic("t", id: Harness.topicID(1))
            if hasMember {
                #expect(try harness.share("a", epoch: 3) == .accepted("a", epoch: 4, assigned: []))
            } else {
                harness.advance(.seconds(600))
            }
            #expect(try harness.initialized() == [])
            #expect(harness.shareStateChanges == [])
            try harness.replayShareGroup()
        }
    }

    @Test("Altering offsets creates the group, and initializes the other partitions of the topic too")
    func alterNewGroup() throws {
        let harness = try Harness.sharing()
        #expect(harness.codes(harness.alter([0: 1], topic: "missing")) == [.noError, .unknownTopicOrPartition])
        #expect(harness.codes(harness.alter([0: 1], group: "")) == [.invalidGroupID])
        #expect(harness.log.isEmpty)
        let call = harness.alter([0: 7, 2: 7, -1: 7])
        #expect(harness.codes(call) == nil)
        #expect(try harness.concludeChange() == Harness.initialize([0: 7, 1: -1], epoch: 1))
        #expect(harness.codes(call) == [.noError, .noError, .unknownTopicOrPartition, .unknownTopicOrPartition])
        #expect(harness.recordTypes() == [11, 15, 15])
        try harness.replayShareGroup()
        #expect(try harness.share("a", epoch: 0, topics: ["t"]) == .accepted("a", epoch: 2, assigned: [0, 1]))
        #expect(harness.shareStateChanges == [])
        #expect(harness.codes(harness.alter([0: 1])) == [.nonEmptyGroup])
    }

    @Test("Each change of offsets has a higher state epoch, and waits for the one before it")
    func alterAgain() throws {
        let harness = try Harness.sharing()
        try harness.readAndLeave()
        let first = harness.alter([1: 5])
        #expect(harness.codes(harness.alter([0: 6])) == [.coordinatorLoadInProgress])
        #expect(harness.codes(harness.deleteShareOffsets(["t"])) == [.coordinatorLoadInProgress])
        #expect(harness.codes(harness.send(.deleteGroup("s"))) == [.coordinatorLoadInProgress])
        #expect(try harness.concludeChange(.notEnoughReplicas) == Harness.initialize([1: 5], epoch: 5))
        #expect(harness.codes(first) == [.coordinatorNotAvailable])
        let second = harness.alter([1: 5])
        harness.advance(.seconds(30))
        let third = harness.alter([1: 5])
        #expect(harness.codes(second) == [.coordinatorNotAvailable])
        #expect(try harness.concludeChange() == Harness.initialize([1: 5], epoch: 6))
        #expect(try harness.concludeChange() == Harness.initialize([1: 5], epoch: 7))
        #expect(harness.codes(third) == [.noError, .noError])
        #expect(try harness.initialized() == Self.both)
    }

    @Test("The offsets of a topic are deleted, and a failed deletion can be repeated")
    func deleteOffsets() throws {
        let harness = try Harness.sharing()
        #expect(harness.codes(harness.deleteShareOffsets(["t"])) == [.groupIDNotFound])
        try harness.startReading()
        #expect(harness.codes(harness.deleteShareOffsets(["t"])) == [.nonEmptyGroup])
        try harness.share("a", epoch: -1)
        let failing = harness.deleteShareOffsets(["t"])
        #expect(try harness.concludeChange(.requestTimedOut) == .delete(Self.both))
        #expect(harness.codes(failing) == [.coordinatorNotAvailable])
        try harness.replayShareGroup()
        let call = harness.deleteShareOffsets(["t", "u", "missing"])
        #expect(try harness.concludeChange() == .delete(Self.both))
        #expect(harness.codes(call) == [.noError, .noError, .unknownTopicOrPartition, .unknownTopicOrPartition])
        #expect(harness.codes(harness.deleteShareOffsets(["t"])) == [.noError, .unknownTopicOrPartition])
    }

    @Test("A group is deleted after its state")
    func deleteGroup() throws {
        let harness = try Harness.sharing()
        try harness.startReading()
        #expect(harness.codes(harness.send(.deleteGroup("s"))) == [.nonEmptyGroup])
        try harness.share("a", epoch: -1)
        let failing = harness.send(.deleteGroup("s"))
        try harness.concludeChange(.coordinatorNotAvailable)
        #expect(harness.codes(failing) == [.coordinatorNotAvailable])
        try harness.replayShareGroup()
        let end = harness.log.count
        let call = harness.send(.deleteGroup("s"))
        #expect(harness.codes(call) == nil && harness.coordinator.groupCount == 1)
        #expect(try harness.concludeChange() == .delete(Self.both))
        #expect(harness.codes(call) == [.noError])
        #expect(harness.recordTypes(from: end) == [15, -12, -15, -11])
        try harness.takeOver()
        #expect(harness.coordinator.groupCount == 0)
    }

    @Test(
        "A member that joins during a deletion keeps the group, and its topic is initialized afterwards",
        arguments: [true, false])
    func joinDuringDeletion(failsOver: Bool) throws {
        let harness = try Harness.sharing()
        try harness.readAndLeave()
        let call = harness.send(.deleteGroup("s"))
        #expect(try harness.share("b", epoch: 0, topics: ["t"]) == .accepted("b", epoch: 5, assigned: []))
        #expect(harness.shareStateChanges.map(\.action) == [.delete(Self.both)])
        try harness.concludeChange()
        #expect(harness.codes(call) == [.nonEmptyGroup])
        if failsOver { try harness.replayShareGroup() }
        try harness.share("b", epoch: 5)
        #expect(try harness.concludeChange() == Harness.initialize([0: -1, 1: -1], epoch: 6))
        #expect(try harness.share("b", epoch: 6) == .accepted("b", epoch: 7, assigned: [0, 1]))
    }
}
