import Core
import Log
import Synchronization

/// The logs that belong into the checkpoint files of one log directory.
///
/// The storage loop makes the plan, because no log is half opened or half deleted between its tasks. Another thread reads
/// the offsets and writes the files.
struct CheckpointPlan: Sendable {
    typealias Entry = (name: TopicPartition, point: PartitionCheckpoint)

    let directoryIndex: Int
    /// `CheckpointLock.editCount` when the plan was made.
    let editCount: Int
    /// The deleted logs whose offsets the plan removes.
    let outdated: Set<TopicPartition>
    var partitions: [Partition] = []
    var futures: [FutureLog] = []
    /// The logs that are not open yet, with their offsets from the start.
    var untouched: [Entry] = []
}

/// Orders the writers of the checkpoint files of one log directory.
final class CheckpointLock: Sendable {
    private let writing = Mutex(())
    private let edits = Atomic(0)

    /// Never waits for a writer.
    var editCount: Int { self.edits.load(ordering: .acquiring) }

    /// Changes the files in a way that earlier plans would undo.
    func edit(_ body: () throws(LogError) -> Void) throws(LogError) {
        try self.writing.withLock { _ throws(LogError) in
            defer { self.edits.add(1, ordering: .releasing) }
            try body()
        }
    }

    /// Calls `body`, unless the files were edited after `plan` was made.
    func ifCurrent(_ plan: CheckpointPlan, _ body: () throws(LogError) -> Void) throws(LogError) {
        try self.writing.withLock { _ throws(LogError) in
            if plan.editCount == self.editCount { try body() }
        }
    }
}
