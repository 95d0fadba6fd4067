package import Configuration
import Core
package import Messages
package import Metadata
import Networking
import Replicas
import Synchronization
import Wire

/// Creates missing topics that clients request. Each topic is requested from the controller only once at a time.
///
/// The creation precedes whatever the client asks of the controller afterwards, because both use the `ForwardingQueue`.
package final class AutoTopicCreation: Sendable {
    private typealias Refusal = (code: ErrorCode, reason: String)

    private let queue: ForwardingQueue
    private let configuration: BrokerConfiguration
    private let metadata: PublishedMetadata
    private let underWay = Mutex<Set<String>>([])
    /// The controller's reasons, only for internal topics, which limits their number.
    private let refusals = Mutex<[String: Refusal]>([:])

    package init(queue: ForwardingQueue, configuration: BrokerConfiguration, metadata: PublishedMetadata) {
        self.queue = queue
        self.configuration = configuration
        self.metadata = metadata
    }

    /// Sends a CreateTopics request for those of `names` that are not already being created. It is sent on behalf of
    /// `caller`, or of this broker if `caller` is nil, which is used for internal topics. Thread-safe.
    package func create(_ names: [String], for caller: Caller?) {
        self.create(names.map { self.topic(named: $0) }, for: caller) { results in
            if caller == nil { self.noteRefusals(in: results) }
        }
    }

    /// The same for topics with their own settings.
    ///
    /// - Parameter completion: gets the controller's results on any thread. It is not called if there are none.
    package func create(
        _ topics: [CreateTopicsRequest.CreatableTopic], for caller: Caller?,
        completion: @escaping @Sendable ([CreateTopicsResponse.CreatableTopicResult]) -> Void
    ) {
        let fresh = self.underWay.withLock { underWay in
            topics.filter { !InternalTopic.isOwn($0.name) && underWay.insert($0.name).inserted }
        }
        guard !fresh.isEmpty else { return }
        var request = CreateTopicsRequest()
        request.timeoutMs = Int32(clamping: self.configuration.network.requestTimeout.milliseconds)
        request.topics = fresh
        let done: @Sendable (CreateTopicsResponse?) -> Void = { response in
            if let response { completion(response.topics) }
            self.underWay.withLock { $0.subtract(fresh.map(\.name)) }
        }
        if let caller {
            self.queue.send(Self.frame(request, clientID: caller.clientID), from: caller) { result in
                guard case .success(let forwarded) = result else { return done(nil) }
                done(forwarded.envelope.responseData.flatMap(Self.response))
            }
        } else {
            self.queue.send(request, isMisdirected: { $0.topics.contains { $0.errorCode == .notController } }) {
                guard case .success(let response) = $0 else { return done(nil) }
                done(response)
            }
        }
    }

    /// Why the topic of a coordinator does not exist, for an error message. Thread-safe.
    package func absence(of topic: String) -> String {
        guard let refusal = self.refusals.withLock({ $0[topic] }) else { return "the topic \(topic) is being created" }
        let cause = "the topic \(topic) cannot be created: \(refusal.reason)"
        guard refusal.code == .invalidReplicationFactor, let config = self.configuration.factorKey(ofInternal: topic)
        else { return cause }
        return cause
            + " It needs \(config) brokers that are neither cordoned nor decommissioned; "
            + "start, uncordon or recommission brokers, or lower that config"
    }

    private func noteRefusals(in results: [CreateTopicsResponse.CreatableTopicResult]) {
        for topic in results where InternalTopic.isInternal(topic.name) {
            let exists = topic.errorCode == .noError || topic.errorCode == .topicAlreadyExists
            let refusal = (topic.errorCode, topic.errorMessage ?? "\(topic.errorCode)")
            self.refusals.withLock { $0[topic.name] = exists ? nil : refusal }
        }
    }

    /// Creates topics on behalf of this broker. `completion` gets the first error as text, on any thread. Thread-safe.
    package func create(_ request: CreateTopicsRequest, completion: @escaping @Sendable (String?) -> Void) {
        self.queue.send(request, isMisdirected: { $0.topics.contains { $0.errorCode == .notController } }) { result in
            switch result {
            case .success(let response):
                let refused = response.topics.first { $0.errorCode != .noError && $0.errorCode != .topicAlreadyExists }
                completion(refused.map { $0.errorMessage ?? "\($0.errorCode)" })
            case .failure(let failure): completion("\(failure)")
            }
        }
    }

    /// The same for one topic, whose creator notices by the metadata whether it exists. Thread-safe.
    package func create(own topic: CreateTopicsRequest.CreatableTopic) {
        var request = CreateTopicsRequest()
        request.timeoutMs = Int32(clamping: self.configuration.network.requestTimeout.milliseconds)
        request.topics = [topic]
        guard self.underWay.withLock({ $0.insert(topic.name).inserted }) else { return }
        self.create(request) { _ in self.underWay.withLock { _ = $0.remove(topic.name) } }
    }

    /// Adds partitions on behalf of this broker, and calls `completion` on any thread, whatever the result. Thread-safe.
    package func grow(_ request: CreatePartitionsRequest, completion: @escaping @Sendable () -> Void) {
        self.queue.send(
            request, isMisdirected: { $0.results.contains { $0.errorCode == .notController } },
            completion: { _ in completion() })
    }

    private func topic(named name: String) -> CreateTopicsRequest.CreatableTopic {
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = name
        topic.numPartitions = self.configuration.topicCreation.partitionCount
        topic.replicationFactor = self.configuration.chosenReplicationFactor ?? -1
        let (shape, configs): (InternalTopicConfiguration, KeyValuePairs<String, String>)
        switch name {
        case InternalTopic.offsets:
            (shape, configs) = (self.configuration.offsetsTopic, ["compression.type": "producer"])
        case InternalTopic.transactions:
            shape = self.configuration.transactionTopic
            configs = ["compression.type": "uncompressed", "unclean.leader.election.enable": "false"]
        case InternalTopic.shares:
            shape = self.configuration.shareTopic
            configs = ["compression.type": "producer", "retention.ms": "-1", "retention.bytes": "-1"]
        default:
            return topic
        }
        topic.numPartitions = shape.partitionCount
        topic.replicationFactor = self.configuration.replicationFactor(
            ofInternal: name, in: self.metadata.current.image)
        var values = configs.map { ($0.key, $0.value) }
        // The share coordinator needs all updates after a snapshot, which have the same key.
        values += [
            ("cleanup.policy", name == InternalTopic.shares ? "delete" : "compact"),
            ("segment.bytes", "\(shape.segmentBytes)"),
        ]
        // A topic with fewer replicas gets its minimum from the controller when it has grown.
        let minimumKey =
            name == InternalTopic.shares ? "share.coordinator.state.topic.min.isr" : "transaction.state.log.min.isr"
        let isChosen = self.configuration.isSet(minimumKey) || self.configuration.factorKey(ofInternal: name) != nil
        if let minimum = shape.minInsyncReplicas, isChosen || topic.replicationFactor >= DefaultReplication.factor {
            values.append(("min.insync.replicas", "\(minimum)"))
        }
        topic.configs = values.map { .init($0, $1) }
        return topic
    }

    /// The request with a header, as a client would send it.
    private static func frame(_ request: CreateTopicsRequest, clientID: String?) -> ByteSlice {
        let version = CreateTopicsRequest.validVersions.upperBound
        var writer = ByteWriter(capacity: 256)
        writer.writeInt16(APIKey.createTopics.rawValue)
        writer.writeInt16(version)
        writer.writeInt32(0)
        writer.writeNullableString(clientID, compact: false)
        writer.writeUnsignedVarint(0)
        request.encode(into: &writer, version: version)
        return writer.finish()
    }

    /// The body of the response to such a request; nil if it is damaged, and the client's next request tries again.
    private static func response(_ frame: ByteSlice) -> CreateTopicsResponse? {
        var reader = ByteReader(frame)
        do throws(DecodeError) {
            _ = try reader.readInt32()
            try reader.skipTaggedFields()
            return try CreateTopicsResponse(from: &reader, version: CreateTopicsRequest.validVersions.upperBound)
        } catch {
            return nil
        }
    }
}

