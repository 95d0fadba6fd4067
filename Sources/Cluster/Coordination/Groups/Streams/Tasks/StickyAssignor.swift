import Core
import Metadata

/// The assignor of streams groups. Its cost is O((tasks + standbys + members) log members).
///
/// - The active stateful tasks are spread evenly over the members and the processes; see `TaskQuota`. The stateless tasks
///   then even out the totals in the same way. A task leaves its owner only if the owner has no room for it.
/// - A task that moves goes to a member with its standby, else to a process with its state, else to the process with the
///   fewest tasks per member.
/// - Only stateful tasks have standbys, and a process never has two replicas of a task.
package struct StickyAssignor {
    package struct Member: Sendable {
        package var process: String
        /// Its part of the previous target assignment.
        package var previous: Set<TaskReplica>
        /// The tasks whose state it has reported to have on its disk.
        package var stored: [StreamsTask]

        package init(process: String, previous: Set<TaskReplica> = [], stored: [StreamsTask] = []) {
            self.process = process
            self.previous = previous
            self.stored = stored
        }
    }

    package struct Subtopology: Equatable, Sendable {
        package var id: String
        package var taskCount: Int32
        package var isStateful: Bool
    }

    /// A task during the assignment. Members and processes are positions in arrays.
    private struct Placement {
        let task: StreamsTask
        let isStateful: Bool
        var previousOwners: [Int] = []
        var previousStandbys: [Int] = []
        var membersWithState: [Int] = []
        /// The processes that have a replica. The first one has the active task.
        var processes: [Int] = []
    }

    package static let name = "sticky"

    /// The stateful tasks come first.
    private var placements: [Placement] = []
    private var loads: MemberLoads
    private var result: [Set<TaskReplica>]

    /// - Returns: the replicas of each member, in the order of `members`. Ties are decided by that order.
    package static func assign(
        _ subtopologies: [Subtopology], to members: [Member], standbyCount: Int
    ) -> [Set<TaskReplica>] {
        guard !members.isEmpty else { return [] }
        var assignor = StickyAssignor(subtopologies, members)
        let statefulCount = assignor.placements.filter(\.isStateful).count
        let taskCount = assignor.placements.count
        assignor.placeActiveTasks(0..<statefulCount)
        assignor.placeActiveTasks(statefulCount..<taskCount)
        assignor.placeStandbys(min(standbyCount, assignor.loads.processCount - 1))
        return assignor.result
    }

    private init(_ subtopologies: [Subtopology], _ members: [Member]) {
        var positions: [StreamsTask: Int] = [:]
        for subtopology in subtopologies.filter(\.isStateful) + subtopologies.filter({ !$0.isStateful }) {
            for partition in 0..<subtopology.taskCount {
                let task = StreamsTask(subtopology.id, PartitionIndex(rawValue: partition))
                positions[task] = self.placements.count
                self.placements.append(Placement(task: task, isStateful: subtopology.isStateful))
            }
        }
        for (index, member) in members.enumerated() {
            for replica in member.previous {
                guard let position = positions[replica.task] else { continue }
                if replica.role == .active {
                    self.placements[position].previousOwners.append(index)
                } else {
                    self.placements[position].previousStandbys.append(index)
                }
            }
            for position in member.stored.compactMap({ positions[$0] }) {
                self.placements[position].membersWithState.append(index)
            }
        }
        self.loads = MemberLoads(processes: members.map(\.process))
        self.result = members.map { _ in [] }
    }

    // MARK: - Active tasks

    /// Places the tasks at `positions`. All tasks before them must be placed.
    private mutating func placeActiveTasks(_ positions: Range<Int>) {
        var quota = TaskQuota(taskCount: positions.upperBound, self.loads)
        // In this order, a member that has too many tasks keeps some of each subtopology.
        let byPartition = positions.sorted {
            (self.placements[$0].task.partition, $0) < (self.placements[$1].task.partition, $1)
        }
        for candidates in [\Placement.previousOwners, \.previousStandbys] {
            for position in byPartition where self.placements[position].processes.isEmpty {
                self.placeActive(position, onOneOf: self.placements[position][keyPath: candidates], &quota)
            }
        }
        for position in byPartition where self.placements[position].processes.isEmpty {
            let placement = self.placements[position]
            guard placement.isStateful else { continue }
            // The members of a process share its state directory.
            let holders = placement.previousOwners + placement.previousStandbys + placement.membersWithState
            let neighbors = holders.map { self.loads.leastMember(of: self.loads.process(of: $0)) }
            self.placeActive(position, onOneOf: neighbors, &quota)
        }
        var queue = self.loads.queue()
        for position in positions {
            while self.placements[position].processes.isEmpty {
                guard let process = queue.pop()?.process else { preconditionFailure("there is room for every task") }
                let member = self.loads.leastMember(of: process)
                // A process without room never gets any again.
                guard quota.admit(member, self.loads) else { continue }
                self.place(position, on: member, as: .active)
                queue.add(self.loads.load(of: process))
            }
        }
    }

    /// Gives a task to the first of `members` with the fewest replicas that has room for it, if any has.
    private mutating func placeActive(_ position: Int, onOneOf members: [Int], _ quota: inout TaskQuota) {
        for member in members.sorted(by: { self.loads[$0] < self.loads[$1] }) {
            if quota.admit(member, self.loads) { return self.place(position, on: member, as: .active) }
        }
    }

    private mutating func place(_ position: Int, on member: Int, as role: TaskReplica.Role) {
        self.result[member].insert(TaskReplica(self.placements[position].task, role))
        self.placements[position].processes.append(self.loads.process(of: member))
        self.loads.increment(member)
    }

    // MARK: - Standbys

    private mutating func placeStandbys(_ count: Int) {
        guard count > 0 else { return }
        let stateful = self.placements.indices.filter { self.placements[$0].isStateful }
        let total = self.placements.count + stateful.count * count
        let quota = (total + self.result.count - 1) / self.result.count
        for candidates in [\Placement.previousStandbys, \.previousOwners, \.membersWithState] {
            for position in stateful {
                for member in self.placements[position][keyPath: candidates]
                where self.loads[member] < quota && self.placements[position].processes.count <= count
                    && self.mayPlace(position, in: self.loads.process(of: member))
                {
                    self.place(position, on: member, as: .standby)
                }
            }
        }
        var queue = self.loads.queue()
        for position in stateful {
            var taken: [Int] = []
            while self.placements[position].processes.count <= count, let process = queue.pop()?.process {
                taken.append(process)
                guard self.mayPlace(position, in: process) else { continue }
                self.place(position, on: self.loads.leastMember(of: process), as: .standby)
            }
            for process in taken { queue.add(self.loads.load(of: process)) }
        }
    }

    private func mayPlace(_ position: Int, in process: Int) -> Bool {
        !self.placements[position].processes.contains(process)
    }
}
