import API
package import Core
package import Inspection
import Metadata
import Networking
package import Serving
import Synchronization
package import System
package import TableService
import Tables
import Wire

/// Joins what the coordinator has committed with the lag that the leaders know. Thread-safe.
package final class TableMonitor: FindingSource {
    package let checks = [TableStatus.lagCheck, TableStatus.lossCheck, TableStatus.errorCheck]
    let tables: TableService
    private let metadata: PublishedMetadata
    private let calls: NodeCalls
    private let pace: Pace
    /// What the previous inspection has asked for.
    private let inspected = Mutex<(time: Timestamp, tables: [TableStatus])?>(nil)

    /// The response has the progress of each table of which the broker leads a partition.
    private static let kind = NodeCallKind(110, "table-progress")
    private static let timeout = Interval.seconds(3)

    package init(
        tables: TableService, metadata: PublishedMetadata, calls: NodeCalls, pace: Pace, metrics: MetricRegistry
    ) {
        self.tables = tables
        self.metadata = metadata
        self.calls = calls
        self.pace = pace
        calls.serve(Self.kind) { _, reply in
            reply(.success(tables.progress.values.sorted { $0.topic < $1.topic }.payload))
        }
        Self.register(tables, metadata, in: metrics)
    }

    /// The topics whose table is on or frozen, by name.
    var topics: [TopicImage] {
        let image = self.metadata.current.image
        var ids = Set<TopicID>(image.tableTopics.map(\.id))
        if !self.tables.isInformed {
            // Until the coordinator responds, any table that was switched off may have rows.
            for name in image.topicIDs.sortedKeys() where image.tableConfig(ofTopic: name).holdChange > 0 {
                if let topic = image.topic(named: name) { ids.insert(topic.id) }
            }
        }
        ids.formUnion(self.tables.summaries.keys)
        return ids.compactMap { image.topic(id: $0) }.sorted { $0.name < $1.name }
    }

    /// Asks the leaders.
    func statuses(of topics: [TopicImage]) async -> [TableStatus] {
        let image = self.metadata.current.image
        let active = topics.filter { image.tableConfig(ofTopic: $0.name).isOn }
        let brokers = Set<NodeID>(active.flatMap { $0.partitions.map(\.leader) }).subtracting([NodeID.none]).sorted()
        let results: [[TopicID: TableReport]?] = await brokers.concurrentMap { await self.progress(at: $0) }
        let responses = Dictionary(uniqueKeysWithValues: zip(brokers, results)).compactMapValues { $0 }
        let summaries = self.tables.summaries
        return topics.map { topic -> TableStatus in
            let reports: [NodeID: TableReport?] = responses.mapValues { $0[topic.id] }
            var status = TableStatus(
                topic: topic.name, config: image.tableConfig(ofTopic: topic.name), summary: summaries[topic.id],
                cause: self.tables.cause(of: topic.id), leaders: Set(topic.partitions.map(\.leader)), reports: reports)
            status.remark = self.tables.remark(of: topic.id)
            return status
        }
    }

    /// Asks the coordinator. Throws 503 for a refusal.
    func call(_ action: TableRequest.Action, about topic: TopicImage) async throws(APIError) -> TableResponse {
        let stopped = TableResponse.refused(.unavailable("this broker stops"))
        let response = await awaitCompletion(ifDropped: stopped) { self.tables.call(action, topic.id, $0) }
        if case .refused(let refusal) = response { throw APIError.unavailable(refusal.description) }
        return response
    }

    /// Reads a whole file. Throws 503 if the store fails or lacks it.
    func read(_ key: TableKey, on loop: EventLoop) async throws(APIError) -> ByteSlice {
        let stopped = Result<ByteSlice, ObjectStoreError>.failure(ObjectStoreError(.retriable, key: "", "it stops"))
        let result = await awaitCompletion(ifDropped: stopped) { completion in
            self.tables.store.get(key.description, lane: .tableReads, on: loop, completion: completion)
        }
        if case .success(let bytes) = result { return bytes }
        throw APIError.unavailable("the object store does not deliver \(key); check it with 'apus cloud check'")
    }

    /// An inspection cannot wait, so it judges the responses to the previous one.
    package func observe(at time: Timestamp) -> [Observation]? {
        let topics = self.topics
        guard !topics.isEmpty else { return [] }
        Task {
            let statuses = await self.statuses(of: topics)
            self.inspected.withLock { $0 = (time, statuses) }
        }
        // Older responses are from an earlier term as the inspector.
        let ageMaxMs: Int64 = 2 * self.pace.interval.milliseconds + Self.timeout.milliseconds
        guard let previous = self.inspected.withLock({ $0 }), time.rawValue - previous.time.rawValue <= ageMaxMs else {
            return nil
        }
        return TableStatus.observations(of: previous.tables, at: time, pace: self.pace)
    }

    /// Nil if the broker does not answer, or if its release has another layout.
    private func progress(at broker: NodeID) async -> [TopicID: TableReport]? {
        let result = await awaitCompletion(ifDropped: Result<ByteSlice, NodeCallError>.failure(.stopping)) {
            completion in
            self.calls.call(Self.kind, ByteSlice.empty, to: broker, timeout: Self.timeout, completion: completion)
        }
        do {
            return Dictionary(try [TableReport](payload: result.get()).map { ($0.topic, $0) }) { $1 }
        } catch {
            return nil
        }
    }

    // MARK: Metrics

    private typealias Samples = @Sendable () -> [MetricRegistry.Sample]

    private static func register(_ tables: TableService, _ metadata: PublishedMetadata, in metrics: MetricRegistry) {
        func led(_ value: @escaping @Sendable (TableReport) -> Double) -> Samples {
            { [weak tables] in
                guard let tables else { return [] }
                return TableMonitor.samples(tables.progress.mapValues(value), in: metadata.current.image)
            }
        }
        func committed(_ value: @escaping @Sendable (TableSummary) -> Double) -> Samples {
            { [weak tables] in
                guard let tables, tables.isCoordinator else { return [] }
                return TableMonitor.samples(tables.summaries.mapValues(value), in: metadata.current.image)
            }
        }
        metrics.gauges(
            "apus_table_lag_records",
            "Offsets that are not in the table yet, in the partitions that this broker leads.",
            samples: led { Double($0.lagRecords) })
        metrics.gauges(
            "apus_table_lag_seconds", "How far the table is behind the partitions that this broker leads.",
            samples: led { Double($0.lag.milliseconds) / 1000 })
        metrics.gauges(
            "apus_table_waiting", "1 if this broker cannot add to the table. `apus tables list` shows the cause.",
            samples: led { $0.cause == nil ? 0 : 1 })
        metrics.gauges(
            "apus_table_rows", "Rows of the table. Only the coordinator reports it.",
            samples: committed { Double($0.rowCount) })
        metrics.gauges(
            "apus_table_bytes", "Size of the table's current files. Only the coordinator reports it.",
            samples: committed { Double($0.byteCount) })
        metrics.gauges(
            "apus_table_files", "Current files of the table. Only the coordinator reports it.",
            samples: committed { Double($0.fileCount) })
        metrics.gauges(
            "apus_table_skipped_records",
            "Offsets that were deleted too early, or could not be applied. Only the coordinator reports it.",
            samples: committed { Double($0.skippedCount) })
    }

    private static func samples(_ values: [TopicID: Double], in image: MetadataImage) -> [MetricRegistry.Sample] {
        var samples: [MetricRegistry.Sample] = []
        for (id, value) in values.sorted(by: { $0.key < $1.key }) {
            if let topic = image.topic(id: id) { samples.append((labels: ["topic": topic.name], value: value)) }
        }
        return samples
    }
}
