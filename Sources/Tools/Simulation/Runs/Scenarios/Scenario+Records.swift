import Assembly
import Chaos
package import Core
import Messages
import Metadata
import Replicas
import SimulatedStorage
import System
import Wire

/// What a power loss can leave of the unflushed batches in the newest segment of a log.
package enum PowerLossResult: Sendable {
    /// The file has its full size, but the end of the last batch was not written.
    case tornLastBatch
    /// Only the last batch was written, and at the position of the first one.
    case misplacedLastBatch
}

/// A batch with one record.
package struct ScenarioBatch {
    let value: WrittenValue
    var options = RecordBatchBuilder.Options()
}

// The steps of producers, and what disks do to their records.
extension Scenario {
    /// With the header, a batch has about 200 bytes.
    static let padding = 120

    /// Writes records with `acks=all`, each in its own batch, and waits until they are acknowledged.
    package func write(_ count: Int = 1, key: String? = nil, to partition: TopicPartition) throws(Violation) {
        for _ in 0..<count { try self.write(self.context.makeValue(), key: key, to: partition) }
    }

    /// Like `write`, for one record of about this size.
    package func write(byteCount: Int, to partition: TopicPartition) throws(Violation) {
        try self.write(self.context.makeValue(), key: nil, padding: byteCount, to: partition)
    }

    package func writeTombstone(of key: String, to partition: TopicPartition) throws(Violation) {
        try self.write(nil, key: key, to: partition)
    }

    /// Writes records, and waits only until the leader has written them.
    package func append(_ count: Int = 1, key: String? = nil, to partition: TopicPartition) throws(Violation) {
        for _ in 0..<count {
            _ = try self.appending(to: partition) { self.produce(self.context.makeValue(), key, to: partition, at: $0) }
        }
    }

    /// Sends the batch of an idempotent producer, and sends it again when the leader has appended it.
    package func appendTwice(to partition: TopicPartition) throws(Violation) {
        let batch = self.idempotentBatch()
        let (value, options) = (batch.value, batch.options)
        let request = ProduceRequest(
            value, padding: Self.padding, to: partition, at: self.client.host.wallClock, options: options)
        _ = try self.appending(to: partition) {
            self.send(request, newest: ProduceRequest.versionWithNames, to: $0) { _ in }
        }
        _ = try self.produce(value, nil, to: partition, at: self.leader(of: partition), options: options)
    }

    /// The first batch of a new idempotent producer, which can be sent more than once.
    package func idempotentBatch() -> ScenarioBatch {
        var batch = ScenarioBatch(value: self.context.makeValue())
        (batch.options.producerID, batch.options.producerEpoch) = (ProducerID(batch.value.rawValue), 0)
        batch.options.baseSequence = 0
        return batch
    }

    /// The next batch of the idempotent producer of `previous`.
    package func batch(after previous: ScenarioBatch) -> ScenarioBatch {
        var batch = ScenarioBatch(value: self.context.makeValue(), options: previous.options)
        batch.options.baseSequence = previous.options.baseSequence.advanced(by: 1)
        return batch
    }

    /// Sends a batch, or a new record, to a broker that need not be the leader.
    ///
    /// - Parameter copies: the number of requests with the batch on one connection.
    package func beginWrite(
        _ batch: ScenarioBatch? = nil, to partition: TopicPartition, at broker: NodeID, acks: Int16 = -1,
        copies: Int = 1
    ) -> PendingRequest<ErrorCode> {
        let batch = batch ?? ScenarioBatch(value: self.context.makeValue())
        return self.produce(
            batch.value, nil, to: partition, at: broker, options: batch.options, acks: acks, copies: copies)
    }

    /// Sends a record with `acks=all` on a connection that has paused since its last produce request, so the record may linger.
    package func beginOccasionalWrite(to partition: TopicPartition, at broker: NodeID) -> PendingRequest<ErrorCode> {
        let absent = TopicPartition(topic: "absent", partition: 0)
        let prelude = ProduceRequest(nil, padding: 0, to: absent, at: self.client.host.wallClock)
        return self.produce(self.context.makeValue(), nil, to: partition, at: broker, prelude: prelude)
    }

    /// Whether a running broker has records or other changes of a log only in memory.
    package func hasQueuedWrites(of partition: TopicPartition, on broker: NodeID) -> Bool {
        self.node(broker).node?.replicas.first(where: { $0.topicPartition == partition })?.isWritten == false
    }

    /// Fetches from offset 0 at a broker that need not be the leader. The fetch may wait for ten seconds.
    package func beginRead(of partition: TopicPartition, at broker: NodeID) -> PendingRequest<ErrorCode> {
        self.fetch(partition, at: broker, epoch: .unknown) { $0?.errorCode ?? .networkException }
    }

    /// Like `beginRead`. Also tells whether the response has batches, all with the right checksum.
    package func beginCheckedRead(of partition: TopicPartition, at broker: NodeID) -> PendingRequest<(ErrorCode, Bool)>
    {
        self.fetch(partition, at: broker, epoch: .unknown) { data in
            guard let data, case .bytes(let bytes) = data.records else { return (.networkException, false) }
            return (data.errorCode, !bytes.isEmpty && RecordBatchSequence(bytes).allSatisfy(\.hasValidChecksum))
        }
    }

