import Assembly
import Coordination
import Core
import Metadata
import Replicas
import Wire

/// Compares what workers have sent with three committed logs: the jobs, their dead letters, and the group's stored state.
///
/// The producer sends each value once. So a value that occurs again was sent back by a redrive.
final class JobLedger: Check {
    private struct Job: Hashable, CustomStringConvertible {
        let partition: PartitionIndex
        let offset: Offset

        var description: String { "job \(self.offset) of partition \(self.partition)" }
    }

    /// All jobs with the same value.
    private struct Attempts {
        var count = 0
        var letterCount = 0
        /// The further records that the operator has allowed.
        var duplicatesMax = 0
        var dead: Set<Job> = []
        var newest: Job?
    }

    static let group = "queue"
    static let jobTopic = "jobs"
    static let letterTopic = "dlq.jobs"

    let deliveryCountMax: Int16
    /// The pause after the first release; zero for none.
    let backoff: Interval
    let copiesRecords: Bool
    /// Whether the stored state has had a job that waits for its letter.
    private(set) var hasStoredWait = false
    private unowned let context: WorkloadContext
    private let scratch = CompressionScratch()
    private var readEnds: [TopicIDPartition: Offset] = [:]
    private var values: [Job: ByteSlice] = [:]
    private var attempts: [ByteSlice: Attempts] = [:]
    private var sent: [Job: Set<ShareAcknowledgement.Kind>] = [:]
    /// The jobs that the stored state has not finished.
    private var open: [Job] = []
    /// The jobs that were not compared with the letters yet.
    private var arrived: [Job] = []

    init(_ context: WorkloadContext, deliveryCountMax: Int16, backoff: Interval, copiesRecords: Bool) {
        self.context = context
        self.deliveryCountMax = deliveryCountMax
        self.backoff = backoff
        self.copiesRecords = copiesRecords
    }

    private var memory: ClusterMemory { self.context.watch.memory }

    /// The number of jobs with a letter.
    var deadCount: Int { self.attempts.values.reduce(0) { $0 + $1.dead.count } }

    /// Whether a dead job has not been sent back. An earlier duplicate does not make up for it.
    var needsRedrive: Bool {
        self.attempts.values.contains { (found: Attempts) -> Bool in found.dead.contains { $0 == found.newest } }
    }

    var firstUnfinished: String? { self.open.first?.description }

    /// Whether an unclean election has lost records of the three logs.
    var hasLostRecords: Bool {
        [Self.jobTopic, Self.letterTopic, InternalTopic.shares].contains { self.memory.hasLostRecords(of: $0) }
    }

    /// Whether an unclean election may have lost the progress of a redrive.
    var hasLostProgress: Bool {
        [InternalTopic.offsets, InternalTopic.transactions].contains { self.memory.hasLostRecords(of: $0) }
    }

    /// Each letter that has been read may be sent back once more.
    func allowDuplicates() {
        for (value, found) in self.attempts { self.attempts[value]?.duplicatesMax += found.letterCount }
    }

    func noteSent(_ kind: ShareAcknowledgement.Kind, for offset: Offset, of partition: PartitionIndex) {
        self.sent[Job(partition: partition, offset: offset), default: []].insert(kind)
    }

