package import Chaos
package import Core
import Wire

/// Producers with all kinds of settings. Each one writes to the topics with its discipline.
package final class WritingWorkload: Workload {
    package let name = "writing"
    private let context: WorkloadContext
    private var writers: [WritingClient] = []
    private var random: SeededRandom
    private let restartPause: Interval?
    private var isWinding = false

    /// Above the limits of small buffers, of `sendfile`, of the journal, and of writes through the page cache.
    private static let largeFills = [35_000, 70_000, 140_000, 270_000, 300_000]

    /// - Parameters:
    ///   - count: the number of producers.
    ///   - restartPause: the mean interval between their crashes; nil for no crashes.
    package init(
        _ context: WorkloadContext, count: Int, pause: Interval, restartPause: Interval?, hasLargeRecords: Bool
    ) {
        self.context = context
        self.random = context.random("writing")
        self.restartPause = restartPause
        let disciplines = context.topics.map(\.discipline).reduce(into: [WorkloadTopic.Discipline]()) {
            if !$0.contains($1) { $0.append($1) }
        }
        for index in 0..<max(count, disciplines.count) {
            let discipline = disciplines[index % disciplines.count]
            let topics = context.topics.filter { $0.discipline == discipline }.map(\.name)
            let client = context.makeClient("writer")
            var behavior = self.behavior(discipline, pause)
            if hasLargeRecords {
                behavior.largeFills = Self.largeFills.shuffled(using: &self.random)
                // The padding would shrink to almost nothing.
                behavior.compression = CompressionSetting(.none)
            }
            self.writers.append(
                WritingClient(client, behavior: behavior, topics: topics, random: context.random("writer", index)))
        }
    }

    private func behavior(_ discipline: WorkloadTopic.Discipline, _ pause: Interval) -> WritingClient.Behavior {
        let codecs: [CompressionCodec] = [.none, .none, .lz4, .gzip, .snappy, .zstd]
        return WritingClient.Behavior(
            discipline: discipline,
            compression: CompressionSetting(codecs[Int.random(in: 0..<codecs.count, using: &self.random)]),
            pause: pause, burstMax: Int.random(in: 1...5, using: &self.random),
            fillMax: [0, 20, 200, 4000][Int.random(in: 0..<4, using: &self.random)],
            linger: [.zero, .zero, .milliseconds(2), .milliseconds(10)][Int.random(in: 0..<4, using: &self.random)],
            deliveryTimeout: [.seconds(1), .seconds(5), .seconds(30)][Int.random(in: 0..<3, using: &self.random)])
    }

    package func begin() {
        for writer in self.writers { writer.begin() }
        self.scheduleRestart()
    }

    package func windDown() {
        self.isWinding = true
        for writer in self.writers { writer.windDown() }
    }

    package var isQuiet: Bool { self.writers.allSatisfy(\.isQuiet) }

    /// The results of records that are pending at the end are unknown.
    func abandon() {
        for writer in self.writers { writer.abandon() }
    }

    package func amend(_ options: inout CheckOptions) {
        for topic in self.context.topics {
            var allowed: Set<AnomalyClass> = []
            if topic.discipline != .idempotent { allowed.formUnion(AnomalyClass.allowedWithoutIdempotence) }
            if self.context.doomed.contains(topic.name) { allowed.formUnion([.unseen, .lostWrite]) }
            for key in topic.partitions { options.allowedByKey[key, default: []].formUnion(allowed) }
        }
    }

    private func scheduleRestart() {
        guard let pause = self.restartPause else { return }
        let time = Interval(nanoseconds: Int64.random(in: 1...(2 * pause.nanoseconds), using: &self.random))
        self.context.world.schedule(after: time, .client, label: "a producer crashes") { [weak self] in
            guard let self, !self.isWinding else { return }
            self.writers.randomElement(using: &self.random)?.restart()
            self.scheduleRestart()
        }
    }
}
