import API
import Administration
import Client
import Core
import Metadata
import Schemas

/// One request for the records of a consumer instance. Each round reads records of one topic, and the topics take turns.
struct InstancePoll: Sendable {
    private typealias Positions = [TopicPartition: InstancePositions.Position]

    /// The result of turning the records of a read into JSON.
    private struct Converted: Sendable {
        var polled: PolledRecords
        /// The first record of each partition that the response does not have.
        var firstOmitted: [PartitionIndex: FoundRecord] = [:]
        /// Of the first record that does not fit the format.
        var failure: APIError?
    }

    let instance: ConsumerInstance
    let bytesMax: Int
    let threads: SearchThreads
    let schemas: RegistryAccess
    let call: Call

    /// Between rounds that cannot wait at a leader, for each topic.
    private static let pauseMilliseconds: Int64 = 10
    /// The longest wait at a leader, during which a rebalance or a seek is not noticed.
    private static let fetchWaitMax = Interval.milliseconds(500)

    private var now: Instant { self.call.admin.cluster.now }

    /// The memory for the response is claimed when it returns.
    func run(waiting wait: Interval) async throws -> [PolledRecords.Record] {
        let deadline = self.now + wait
        await self.instance.commitIfAlone(self.call)
        try await self.instance.rejoinIfNeeded(self.call)
        var claimedSize = 0
        while true {
            try await self.placePartitions()
            let copy = self.instance.positions
            let next = self.now + Self.pause(for: copy)
            let records = try await self.gather(from: copy, until: deadline, claimedSize: &claimedSize)
            guard records.isEmpty, self.now < deadline else { return records }
            try await self.sleep(until: min(next, deadline))
        }
    }

    private static func pause(for copy: InstancePositions) -> Interval {
        .milliseconds(Self.pauseMilliseconds * Int64(max(copy.turns.count, 5)))
    }

    private func sleep(until end: Instant) async throws {
        let left = end - self.now
        if left > .zero { try await self.call.admin.cluster.sleep(for: left) }
    }

    /// Reads one round, and further rounds while it has some records but too few. Only then does the instance move on.
    ///
    /// - Returns: no records if a rebalance, a seek or another poll has changed the positions meanwhile.
    private func gather(from start: InstancePositions, until deadline: Instant, claimedSize: inout Int) async throws
        -> [PolledRecords.Record]
    {
        var copy = start
        var polled = PolledRecords(bytesMin: self.instance.settings.bytesMin, bytesMax: self.bytesMax)
        while self.instance.positions.revision == start.revision {
            let next = self.now + Self.pause(for: copy)
            let positions = copy.valid(in: self.call.node.image)
            var progress = InstancePositions.Progress(revision: copy.revision, positions: positions)
            let failure = try await self.round(of: copy, &progress, into: &polled, until: deadline)
            // After the positions have moved, nothing may keep the response from the client.
            if polled.responseSize > max(claimedSize, Call.pieceSize) {
                try await self.call.exchange.reserveResponse(polled.responseSize - claimedSize)
                claimedSize = polled.responseSize
            }
            try Task.checkCancellation()
            if polled.records.isEmpty || polled.isEnough || failure != nil || self.now >= deadline {
                progress.revision = start.revision
                progress.hasRecords = !polled.records.isEmpty
                guard self.instance.advance(progress) else { return [] }
                if polled.records.isEmpty, let failure { throw failure }
                return polled.records
            }
            _ = copy.advance(progress)
            if !progress.hasRecords { try await self.sleep(until: min(next, deadline)) }
        }
        return []
    }

    /// Reads the topics until one has records.
    ///
    /// - Returns: a failure that will not pass.
    private func round(
        of copy: InstancePositions, _ progress: inout InstancePositions.Progress, into polled: inout PolledRecords,
        until deadline: Instant
    ) async throws -> APIError? {
        let turns = copy.turns
        let wait = turns.count == 1 ? min(max(deadline - self.now, .zero), Self.fetchWaitMax) : .zero
        let countBefore = polled.records.count
        var failure: APIError?
        for (name, partitions) in turns {
            guard progress.lastTopic == nil || self.now < deadline + Self.fetchWaitMax else { break }
            let formerTopic = exchange(&progress.lastTopic, with: name)
            guard let topic = self.call.node.image.topic(named: name) else { continue }
            var left = partitions
            // The backlog behind a record that does not fit can fill a whole read.
            while !left.isEmpty {
                do {
                    let outcome = try await self.read(
                        left, of: topic, &progress.positions, into: &polled, waiting: wait)
                    failure = failure ?? outcome.failure
                    left = outcome.stopped.isEmpty ? [] : left.filter { !outcome.stopped.contains($0) }
                } catch let error as APIError {
                    failure = failure ?? error
                    left = []
                }
                progress.hasRecords = polled.records.count > countBefore
                guard progress.hasRecords || polled.isFull else { continue }
                // A topic whose record found no room keeps its turn.
                if !progress.hasRecords { progress.lastTopic = formerTopic ?? turns.last?.topic }
                return failure
            }
        }
        return failure
    }

