package import Coordination
package import Core
import Messages
package import Metadata
import Wire

/// The decisions of a consumer that behaves like Kafka's, and can get another subscription or protocol at any moment.
/// It has one request in flight. Its driver passes the response, or the lack of one, before it takes the next request.
package struct ChangingConsumer {
    package enum Style: CaseIterable {
        /// The classic protocol. The member gives up all partitions before it joins.
        case eager
        /// The classic protocol. The member keeps its partitions until an assignment lacks them (KIP-429).
        case cooperative
        /// The consumer protocol (KIP-848).
        case incremental
    }

    /// What the driver does after a response.
    package enum OnResponse: Equatable {
        case proceed
        case findCoordinator
        /// Kafka's consumer throws this error to the application.
        case fail(ErrorCode)
    }

    private enum Step: Equatable {
        case join
        case sync(protocolName: String?, [SyncGroupRequest.SyncGroupRequestAssignment])
        case heartbeat
    }

    /// What one run of the program knows about its membership.
    private struct Membership {
        var id = ""
        /// The generation or the member epoch.
        var epoch: Int32 = 0
        var step = Step.join
        var owned: Set<TopicPartition> = []
        /// The topics of the last JoinGroup.
        var joinedTopics: [String] = []
        /// The partition counts with which it has assigned as the leader. It joins again if they change.
        var assignedCounts: [String: Int] = [:]
    }

    package let name: String
    package let isStatic: Bool
    package private(set) var style = Style.eager
    package private(set) var topics: [String] = []
    private let group: String
    private let sessionTimeout: Interval
    private var usesPattern = false
    private var assignors = ["range", "cooperative-sticky"]
    private var startCount = 0
    private var membership = Membership()

    package init(_ name: String, of group: String, isStatic: Bool, sessionTimeout: Interval) {
        self.name = name
        self.group = group
        self.isStatic = isStatic
        self.sessionTimeout = sessionTimeout
    }

    /// The partitions that it fetches.
    package var owned: Set<TopicPartition> { self.membership.owned }

    package var rebalanceTimeout: Interval { .milliseconds(4 * self.sessionTimeout.milliseconds) }

    private var instanceID: String? { self.isStatic ? self.name : nil }

    // MARK: - Changes

    /// Subscribes to some of these topics, by their names or by a regular expression.
    package mutating func subscribe(among topics: [String], using random: inout SeededRandom) {
        self.topics = topics.filter { _ in Int.random(in: 0..<3, using: &random) > 0 }
        self.usesPattern = Bool.random(using: &random)
    }

    /// Ends the program. Its next run has one of `styles`.
    ///
    /// - Returns: the request with which the program leaves, unless it crashes.
    package mutating func restart(among styles: [Style] = Style.allCases, using random: inout SeededRandom)
        -> GroupRequest?
    {
        // After a crash, a static member of the consumer protocol must wait until its old session has expired.
        let crashes = Bool.random(using: &random) && !(self.isStatic && self.style == .incremental)
        let farewell = crashes ? nil : self.farewell
        self.membership = Membership()
        self.startCount += 1
        self.style = styles[Int.random(in: styles.indices, using: &random)]
        self.assignors.shuffle(using: &random)
        return farewell
    }

    private var farewell: GroupRequest? {
        guard !self.membership.id.isEmpty else { return nil }
        if self.style == .incremental { return .consumerHeartbeat(self.heartbeat(epoch: self.isStatic ? -2 : -1)) }
        guard !self.isStatic else { return nil }
        var identity = LeaveGroupRequest.MemberIdentity()
        identity.memberId = self.membership.id
        var request = LeaveGroupRequest()
        request.groupId = self.group
        request.members = [identity]
        return .leave(request)
    }

    // MARK: - Requests

    package mutating func nextRequest(_ image: MetadataImage) -> GroupRequest {
        guard self.style != .incremental else { return .consumerHeartbeat(self.fullHeartbeat(image)) }
        let hasGrown = self.membership.assignedCounts.contains { image.partitionNames(of: $0).count != $1 }
        switch self.membership.step {
        case .sync(let protocolName, let assignments):
            var request = SyncGroupRequest()
            request.groupId = self.group
            request.memberId = self.membership.id
            request.groupInstanceId = self.instanceID
            request.generationId = self.membership.epoch
            request.protocolType = "consumer"
            request.protocolName = protocolName
            request.assignments = assignments
            return .sync(request)
        case .heartbeat where self.topics == self.membership.joinedTopics && !hasGrown:
            var request = HeartbeatRequest()
            request.groupId = self.group
            request.memberId = self.membership.id
            request.groupInstanceId = self.instanceID
            request.generationId = self.membership.epoch
            return .heartbeat(request)
        case .join, .heartbeat: return .join(self.join())
        }
    }

    private mutating func join() -> JoinGroupRequest {
        self.membership.step = .join
        self.membership.joinedTopics = self.topics
        self.membership.owned = self.owned.filter { self.style == .cooperative && self.topics.contains($0.topic) }
        var request = JoinGroupRequest()
        request.groupId = self.group
        request.memberId = self.membership.id
        request.groupInstanceId = self.instanceID
        request.sessionTimeoutMs = Int32(clamping: self.sessionTimeout.milliseconds)
        request.rebalanceTimeoutMs = Int32(clamping: self.rebalanceTimeout.milliseconds)
        request.protocolType = "consumer"
        request.protocols = self.assignors.map { name in
            var entry = JoinGroupRequest.JoinGroupRequestProtocol()
            entry.name = name
            entry.metadata = ClassicAssignor.subscription(to: self.topics, owning: self.owned)
            return entry
        }
        return request
    }

    /// With all fields, so that each response has the assignment.
    private mutating func fullHeartbeat(_ image: MetadataImage) -> ConsumerGroupHeartbeatRequest {
        self.membership.id = "\(self.name)-\(self.startCount)"
        var request = self.heartbeat(epoch: self.membership.epoch)
        request.rebalanceTimeoutMs = Int32(clamping: self.rebalanceTimeout.milliseconds)
        request.subscribedTopicNames = self.usesPattern ? [] : self.topics
        request.subscribedTopicRegex = self.usesPattern ? (self.topics + ["nothing"]).joined(separator: "|") : ""
        request.topicPartitions = self.owned.byTopic.map { name, partitions in
            var entry = ConsumerGroupHeartbeatRequest.TopicPartitions()
            entry.topicId = image.topic(named: name)?.id ?? .zero
            entry.partitions = partitions
            return entry
        }
        return request
    }

    private func heartbeat(epoch: Int32) -> ConsumerGroupHeartbeatRequest {
        var request = ConsumerGroupHeartbeatRequest()
        request.groupId = self.group
        request.memberId = self.membership.id
        request.instanceId = self.instanceID
        request.memberEpoch = epoch
        return request
    }

    // MARK: - Responses

    /// - Parameter answer: nil if there is no response. The coordinator may have handled the request.
    package mutating func receive(_ answer: GroupAnswer?, _ image: MetadataImage) -> OnResponse {
        if case .sync = self.membership.step { self.membership.step = .join }
        switch answer {
        case .join(let response)?:
            if [.noError, .memberIDRequired].contains(response.errorCode) { self.membership.id = response.memberId }
            if response.errorCode == .noError { self.joined(response, image) }
            return self.react(to: response.errorCode)
        case .sync(let response)?:
            guard response.errorCode != .coordinatorLoadInProgress else { return .fail(response.errorCode) }
            guard response.errorCode == .noError else { return self.react(to: response.errorCode) }
            let assigned = ClassicAssignor.partitions(in: response.assignment)
            // A cooperative member tells the group what it has given up.
            self.membership.step = self.owned.isSubset(of: assigned) ? .heartbeat : .join
            self.membership.owned = assigned
            return .proceed
        case .heartbeat(let response)?: return self.react(to: response.errorCode)
        case .consumerHeartbeat(let response, _)?:
            guard response.errorCode == .noError else { return self.react(to: response.errorCode) }
            self.membership.epoch = response.memberEpoch
            self.membership.owned = []
            for entry in response.assignment?.topicPartitions ?? [] {
                guard let name = image.topic(id: entry.topicId)?.name else { continue }
                self.membership.owned.formUnion(entry.partitions.map { TopicPartition(topic: name, partition: $0) })
            }
            return .proceed
        default: return .findCoordinator
        }
    }

    private mutating func joined(_ response: JoinGroupResponse, _ image: MetadataImage) {
        let assignor = ClassicAssignor(response.members, image)
        self.membership.epoch = response.generationId
        self.membership.assignedCounts = assignor.partitionCounts
        self.membership.step = .sync(
            protocolName: response.protocolName, response.skipAssignment ? [] : assignor.assignments)
    }

    private mutating func react(to error: ErrorCode) -> OnResponse {
        switch error {
        case .noError, .memberIDRequired, .coordinatorLoadInProgress: break
        case .notCoordinator, .coordinatorNotAvailable: return .findCoordinator
        case .rebalanceInProgress: self.membership.step = .join
        case .unknownMemberID where self.style != .incremental: self.membership = Membership()
        case .unknownMemberID, .illegalGeneration, .fencedMemberEpoch:
            self.membership = Membership(id: self.membership.id)
        default: return .fail(error)
        }
        return .proceed
    }
}

extension [ChangingConsumer] {
    /// Describes a partition with several owners; nil if there is none.
    package var sharedPartition: String? {
        var owners: [TopicPartition: String] = [:]
        for consumer in self {
            for partition in consumer.owned.sorted() {
                guard let other = owners.updateValue(consumer.name, forKey: partition) else { continue }
                return "\(other) and \(consumer.name) own \(partition)"
            }
        }
        return nil
    }

    /// Describes a subscribed partition that none of its subscribers owns; nil if there is none.
    package func unownedPartition(in image: MetadataImage) -> String? {
        let subscribed = Set(self.flatMap(\.topics).flatMap(image.partitionNames(of:)))
        let read = self.flatMap { consumer in consumer.owned.filter { consumer.topics.contains($0.topic) } }
        return subscribed.subtracting(read).min().map { "\($0) has no owner" }
    }
}
