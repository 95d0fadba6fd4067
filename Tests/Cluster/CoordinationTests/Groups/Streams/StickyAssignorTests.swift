import Core
import Testing

@testable import Coordination

@Suite struct StickyAssignorTests {
    private typealias Member = StickyAssignor.Member

    private static func tasks(_ replicas: Set<TaskReplica>, _ role: TaskReplica.Role) -> Set<StreamsTask> {
        Set(replicas.filter { $0.role == role }.map(\.task))
    }

    private static func replicas(_ partitions: [PartitionIndex], _ role: TaskReplica.Role) -> Set<TaskReplica> {
        Set(partitions.map { TaskReplica(StreamsTask("0", $0), role) })
    }

    private static func active(_ replicas: Set<TaskReplica>, of kind: [StickyAssignor.Subtopology]) -> Set<StreamsTask>
    {
        let ids = Set(kind.map(\.id))
        return Self.tasks(replicas, .active).filter { ids.contains($0.subtopology) }
    }

    /// The positions of the members of each process.
    private static func threads(_ members: [Member]) -> [[Int]] {
        Array(Dictionary(grouping: members.indices, by: { members[$0].process }).values)
    }

    /// The most tasks of `kind` that can stay with their owners in an even assignment.
    private static func keptMax(of kind: [StickyAssignor.Subtopology], _ members: [Member]) -> Int {
        let counts: [Int] = members.map { Self.active($0.previous, of: kind).count }
        let total: Int = kind.map { Int($0.taskCount) }.reduce(0, +)
        let (share, spare) = total.quotientAndRemainder(dividingBy: members.count)
        var kept: Int = counts.map { min($0, share) }.reduce(0, +)
        var unreserved = spare
        var roundingUp = 0
        for threads in Self.threads(members) {
            let (reserved, fraction) = (spare * threads.count).quotientAndRemainder(dividingBy: members.count)
            let wanted: Int = threads.filter { counts[$0] > share }.count
            kept += min(wanted, reserved)
            unreserved -= reserved
            if wanted > reserved, fraction > 0 { roundingUp += 1 }
        }
        return kept + min(unreserved, roundingUp)
    }

    private func active(taskCount: Int32, _ members: [Member]) -> [[Int32]] {
        StickyAssignor.assign([.init(id: "0", taskCount: taskCount, isStateful: true)], to: members, standbyCount: 0)
            .map { Self.tasks($0, .active).map(\.partition.rawValue).sorted() }
    }

    /// Checks all promises of the assignor that do not depend on the previous assignment.
    private func check(
        _ result: [Set<TaskReplica>], _ subtopologies: [StickyAssignor.Subtopology], _ members: [Member], standbys: Int
    ) {
        for kind in [subtopologies, subtopologies.filter(\.isStateful)] {
            let counts: [Int] = result.map { Self.active($0, of: kind).count }
            #expect(counts.max() ?? 0 <= (counts.min() ?? 0) + 1)
            let total: Int = counts.reduce(0, +)
            for threads in Self.threads(members) {
                let count: Int = threads.map { counts[$0] }.reduce(0, +)
                let excess: Int = count * members.count - total * threads.count
                #expect(excess < members.count)
            }
        }
        var holders: [StreamsTask: [(process: String, role: TaskReplica.Role)]] = [:]
        for (member, replicas) in zip(members, result) {
            for replica in replicas { holders[replica.task, default: []].append((member.process, replica.role)) }
        }
        #expect(holders.count == subtopologies.reduce(0) { $0 + Int($1.taskCount) })
        let stateful = Set(subtopologies.filter(\.isStateful).map(\.id))
        let replicaCount = min(standbys + 1, Set(members.map(\.process)).count)
        let isRight = holders.allSatisfy { task, holders in
            let wanted = stateful.contains(task.subtopology) ? replicaCount : 1
            return holders.count == wanted && Set(holders.map(\.process)).count == wanted
                && holders.count { $0.role == .active } == 1
        }
        #expect(isRight)
    }

