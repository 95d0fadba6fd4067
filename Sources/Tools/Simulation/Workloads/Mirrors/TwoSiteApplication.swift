import Administration
import Chaos
import Client
import Core
import Messages
import Metadata
import Replicas
import Wire

/// An application that runs at both sites of a mirror. Its producers never learn of a turn, and keep trying to write.
final class TwoSiteApplication {
    /// One of the two clusters, and the application's client of it.
    struct Site {
        let name: String
        let memory: ClusterMemory
        let admin: Admin
    }

    let sites: [Site]
    private let context: WorkloadContext
    private let check: TurnCheck
    private var random: SeededRandom
    /// The values whose write or commit was acknowledged.
    private var acknowledged: Set<Int64> = []
    /// The values of the transactions whose commit was never requested.
    private var aborted: Set<Int64> = []
    private var groupNumber = 0
    private var consumed: Set<BatchContent> = []

    static let partitionCount: Int32 = 2
    private static let partitions: [TopicPartition] = TurnCheck.topics.flatMap { topic in
        (0..<TwoSiteApplication.partitionCount).map { TopicPartition(topic: topic, partition: PartitionIndex($0)) }
    }
    private static let transactionalID = "drill"
    private static let timeout = Interval.seconds(2)

    init(_ context: WorkloadContext, standby: ClusterWatch, check: TurnCheck) {
        let client = context.makeClient("two-sites")
        let watches: [(name: String, watch: ClusterWatch)] = [
            ("the first site", context.watch), ("the standby", standby),
        ]
        self.sites = watches.map { entry in
            let admin = Admin(client.makeCluster(of: entry.watch.cluster), timeout: TwoSiteApplication.timeout)
            return Site(name: entry.name, memory: entry.watch.memory, admin: admin)
        }
        self.context = context
        self.check = check
        self.random = context.random("two sites")
    }

    private func report(_ invariant: Invariant, _ detail: String) {
        if !self.check.isBlind { self.context.watch.report(Violation(invariant, detail)) }
    }

    // MARK: - Producers

    /// Waits a little, and tries to write a record or a transaction. Throws when the simulation ends.
    func write(at site: Site, isTransactional: Bool) async throws {
        try await self.pause(at: site)
        do {
            if isTransactional { return try await self.transact(at: site) }
            let value = self.context.makeValue()
            let partition = Self.partitions[Int.random(in: Self.partitions.indices, using: &self.random)]
            if try await self.produce(value, to: partition, at: site) { self.acknowledged.insert(value.rawValue) }
        } catch {
            // The records may be stored or not.
        }
    }

    private func pause(at site: Site) async throws {
        let pause = Interval.milliseconds(Int64.random(in: 1...400, using: &self.random))
        try await site.admin.cluster.sleep(for: pause)
    }

    /// Returns whether the record is acknowledged.
    private func produce(
        _ value: WrittenValue, to partition: TopicPartition, at site: Site,
        options: RecordBatchBuilder.Options = RecordBatchBuilder.Options()
    ) async throws -> Bool {
        guard let state = site.memory.metadata.partition(partition), state.hasLeader else { return false }
        var request = ProduceRequest(
            value, padding: 0, to: partition, at: site.admin.cluster.wallTime, options: options)
        if options.isTransactional { request.transactionalId = Self.transactionalID }
        let response = try await site.admin.cluster.request(
            request, newest: ProduceRequest.versionWithNames, to: .broker(state.leader), timeout: Self.timeout)
        return response.responses.first?.partitionResponses.first?.errorCode == ErrorCode.noError
    }

    /// A transaction that fails is aborted by the next one, or by its timeout.
    private func transact(at site: Site) async throws {
        let cluster = site.admin.cluster
        var find = FindCoordinatorRequest()
        find.keyType = 1
        find.coordinatorKeys = [Self.transactionalID]
        let coordinator = try await cluster.request(find, timeout: Self.timeout).only
        guard coordinator.errorCode == .noError else { return }
        var begin = InitProducerIdRequest()
        begin.transactionalId = Self.transactionalID
        begin.transactionTimeoutMs = 3000
        let producer = try await cluster.request(
            begin, newest: 5, to: .broker(coordinator.nodeId), timeout: Self.timeout)
        guard producer.errorCode == .noError else { return }
        var options = RecordBatchBuilder.Options()
        options.producerID = producer.producerId
        options.producerEpoch = producer.producerEpoch
        options.baseSequence = SequenceNumber(0)
        options.isTransactional = true
        var values: [Int64] = []
        for partition in Self.partitions.shuffled(using: &self.random).prefix(2) {
            let value = self.context.makeValue()
            values.append(value.rawValue)
            self.aborted.insert(value.rawValue)
            guard try await self.produce(value, to: partition, at: site, options: options) else { return }
            // Most failovers should meet an open transaction.
            try await self.pause(at: site)
        }
        var end = EndTxnRequest()
        end.transactionalId = Self.transactionalID
        end.producerId = producer.producerId
        end.producerEpoch = producer.producerEpoch
        end.committed = Int.random(in: 0..<4, using: &self.random) > 0
        if end.committed { self.aborted.subtract(values) }
        let response = try await cluster.request(end, newest: 5, to: .broker(coordinator.nodeId), timeout: Self.timeout)
        if end.committed, response.errorCode == .noError { self.acknowledged.formUnion(values) }
    }

