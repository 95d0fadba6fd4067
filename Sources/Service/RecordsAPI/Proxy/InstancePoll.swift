import ApusCore
import ClusterMetadata
import KafkaAdmin
import KafkaClient
import ManagementAPI
import SchemaAPI
import SchemaCatalog
import SchemaLanguage

/// One request for the records of a consumer instance. It returns those of one topic, and the topics take turns.
struct InstancePoll {
    struct Polled: Sendable {
        let topic: String
        let partition: PartitionIndex
        let offset: Offset
        /// JSON.
        let key: [UInt8]
        let value: [UInt8]
    }

    private typealias Positions = [TopicPartition: InstancePositions.Position]

    let instance: ConsumerInstance
    let bytesMax: Int
    let threads: SearchThreads
    let schemas: RegistryAccess
    let call: Call

    /// Between rounds that cannot wait at a leader, for each topic.
    private static let pauseMilliseconds: Int64 = 10
    /// The longest wait at a leader, during which a rebalance or a seek is not noticed.
    private static let fetchWaitMax = Interval.milliseconds(500)
    private static let recordsMax = 10_000

    private var now: Instant { self.call.admin.cluster.now }

    /// The memory for the response is claimed when it returns.
    func run(waiting wait: Interval) async throws -> [Polled] {
        let deadline = self.now + wait
        await self.instance.commitIfAlone(self.call)
        try await self.instance.rejoinIfNeeded(self.call)
        while true {
            let copy = self.instance.positions
            let next = self.now + .milliseconds(Self.pauseMilliseconds * Int64(max(copy.turns.count, 5)))
            let records = try await self.round(from: copy, until: deadline)
            guard records.isEmpty, self.now < deadline else { return records }
            if self.now < next { try await self.call.admin.cluster.sleep(for: min(next, deadline) - self.now) }
        }
    }

    /// Reads the topics until one has records.
    private func round(from copy: InstancePositions, until deadline: Instant) async throws -> [Polled] {
        var progress = InstancePositions.Progress(revision: copy.revision, positions: try await self.resolved(copy))
        let turns = copy.turns
        let wait = turns.count == 1 ? min(max(deadline - self.now, .zero), Self.fetchWaitMax) : .zero
        var records: [Polled] = []
        var failure: APIError?
        for (name, partitions) in turns {
            guard records.isEmpty, progress.lastTopic == nil || self.now < deadline + Self.fetchWaitMax else { break }
            progress.lastTopic = name
            guard let topic = self.call.node.image.topic(named: name) else { continue }
            var left = partitions
            // The backlog behind a record that does not fit can fill a whole read.
            while records.isEmpty, !left.isEmpty {
                do {
                    let outcome = try await self.read(left, of: topic, &progress.positions, waiting: wait)
                    records = outcome.records
                    failure = failure ?? outcome.failure
                    left = outcome.stopped.isEmpty ? [] : left.filter { !outcome.stopped.contains($0) }
                } catch let error as APIError {
                    failure = failure ?? error
                    left = []
                }
            }
        }
        progress.hasRecords = !records.isEmpty
        // After the positions have moved, nothing may keep the response from the client.
        let size = records.reduce(0) { $0 + $1.topic.utf8.count + $1.key.count + $1.value.count + 100 }
        if size > Call.pieceSize { try await self.call.exchange.reserveResponse(size) }
        try Task.checkCancellation()
        guard self.instance.advance(progress) else { return [] }
        if records.isEmpty, let failure { throw failure }
        return records
    }

