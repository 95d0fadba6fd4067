import Client
import Core
import Synchronization
import System
import Wire

/// A consumer group that reads numbered records while they are written.
final class DemoGroup: Sendable {
    struct Progress: Sendable {
        /// The record numbers of each partition, in the order in which they were read.
        var numbers: [[Int]]
        var readCount = 0
        /// The longest time in which the group read no batch of a partition, since `measurePauses`.
        var longestPause = Interval.zero
        /// Nil until `measurePauses`.
        var lastRead: [Instant?]
        /// The number of partitions of each member; nil during a rebalance.
        var assigned: [Int?]
        var generation: Int32 = 0
        var leftCount = 0
        var failure: ClientError?

        init(memberCount: Int, partitionCount: Int) {
            self.numbers = Array(repeating: [], count: partitionCount)
            self.lastRead = Array(repeating: nil, count: partitionCount)
            self.assigned = Array(repeating: nil, count: memberCount)
        }

        /// All members have an assignment, and all partitions are assigned.
        var isStable: Bool {
            !self.assigned.contains(nil) && self.assigned.reduce(0) { $0 + ($1 ?? 0) } == self.numbers.count
        }
    }

    static let memberCount = 3

    let id: String
    private let progress: Mutex<Progress>
    private let members: [DemoGroupMember]
    private let clusters: [ClusterClient]
    private let loop: EventLoop

    /// Starts the members, which join the group.
    init(topic: String, partitionCount: Int, _ session: ClientSession) {
        self.id = "\(topic)-readers"
        self.loop = session.runtime.loop
        self.progress = Mutex(Progress(memberCount: Self.memberCount, partitionCount: partitionCount))
        var configuration = GroupConsumerConfiguration(group: self.id, topics: [topic])
        configuration.commitInterval = .seconds(1)
        configuration.heartbeatInterval = .milliseconds(500)
        let clusters = (0..<2 * Self.memberCount).map { _ in session.makeCluster() }
        self.clusters = clusters
        self.members = (0..<Self.memberCount).map { place in
            DemoGroupMember(
                place: place, configuration, coordination: clusters[2 * place], fetching: clusters[2 * place + 1])
        }
        for member in self.members { member.start(in: self) }
    }

    func close() { for cluster in self.clusters { cluster.close() } }

    /// Measures pauses from now on. Call it immediately before the first record is written.
    func measurePauses() {
        let isDone = OneShot<Bool>()
        self.loop.execute {
            let now = self.loop.now
            self.note { $0.lastRead = $0.lastRead.map { _ in now } }
            isDone.give(true)
        }
        _ = isDone.wait()
    }

    var current: Progress { self.progress.withLock { $0 } }

    /// Waits until `condition` holds.
    ///
    /// - Throws: `timedOut`, or the error of a member.
    func wait(
        for what: String, seconds: Double, until condition: (Progress) -> Bool
    ) throws(ClientError) {
        let deadline = ContinuousClock.now + .seconds(seconds)
        let pause = OneShot<Bool>()
        while true {
            let (isDone, failure) = self.progress.withLock { (condition($0), $0.failure) }
            if let failure { throw failure }
            if isDone { return }
            guard ContinuousClock.now < deadline else {
                throw ClientError(.timedOut, "the group did not \(what) within \(Int(seconds)) s")
            }
            // Always times out.
            _ = pause.wait(seconds: 0.02)
        }
    }

    /// Commits the offsets, and stops all members.
    func leave() throws(ClientError) {
        for member in self.members { member.leave() }
        try self.wait(for: "stop", seconds: 10) { $0.leftCount == Self.memberCount }
    }

    fileprivate func note(_ change: (inout Progress) -> Void) {
        self.progress.withLock { change(&$0) }
    }
}

/// A member of the group.
private final class DemoGroupMember: GroupConsumerHandler, @unchecked Sendable {
    // Unchecked: the state is accessed on the loop.
    private let place: Int
    private let loop: EventLoop
    private let scratch = CompressionScratch()
    private weak var group: DemoGroup?
    private var consumer: GroupConsumer?

    init(
        place: Int, _ configuration: GroupConsumerConfiguration, coordination: ClusterClient, fetching: ClusterClient
    ) {
        self.place = place
        self.loop = fetching.loop
        self.consumer = GroupConsumer(configuration, coordination: coordination, fetching: fetching, handler: self)
    }

    func start(in group: DemoGroup) {
        self.loop.execute {
            self.group = group
            self.consumer?.start()
        }
    }

    func leave() { self.loop.execute { self.consumer?.leave() } }

    func consume(_ batch: FetchedBatch) -> Offset {
        var numbers: [Int] = []
        do throws(RecordError) {
            var records = try RecordIterator(batch.batch, scratch: self.scratch)
            while let record = try records.next() {
                guard record.offset >= batch.firstOffset else { continue }
                let number = record.value?.withUnsafeBytes { NumberedRecord.number($0) }
                numbers.append(number.flatMap(\.self) ?? -1)
            }
        } catch {
            // An unreadable record counts as a record that was not written.
            numbers.append(-1)
        }
        let now = self.loop.now
        let partition = Int(batch.partition.rawValue)
        self.group?.note { progress in
            progress.numbers[partition] += numbers
            progress.readCount += numbers.count
            if let last = progress.lastRead[partition] {
                progress.longestPause = max(progress.longestPause, now - last)
            }
            progress.lastRead[partition] = now
        }
        return batch.nextOffset
    }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        guard case .failed(let error) = event else { return }
        self.group?.note { $0.failure = error }
    }

    func noticed(_ event: GroupConsumerEvent) {
        let place = self.place
        self.group?.note { progress in
            switch event {
            case .assigned(let partitions, let generation):
                progress.assigned[place] = partitions.count
                progress.generation = max(progress.generation, generation)
            case .released: progress.assigned[place] = nil
            case .committed: break
            case .ended(let error):
                progress.leftCount += 1
                if let error { progress.failure = error }
            }
        }
    }
}
