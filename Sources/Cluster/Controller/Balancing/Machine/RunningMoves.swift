import Core
import Metadata

/// The reassignments that run in the cluster, no matter who started them, and the replicas that rest after one.
struct RunningMoves: Sendable {
    private struct Running {
        let adding: [NodeID]
        /// The fewest bytes that were missing so far, and when.
        var closest: (bytes: Int64, at: Instant)?
    }

    private var running: [TopicIDPartition: Running] = [:]
    private var incoming: [NodeID: Int] = [:]
    /// When replicas were added. There are at most as many as the cluster has, and those of deleted topics.
    private var arrivals: [TopicIDPartition: [NodeID: Instant]] = [:]
    private var sweepAt = Instant(nanoseconds: 0)

    var count: Int { self.running.count }

    /// The number of replicas that are being added to a broker.
    func count(into broker: NodeID) -> Int { self.incoming[broker] ?? 0 }

    /// Returns the partitions whose reassignment has ended, in ascending order.
    mutating func follow(_ publication: MetadataPublication, rest: Interval, now: Instant) -> [TopicIDPartition] {
        var ended: [TopicIDPartition] = []
        let deleted = publication.delta.deletedTopics
        if !deleted.isEmpty {
            for id in self.running.keys.filter({ deleted[$0.topicID] != nil }) { self.set(id, nil) }
        }
        for id in publication.delta.changedPartitions {
            guard let state = publication.image.partition(id) else { continue }
            let known = self.running[id]
            if state.isReassigning {
                if known?.adding != state.awaitedReplicas { self.set(id, Running(adding: state.awaitedReplicas)) }
            } else if let known {
                self.set(id, nil)
                ended.append(id)
                for broker in known.adding where state.replicas.contains(broker) { self.arrived(id, on: broker, now) }
            }
        }
        if now >= self.sweepAt {
            self.arrivals = self.arrivals.mapValues { $0.filter { $0.value + rest > now } }.filter { !$0.value.isEmpty }
            self.sweepAt = now + max(rest, .seconds(1))
        }
        return ended.sorted()
    }

    mutating func arrived(_ id: TopicIDPartition, on broker: NodeID, _ now: Instant) {
        self.arrivals[id, default: [:]][broker] = now
    }

    private mutating func set(_ id: TopicIDPartition, _ new: Running?) {
        for broker in self.running[id]?.adding ?? [] {
            precondition(self.count(into: broker) > 0, "a running move does not count for its target")
            self.incoming[broker] = self.count(into: broker) - 1
        }
        for broker in new?.adding ?? [] { self.incoming[broker] = self.count(into: broker) + 1 }
        self.running[id] = new
    }

    /// What the sizes say about the running reassignments.
    struct Review {
        var missingBytes: Int64 = 0
        /// Those that have not gained on their leader for `apus.balancer.stalled.ms`.
        var stalled: [TopicPartition] = []
        /// Those that wait for a broker that will not return.
        var hopeless: [TopicPartition] = []
    }

    /// Marks the resting replicas in `load`, and compares its reassignments with earlier sizes.
    mutating func review(
        _ load: inout ClusterLoad, gone: Set<NodeID>, rest: Interval, patience: Interval, now: Instant
    ) -> Review {
        var review = Review()
        guard !self.arrivals.isEmpty || !self.running.isEmpty else { return review }
        for topic in load.topics.indices {
            for index in load.topics[topic].partitions.indices {
                let id = TopicIDPartition(topicID: load.topics[topic].id, partition: PartitionIndex(Int32(index)))
                if let arrivals = self.arrivals[id] {
                    load.topics[topic].partitions[index].resting = arrivals.filter { $1 + rest > now }.keys.sorted()
                }
                guard let running = self.running[id] else { continue }
                let missing = load.topics[topic].partitions[index].missingBytes
                let name = TopicPartition(topic: load.topics[topic].name, partition: id.partition)
                review.missingBytes = review.missingBytes.addingClamped(missing)
                if running.adding.contains(where: gone.contains) { review.hopeless.append(name) }
                if let closest = running.closest, closest.bytes <= missing {
                    if closest.at + patience <= now { review.stalled.append(name) }
                } else {
                    self.running[id]?.closest = (missing, now)
                }
            }
        }
        return review
    }
}