    /// The positions with the committed offsets, or the ends that `auto.offset.reset` names, for partitions without one.
    private func resolved(_ copy: InstancePositions) async throws -> Positions {
        let image = self.call.node.image
        var positions = copy.valid(in: image)
        let unplaced = copy.partitions.filter {
            positions[$0] == nil && image.topic(named: $0.topic)?[$0.partition]?.hasLeader == true
        }
        guard !unplaced.isEmpty else { return positions }
        let settings = self.instance.settings
        let committed = try await self.call.admin.committedOffsets(of: self.instance.group)
        var starts: [TopicPartition: StartPosition] = [:]
        for partition in unplaced {
            guard let topic = image.topicIDs[partition.topic] else { continue }
            if let offset = committed[partition], offset >= 0 {
                positions[partition] = .init(offset: offset, topic: topic)
            } else if settings.reset == .none {
                throw APIError(
                    status: 409, code: 40903, "The group has no offset for \(partition), and auto.offset.reset is none."
                )
            } else {
                starts[partition] = settings.reset == .earliest ? .earliest : .latest
            }
        }
        for (partition, found) in try await self.call.admin.listOffsets(starts, readsCommitted: settings.readsCommitted)
        {
            guard let topic = image.topicIDs[partition.topic] else { continue }
            positions[partition] = .init(offset: found.offset, topic: topic)
        }
        return positions
    }

    /// - Returns: also a failure that will not pass, and the partitions whose position stays before a record that was read.
    private func read(
        _ partitions: [PartitionIndex], of topic: TopicImage, _ positions: inout Positions, waiting wait: Interval
    ) async throws -> (records: [Polled], failure: APIError?, stopped: Set<PartitionIndex>) {
        func name(_ partition: PartitionIndex) -> TopicPartition {
            TopicPartition(topic: topic.name, partition: partition)
        }
        let settings = self.instance.settings
        var form = FoundRecord.Form()
        form.decodes = settings.format.ofRecords.schemaFormat != nil
        let fetchBytes = max(32 << 10, min(self.bytesMax, PartitionReader.fetchBytesMax) / partitions.count)
        let readers = partitions.compactMap { partition -> PartitionReader? in
            // The topic may have been created again since the round began.
            guard let position = positions[name(partition)], position.topic == topic.id else { return nil }
            return PartitionReader(
                .init(partition: partition, offset: position.offset, epoch: position.epoch), isBackward: false,
                fetchBytes: fetchBytes)
        }
        let scan = BatchScan(
            filter: RecordFilter(), form: form, isBackward: false, readsCommitted: settings.readsCommitted,
            limit: Self.recordsMax)
        var read = TopicRead(
            leaders: TopicLeaders(topic, self.call), threads: self.threads, scan: scan, readers: readers)
        read.bytesMax = min(self.bytesMax, read.bytesMax)
        _ = try await read.run(waiting: wait)

        var failure = read.readers.compactMap(\.failure).first { $0.status < 500 }
        let isCurrent = await self.schemas.catchUp(with: read.records)
        let decoder = self.schemas.decoder(for: topic.name, self.call)
        for cursor in read.readers.map(\.cursor) {
            positions[name(cursor.partition)] = .init(offset: cursor.offset, epoch: cursor.epoch, topic: topic.id)
        }
        var records: [Polled] = []
        var left = self.bytesMax
        var stopped: Set<PartitionIndex> = []
        for record in read.records where !stopped.contains(record.partition) {
            do throws(SchemaError) {
                if left > 0 {
                    let key = try settings.format.json(of: record.key, decoder)
                    let value = try settings.format.json(of: record.value, decoder)
                    left -= key.count + value.count
                    if left >= 0 || records.isEmpty {
                        records.append(
                            Polled(
                                topic: topic.name, partition: record.partition, offset: record.offset, key: key,
                                value: value))
                        continue
                    }
                }
            } catch {
                if !isCurrent {
                    failure = failure ?? .unavailable("The schema registry does not respond. Fetch again.")
                }
                failure =
                    failure
                    ?? APIError(
                        status: 422, code: 42203,
                        "The key or the value at offset \(record.offset) of \(name(record.partition)) is not \(settings.format.rawValue): "
                            + "\(error). Skip it with POST positions, or read it with the format binary.")
            }
            stopped.insert(record.partition)
            positions[name(record.partition)] = .init(offset: record.offset, epoch: record.epoch, topic: topic.id)
        }
        return (records, failure, stopped)
    }
}
