package import Core
import Messages
import Metadata
package import SimulatedStorage
package import System
package import Wire

/// Requests of a node that have not reached the object store. They take effect when they are released, even if their process
/// has died by then.
package final class HeldRequests: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    fileprivate var waiting: [@Sendable () -> Void] = []
    fileprivate var room: Int

    fileprivate init(countMax: Int) {
        self.room = countMax
    }
}

// The object store, and the owners of cloud partitions.
extension Scenario {
    /// The store of a cluster `withObjectStore`.
    package var store: SimulatedObjectStore {
        guard let store = self.context.cluster.store else { preconditionFailure("the cluster has no object store") }
        return store.objects
    }

    /// Adds the objects that `olderStore` has taken away to those that the store has now.
    package func copyNewerObjectsBack() { self.context.cluster.store?.copyBack() }

    /// Holds back the next requests of a node whose key or prefix begins with `prefix`.
    package func hold(
        _ operation: ObjectOperation, _ prefix: String, of node: NodeID, countMax: Int = .max
    ) -> HeldRequests {
        let held = HeldRequests(countMax: countMax)
        self.store.intercept { request, client, resume in
            guard held.room > 0, client == node.rawValue, request.operation == operation,
                request.subject.hasPrefix(prefix)
            else { return false }
            held.room -= 1
            held.waiting.append(resume)
            return true
        }
        return held
    }

    /// Waits until a request is held.
    package func wait(for held: HeldRequests) throws(Violation) {
        try self.wait(until: "a request to the store is held") { !held.waiting.isEmpty }
    }

    /// Lets the requests reach the store, and holds no further ones.
    package func release(_ held: HeldRequests) throws(Violation) {
        held.room = 0
        try self.perform("requests to the store are released") {
            for resume in held.waiting { resume() }
            held.waiting = []
        }
    }

    /// The id of an existing partition, for its keys.
    package func id(of partition: TopicPartition) -> TopicIDPartition {
        self.context.watch.memory.id(of: partition) ?? TopicIDPartition(topicID: .zero, partition: partition.partition)
    }

    /// The prefix of the write-ahead log of a broker's latest registration.
    package func writeAheadLog(of broker: NodeID) -> String {
        ObjectKeys.writeAheadLog(self.context.watch.memory.metadata.brokers[broker]?.incarnationID ?? .zero)
    }

    /// The current manifest; nil if there is none.
    package func manifest(of partition: TopicPartition) -> Manifest? {
        do {
            return try self.context.watch.store?.manifest(of: self.id(of: partition))
        } catch {
            self.context.watch.report(Violation(.wholeManifest, "\(error)"))
            return nil
        }
    }

    /// Has the controller give a cloud partition to a broker, and waits until that is committed.
    package func move(_ partition: TopicPartition, to owner: NodeID) throws(Violation) {
        try self.reassign(partition, to: [owner])
        try self.wait(until: "\(owner) owns \(partition)") {
            self.context.watch.memory.metadata.partition(partition)?.leader == owner
        }
    }

    /// Has the controller begin a reassignment.
    package func reassign(_ partition: TopicPartition, to replicas: [NodeID]) throws(Violation) {
        var entry = AlterPartitionReassignmentsRequest.ReassignablePartition()
        (entry.partitionIndex, entry.replicas) = (partition.partition, replicas)
        var topic = AlterPartitionReassignmentsRequest.ReassignableTopic()
        (topic.name, topic.partitions) = (partition.topic, [entry])
        var request = AlterPartitionReassignmentsRequest()
        request.topics = [topic]
        try self.askController(request) { $0.responses.first?.partitions.first?.errorCode }
    }

    /// Asks the leader for the last stable offset; nil if it answers with an error.
    package func lastStableOffset(of partition: TopicPartition) throws(Violation) -> Offset? {
        var request = ListOffsetsRequest()
        request.replicaId = .none
        request.isolationLevel = 1
        request.add(partition, at: -1)
        return try self.result(
            of: self.send(request, to: self.leader(of: partition)) { response in
                response?.topics.first?.partitions.first.flatMap { $0.errorCode == .noError ? $0.offset : nil }
            })
    }

    /// The brokers and the leader in the response of a broker to a Metadata request.
    package func metadata(
        of partition: TopicPartition, at broker: NodeID
    ) throws(Violation) -> (brokers: [NodeID], leader: NodeID?) {
        var topic = MetadataRequest.MetadataRequestTopic()
        topic.name = partition.topic
        var request = MetadataRequest()
        request.topics = [topic]
        let response = try self.result(of: self.send(request, to: broker) { $0 })
        let state = response?.topics.first?.partitions.first { $0.partitionIndex == partition.partition }
        return (response?.brokers.map(\.nodeId).sorted() ?? [], state?.leaderId)
    }
}