    /// Moves each partition without a position to its committed offset, or to the end that `auto.offset.reset` names.
    ///
    /// The instance keeps these positions even if the poll fails, because a later end would skip records.
    private func placePartitions() async throws {
        let copy = self.instance.positions
        let image = self.call.node.image
        var positions = copy.valid(in: image)
        let unplaced = copy.partitions.filter {
            positions[$0] == nil && image.topic(named: $0.topic)?[$0.partition]?.hasLeader == true
        }
        guard !unplaced.isEmpty else { return }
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
        _ = self.instance.advance(InstancePositions.Progress(revision: copy.revision, positions: positions))
    }

    /// - Returns: a failure that will not pass, and the partitions whose position stays before a record that was read.
    private func read(
        _ partitions: [PartitionIndex], of topic: TopicImage, _ positions: inout Positions,
        into polled: inout PolledRecords, waiting wait: Interval
    ) async throws -> (failure: APIError?, stopped: Set<PartitionIndex>) {
        func name(_ partition: PartitionIndex) -> TopicPartition {
            TopicPartition(topic: topic.name, partition: partition)
        }
        let settings = self.instance.settings
        var form = FoundRecord.Form()
        form.decodes = settings.format.ofRecords.schemaFormat != nil
        let fetchBytes = max(32 << 10, min(polled.bytesLeft, PartitionReader.fetchBytesMax) / partitions.count)
        let readers = partitions.compactMap { partition -> PartitionReader? in
            // The topic may have been created again since the round began.
            guard let position = positions[name(partition)], position.topic == topic.id else { return nil }
            return PartitionReader(
                .init(partition: partition, offset: position.offset, epoch: position.epoch), isBackward: false,
                fetchBytes: fetchBytes)
        }
        let scan = BatchScan(
            filter: RecordFilter(), form: form, isBackward: false, readsCommitted: settings.readsCommitted,
            limit: polled.countLeft)
        var read = TopicRead(
            leaders: TopicLeaders(topic, self.call), threads: self.threads, scan: scan, readers: readers)
        read.bytesMax = min(polled.bytesLeft, read.bytesMax)
        _ = try await read.run(waiting: wait)

        let isCurrent = await self.schemas.catchUp(with: read.records, of: topic.name, self.call)
        let work: @Sendable () -> Converted = { [records = read.records, before = polled] in
            self.convert(records, of: topic.name, after: before, lag: RegistryLag(isBehind: !isCurrent))
        }
        let isCheap = read.recordBytes <= (form.decodes ? 0 : SearchThreads.inlineBytesMax)
        let converted = isCheap ? work() : try await read.compute(work)
        polled = converted.polled
        for cursor in read.readers.map(\.cursor) {
            positions[name(cursor.partition)] = .init(offset: cursor.offset, epoch: cursor.epoch, topic: topic.id)
        }
        for (partition, record) in converted.firstOmitted {
            positions[name(partition)] = .init(offset: record.offset, epoch: record.epoch, topic: topic.id)
        }
        let refusal = read.readers.compactMap(\.failure).first { $0.status < 500 }
        let mismatch = converted.failure.map {
            isCurrent ? $0 : APIError.unavailable("The schema registry does not respond. Fetch again.")
        }
        return (refusal ?? mismatch, Set(converted.firstOmitted.keys))
    }

    private func convert(_ records: [FoundRecord], of topic: String, after polled: PolledRecords, lag: RegistryLag)
        -> Converted
    {
        let format = self.instance.settings.format
        let decoder = self.schemas.decoder(for: topic, lag: lag, self.call)
        let deadline = self.now + TopicRead.scanTimeMax
        var result = Converted(polled: polled)
        for record in records where result.firstOmitted[record.partition] == nil {
            do throws(SchemaError) {
                let isLate = result.polled.records.count > polled.records.count && self.now >= deadline
                if !result.polled.isFull, !isLate {
                    let key = try format.decode(record.key, decoder)
                    let value = try format.decode(record.value, decoder)
                    let entry = PolledRecords.Record(
                        topic: topic, partition: record.partition, offset: record.offset, key: key, value: value)
                    let storedSize = (record.key?.size ?? 0) + (record.value?.size ?? 0)
                    if result.polled.append(entry, storedSize: storedSize) { continue }
                }
            } catch {
                let partition = TopicPartition(topic: topic, partition: record.partition)
                let reason =
                    "The key or the value at offset \(record.offset) of \(partition) is not \(format.rawValue): "
                    + "\(error). Skip it with POST positions, or read it with the format binary."
                result.failure = result.failure ?? APIError(status: 422, code: 42203, reason)
            }
            result.firstOmitted[record.partition] = record
        }
        return result
    }
}
