import Administration
import Client
import Configuration
import Core

/// A topic option: `orders`, or `orders:0,3` for some of its partitions.
struct PartitionChoice: Sendable {
    var topic: String
    /// Nil for all partitions.
    var partitions: [PartitionIndex]?

    init(_ text: String, _ parsed: ParsedCommand) throws {
        let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        self.topic = String(parts[0])
        guard parts.count == 2 else { return }
        self.partitions = try parts[1].split(separator: ",").map { number in
            guard let index = Int32(number), index >= 0 else { throw parsed.invalid("--topic", "NAME:PARTITION,...") }
            return PartitionIndex(index)
        }
    }

    /// The selected partitions, sorted and without duplicates.
    static func partitions(of choices: [PartitionChoice], _ admin: Admin) async throws -> [TopicPartition] {
        let topics = try await admin.topics(choices.map(\.topic))
        let counts = Dictionary(topics.map { ($0.name, Int32($0.partitions.count)) }) { $1 }
        var chosen: Set<TopicPartition> = []
        for choice in choices {
            guard let count = counts[choice.topic] else {
                throw CommandFailure("topic '\(choice.topic)' does not exist; 'apus topics list' shows the topics")
            }
            for index in choice.partitions ?? (0..<count).map({ PartitionIndex($0) }) {
                guard index.rawValue < count else {
                    throw CommandFailure("topic '\(choice.topic)' has \(count) partitions, not a partition \(index)")
                }
                chosen.insert(TopicPartition(topic: choice.topic, partition: index))
            }
        }
        return chosen.sorted()
    }
}