extension BrokerConfiguration {
    /// The replication factor with which this broker creates an internal topic now.
    package func replicationFactor(ofInternal topic: String, in image: MetadataImage) -> Int16 {
        guard self.factorKey(ofInternal: topic) != nil else { return Int16(image.defaultReplicationFactor()) }
        switch topic {
        case InternalTopic.transactions: return self.transactionTopic.replicationFactor
        case InternalTopic.shares: return self.shareTopic.replicationFactor
        default: return self.offsetsTopic.replicationFactor
        }
    }

    /// The config that is set for the replication factor of an internal topic; nil if it follows the number of brokers.
    fileprivate func factorKey(ofInternal topic: String) -> String? {
        DefaultReplication.factorKeys(ofInternal: topic).first(where: self.isSet)
    }
}

extension CreateTopicsRequest.CreatableTopic {
    /// One of the topics that only brokers write, with one partition. Everything on which they depend is set, because the
    /// defaults of the cluster are meant for users' topics.
    package init(own name: String, replicationFactor: Int16) {
        self.init()
        self.name = name
        self.numPartitions = 1
        self.replicationFactor = replicationFactor
        self.configs = [
            ("compression.type", "producer"), ("max.message.bytes", "8388608"),
            ("message.timestamp.type", "CreateTime"),
            ("message.timestamp.before.max.ms", "\(Int64.max)"), ("message.timestamp.after.max.ms", "\(Int64.max)"),
            ("retention.bytes", "-1"), ("segment.bytes", "16777216"), ("preallocate", "false"),
        ].map { .init($0, $1) }
    }

    /// Such a topic that is compacted, and whose committed records survive a power loss of all brokers.
    package init(flushed name: String, replicationFactor: Int16) {
        self.init(own: name, replicationFactor: replicationFactor)
        self.configs += [
            .init("cleanup.policy", "compact"), .init("flush.messages", "1"),
            .init("delete.retention.ms", "86400000"), .init("unclean.leader.election.enable", "false"),
        ]
        if replicationFactor >= DefaultReplication.factor { self.configs.append(.init("min.insync.replicas", "2")) }
    }
}
