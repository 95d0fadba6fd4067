import Core
import Messages

/// A group with the streams protocol (KIP-1071): the consumer protocol with tasks in place of partitions.
///
/// The first member brings the topology. While its topics are missing or do not fit, the target assignment is empty.
/// Epochs and the states of members are those of `ConsumerGroup`.
///
/// Only `apply` changes what the log contains. The other properties say that they are not stored.
///
/// Unlike in Kafka:
/// - Another topology in the same epoch gets STREAMS_INVALID_TOPOLOGY_EPOCH. The order of joined topics does not count.
/// - A member with a lower topology epoch gets INVALID_REQUEST if it lacks a topic of the group's topology.
/// - An endpoint of several threads is listed once, because clients before 4.4 keep only its last entry.
struct StreamsGroup: ReconcilingGroup, Sendable {
    /// What the target assignment depends on besides the members. A change increments the group epoch.
    struct Basis: Equatable, Sendable {
        /// Kafka's hash of the metadata of the topics.
        var metadataHash: Int64 = 0
        /// The epoch of the topology if its topics are ready; -1 if not.
        var readyTopologyEpoch: Int32 = -1
        /// Nil if the record does not have it.
        var standbyCount: Int?
    }

    /// How far the state on a member's disk has come, and the ends of the changelogs. Both are sums for each task.
    struct Progress: Sendable {
        var offsets: [StreamsGroupHeartbeatRequest.TaskOffset] = []
        var endOffsets: [StreamsGroupHeartbeatRequest.TaskOffset] = []
    }

    static let standbyCountKey = "num.standby.replicas"

    let id: GroupID
    private(set) var epoch: Int32 = 1
    private(set) var basis = Basis()
    /// The epoch of the target assignment and the time of its computation; the time is 0 if there was no computation.
    private(set) var targetEpoch: Int32 = 1
    private(set) var targetTimestamp: Timestamp = 0
    private(set) var topology: StreamsTopology?
    private(set) var members: [String: StreamsMember] = [:]
    /// The target assignments by member id.
    private(set) var targets: [String: Set<TaskReplica>] = [:]
    private(set) var instances: [String: String] = [:]
    private(set) var holders = TaskHolders()

    /// The layout of `topology`, with the hash of its topics at a revision of the topic catalog. Not stored.
    var checked: (revision: Int64, hash: Int64, layout: TopologyLayout)?
    /// The first member that has asked the application to shut down since the group was empty. Not stored.
    var shutdownRequester: String?
    /// Incremented when endpoints or their partitions change. Not stored.
    var endpointEpoch: Int32 = 0
    /// The endpoints of unchanged members in the current layout, by member id. Not stored.
    var memberEndpoints: [String: Endpoint] = [:]
    /// What members have reported, by member id. Not stored.
    var progress: [String: Progress] = [:]

    init(_ id: GroupID) {
        self.id = id
    }

    var isReady: Bool { self.topology?.epoch == self.basis.readyTopologyEpoch }

    /// Empty, NotReady, Assigning, Reconciling or Stable.
    var stateName: String {
        if self.isEmpty { return "Empty" }
        if !self.isReady { return "NotReady" }
        if GroupEpoch.has(self.epoch, passed: self.targetEpoch) { return "Assigning" }
        return self.members.values.allSatisfy { $0.isReconciled(to: self.targetEpoch) } ? "Stable" : "Reconciling"
    }

    func isSubscribed(to topic: String) -> Bool { !self.isEmpty && self.topology?.readers[topic] != nil }

    /// A commit with an earlier epoch is accepted only for a task that has been active on the member since that epoch.
    func admitCommit(by committer: OffsetCommitter, topic: String, partition: PartitionIndex) throws(GroupRefusal) {
        guard let member = self.members[committer.memberID], committer.generation < member.epoch else { return }
        guard let subtopology = self.topology?.readers[topic] else { throw member.staleEpoch }
        let replica = TaskReplica(StreamsTask(subtopology, partition), .active)
        guard let since = member.assigned[replica] ?? member.revoking[replica], since <= committer.generation else {
            throw member.staleEpoch
        }
    }
}

/// Counts the replicas that members may run. Counts do not depend on the order of records, which compaction changes.
struct TaskHolders: Sendable {
    private struct Seat: Hashable {
        let task: StreamsTask
        /// Nil stands for the active replicas in all processes.
        let process: String?
    }

    private var counts: [Seat: Int] = [:]

    /// - Parameter change: 1 to add the replicas of the member, -1 to remove them.
    mutating func count(_ member: StreamsMember, _ change: Int) {
        for replica in member.held {
            for seat in Self.seats(of: replica, in: member.process) {
                let count = self.counts[seat, default: 0] + change
                self.counts[seat] = count == 0 ? nil : count
            }
        }
    }

    /// Whether `process` must wait for `replica`: it still has the task, or the task would be active twice.
    ///
    /// - Parameter released: the replicas that do not count, because the member that asks has given them up.
    func withholds(_ replica: TaskReplica, from process: String, released: TaskHolders) -> Bool {
        Self.seats(of: replica, in: process).contains { self.counts[$0, default: 0] > released.counts[$0, default: 0] }
    }

    private static func seats(of replica: TaskReplica, in process: String) -> [Seat] {
        let own = Seat(task: replica.task, process: process)
        return replica.role == .active ? [own, Seat(task: replica.task, process: nil)] : [own]
    }
}

// MARK: - The log

extension StreamsGroup {
    /// Applies a record of this group, except the group's tombstone.
    mutating func apply(_ record: StreamsRecord) {
        switch record {
        case .streamsGroup(_, nil), .streamsTarget(_, nil): break
        case .streamsGroup(_, let value?):
            self.epoch = value.epoch
            self.basis = Basis(
                metadataHash: value.metadataHash, readyTopologyEpoch: value.validatedTopologyEpoch,
                standbyCount: value.lastAssignmentConfigs?.first { $0.key == Self.standbyCountKey }
                    .flatMap { Int($0.value) })
        case .streamsTarget(_, let value?):
            self.targetEpoch = value.assignmentEpoch
            self.targetTimestamp = value.assignmentTimestamp
        case .streamsTopology(_, let value):
            self.topology = value.map(StreamsTopology.init)
            self.checked = nil
        case .streamsMemberTarget(let key, let value):
            self.targets[key.memberId] = value.map {
                Set(active: $0.activeTasks, standby: $0.standbyTasks, warmup: $0.warmupTasks)
            }
        case .streamsMember(let key, nil):
            _ = self.takeMember(key.memberId)
            self.progress[key.memberId] = nil
        case .streamsMember(let key, let value?):
            var member = self.takeMember(key.memberId) ?? StreamsMember(id: key.memberId)
            member.metadata = value
            self.add(member)
        case .streamsMemberAssignment(let key, let value):
            guard value != nil || self.members[key.memberId] != nil else { return }
            var member = self.takeMember(key.memberId) ?? StreamsMember(id: key.memberId)
            member.apply(value)
            self.add(member)
        }
    }

    private mutating func takeMember(_ id: String) -> StreamsMember? {
        guard let member = self.members.removeValue(forKey: id) else { return nil }
        self.holders.count(member, -1)
        self.memberEndpoints[id] = nil
        if let instance = member.instanceID, self.instances[instance] == id { self.instances[instance] = nil }
        return member
    }

    private mutating func add(_ member: StreamsMember) {
        self.members[member.id] = member
        self.holders.count(member, 1)
        if let instance = member.instanceID { self.instances[instance] = member.id }
    }
}
