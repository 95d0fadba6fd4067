import Coordination
import Core
import Metadata
import Networking
import Serving
import System

/// Makes this broker's reports on share groups.
struct QueueReporter: Sendable {
    let metadata: PublishedMetadata
    let clock: NodeClock
    let shards: CoordinatorShards<ShareCoordinator>
    let leader: ShareLeader

    /// The most stored positions, and the most deliveries. A report then has some tens of megabytes.
    private static let entryCountMax = 250_000

    /// Copies the share coordinators that are loaded. `completion` is called on any thread, also on an event loop.
    func readCoordinators(completion: @escaping @Sendable ([(PartitionIndex, ShareCoordinator)]) -> Void) {
        let partitions = self.shards.activePartitions
        let collected = CollectedParts<ShareCoordinator?>(count: partitions.count) { machines in
            completion(zip(partitions, machines).compactMap { partition, machine in machine.map { (partition, $0) } })
        }
        for (index, partition) in partitions.enumerated() {
            self.shards.read(partition) { collected.add($0, at: index) }
        }
    }

    /// Its work grows with the number of share partitions.
    func report(_ coordinators: [(PartitionIndex, ShareCoordinator)]) -> QueueReport {
        let image = self.metadata.current.image
        let positions = coordinators.flatMap(\.1.states).filter { $0.state.startOffset >= 0 }.map { key, state in
            let start = LogPlace(partition: key.partition, offset: state.startOffset)
            return (group: key.group, entry: QueuePosition(start: start, finishedCount: state.finishedCount))
        }
        let figures = self.leader.figures
        let deliveries = figures.map { (group: $0.group, entry: self.delivery($0.partition, $1)) }
        var report = QueueReport(
            coordinated: coordinators.map(\.0),
            positions: ReportedQueue.list(positions, countMax: Self.entryCountMax, in: image),
            deliveries: ReportedQueue.list(deliveries, countMax: Self.entryCountMax, in: image))
        let failed = coordinators.map { $0.1.failedJobs }
        report.givenUp = ReportedQueue.list(self.kept(failed), countMax: Self.entryCountMax, in: image)
        let jobs = self.joined(self.leader.jobTotals.entries, figures, failed)
        report.jobs = ReportedQueue.list(jobs, countMax: Self.entryCountMax, in: image)
        return report
    }

    func jobs(of group: String, _ coordinators: [(PartitionIndex, ShareCoordinator)]) -> [QueueJobs] {
        let id = ExactText(group)
        let totals = self.leader.jobTotals.entries.filter { $0.key.group == id }
        let stored: [[SharePartitionKey: FailedJobs]] = coordinators.map { $0.1.failedJobs(of: id) }
        return self.joined(totals, self.leader.figures(of: id), stored).map { $0.entry }
    }

    private func joined(
        _ totals: [SharePartitionKey: JobTotals.Entry], _ current: [(key: SharePartitionKey, figures: ShareFigures)],
        _ failed: [[SharePartitionKey: FailedJobs]]
    ) -> [(group: ExactText, entry: QueueJobs)] {
        var all: [SharePartitionKey: QueueJobs] = [:]
        for (key, total) in totals {
            var jobs = QueueJobs(partition: key.partition)
            jobs.acceptedCount = total.accepted
            jobs.releasedCount = total.released
            jobs.rejectedCount = total.rejected
            jobs.deadCount = total.dead
            all[key] = jobs
        }
        for (key, figures) in current where figures.delayedCount > 0 || figures.archivingCount > 0 {
            var jobs = all[key] ?? QueueJobs(partition: key.partition)
            jobs.delayedCount = figures.delayedCount
            jobs.awaitingLetterCount = figures.archivingCount
            if let since = figures.archivingSince {
                jobs.letterWait = (self.clock.monotonic - since).milliseconds
                jobs.letterProblem = figures.letterProblem
                jobs.letterTopic = self.metadata.current.image.deadLetterTopic(ofGroup: key.group.text)
            }
            all[key] = jobs
        }
        for (key, stored) in failed.joined() {
            guard let topic = self.metadata.current.image.deadLetterTopic(ofGroup: key.group.text) else { continue }
            var jobs = all[key] ?? QueueJobs(partition: key.partition)
            jobs.storedLetterCount = stored.count
            jobs.letterTopic = topic
            all[key] = jobs
        }
        return all.sorted { $0.key < $1.key }.map { (group: $0.key.group, entry: $0.value) }
    }

    func givenUp(by group: String, _ coordinators: [(PartitionIndex, ShareCoordinator)]) -> [GivenUp] {
        self.kept(coordinators.map { $0.1.failedJobs(of: ExactText(group)) }).map { $0.entry }
    }

    private func kept(_ failed: [[SharePartitionKey: FailedJobs]]) -> [(group: ExactText, entry: GivenUp)] {
        let image = self.metadata.current.image
        let kept = failed.joined().filter { image.deadLetterTopic(ofGroup: $0.key.group.text) == nil }
        return kept.sorted { $0.key < $1.key }.map { key, jobs in
            let last = LogPlace(partition: key.partition, offset: jobs.lastOffset)
            return (group: key.group, entry: GivenUp(count: jobs.count, last: last, age: 0))
        }
    }

    func deliveries(to group: String) -> [QueueDelivery] {
        self.leader.figures(of: ExactText(group)).map { self.delivery($0.partition, $1) }
    }

    private func delivery(_ partition: TopicIDPartition, _ figures: ShareFigures) -> QueueDelivery {
        var delivery = QueueDelivery(partition: partition)
        delivery.inFlightCount = figures.acquiredCount
        delivery.finishedCount = figures.finishedCount
        delivery.redeliveredCount = figures.redeliveredCount
        delivery.stalledFor = figures.stalledSince.map { (self.clock.monotonic - $0).milliseconds }
        return delivery
    }
}
