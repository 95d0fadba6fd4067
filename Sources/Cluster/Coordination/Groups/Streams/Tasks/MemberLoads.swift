import Metadata

/// The numbers of replicas that members and their processes have during an assignment. Both are positions in arrays.
struct MemberLoads {
    /// Orders processes by their replicas per member.
    struct ProcessLoad: Comparable, Sendable {
        let process: Int
        fileprivate var replicaCount = 0
        fileprivate var memberCount = 0

        static func < (lhs: ProcessLoad, rhs: ProcessLoad) -> Bool {
            (lhs.replicaCount * rhs.memberCount, lhs.process) < (rhs.replicaCount * lhs.memberCount, rhs.process)
        }
    }

    private struct MemberLoad: Comparable, Sendable {
        let replicaCount: Int
        let member: Int

        static func < (lhs: MemberLoad, rhs: MemberLoad) -> Bool {
            (lhs.replicaCount, lhs.member) < (rhs.replicaCount, rhs.member)
        }
    }

    private var replicaCounts: [Int]
    private var processOfMember: [Int] = []
    private var processes: [ProcessLoad] = []
    /// The members of each process. An entry may have an earlier count, which is corrected when it comes first.
    private var members: [MinHeap<MemberLoad>] = []

    /// - Parameter processes: the process id of each member.
    init(processes: [String]) {
        self.replicaCounts = processes.map { _ in 0 }
        var positions: [String: Int] = [:]
        for (member, id) in processes.enumerated() {
            let process = positions[id] ?? self.processes.count
            if process == self.processes.count {
                positions[id] = process
                self.processes.append(ProcessLoad(process: process))
                self.members.append(MinHeap())
            }
            self.processOfMember.append(process)
            self.processes[process].memberCount += 1
            self.members[process].add(MemberLoad(replicaCount: 0, member: member))
        }
    }

    var memberCount: Int { self.replicaCounts.count }

    var processCount: Int { self.processes.count }

    subscript(member: Int) -> Int { self.replicaCounts[member] }

    func process(of member: Int) -> Int { self.processOfMember[member] }

    func load(of process: Int) -> ProcessLoad { self.processes[process] }

    /// All processes with their present loads.
    func queue() -> MinHeap<ProcessLoad> {
        var queue = MinHeap<ProcessLoad>()
        for load in self.processes { queue.add(load) }
        return queue
    }

    /// The first member of a process with the fewest replicas.
    func leastMember(of process: Int) -> Int {
        guard let least = self.members[process].first else { preconditionFailure("every process has a member") }
        return least.member
    }

    mutating func increment(_ member: Int) {
        let process = self.processOfMember[member]
        self.replicaCounts[member] += 1
        self.processes[process].replicaCount += 1
        while let first = self.members[process].first, first.replicaCount != self[first.member] {
            let corrected = MemberLoad(replicaCount: self[first.member], member: first.member)
            _ = self.members[process].pop()
            self.members[process].add(corrected)
        }
    }
}

/// Limits the active tasks of members and processes.
///
/// Every member gets an equal share, and at most one of the spare tasks that do not divide evenly. The processes get the
/// spare tasks in proportion to their members, rounded down or up. Otherwise a process with many threads would keep them all.
struct TaskQuota {
    private let share: Int
    /// The spare tasks that each process can still take without rounding up.
    private var reservedCounts: [Int]
    private var mayRoundUp: [Bool]
    /// How many more processes may round up. It is negative if the tasks in the initial loads have rounded up more.
    private var unreservedCount: Int

    /// - Parameter taskCount: includes the tasks in `loads`, which an earlier quota has admitted.
    init(taskCount: Int, _ loads: MemberLoads) {
        let spareCount = taskCount % loads.memberCount
        let weights: [Int] = (0..<loads.processCount).map { loads.load(of: $0).memberCount * spareCount }
        let reservedCounts: [Int] = weights.map { $0 / loads.memberCount }
        self.share = taskCount / loads.memberCount
        self.reservedCounts = reservedCounts
        self.mayRoundUp = weights.map { !$0.isMultiple(of: loads.memberCount) }
        self.unreservedCount = spareCount - reservedCounts.reduce(0, +)
        for member in 0..<loads.memberCount where loads[member] > self.share {
            self.countSpareTask(of: loads.process(of: member))
        }
    }

    /// Returns whether a member has room for another task. If so, the caller must give it one.
    mutating func admit(_ member: Int, _ loads: MemberLoads) -> Bool {
        guard loads[member] == self.share else { return loads[member] < self.share }
        let process = loads.process(of: member)
        let canRoundUp = self.mayRoundUp[process] && self.unreservedCount > 0
        guard self.reservedCounts[process] > 0 || canRoundUp else { return false }
        self.countSpareTask(of: process)
        return true
    }

    private mutating func countSpareTask(of process: Int) {
        if self.reservedCounts[process] > 0 {
            self.reservedCounts[process] -= 1
        } else {
            precondition(self.mayRoundUp[process], "a process rounds up once at most")
            self.mayRoundUp[process] = false
            self.unreservedCount -= 1
        }
    }
}
