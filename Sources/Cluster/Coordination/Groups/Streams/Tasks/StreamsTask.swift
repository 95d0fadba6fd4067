package import Core
import Messages

/// The work on one partition number of all inputs of a subtopology.
package struct StreamsTask: Hashable, Comparable, Sendable {
    package var subtopology: String
    package var partition: PartitionIndex

    package init(_ subtopology: String, _ partition: PartitionIndex) {
        self.subtopology = subtopology
        self.partition = partition
    }

    package static func < (lhs: StreamsTask, rhs: StreamsTask) -> Bool {
        (lhs.subtopology, lhs.partition) < (rhs.subtopology, rhs.partition)
    }
}

/// A task in one of its roles.
package struct TaskReplica: Hashable, Sendable {
    package enum Role: Sendable {
        /// Processes records and commits offsets.
        case active
        /// Keeps a copy of the task's state.
        case standby
        /// Restores the state before it becomes active. Only another broker's records contain this role.
        case warmup
    }

    package var task: StreamsTask
    package var role: Role

    package init(_ task: StreamsTask, _ role: Role) {
        self.task = task
        self.role = role
    }
}

/// The tasks of one subtopology in a message or a record. Each schema has its own type for them.
protocol TaskList {
    var subtopologyId: String { get set }
    var partitions: [PartitionIndex] { get set }

    init()
}

extension StreamsGroupHeartbeatRequest.TaskIds: TaskList {}
extension StreamsGroupHeartbeatResponse.TaskIds: TaskList {}
extension StreamsGroupDescribeResponse.TaskIds: TaskList {}
extension StreamsGroupTargetAssignmentMemberValue.TaskIds: TaskList {}
extension StreamsGroupCurrentMemberAssignmentValue.TaskIds: TaskList {}

extension Set<TaskReplica> {
    init<List: TaskList>(active: [List], standby: [List], warmup: [List]) {
        self.init()
        for (lists, role) in [(active, TaskReplica.Role.active), (standby, .standby), (warmup, .warmup)] {
            for list in lists {
                self.formUnion(list.partitions.lazy.map { TaskReplica(StreamsTask(list.subtopologyId, $0), role) })
            }
        }
    }
}

extension Sequence<TaskReplica> {
    /// The tasks with this role, in ascending order.
    func lists<List: TaskList>(_ role: TaskReplica.Role) -> [List] {
        var lists: [List] = []
        for task in self.filter({ $0.role == role }).map(\.task).sorted() {
            if lists.last?.subtopologyId != task.subtopology {
                var list = List()
                list.subtopologyId = task.subtopology
                lists.append(list)
            }
            lists[lists.count - 1].partitions.append(task.partition)
        }
        return lists
    }
}
