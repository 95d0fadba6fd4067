import Core
import Replicas
import Replication
import Synchronization

/// Records the effects of partitions instead of executing them.
final class RecordedEffects: ReplicaEffectHandler {
    private let recorded = Mutex(ReplicaEffects())
    private let logWriter: LogWriter?

    init(writer: LogWriter? = nil) { self.logWriter = writer }

    func writer(of partition: Partition) -> LogWriter? { self.logWriter }

    /// The effects since the last call.
    func take() -> ReplicaEffects { self.recorded.withLock { exchange(&$0, with: ReplicaEffects()) } }

    func execute(_ effects: borrowing ReplicaEffects, of partition: Partition) {
        let new = copy effects
        self.recorded.withLock { recorded in
            recorded.highWatermark = new.highWatermark ?? recorded.highWatermark
            for completion in new.completedProduces { recorded.completedProduces.append(completion) }
            recorded.wokenFetches += new.wokenFetches
        }
    }
}