    /// The leader and the epoch that a broker names when it refuses a fetch of epoch 0, and then a write.
    package func leaderHints(
        of partition: TopicPartition, at broker: NodeID
    ) throws(Violation) -> [(leader: NodeID, epoch: LeaderEpoch)?] {
        let read = self.fetch(partition, at: broker, epoch: 0) {
            $0.map { (leader: $0.currentLeader.leaderId, epoch: $0.currentLeader.leaderEpoch) }
        }
        let request = ProduceRequest(nil, padding: 0, to: partition, at: self.client.host.wallClock)
        let write = self.send(request, newest: ProduceRequest.versionWithNames, to: broker) {
            $0?.responses.first?.partitionResponses.first
                .map { (leader: $0.currentLeader.leaderId, epoch: $0.currentLeader.leaderEpoch) }
        }
        return [try self.result(of: read), try self.result(of: write)]
    }

    private func fetch<Value>(
        _ partition: TopicPartition, at broker: NodeID, epoch: LeaderEpoch,
        _ read: @escaping (FetchResponse.PartitionData?) -> Value
    ) -> PendingRequest<Value> {
        var entry = FetchRequest.FetchPartition()
        entry.partition = partition.partition
        entry.currentLeaderEpoch = epoch
        entry.partitionMaxBytes = 1 << 20
        var topic = FetchRequest.FetchTopic()
        topic.topic = partition.topic
        topic.partitions = [entry]
        var request = FetchRequest()
        request.maxWaitMs = 10_000
        request.minBytes = 1
        request.topics = [topic]
        return self.send(request, newest: ProduceRequest.versionWithNames, to: broker) {
            read($0?.responses.first?.partitions.first)
        }
    }

    /// Sends a request to the leader, and waits until its log has grown and is written.
    func appending<Value>(
        to partition: TopicPartition, _ send: (_ leader: NodeID) -> PendingRequest<Value>
    ) throws(Violation) -> PendingRequest<Value> {
        let leader = try self.leader(of: partition)
        let end = self.replica(of: partition, on: leader)?.logEndOffset
        let pending = send(leader)
        try self.wait(until: "\(leader) appends to \(partition)") {
            self.replica(of: partition, on: leader)?.logEndOffset != end
                && !self.hasQueuedWrites(of: partition, on: leader)
        }
        return pending
    }

    private func write(
        _ value: WrittenValue?, key: String?, padding: Int = Scenario.padding, to partition: TopicPartition
    ) throws(Violation) {
        let leader = try self.leader(of: partition)
        let error = try self.result(of: self.produce(value, key, to: partition, at: leader, padding: padding))
        if error != .noError { throw self.fail("writing to \(partition) fails with \(error)") }
    }

    private func produce(
        _ value: WrittenValue?, _ key: String?, to partition: TopicPartition, at leader: NodeID,
        options: RecordBatchBuilder.Options = RecordBatchBuilder.Options(), acks: Int16 = -1, copies: Int = 1,
        prelude: ProduceRequest? = nil, padding: Int = Scenario.padding
    ) -> PendingRequest<ErrorCode> {
        let context = self.context
        var request = ProduceRequest(
            value, key: key, padding: padding, to: partition, at: self.client.host.wallClock, options: options)
        request.acks = acks
        let isFirst = value.map { self.sentValues.insert($0).inserted } ?? false
        let isPromised = acks == -1 || context.cluster.shape.isDurable
        let began = context.world.now
        let open = self.start { _ in OpenRequest() }
        return self.send(
            request, newest: ProduceRequest.versionWithNames, to: leader, copies: copies, prelude: prelude
        ) { response in
            open.isQuiet = true
            let result = response?.responses.first?.partitionResponses.first
            let offset = result?.errorCode == .noError && isPromised ? result?.baseOffset : nil
            // The history knows topics by name, and a deleted one may be created again.
            if let value, isFirst, !context.doomed.contains(partition.topic) {
                context.record(
                    context.makeProcess(), from: began, offset == nil ? .info : .ok,
                    .steps([.send(SentValue(key: partition, value: value, offset: offset))]))
            }
            if let offset, let id = context.watch.memory.id(of: partition) {
                context.watch.tell(.acknowledged(Acknowledgement(partition: id, baseOffset: offset, recordCount: 1)))
            }
            return result?.errorCode ?? .networkException
        }
    }

    // MARK: - Disks

    /// Changes the log of a stopped broker as if it had lost power.
    package func leave(
        _ result: PowerLossResult, in partition: TopicPartition, on id: NodeID
    ) throws(Violation) {
        let node = self.node(id)
        guard !node.isRunning,
            let path = node.disk.files(under: Self.folder(of: partition)).last(where: { $0.hasSuffix(".log") }),
            var bytes = node.disk.content(of: path), let last = StoredBit.batches(of: bytes).last
        else { throw self.fail("node \(id) must be stopped and have records of \(partition)") }
        switch result {
        case .tornLastBatch: for index in last.suffix(Self.padding / 2) { bytes[index] = 0 }
        case .misplacedLastBatch: bytes = Array(bytes[last])
        }
        self.context.cluster.faultModel.damage(id)
        self.context.world.note(.fault, "\(path) of node \(id) has a \(result)")
        do {
            try node.disk.replaceContents(of: path, with: bytes)
        } catch {
            throw self.fail("cannot change \(path): \(error)")
        }
    }

    /// Makes one read of a broker's log return a wrong bit, after `count` correct reads. The file stays correct.
    package func misread(_ partition: TopicPartition, on id: NodeID, afterReads count: Int) {
        self.node(id).flipOneRead(in: Self.folder(of: partition), after: count)
    }

    private static func folder(of partition: TopicPartition) -> String {
        "\(ClusterShape.logDirectory)/\(partition.topic)-\(partition.partition)"
    }
}

/// Keeps the simulation from judging the history before a write has its outcome.
private final class OpenRequest: Workload {
    let name = "a write of the scenario"
    var isQuiet = false

    func begin() {}
    func windDown() {}
}
