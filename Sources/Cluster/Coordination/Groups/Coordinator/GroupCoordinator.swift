package import Core
import Messages
package import Metadata

/// The groups of one `__consumer_offsets` partition: their members and committed offsets.
///
/// The log contains the offsets and the last stable generation of each classic group. Pending requests, sessions and
/// incomplete rebalances are only in memory. After a coordinator change, members continue from the state in the log.
package struct GroupCoordinator: CoordinatorMachine {
    package var configuration: GroupConfiguration
    var groups = GroupTable()
    var topics = TopicNames()
    var timers = GroupTimers()
    /// For each producer, the groups with pending offsets of its transaction.
    var transactions: [ProducerID: Set<GroupID>] = [:]
    /// The existing topics, which are empty until `metadataChanged`, and the deadlines of members.
    var environment = ConsumerEnvironment()
    var shareOperations = ShareOperations()
    /// The streams group of the last first heartbeat until its records are applied, for what they do not contain.
    var newStreamsGroup: StreamsGroup?
    /// True after `activated`. Records applied afterwards were written by this coordinator.
    private(set) var isActive = false
    var cleanup = OffsetCleanup()
    var binned = BinnedOffsets()
    var owedStarts = OwedStarts()
    /// The offset after the last applied record.
    private var endOffset: Offset = 0
    private var random: SeededRandom

    /// Creates the coordinator of a partition whose log is not yet loaded.
    ///
    /// - Parameter seed: the seed for member ids. It must differ between coordinators, because member ids must be
    ///   unique.
    package init(configuration: GroupConfiguration, seed: UInt64) {
        self.configuration = configuration
        self.random = SeededRandom(seed: seed)
    }

    /// The number of groups of all types, including groups that only store offsets.
    package var groupCount: Int { self.groups.count }

    // MARK: - Requests

    /// Processes a request. The response is among the returned effects, or among those of a later command or tick.
    package mutating func handle(
        _ request: GroupRequest, from caller: GroupCaller, call: CallID, _ context: MachineContext
    ) -> CommandResult<GroupRecord, [GroupEffect]> {
        var turn = Turn(context, self.configuration)
        switch request {
        case .join(let request):
            self.join(request, caller, call, &turn)
            // The join phase rarely writes records, and without them its responses need not wait for a commit.
            return self.finish(turn, isImmediate: true)
        case .sync(let request): self.sync(request, call, &turn)
        case .heartbeat(let request): self.heartbeat(request, call, &turn)
        case .leave(let request): self.leave(request, call, &turn)
        case .commitOffsets(let request):
            let response = self.commitOffsets(request, caller, &turn)
            if !turn.records.isEmpty { self.refreshSession(after: request, &turn) }
            let saved = self.recordsForBin(replacedBy: turn.records)
            turn.records.insert(contentsOf: saved, at: 0)
            turn.answer(call, .commitOffsets(response))
            return self.finish(turn, isAtomic: false)
        case .commitTransactionOffsets(let request):
            let response = self.commitOffsets(request, caller, &turn)
            turn.answer(call, .commitTransactionOffsets(response))
        case .fetchOffsets(let request, let requireStable):
            turn.answer(call, .fetchOffsets(self.fetchOffsets(request, requireStable: requireStable)))
        case .deleteOffsets(let request):
            let response = self.deleteOffsets(request, &turn)
            turn.answer(call, .deleteOffsets(response))
            return self.finish(turn, isAtomic: false)
        case .deleteGroup(let group):
            self.deleteGroup(GroupID(group), call, &turn)
            return self.finish(turn, isAtomic: false)
        case .describeGroup(let group):
            turn.answer(call, .describeGroup(self.describeGroup(GroupID(group), caller)))
            return self.finish(turn, isImmediate: true)
        case .listGroups(let request):
            turn.answer(call, .listGroups(self.listGroups(request)))
            return self.finish(turn, isImmediate: true)
        case .consumerHeartbeat(let request): self.consumerHeartbeat(request, caller, call, &turn)
        case .describeConsumerGroup(let group):
            turn.answer(call, .describeConsumerGroup(self.describeConsumerGroup(GroupID(group))))
            return self.finish(turn, isImmediate: true)
        case .resolvePatterns(let group, let patterns, let version):
            self.groups[GroupID(group)]?.group.consumer?.resolve(
                patterns, version: version, &self.environment.topics, &turn)
            turn.answer(call, .resolvePatterns)
        case .shareHeartbeat(let request): self.shareHeartbeat(request, caller, call, &turn)
        case .shareMemberDisconnected(let group, let member):
            self.groups[GroupID(group)]?.group.share?.connectionClosed(of: member, &self.environment, &turn)
            turn.answer(call, .shareMemberDisconnected)
        case .describeShareGroup(let group):
            turn.answer(call, .describeShareGroup(self.describeShareGroup(GroupID(group))))
            return self.finish(turn, isImmediate: true)
        case .listSharePartitions(let group):
            turn.answer(call, self.sharePartitions(of: GroupID(group)))
        case .alterShareOffsets(let request): self.alterShareOffsets(request, call, &turn)
        case .deleteShareOffsets(let request): self.deleteShareOffsets(request, call, &turn)
        case .shareStateChanged(let group, let id, let error):
            self.shareStateChanged(id, of: group, error, &turn)
            turn.answer(call, .shareStateChanged)
        case .streamsHeartbeat(let request): self.streamsHeartbeat(request, caller, call, &turn)
        case .describeStreamsGroup(let group):
            turn.answer(call, .describeStreamsGroup(self.describeStreamsGroup(GroupID(group))))
            return self.finish(turn, isImmediate: true)
        }
        return self.finish(turn)
    }

    private mutating func finish(
        _ turn: consuming Turn, isAtomic: Bool = true, isImmediate: Bool = false
    ) -> CommandResult<GroupRecord, [GroupEffect]> {
        for timer in turn.timers { self.timers.add(timer) }
        return CommandResult(
            records: turn.records, response: turn.effects, isAtomic: isAtomic,
            isImmediate: (isImmediate || turn.effects.isEmpty) && turn.records.isEmpty
        ).needingLeadership(if: turn.effects.contains { $0.answer?.answer.needsLeadership == true })
    }

    /// The error for a request that needs a group of this type, and finds none or another one.
    func noGroup(_ id: GroupID, of wanted: GroupType) -> GroupRefusal {
        guard let type = self.groups[id]?.group.type else {
            return GroupRefusal(.groupIDNotFound, "Group \(id) not found.")
        }
        let isConvertible = type == .classic && wanted == .streams
        return GroupRefusal(
            .groupIDNotFound,
            "Group \(id) is a \(type.rawValue) group, not a \(wanted.rawValue) group. Use another group id, or "
                + (isConvertible ? "stop all its members first." : "delete the group."))
    }

    /// The error for a member whose group was deleted or converted after its session had expired. Clients join again
    /// after it, but GROUP_ID_NOT_FOUND would end them.
    static func formerMember(_ memberID: String, of id: GroupID) -> GroupRefusal {
        GroupRefusal(.unknownMemberID, "Member \(memberID) is not a member of group \(id).")
    }

    /// Generates the id of a consumer that did not send one (version 0 of the consumer protocol).
    mutating func newMemberUUID() -> String { KafkaUUID.random(using: &self.random).description }

    /// Generates a member id: the client id followed by a random UUID, as in Kafka.
    mutating func newMemberID(for name: String) -> String {
        // The member id must fit into a string of the protocol.
        let prefix = String(decoding: name.utf8.prefix(1000), as: UTF8.self)
        return "\(prefix)-\(KafkaUUID.random(using: &self.random).hyphenated)"
    }
}