    func wasSent(_ kind: ShareAcknowledgement.Kind, for offset: Offset, of partition: PartitionIndex) -> Bool {
        self.sent[Job(partition: partition, offset: offset)]?.contains(kind) == true
    }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        if case .committed = observation { self.update() }
    }

    /// Checks what was committed since the last call. Must not be called within an iteration of a loop.
    ///
    /// - Returns: whether all of it could be read.
    @discardableResult
    func update() -> Bool {
        guard !self.hasLostRecords, self.read(Self.jobTopic, self.takeJob), self.read(Self.letterTopic, self.takeLetter)
        else { return false }
        for job in self.arrived where !self.hasLostProgress {
            guard let value = self.values[job], let found = self.attempts[value],
                found.count > found.letterCount + found.duplicatesMax + 1
            else { continue }
            self.report(.oneRedrive, "\(job) was sent back \(found.count - 1) times for \(found.letterCount) letters")
        }
        self.arrived = []
        return self.read(InternalTopic.shares) { record, _ in self.takeState(record) }
    }

    // MARK: - The checks

    private func report(_ invariant: Invariant, _ detail: String) {
        self.context.watch.report(Violation(invariant, detail))
    }

    private func takeJob(_ record: Record, of partition: PartitionIndex) {
        let job = Job(partition: partition, offset: record.offset)
        guard let value = record.value, value == record.key else {
            return self.report(.oneRedrive, "\(job) is not a record of the producer")
        }
        self.values[job] = value
        self.attempts[value, default: Attempts()].count += 1
        self.attempts[value]?.newest = job
        self.open.append(job)
        self.arrived.append(job)
    }

    private func takeLetter(_ record: Record, of partition: PartitionIndex) {
        func header(_ name: String) -> String {
            let found: RecordHeader? = record.headers.first(where: { $0.name == name })
            let bytes: [UInt8] = found?.value?.array ?? []
            return String(decoding: bytes, as: UTF8.self)
        }
        let index: Int32 = Int32(header(DeadLetterHeader.partition)) ?? -1
        let offset: Int64 = Int64(header(DeadLetterHeader.offset)) ?? -1
        let job = Job(partition: PartitionIndex(index), offset: Offset(offset))
        guard header(DeadLetterHeader.topic) == Self.jobTopic, header(DeadLetterHeader.group) == Self.group,
            let value = self.values[job]
        else { return self.report(.trueLetters, "letter \(record.offset) of partition \(partition) names no job") }
        self.attempts[value]?.letterCount += 1
        self.attempts[value]?.dead.insert(job)
        let count: Int16 = Int16(header(DeadLetterHeader.deliveryCount)) ?? 0
        if count < self.deliveryCountMax, !self.wasSent(.reject, for: job.offset, of: job.partition) {
            self.report(.trueLetters, "\(job) is dead after \(count) deliveries, and no worker has rejected it")
        }
        // The operator limits the size of letters, and disks damage batches. Nothing deletes a job.
        let content = DeadLetterCopy(rawValue: header(DeadLetterHeader.copy))
        let isOmitted = content == .tooLarge || content == .unreadable
        let expected: ByteSlice? = self.copiesRecords && !isOmitted ? value : nil
        if record.key != expected || record.value != expected {
            self.report(.trueLetters, "the letter of \(job) has a wrong key or value")
        }
    }

    private func takeState(_ record: Record) {
        do {
            let encoded = EncodedRecord(key: record.key ?? ByteSlice.empty, value: record.value)
            guard let decoded = try ShareRecord.decode(encoded, producer: nil) else { return }
            switch decoded {
            case .snapshot(let key, let snapshot):
                if let snapshot { self.check(snapshot.state, of: key.partition.partition) }
            case .update(let key, _, let state): self.check(state, of: key.partition.partition)
            }
        } catch {
            self.report(.keptJobs, "the stored state at \(record.offset) cannot be decoded: \(error)")
        }
    }

    private func check(_ state: ShareState, of partition: PartitionIndex) {
        if state.ranges.contains(where: { $0.state == .archiving }) { self.hasStoredWait = true }
        let ranges = state.ranges.filter { $0.state == .acknowledged || $0.state == .archived }
        func isFinished(_ job: Job) -> Bool {
            guard job.partition == partition else { return false }
            if job.offset < state.startOffset { return true }
            return ranges.contains { $0.firstOffset <= job.offset && job.offset <= $0.lastOffset }
        }
        for job in self.open where isFinished(job) && !self.wasSent(.accept, for: job.offset, of: partition) {
            if let value = self.values[job], self.attempts[value]?.dead.contains(job) == true { continue }
            self.report(.keptJobs, "\(job) is finished without an acceptance or a committed letter")
        }
        self.open.removeAll(where: isFinished)
    }

    // MARK: - Reading

    /// Passes on the new committed records of a topic, and returns whether none is left.
    private func read(_ name: String, _ take: (Record, PartitionIndex) -> Void) -> Bool {
        guard let topic = self.memory.metadata.topic(named: name) else { return true }
        for index in topic.partitionIndexes {
            let id = TopicIDPartition(topicID: topic.id, partition: index)
            // A later snapshot repeats the state that the coordinator has pruned.
            var next: Offset = max(self.readEnds[id] ?? 0, self.memory.claimedStarts[id] ?? 0)
            while next < self.memory.claimedEnd(id) {
                guard let batch = self.memory.committed[id]?.batch(at: next), let records = self.records(batch, of: id)
                else { return false }
                for record in records { take(record, index) }
                next = batch.endOffset
                self.readEnds[id] = next
            }
        }
        return true
    }

    /// Nil if no replica can read the batch now.
    private func records(_ digest: BatchDigest, of id: TopicIDPartition) -> [Record]? {
        for node in self.context.cluster.running where node.host?.isHalted == false && !node.isRotten {
            guard let replica = node.node?.replica(id), replica.figures.highWatermark >= digest.endOffset else {
                continue
            }
            do {
                let bytes = try replica.storedBatches(from: digest.baseOffset, to: digest.endOffset, bytesMax: 1 << 20)
                for batch in RecordBatchSequence(bytes) where batch.hasValidChecksum && BatchDigest(batch) == digest {
                    var iterator = try RecordIterator(batch, scratch: self.scratch)
                    var records: [Record] = []
                    while let record = try iterator.next() { records.append(record) }
                    return records
                }
            } catch {
                // This disk fails, and another replica may have the batch.
                continue
            }
        }
        return nil
    }
}
