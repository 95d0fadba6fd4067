package import Broker
import Configuration
package import Core
import Inspection
import Metadata
package import Replicas
package import Replication
import Serving
package import System
package import TableService
import Tables

/// Takes the counts of a broker at the end of each minute, and writes its ledger to `__apus_history`.
///
/// Totals survive the loss of this broker when their write has ended. A shutdown writes them before the broker gives up
/// its partitions, because no other may be left to take a write, and again when it has stopped serving.
package final class LedgerDriver: NodeComponent, @unchecked Sendable {
    // Unchecked: the mutable state is accessed on the loop only.

    private let replication: ReplicaServices
    private let meter: UsageMeter
    private let leases: LeaseDriver
    private let inspector: InspectorService
    private let tables: TableService?
    private let loop: EventLoop
    private let control: EventLoop
    private let failures: Counter
    private var ledger: Ledger
    private var isServing = false
    private var isStopped = false
    /// Called when the next write has ended.
    private var waiting: [() -> Void] = []

    /// How long a shutdown waits for each of its writes.
    private static let stopPatience = Interval.seconds(1)

    /// - Parameter process: a random number.
    package init(
        replication: ReplicaServices, meter: UsageMeter, leases: LeaseDriver, inspector: InspectorService,
        loop: EventLoop, control: EventLoop, process: UInt64, metrics: MetricRegistry, tables: TableService?
    ) {
        self.replication = replication
        self.meter = meter
        self.leases = leases
        self.inspector = inspector
        self.tables = tables
        self.loop = loop
        self.control = control
        self.ledger = Ledger(broker: replication.configuration.nodeID, process: process, start: loop.clock.wall)
        self.failures = metrics.counter(
            "apus_usage_write_failures_total", "Failed writes of usage counts. The next write includes those counts.")
        meter.turnOn()
    }

    package func brokerServes() {
        self.loop.execute {
            self.isServing = true
            self.tick()
        }
    }

    package func prepareShutdown(completion: @escaping @Sendable () -> Void) {
        self.loop.execute {
            let proceed = { _ = self.control.execute(completion) }
            if self.isServing, !self.isStopped { self.writeAll(completion: proceed) } else { proceed() }
        }
    }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.loop.execute {
            self.isStopped = true
            self.writeAll(completion: completion)
        }
    }

    package func abandon() { self.waiting = [] }

    /// Completes when all that was counted is written, or has failed or taken too long.
    private func writeAll(completion: @escaping () -> Void) {
        var pending: (() -> Void)? = completion
        self.read()
        self.ledger.settleStored()
        self.waiting.append { pending.take()?() }
        self.write()
        _ = self.loop.schedule(after: Self.stopPatience) { pending.take()?() }
    }

    private func tick() {
        guard !self.isStopped else { return }
        self.read()
        self.write()
        let left = Interval.milliseconds(min(max(self.ledger.nextMinute - self.loop.clock.wall, 1), 60_000))
        _ = self.loop.schedule(after: min(left, self.replication.configuration.inspection.interval)) { self.tick() }
    }

    private func read() {
        var reading = Ledger.Reading()
        reading.counts = self.meter.takeCounts()
        let tables: [TopicID: TableSummary] = self.tables?.summaries ?? [:]
        reading.stored = self.replication.replicas.all.compactMap { replica in
            let topic = replica.topicPartition.topic
            // The leader of the first partition counts the topic's table.
            let tableBytes: Int64 = replica.id.partition == 0 ? tables[replica.id.topicID]?.byteCount ?? 0 : 0
            guard !InternalTopic.isOwn(topic), let log = replica.leaderLog else { return nil }
            return (replica.id.topicID, topic, log.logBytes.addingClamped(tableBytes))
        }
        // The reading belongs to the minute that ends, and schedules begin and end with minutes.
        let limits = self.leases.status.plan.limits(at: self.ledger.nextMinute - 1)
        reading.reserved = (limits.produce.reserved, limits.fetch.reserved)
        self.ledger.add(reading, at: self.loop.clock.wall, isLast: self.isStopped)
    }

    private func write() {
        guard let entries = self.ledger.beginWrite() else { return }
        let covered = exchange(&self.waiting, with: [])
        let records = entries.map { HistoryRecord(kind: .usage, time: $0.hour, key: $0.key, value: $0.value) }
        self.inspector.append(records) { isCommitted in
            self.ledger.writeEnded(isCommitted: isCommitted)
            if !isCommitted { self.failures.increment() }
            for completion in covered { completion() }
            if !self.waiting.isEmpty { self.write() }
        }
    }
}

extension HistoryKind {
    /// A `LedgerEntry`, under the start of its hour.
    fileprivate static let usage = HistoryKind(rawValue: 16)
}

extension InspectorService {
    /// Visits the entries of all ledgers for the hours that begin in `period`, in the order of the log.
    package func readLedgers(
        _ period: Range<Timestamp>, visit: @escaping @Sendable (LedgerEntry) -> Void
    ) async throws {
        try await self.read(.usage, period) { record in
            LedgerEntry(hour: record.time, key: record.key, value: record.value).map(visit)
        }
    }
}