// MARK: - The log

extension GroupCoordinator {
    package mutating func apply(_ record: GroupRecord, at offset: Offset, epoch: LeaderEpoch) {
        self.endOffset = offset + 1
        self.cleanup.appended()
        switch record {
        case .offset(let key, let value, let producer): self.apply(key, value, producer, at: offset)
        case .marker(let producer, let isCommit): self.endTransaction(of: producer.id, isCommit: isCommit)
        case .classicGroup(let key, let value): self.apply(key, value)
        case .consumerGroup, .consumerTopics, .consumerMember, .consumerTarget, .consumerMemberTarget,
            .consumerMemberAssignment, .consumerRegularExpression:
            self.applyConsumerRecord(record)
        case .shareGroup, .shareMember, .shareTarget, .shareMemberTarget, .shareMemberAssignment, .shareTopics:
            self.applyShareRecord(record)
        case .streams(let record): self.apply(record)
        }
    }

    private mutating func apply(_ key: GroupMetadataKey, _ value: GroupMetadataValue?) {
        let id = GroupID(key.group)
        guard let value else {
            self.removeGroup(id, of: .classic)
            return
        }
        let position = self.groups.add(id)
        if self.isActive, case .classic = self.groups[position: position]?.group {
            self.groups[position: position]?.group.classic?.written(value)
        } else {
            self.groups[position: position]?.group = .classic(ClassicGroup(id, value))
        }
    }

    /// Applies the tombstone of a group. It is ignored if the group now has another type. Offsets remain when their
    /// group is deleted.
    mutating func removeGroup(_ id: GroupID, of type: GroupType) {
        guard let entry = self.groups[id], entry.group.type == type else { return }
        if entry.offsets.isEmpty {
            self.groups.remove(id)
        } else {
            self.groups[id]?.group = .simple
        }
    }

