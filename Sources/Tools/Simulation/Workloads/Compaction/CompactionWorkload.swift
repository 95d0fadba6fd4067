import Core

/// Clients of a compacted topic: producers that update and delete a few keys again and again, and consumers that read the
/// whole topic as a table.
package final class CompactionWorkload: Workload {
    package let name = "compaction"
    private let context: WorkloadContext
    private let topic: WorkloadTopic
    private let writers: [TableWriter]
    private let readers: [TableReader]

    /// - Parameter topic: exists already, and has no other clients.
    package init(_ context: WorkloadContext, topic: WorkloadTopic) {
        self.context = context
        self.topic = topic
        let writers = (0..<2).map { index in
            TableWriter(context.makeClient("table-writer"), topic: topic, random: context.random("table writer", index))
        }
        self.writers = writers
        self.readers = (0..<2).map { index in
            TableReader(
                context.makeClient("table-reader"), topic: topic, writers: writers,
                random: context.random("table reader", index))
        }
    }

    package func begin() {
        for writer in self.writers { writer.begin() }
        for reader in self.readers { reader.begin() }
    }

    package func windDown() {
        for writer in self.writers { writer.windDown() }
    }

    /// Everything is written, and was read as a whole afterwards.
    package var isQuiet: Bool {
        self.context.isOutOfService(self.topic.name) || self.readers.allSatisfy(\.isQuiet)
    }

    package var unfinished: String {
        self.writers.allSatisfy(\.isQuiet) ? "\(self.topic.name) is not read" : "\(self.topic.name) is not written"
    }
}