    // MARK: - The group

    /// Checks the offsets of the group at a site. If the site is writable, the group may then consume all its records.
    func consume(at site: Site) async {
        let memory = site.memory
        func mirrors() -> [MirrorTopic?] { TurnCheck.topics.map { memory.metadata.mirrorTopic(named: $0) } }
        let before = mirrors()
        guard !before.contains(where: { $0?.isTurning == true }) else { return }
        let group = "drill-\(self.groupNumber)"
        do {
            let offsets = try await site.admin.committedOffsets(of: group)
            guard mirrors() == before else { return }
            for partition in Self.partitions { self.checkOffset(offsets[partition] ?? 0, of: partition, at: site) }
        } catch {
            // They are read again later.
            return
        }
        // A group that had consumed everything at both sites could not skip a record.
        guard Bool.random(using: &self.random), TurnCheck.topics.allSatisfy(memory.isWritable) else { return }
        var ends: [TopicPartition: Offset] = [:]
        for partition in Self.partitions {
            guard let id = memory.id(of: partition), let log = memory.committed[id] else { continue }
            for batch in log.batches { self.consumed.insert(BatchContent(batch)) }
            ends[partition] = log.endOffset
        }
        // No turn can correct a commit that arrives after it, so another group takes over if that is possible.
        do {
            try await site.admin.commitOffsets(ends, of: group)
            if mirrors() != before { self.groupNumber += 1 }
        } catch {
            self.groupNumber += 1
        }
    }

    private func checkOffset(_ offset: Offset, of partition: TopicPartition, at site: Site) {
        guard let id = site.memory.id(of: partition), let log = site.memory.committed[id] else { return }
        let place = "group drill-\(self.groupNumber) has offset \(offset) of \(partition) at \(site.name)"
        let end = site.memory.claimedEnd(id)
        if offset > end { self.report(.turnedGroups, "\(place), whose log ends at \(end)") }
        for batch in log.batches where batch.baseOffset < offset && !batch.isMarker {
            if !self.consumed.contains(BatchContent(batch)) {
                self.report(.turnedGroups, "\(place), and skips \(batch)")
            }
        }
    }

    // MARK: - The end

    /// Why the records cannot be judged yet; nil if they can.
    var complaint: String? {
        for partition in Self.partitions {
            let ends: [Offset] = self.sites.map { $0.memory.highWatermark(of: partition) }
            if ends[0] != ends[1] { return "\(partition) ends at \(ends[0]), and at \(ends[1]) in the standby" }
        }
        for site in self.sites {
            for partition in Self.partitions + self.asidePartitions(at: site) {
                guard let id = site.memory.id(of: partition), let state = site.memory.metadata.partition(id),
                    state.isr.allSatisfy({ site.memory.replicas[$0]?[id]?.highWatermark == site.memory.claimedEnd(id) })
                else { return "a replica of \(partition) is behind at \(site.name)" }
                if site.memory.committed[id]?.openProducers.isEmpty == false {
                    return "a transaction stays open in \(partition) at \(site.name)"
                }
            }
        }
        return nil
    }

    /// Reads both sites as a `read_committed` consumer. Throws if a partition cannot be read now.
    func checkRecords() async throws {
        var aside: Set<Int64> = []
        for site in self.sites {
            let values = try await self.read(self.asidePartitions(at: site), at: site)
            aside.formUnion(values)
        }
        var logs: [[Int64]] = []
        for site in self.sites {
            let values = try await self.read(Self.partitions, at: site)
            logs.append(values)
            let found = aside.union(values)
            if let value = self.acknowledged.subtracting(found).min() {
                self.report(.turnedRecords, "the acknowledged value \(value) is neither at \(site.name) nor set aside")
            }
            if let value = self.aborted.intersection(found).min() {
                self.report(.turnedRecords, "the aborted value \(value) can be read at \(site.name), or is set aside")
            }
        }
        // A late request may have added a record between the two readings.
        for (one, other) in zip(logs[0].filter(self.acknowledged.contains), logs[1].filter(self.acknowledged.contains))
        where one != other {
            self.report(.sameCopy, "a consumer reads the value \(one), and \(other) in its place in the standby")
        }
    }

    private func asidePartitions(at site: Site) -> [TopicPartition] {
        var partitions: [TopicPartition] = []
        for name in site.memory.topicNames.values.sorted() where name.hasPrefix(AsideTopic.prefix) {
            for index in 0..<Self.partitionCount {
                partitions.append(TopicPartition(topic: name, partition: PartitionIndex(index)))
            }
        }
        return partitions
    }

    private func read(_ partitions: [TopicPartition], at site: Site) async throws -> [Int64] {
        var values: [Int64] = []
        for partition in partitions {
            values = try await site.admin.cluster.fold(partition, into: values, timeout: .seconds(10)) {
                found, record in
                var number: Int64 = 0
                for byte in record.value?.array ?? [] { number = number << 8 | Int64(byte) }
                found.append(number)
            }
        }
        return values
    }
}