    package mutating func refused(
        _ records: [GroupRecord], _ error: ErrorCode, _ context: MachineContext
    ) -> [GroupEffect] {
        var turn = Turn(context, self.configuration)
        for record in records {
            switch record {
            case .classicGroup(let key, let value?):
                self.groups[GroupID(key.group)]?.group.classic?.refused(value, error, &turn)
            case .offset(_, nil, _): self.cleanup.refused(context.now)
            case .shareTopics(let key, _): self.shareOperations.end(context.appendOffset, of: GroupID(key.groupId))
            default: break
            }
        }
        return self.finish(turn).response
    }
}

// MARK: - Time and metadata

extension GroupCoordinator {
    /// The maximum number of timers that one tick processes.
    private static let timersPerTick = 500

    package mutating func activated(_ context: MachineContext) -> CommandResult<GroupRecord, [GroupEffect]> {
        self.isActive = true
        self.cleanup.schedule(context.now + self.configuration.offsetRetentionCheckInterval)
        // Topics may have been deleted while no broker or another one was the coordinator.
        let topics = self.environment.topics.image.topics
        if self.topics.knownIDs.contains(where: { topics[$0] == nil }) { self.cleanup.forgetMissingTopics() }
        self.reviewBin()
        let image = self.environment.topics.image
        let growths = PartitionGrowth.all(in: image.configuration(of: PartitionGrowth.resource))
        self.oweStarts(for: growths.filter { !$0.isOutdated(in: image, at: context.time) }, recalledAt: context.time)
        var turn = Turn(context, self.configuration)
        for position in self.groups.positionRange {
            self.groups[position: position]?.group.classic?.activated(&turn)
            self.groups[position: position]?.group.share?.activated(&self.environment, &turn)
            self.groups[position: position]?.group.streams?.activated(&self.environment, &turn)
            if case .consumer(let group) = self.groups[position: position]?.group {
                group.activated(&self.environment, &turn)
            }
        }
        return self.finish(turn, isImmediate: true)
    }

    package var nextDeadline: Instant {
        self.isActive ? min(self.timers.next, self.cleanup.nextDeadline, self.owedStarts.deadline) : .distantFuture
    }

    package mutating func tick(_ context: MachineContext) -> CommandResult<GroupRecord, [GroupEffect]> {
        var turn = Turn(context, self.configuration)
        if self.owedStarts.deadline <= context.now {
            self.commitOwedStarts(&turn)
            return self.finish(turn, isAtomic: false)
        }
        if self.cleanup.nextDeadline <= context.now {
            self.cleanUp(&turn)
            return self.finish(turn, isAtomic: false)
        }
        for _ in 0..<Self.timersPerTick {
            // Records must be applied before their group makes another decision.
            guard turn.records.isEmpty, let entry = self.timers.pop(context.now) else { break }
            switch entry.timer.purpose {
            case .session(let member):
                self.groups[entry.timer.group]?.group.classic?.sessionTimerRang(member, entry.instant, &turn)
            case .rebalance: self.groups[entry.timer.group]?.group.classic?.phaseTimerRang(entry.instant, &turn)
            case .consumerSession, .revocation, .classicJoin, .classicSync, .conversion:
                self.consumerTimerRang(entry.timer, entry.instant, &turn)
            case .shareSession(let member): self.shareSessionRang(entry, of: member, &turn)
            case .shareHeartbeat(let member): self.shareHeartbeatRang(entry, of: member, &turn)
            case .streamsSession(let member), .taskRevocation(let member):
                self.streamsTimerRang(entry, of: member, &turn)
            // The next heartbeat finds the deadline gone, and computes the assignment.
            case .initialDelay: _ = self.environment.deadlines.rings(entry.instant, entry.timer, &turn)
            }
        }
        return self.finish(turn, isImmediate: true)
    }

    /// Takes new metadata. Called before `activated` and whenever topics, partitions or racks change. `image` contains
    /// all existing topics that have offsets in the log.
    ///
    /// - Parameters:
    ///   - deletedTopics: topics that `image` no longer contains. Their offsets are deleted soon afterwards.
    ///   - hasNewTopics: false if `image` has no topics that the previous image did not have.
    ///   - hasChangedTopics: false if topics, their replicas and the brokers are unchanged.
    package mutating func metadataChanged(
        _ image: MetadataImage, deletedTopics: [TopicID: String] = [:], hasNewTopics: Bool = true,
        hasChangedTopics: Bool = true
    ) {
        let known = self.environment.topics.image.configuration(of: PartitionGrowth.resource)
        let growths = image.configuration(of: PartitionGrowth.resource)
        self.environment.topics.update(image, hasNewTopics: hasNewTopics, hasChangedTopics: hasChangedTopics)
        self.reviewBin()
        if self.isActive, growths != known {
            self.oweStarts(for: PartitionGrowth.all(in: growths.filter { known[$0.key] != $0.value }), recalledAt: nil)
        }
        // The deletion visits all groups, which is not needed for topics that never had offsets here.
        let committed = deletedTopics.values.filter { self.topics.number(of: $0) != nil }
        self.cleanup.forget(committed, before: self.endOffset)
    }
}
