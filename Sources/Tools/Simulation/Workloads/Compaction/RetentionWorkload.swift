import Core
import Metadata

/// A topic whose records expire by age or size, with producers, consumers that start at its beginning again and again,
/// and an operator who deletes records.
package final class RetentionWorkload: Workload {
    package let name = "retention"
    private let context: WorkloadContext
    private let topic: WorkloadTopic
    private let making: TopicMaking
    private let clients: CompactionWorkload
    private let deleter: SimulatedClient
    private let check: RetentionCheck
    private var random: SeededRandom
    private var isWinding = false
    private var isDeleting = false

    package init(_ context: WorkloadContext, topic: WorkloadTopic) {
        self.context = context
        self.topic = topic
        self.making = TopicMaking(context.makeClient("retention-topic"), topics: [topic])
        self.clients = CompactionWorkload(context, topic: topic)
        self.deleter = context.makeClient("deleter")
        self.check = RetentionCheck(topic, watch: context.watch)
        self.random = context.random("retention")
    }

    package func begin() {
        self.making.begin()
        self.clients.begin()
        self.deleteLater()
    }

    package var blindSpots: Set<Invariant> { self.check.isBlind ? [.retainedRecords] : [] }

    package func windDown() {
        self.isWinding = true
        self.clients.windDown()
    }

    package var isQuiet: Bool { !self.isDeleting && self.clients.isQuiet && self.check.overdue == nil }

    package var unfinished: String {
        self.isDeleting ? "a deletion of records has no response" : self.check.overdue ?? self.clients.unfinished
    }

    private func deleteLater() {
        let pause = Interval.milliseconds(Int64.random(in: 1...2000, using: &self.random))
        self.context.world.schedule(after: pause, .client, label: "records are deleted") { [weak self] in
            guard let self, !self.isWinding else { return }
            self.delete()
        }
    }

    /// Deletes up to one of the last committed records, also within a batch.
    private func delete() {
        let memory = self.context.watch.memory
        guard let partition = self.topic.partitions.randomElement(using: &self.random),
            let id = memory.id(of: partition)
        else { return self.deleteLater() }
        let end = memory.committedEnd(id)
        let offset = max(0, end - Int64.random(in: 0...30, using: &self.random))
        self.isDeleting = true
        self.check.delete(partition, before: offset, from: self.deleter) { [weak self] error in
            guard let self else { return }
            self.context.world.note(.client, "deleting \(partition) before \(offset): \(error)")
            self.isDeleting = false
            self.deleteLater()
        }
    }
}
