package import Metadata
package import Replicas
import Serving
import Synchronization

/// Notes each change of the metadata in the log directories at once. It uses their own threads, so that no change of leadership
/// waits for a disk.
package final class MetadataPositionWriter: NodeComponent {
    private let store: LogStore
    private let work: StorageWork
    private let turns: [WorkInTurn]
    /// The log directories with a write that has not begun.
    private let queued = Mutex<Set<Int>>([])

    package init(store: LogStore, work: StorageWork) {
        self.store = store
        self.work = work
        self.turns = store.directories.indices.map { WorkInTurn(pool: work.disks[$0].upkeep) }
    }

    package func replicasUpdated(_ publication: MetadataPublication) {
        guard !publication.delta.isEmpty else { return }
        for (index, turn) in self.turns.enumerated() where self.queued.withLock({ $0.insert(index).inserted }) {
            turn.perform {
                self.queued.withLock { _ = $0.remove(index) }
                if !self.store.noteAppliedMetadata(in: index) { self.work.failures.report(nil) }
            }
        }
    }

    package func abandon() {
        for turn in self.turns { turn.abandon() }
    }
}