    @Test(
        "Random groups are balanced, have their standbys, and move no more active tasks than necessary",
        arguments: 1...40)
    func random(seed: Int) {
        var random = SeededRandom(seed: UInt64(seed))
        let subtopologies = (0..<Int.random(in: 1...4, using: &random)).map {
            StickyAssignor.Subtopology(
                id: "\($0)", taskCount: .random(in: 1...12, using: &random), isStateful: .random(using: &random))
        }
        let stateful = subtopologies.filter(\.isStateful)
        let firstKind = stateful.isEmpty ? subtopologies : stateful
        let standbys = Int.random(in: 0...2, using: &random)
        var members: [Member] = []
        for _ in 0..<20 {
            members.removeAll { _ in Int.random(in: 0..<4, using: &random) == 0 }
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                members.append(Member(process: "\(Int.random(in: 0..<4, using: &random))"))
            }
            let result = StickyAssignor.assign(subtopologies, to: members, standbyCount: standbys)
            self.check(result, subtopologies, members, standbys: standbys)
            let before = members.map { Self.active($0.previous, of: firstKind) }
            let kept = zip(before, result).reduce(0) { $0 + $1.0.intersection(Self.tasks($1.1, .active)).count }
            #expect(kept == Self.keptMax(of: firstKind, members))
            for index in members.indices { members[index].previous = result[index] }
            let again = StickyAssignor.assign(subtopologies, to: members, standbyCount: standbys)
            #expect(again.map { Self.tasks($0, .active) } == result.map { Self.tasks($0, .active) })
        }
    }

    @Test("A second instance gets half of the stateful and half of the stateless tasks", arguments: [1, 3, 4, 16])
    func secondInstance(threadCount: Int) {
        let subtopologies: [StickyAssignor.Subtopology] = [
            .init(id: "0", taskCount: 12, isStateful: false), .init(id: "1", taskCount: 4, isStateful: true),
        ]
        var members: [Member] = []
        for process in ["p", "q"] {
            members += [Member](repeating: Member(process: process), count: threadCount)
            let result = StickyAssignor.assign(subtopologies, to: members, standbyCount: 0)
            for index in members.indices { members[index].previous = result[index] }
        }
        let second: [TaskReplica] = members.suffix(threadCount).flatMap { Array($0.previous) }
        let counts: [Int] = subtopologies.map { Self.active(Set(second), of: [$0]).count }
        #expect(counts == [6, 2])
    }

    @Test("A task without an owner goes to its standby, or to a process with its state")
    func stateDecides() {
        #expect(
            self.active(
                taskCount: 2, [Member(process: "p", previous: Self.replicas([1], .standby)), Member(process: "q")])
                == [[1], [0]])
        #expect(
            self.active(taskCount: 2, [Member(process: "p", stored: [StreamsTask("0", 1)]), Member(process: "q")])
                == [[1], [0]])
        let owner = Member(process: "p", previous: Self.replicas([0, 1], .active))
        #expect(self.active(taskCount: 3, [owner, Member(process: "q"), Member(process: "p")]) == [[0], [2], [1]])
    }

    @Test("A task goes to its second standby if the process of the first one has no room")
    func secondStandby() {
        let standby = Self.replicas([5], .standby)
        let members = [
            Member(process: "p", previous: Self.replicas([0, 1], .active)),
            Member(process: "p", previous: Self.replicas([2], .active).union(standby)),
            Member(process: "q", previous: Self.replicas([3], .active)),
            Member(process: "r", previous: Self.replicas([4], .active).union(standby)),
        ]
        #expect(self.active(taskCount: 6, members) == [[0, 1], [2], [3], [4, 5]])
    }

    @Test("Fewer tasks than threads are spread over the processes")
    func processes() {
        let members = ["p", "p", "p", "q", "q", "q"].map { Member(process: $0) }
        #expect(self.active(taskCount: 2, members) == [[0], [], [], [1], [], []])
    }

    @Test("A large group keeps its active tasks and standbys when nothing has changed")
    func largeGroup() {
        let subtopologies = (0..<20).map { StickyAssignor.Subtopology(id: "\($0)", taskCount: 250, isStateful: true) }
        var members = (0..<500).map { Member(process: "\($0 / 4)") }
        let result = StickyAssignor.assign(subtopologies, to: members, standbyCount: 2)
        self.check(result, subtopologies, members, standbys: 2)
        for index in members.indices { members[index].previous = result[index] }
        #expect(StickyAssignor.assign(subtopologies, to: members, standbyCount: 2) == result)
    }
}
