import StateMachine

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

    /// The first of `members` with the fewest replicas.
    func least(of members: [Int]) -> Int? { members.min { self[$0] < self[$1] } }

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
