import Core
import Synchronization

/// The results of all clients. Clients write on their loop, and the run reads on its thread.
final class RunRecord: Sendable {
    struct Contents: Sendable {
        var history = ClientHistory()
        var totals = WorkloadTotals()
        /// The end of what was acknowledged, exclusive, by the places of partitions.
        var acknowledgedEnds: [Int: Int64] = [:]
        var acknowledgedBytes = 0
        var latencies: [Double] = []
        var pauses: PauseRecord
        /// The recovery from a fault that the caller of a `TopicWorkload` has injected.
        var recovery: RecoveryWatch?
        var samples: [Sample] = []
        var view: ClusterView?
        /// The consumer group, if the workload has one, and the node that coordinates it.
        var group: GroupReadHistory?
        var groupCoordinator: Int?
        /// The offsets that the share group has received, by the places of the partitions that it reads.
        var shared: [Int: RangeSet<Int64>] = [:]
        /// The id of the newest schema of each topic that has one.
        var schemaIDs: [String: Int32] = [:]
        /// The acknowledged schemas, until all brokers have shown them at the end.
        var unconfirmedSchemas: Set<WorkloadSchemas.Registered> = []
        /// Batches that were not stored, by partition and reason.
        var failures: [String: Int] = [:]
        var notes: [Note] = []
        var nextProcess: Int32 = 0

        /// The acknowledged records that the share group has not received.
        var unsharedCount: Int {
            self.shared.reduce(0) { count, each in
                let missing = RangeSet(0..<self.acknowledgedEnds[each.key, default: 0]).subtracting(each.value)
                return missing.ranges.reduce(count) { $0 + $1.count }
            }
        }
    }

    let partitions: [TopicPartition]
    /// The partitions that are copies of others, with their sources. They are the last of `partitions`.
    let sources: [TopicPartition: TopicPartition]
    /// The places of partitions.
    let places: [TopicPartition: Int]
    private let contents: Mutex<Contents>

    init(_ partitions: [TopicPartition], sources: [TopicPartition: TopicPartition]) {
        self.partitions = partitions
        self.sources = sources
        self.places = Dictionary(uniqueKeysWithValues: zip(partitions, partitions.indices))
        self.contents = Mutex(Contents(pauses: PauseRecord(partitionCount: partitions.count)))
    }

    /// The partitions that producers write to.
    var written: ArraySlice<TopicPartition> { self.partitions.dropLast(self.sources.count) }

    func change<Value: Sendable>(_ body: (inout sending Contents) -> sending Value) -> Value {
        self.contents.withLock { body(&$0) }
    }

    /// Counts an error that an application would see.
    func fail(_ text: String) {
        self.change { contents in
            contents.totals.clientErrors += 1
            contents.failures[text, default: 0] += 1
        }
    }

    func newProcess() -> ProcessID {
        self.change { contents in
            defer { contents.nextProcess += 1 }
            return ProcessID(contents.nextProcess)
        }
    }
}

/// What the cluster said of itself last.
struct ClusterView: Sendable {
    var at: Instant
    var controller: Int?
    /// By the places of the run's partitions; -1 for none.
    var leaders: [Int]
    var inSync: [[Int]]
    var replicas: [[Int]]
    /// Brokers that are let in.
    var brokers: [Int]

    /// Every replica is in sync, of all partitions or of those that `node` has.
    func isInSync(_ node: Int? = nil) -> Bool {
        zip(self.inSync, self.replicas).allSatisfy { inSync, replicas in
            guard let node else { return !replicas.isEmpty && inSync.count == replicas.count }
            return !replicas.contains(node) || inSync.contains(node)
        }
    }
}
