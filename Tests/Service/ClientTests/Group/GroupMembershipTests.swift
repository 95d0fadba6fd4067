import Core
import Testing

@testable import Client

@Suite("A member of a group")
struct GroupMembershipTests {
    private static let zero = TopicPartition(topic: "orders", partition: 0)
    private static let one = TopicPartition(topic: "orders", partition: 1)

    private static func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

    private static func member(reset: ConsumerConfiguration.Reset = .earliest) -> GroupMembership {
        var configuration = GroupConsumerConfiguration(group: "billing", topics: ["orders"])
        configuration.consumer.reset = reset
        return GroupMembership(configuration)
    }

    /// The only member of its group, which reads both partitions from offset 10 on since time 0.
    private static func reading() -> GroupMembership {
        var member = Self.member()
        member.foundCoordinator(1)
        member.joined(
            .noError, memberID: "a", generation: 1, members: [GroupSubscriber(memberID: "a", topics: ["orders"])],
            now: Self.at(0))
        member.counted(["orders": 2])
        member.synced(.noError, [Self.zero, Self.one], now: Self.at(0))
        member.fetchedOffsets(.noError, [Self.zero: 10, Self.one: 10], now: Self.at(0))
        _ = member.next(now: Self.at(0))
        return member
    }

    @Test(
        "joins with the assigned member id, assigns partitions as the group leader, and starts at the committed offsets"
    )
    func joining() {
        var member = Self.member()
        var steps: [GroupStep] = [member.next(now: Self.at(0))]
        member.foundCoordinator(1)
        steps.append(member.next(now: Self.at(0)))
        member.joined(.memberIDRequired, memberID: "a", generation: -1, members: nil, now: Self.at(0))
        steps.append(member.next(now: Self.at(0)))
        member.joined(
            .noError, memberID: "a", generation: 1,
            members: [
                GroupSubscriber(memberID: "b", topics: ["orders", "users"]),
                GroupSubscriber(memberID: "a", topics: ["orders"]),
            ], now: Self.at(0))
        steps.append(member.next(now: Self.at(0)))
        member.counted(["orders": 3, "users": 1])
        steps.append(member.next(now: Self.at(0)))
        member.synced(.noError, [Self.zero, Self.one], now: Self.at(0))
        steps.append(member.next(now: Self.at(0)))
        member.fetchedOffsets(.noError, [Self.zero: 10, Self.one: -1], now: Self.at(0))
        steps.append(member.next(now: Self.at(0)))
        steps.append(member.next(now: Self.at(0)))
        steps.append(member.next(now: Self.at(3000)))
        let users = TopicPartition(topic: "users", partition: 0)
        let two = TopicPartition(topic: "orders", partition: 2)
        #expect(
            steps == [
                .findCoordinator, .join, .join, .countPartitions(["orders", "users"]),
                .sync([
                    GroupAssignment(memberID: "a", partitions: [Self.zero, Self.one]),
                    GroupAssignment(memberID: "b", partitions: [two, users]),
                ]), .fetchOffsets([Self.zero, Self.one]), .read([Self.zero: .offset(10), Self.one: .earliest]),
                .rest(until: Self.at(3000)), .heartbeat,
            ])
        #expect(member.memberID == "a")
    }

    @Test("commits new offsets every five seconds")
    func committing() {
        var member = Self.reading()
        member.consumed(Self.zero, upTo: 12)
        member.answeredHeartbeat(.noError, now: Self.at(4000))
        var steps = [member.next(now: Self.at(5000))]
        member.answeredCommit([Self.zero: 12], [Self.zero: .noError], now: Self.at(5000))
        member.answeredHeartbeat(.noError, now: Self.at(10_000))
        steps.append(member.next(now: Self.at(10_000)))
        #expect(steps == [.commit([Self.zero: 12]), .rest(until: Self.at(13_000))])
    }

    @Test("continues to read in its generation while the coordinator fails over")
    func coordinatorChange() {
        var member = Self.reading()
        member.consumed(Self.zero, upTo: 12)
        var steps = [member.next(now: Self.at(3000))]
        member.lostCoordinator(now: Self.at(3000))
        steps.append(member.next(now: Self.at(3000)))
        steps.append(member.next(now: Self.at(3050)))
        member.foundCoordinator(2)
        steps.append(member.next(now: Self.at(3050)))
        member.answeredHeartbeat(.coordinatorLoadInProgress, now: Self.at(3050))
        steps.append(member.next(now: Self.at(3060)))
        steps.append(member.next(now: Self.at(5000)))
        member.answeredCommit([Self.zero: 12], [Self.zero: .notCoordinator], now: Self.at(5000))
        steps.append(member.next(now: Self.at(5050)))
        member.foundCoordinator(3)
        steps.append(member.next(now: Self.at(5050)))
        #expect(
            steps == [
                .heartbeat, .rest(until: Self.at(3050)), .findCoordinator, .heartbeat, .rest(until: Self.at(3100)),
                .commit([Self.zero: 12]), .findCoordinator, .commit([Self.zero: 12]),
            ])
        #expect(member.generation == 1)
    }

    @Test("stops reading and commits before it rejoins in a rebalance")
    func rebalance() {
        var member = Self.reading()
        member.consumed(Self.one, upTo: 15)
        member.answeredHeartbeat(.rebalanceInProgress, now: Self.at(3000))
        var steps = [member.next(now: Self.at(3000)), member.next(now: Self.at(3000))]
        member.answeredCommit([Self.one: 15], [Self.one: .noError], now: Self.at(3000))
        steps.append(member.next(now: Self.at(3000)))
        #expect(steps == [.stopReading, .commit([Self.one: 15]), .join])
        #expect(member.memberID == "a")
    }

    @Test(
        "does not commit if the group was rebalanced without it",
        arguments: [(ErrorCode.illegalGeneration, "a"), (.unknownMemberID, "")])
    func late(code: ErrorCode, memberID: String) {
        var member = Self.reading()
        member.consumed(Self.one, upTo: 15)
        member.answeredHeartbeat(code, now: Self.at(3000))
        #expect([member.next(now: Self.at(3000)), member.next(now: Self.at(3000))] == [.stopReading, .join])
        #expect(member.memberID == memberID)
    }

    @Test("commits and leaves the group, within a timeout")
    func leaving() {
        var member = Self.reading()
        member.consumed(Self.zero, upTo: 11)
        member.leave(now: Self.at(100))
        var steps = [member.next(now: Self.at(100)), member.next(now: Self.at(100))]
        var late = member
        member.answeredCommit([Self.zero: 11], [Self.zero: .noError], now: Self.at(110))
        steps.append(member.next(now: Self.at(110)))
        member.answeredLeave(.noError, now: Self.at(120))
        steps.append(member.next(now: Self.at(120)))
        #expect(steps == [.stopReading, .commit([Self.zero: 11]), .leave, .end(nil)])
        late.lostCoordinator(now: Self.at(200))
        #expect(late.next(now: Self.at(5100)) == .end(nil))
    }

    @Test("rebalances when an assigned topic gets partitions, not when a broker does not know the topic yet")
    func morePartitions() {
        var member = Self.reading()
        #expect(member.countedTopics == ["orders"])
        member.recounted(["orders": 0])
        let unchanged = member.next(now: Self.at(10))
        member.recounted(["orders": 4])
        #expect(
            [unchanged, member.next(now: Self.at(10)), member.next(now: Self.at(10))] == [
                .rest(until: Self.at(3000)), .stopReading, .join,
            ])
    }

    @Test("ends with an error if the coordinator rejects it permanently")
    func refusal() {
        var member = Self.member()
        member.foundCoordinator(1)
        member.joined(.groupAuthorizationFailed, memberID: "", generation: -1, members: nil, now: Self.at(0))
        #expect(member.next(now: Self.at(0)) == .end(.refused(.groupAuthorizationFailed, nil, "")))
    }

    @Test("leaves the group after a failure, and ends with that failure whether or not leaving succeeds")
    func leavingAfterFailure() {
        let error = ClientError(.malformed, "")
        var member = Self.reading()
        member.consumed(Self.zero, upTo: 11)
        member.fail(error, now: Self.at(100))
        let steps = [member.next(now: Self.at(100)), member.next(now: Self.at(100))]
        #expect(steps == [.stopReading, .leave])
        var late = member
        var refused = member
        member.answeredLeave(.noError, now: Self.at(110))
        late.lostCoordinator(now: Self.at(110))
        refused.fail(ClientError(.invalidArgument, ""), now: Self.at(110))
        let ends = [member.next(now: Self.at(110)), late.next(now: Self.at(5100)), refused.next(now: Self.at(110))]
        #expect(ends == [.end(error), .end(error), .end(error)])
    }

    @Test("leaves the group although its last commit is refused")
    func refusedLastCommit() {
        var member = Self.reading()
        member.consumed(Self.zero, upTo: 11)
        member.leave(now: Self.at(100))
        var steps = [member.next(now: Self.at(100)), member.next(now: Self.at(100))]
        member.answeredCommit([Self.zero: 11], [Self.zero: .topicAuthorizationFailed], now: Self.at(110))
        steps.append(member.next(now: Self.at(110)))
        member.answeredLeave(.noError, now: Self.at(120))
        steps.append(member.next(now: Self.at(120)))
        #expect(steps == [.stopReading, .commit([Self.zero: 11]), .leave, .end(nil)])
    }

    @Test("Each error has an action")
    func errorActions() {
        let expected: [(ErrorCode, GroupErrorAction)] = [
            (.noError, .proceed), (.notCoordinator, .findCoordinator), (.coordinatorNotAvailable, .findCoordinator),
            (.coordinatorLoadInProgress, .retry), (.unstableOffsetCommit, .retry), (.rebalanceInProgress, .rejoin),
            (.illegalGeneration, .rejoinLate), (.unknownMemberID, .rejoinAsNew), (.groupMaxSizeReached, .fail),
            (.inconsistentGroupProtocol, .fail), (.fencedInstanceID, .fail),
        ]
        for (code, action) in expected { #expect(GroupErrorAction(code) == action, "\(code)") }
    }
}
