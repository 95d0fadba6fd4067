import Core
import Messages

/// A member while its heartbeat is processed.
struct StreamsMemberChange {
    /// The member in the log, which has another id if a static member returns; nil for a new member.
    let stored: StreamsMember?
    /// The member with the fields of the request.
    var member: StreamsMember
    /// The replicas that the member reports; nil if the request does not contain them.
    let owned: Set<TaskReplica>?

    /// Whether the member may still run any of `replicas`. False only if it reported its replicas without them.
    func mayOwn(_ replicas: [TaskReplica: Int32]) -> Bool {
        self.owned?.contains { replicas[$0] != nil } ?? true
    }
}

extension StreamsGroup {
    /// The member that sent the heartbeat. Epoch 0 means that it joins.
    func admit(
        _ request: StreamsGroupHeartbeatRequest, _ caller: GroupCaller, memberCountMax: Int
    ) throws(GroupRefusal) -> StreamsMemberChange {
        let owned = request.activeTasks.map {
            Set(active: $0, standby: request.standbyTasks ?? [], warmup: request.warmupTasks ?? [])
        }
        guard request.memberEpoch == 0 else {
            let stored = try self.member(request.memberId, instance: request.instanceId)
            let ownsOnlyAssigned = owned?.allSatisfy { stored.assigned[$0] != nil } == true
            guard stored.accepts(epoch: request.memberEpoch, ownsOnlyAssigned: ownsOnlyAssigned) else {
                throw GroupRefusal(
                    .fencedMemberEpoch,
                    "Member \(stored.id) has epoch \(stored.epoch), not \(request.memberEpoch). Give up all tasks and rejoin."
                )
            }
            var member = stored
            member.update(request, caller)
            return StreamsMemberChange(stored: stored, member: member, owned: owned)
        }
        if let instance = request.instanceId, let known = self.members[request.memberId], known.instanceID != instance {
            throw GroupRefusal(
                .invalidRequest, "Member \(known.id) cannot change its instance id. Join with a new member id.")
        }
        let stored = try self.absentMember(for: request) ?? self.members[request.memberId]
        guard stored != nil || self.members.count < memberCountMax else {
            throw GroupRefusal(
                .groupMaxSizeReached,
                "Group \(self.id) has \(memberCountMax) members, which is the limit. Run fewer threads, or raise "
                    + "group.streams.max.size.")
        }
        var member = StreamsMember(id: request.memberId)
        member.metadata = stored?.metadata ?? member.metadata
        member.update(request, caller)
        // In another process, the member gets its target like a new one: that process may have some of the tasks.
        if let stored, stored.process == member.process {
            member.assigned = stored.assigned
            member.previousEpoch = stored.previousEpoch
            if stored.id == member.id, stored.isReconciled(to: self.targetEpoch) { member.epoch = stored.epoch }
        }
        return StreamsMemberChange(stored: stored, member: member, owned: owned)
    }

    /// The static member whose place a joining one takes.
    private func absentMember(for request: StreamsGroupHeartbeatRequest) throws(GroupRefusal) -> StreamsMember? {
        guard let instance = request.instanceId, let present = self.instances[instance].flatMap({ self.members[$0] })
        else { return nil }
        guard present.epoch == ConsumerMember.awayEpoch || present.id == request.memberId else {
            throw GroupRefusal(
                .unreleasedInstanceID,
                "Member \(present.id) still has the instance id \(instance). Stop it, or wait until its session expires."
            )
        }
        return present
    }

    /// The topology that the group has after the heartbeat; nil if it keeps its own.
    func newTopology(_ sent: StreamsTopology?) throws(GroupRefusal) -> StreamsTopology? {
        guard let sent, let own = self.topology else { return sent }
        guard !sent.isSame(as: own) else { return nil }
        guard !self.isEmpty else { return sent }
        // The member's rights were checked for the topics that it has named.
        guard sent.epoch < own.epoch, sent.requiredTopics.isSuperset(of: own.requiredTopics) else {
            throw GroupRefusal(
                sent.epoch == own.epoch ? .streamsInvalidTopologyEpoch : .invalidRequest,
                "Group \(self.id) has members with another topology. Stop all of them, and wait until the group "
                    + "is Empty."
            )
        }
        return nil
    }

    /// A member may report the tasks of the topology, and those that it got before the topics changed.
    static func checkTasks(of change: StreamsMemberChange, in layout: TopologyLayout) throws(GroupRefusal) {
        guard layout.obstacle == nil else { return }
        let foreign = change.owned?.filter { !layout.contains($0.task) && !change.member.holds($0) }
        guard let task = foreign?.map(\.task).min() else { return }
        throw GroupRefusal(
            .invalidRequest,
            "The member reports task \(task.subtopology.prefix(100))_\(task.partition), which the topology does not have."
        )
    }
}

extension StreamsGroupHeartbeatRequest {
    /// The tags are stored with each member.
    private static let tagsMax = 100
    /// Ids are hashed for each task of a member, and all these strings are stored.
    private static let textBytesMax = ConsumerGroup.memberIDBytesMax

    /// What is wrong with the request, whatever the state of its group; nil if it is valid.
    var problem: String? {
        let texts = [("GroupId", self.groupId), ("MemberId", self.memberId), ("InstanceId", self.instanceId)]
        for (field, text) in texts + [("RackId", self.rackId)] where text?.trimmed.isEmpty == true {
            return "\(field) must not be empty."
        }
        let lists = [self.activeTasks, self.standbyTasks, self.warmupTasks]
        if self.memberEpoch < ConsumerMember.awayEpoch { return "MemberEpoch must be -2 or more." }
        if self.memberEpoch == ConsumerMember.awayEpoch, self.instanceId == nil {
            return "Only a member with an InstanceId can leave with epoch -2. Use epoch -1."
        }
        if Set(lists.map { $0 == nil }).count > 1 { return "Send all three lists of tasks, or none of them." }
        if self.memberEpoch == 0 {
            guard self.rebalanceTimeoutMs != -1, self.topology != nil, lists.allSatisfy({ $0?.isEmpty == true }) else {
                return "A joining member must send its rebalance timeout, its topology and three empty lists of tasks."
            }
        } else if self.topology != nil {
            return "Only a joining member may send a topology."
        }
        if self.topology?.subtopologies.contains(where: { !$0.sourceTopicRegex.isEmpty }) == true {
            return "Streams groups cannot subscribe to a regular expression. Name the topics, or use "
                + "group.protocol=classic."
        }
        return self.excess
    }

    private var excess: String? {
        let tags = self.clientTags ?? []
        guard tags.count <= Self.tagsMax else { return "A member may have \(Self.tagsMax) client tags at most." }
        let texts = [self.memberId, self.instanceId, self.rackId, self.processId, self.userEndpoint?.host]
        let lengths = texts.map { $0?.utf8.count ?? 0 } + tags.map { $0.key.utf8.count + $0.value.utf8.count }
        guard lengths.allSatisfy({ $0 <= Self.textBytesMax }) else {
            return "The ids, rack, host and each tag of a member may have \(Self.textBytesMax) bytes at most."
        }
        let taskCounts = [self.activeTasks, self.standbyTasks, self.warmupTasks].map { lists in
            (lists ?? []).reduce(0) { $0 + max($1.partitions.count, 1) }
        }
        let offsetCounts = [self.taskOffsets, self.taskEndOffsets].map { $0?.count ?? 0 }
        guard (taskCounts + offsetCounts).contains(where: { $0 > StreamsTopology.tasksMax }) else { return nil }
        return "A list may have \(StreamsTopology.tasksMax) tasks at most, because no group has more."
    }
}
