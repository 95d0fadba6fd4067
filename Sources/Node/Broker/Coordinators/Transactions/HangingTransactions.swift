import Configuration
import Coordination
import Core
import Metadata
import Replicas
import Serving
import Synchronization
import System

/// Finds transactions that no coordinator will end, logs them, and optionally aborts them.
final class HangingTransactions: Sendable {
    private let services: CoordinatorServices
    private let replicas: ReplicaRegistry
    private let transactions: TransactionService
    private let search: TransactionSearch
    private let timeoutMax: Int64
    private let watch: Mutex<HangingTransactionWatch>

    /// Short compared with the maximum transaction timeout.
    static let interval = Interval.seconds(60)
    /// The maximum number of transactions to search for at once.
    private static let searchesMax = 1000

    init(services: CoordinatorServices, replicas: ReplicaRegistry, transactions: TransactionService, access: PeerAccess)
    {
        self.services = services
        self.replicas = replicas
        self.transactions = transactions
        self.search = TransactionSearch(services: services, transactions: transactions, access: access)
        let settings = services.configuration.settings
        self.timeoutMax = settings.integer("transaction.max.timeout.ms")
        let abortAfter = settings.integer("apus.transaction.hanging.abort.ms")
        self.watch = Mutex(HangingTransactionWatch(abortAfter: abortAfter < 0 ? nil : .milliseconds(abortAfter)))
    }

    /// The transactions that are late now, and whether they are known to hang.
    var current: [(transaction: LateTransaction, isHanging: Bool)] {
        let late = self.late(at: self.services.clock.wall)
        return self.watch.withLock { watch in late.map { ($0, watch.isHanging($0)) } }
    }

    private func late(at now: Timestamp) -> [LateTransaction] {
        self.replicas.all.compactMap { $0.lateTransaction(now: now, timeoutMax: self.timeoutMax) }
    }

    /// Checks all partitions that this broker is leader of.
    ///
    /// - Returns: the time until the next check.
    func look() -> Interval {
        let now = self.services.clock.wall
        let late = self.late(at: now)
        self.watch.withLock { $0.look(at: late) }
        for transaction in late.prefix(Self.searchesMax) {
            self.search.begin(transaction.producer.id, transaction.partition) { isKnown in
                let verdict = self.watch.withLock { $0.searched(transaction, isKnown: isKnown, now: now) }
                if verdict.isNew { self.report(transaction, now: now) }
                if verdict.isExpired { self.abort(transaction) }
            }
        }
        // An undeleted partition may have many, and a check sees only the oldest.
        return late.contains { $0.wasBinned } ? Interval.seconds(5) : Self.interval
    }

    /// Aborts a transaction in each partition that was open when the cluster was restored from an object store, or when its
    /// mirror was failed over. `MarkerWriter` commits it instead if the metadata says so.
    ///
    /// - Returns: their producers.
    func abortForeign() -> [ProducerID] {
        let first = self.services.metadata.current.image.firstRestoredProducerID ?? 0
        let open = self.replicas.all.compactMap { $0.foreignTransaction(below: first) }
        for transaction in open { self.abort(transaction) }
        return open.map(\.producer.id).sorted()
    }

    func stop() { self.search.stop() }

    private func report(_ transaction: LateTransaction, now: Timestamp) {
        self.services.log.warn(
            "hanging transaction blocks read_committed consumers",
            [
                "partition": LogValue(transaction.partition), "producer": LogValue(transaction.producer.id),
                "offset": LogValue(transaction.firstOffset),
                "idleSeconds": LogValue((now - transaction.lastWrittenAt) / 1000),
            ])
    }

    private func abort(_ transaction: LateTransaction) {
        self.services.log.warn(
            transaction.producer.id >= .firstMirrored
                ? "aborting a transaction that was open at the failover of its mirror"
                : "aborting a hanging transaction",
            [
                "partition": LogValue(transaction.partition), "producer": LogValue(transaction.producer.id),
                "offset": LogValue(transaction.firstOffset),
            ])
        let order = MarkerOrder(
            marker: TransactionMarker(
                producer: transaction.producer, isCommit: false,
                coordinatorEpoch: max(0, transaction.coordinatorEpoch), transactionVersion: 0),
            partitions: [transaction.partition], idleSince: transaction.lastWrittenAt)
        let home = self.services.loops.loops[0]
        home.loop.execute { self.transactions.writer.write([order], on: home) { _ in } }
    }
}
