import Coordination
import Core
import Messages
import Networking
import Replicas
import Serving

/// A topic with partitions in a request about offsets of a group.
protocol PartitionedTopic: Sendable {
    associatedtype Partition: Sendable

    var partitions: [Partition] { get set }
}

extension PartitionedTopic {
    /// Splits the topic into one with the partitions for which `fits` returns true and one with the others.
    func divided(by fits: (Partition) -> Bool) -> (fitting: Self, others: Self) {
        var (fitting, others) = (self, self)
        others.partitions = self.partitions.filter { !fits($0) }
        if !others.partitions.isEmpty { fitting.partitions = self.partitions.filter(fits) }
        return (fitting, others)
    }
}

extension OffsetFetchRequest.OffsetFetchRequestTopics: PartitionedTopic {
    var partitions: [PartitionIndex] {
        get { self.partitionIndexes }
        set { self.partitionIndexes = newValue }
    }
}

/// The part of a request that a coordinator processes in one turn of its loop. Other clients are served between two
/// parts.
struct TopicPart<Topic: PartitionedTopic>: Sendable {
    private(set) var topics: [Topic] = []
    /// The positions of the topics in the request.
    private(set) var places: [Int] = []

    /// The maximum number of topics and partitions in a part, which take a few milliseconds.
    static var sizeMax: Int { 2000 }

    /// Splits the topics into parts. A topic with many partitions may be in several parts.
    static func parts(of topics: [Topic], at places: [Int]) -> [TopicPart] {
        var parts: [TopicPart] = []
        var (part, room) = (TopicPart(), self.sizeMax)
        for (topic, place) in zip(topics, places) {
            var rest = topic.partitions[...]
            repeat {
                if room == 0 {
                    parts.append(part)
                    (part, room) = (TopicPart(), self.sizeMax)
                }
                var piece = topic
                if rest.count > room || rest.count < topic.partitions.count {
                    piece.partitions = Array(rest.prefix(room))
                }
                part.topics.append(piece)
                part.places.append(place)
                rest = rest.dropFirst(room)
                room = max(0, room - max(1, piece.partitions.count))
            } while !rest.isEmpty
        }
        parts.append(part)
        return parts
    }
}

extension GroupCalls {
    /// Passes one part after the other to a coordinator with `ask`, and returns the responses in the same order. If a
    /// part fails as a whole, the following ones fail with the same error.
    ///
    /// If there is more than one part, `completion` is called on a storage thread.
    func inTurn<Part: Sendable>(
        _ parts: [Part], ask: @escaping @Sendable (Part, @escaping Reply) -> Void,
        completion: @escaping @Sendable ([CoordinatorReply<GroupAnswer>]) -> Void
    ) {
        Self.ask(parts, from: 0, ask, self.collectedReplies(count: parts.count, completion))
    }

    /// Merging many replies takes long, so it is done on a storage thread.
    func collectedReplies(
        count: Int, _ completion: @escaping @Sendable ([CoordinatorReply<GroupAnswer>]) -> Void
    ) -> CollectedParts<CoordinatorReply<GroupAnswer>> {
        let threads = self.services.storageWork
        return CollectedParts(count: count) { replies in
            if replies.count > 1 {
                threads.perform { completion(replies) }
            } else {
                completion(replies)
            }
        }
    }

    private static func ask<Part: Sendable>(
        _ parts: [Part], from index: Int, _ ask: @escaping @Sendable (Part, @escaping Reply) -> Void,
        _ collected: CollectedParts<CoordinatorReply<GroupAnswer>>
    ) {
        guard index < parts.count else { return }
        ask(parts[index]) { reply in
            collected.add(reply, at: index)
            if case .refused = reply {
                for next in parts.indices.dropFirst(index + 1) { collected.add(reply, at: next) }
            } else {
                self.ask(parts, from: index + 1, ask, collected)
            }
        }
    }
}
