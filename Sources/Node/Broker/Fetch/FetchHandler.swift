import Core
import Messages
import Networking
import Replicas
import Replication
import Serving
import Synchronization
import System

/// Fetch, key 1, versions 0-18, for consumers and followers.
///
/// Versions 0-1: message format 0. 2-3: message format 1. 3: a limit for the whole response, and at least one message.
/// 4: stored batches, isolation level. 5: log start offset. 6: KAFKA_STORAGE_ERROR. 7: fetch sessions (KIP-227). 9:
/// current leader epoch. 10: zstd. 11: rack of the consumer (KIP-392). 12: last fetched epoch and diverging epoch. 13:
/// topic ids. 15: replica state as a tagged field. 16: endpoints of leaders. 17: directory ids. 18: high watermark of
/// the follower.
struct FetchHandler: Sendable {
    let source: FetchSource
    /// The listener on which other brokers fetch.
    let interBrokerListener: String

    static let versions: ClosedRange<Int16> = 0...18

    func handle(_ request: Request) throws {
        let message = try request.decode(FetchRequest.self)
        let replicaID = request.apiVersion >= 15 ? message.replicaState.replicaId : message.replicaId
        if replicaID >= 0, let envelope = request.envelope { return envelope.refuse(.invalidRequest) }
        // With an authorizer, followers need CLUSTER_ACTION. Without one, they must use the inter-broker listener.
        if replicaID >= 0, !request.caller.identity.access.isEnabled,
            request.connection.listenerName != self.interBrokerListener
        {
            throw RequestError(.invalidField, "replica \(replicaID) must fetch on the inter-broker listener")
        }
        if replicaID < 0, let delay = self.source.meters.throughput.whereNeeded?.delay(of: request, .fetch) {
            _ = request.loop.schedule(after: delay) { [request = request.withoutBytes()] in
                guard request.largeRequestLoop != nil || !request.connection.isClosed else { return }
                self.serve(message, of: replicaID, request)
            }
        } else {
            self.serve(message, of: replicaID, request)
        }
    }

    private func serve(_ message: FetchRequest, of replicaID: NodeID, _ request: Request) {
        // A client that only claims to be a follower gets none of its privileges.
        let repairs = replicaID == .debuggingReplica && self.isFromBroker(request)
        let access = FetchAccess(request, isFollower: replicaID >= 0 || repairs)
        var reader = FetchReader(
            message: message, version: request.apiVersion, replicaID: access.deniesAll ? -1 : replicaID)
        // A leader's damaged batch is not committed while one follower lacks it, but another one may have it.
        if repairs { reader.isolation = .logEnd }
        if request.throttle != nil { reader.limit(byQuotasOf: request) }
        if !reader.isFollower {
            reader.limit(to: self.source.fetchBytesMax)
            if let limit = self.source.meters.throughput.whereNeeded?.fetchBytesMax(for: request.caller.account) {
                reader.limit(to: limit)
            }
        }
        if reader.isFollower, request.largeRequestLoop == nil { request.connection.closeFirstOnExit() }
        var loop = self.source.loops.servingLoop(of: request.loop)
        let requested = FetchPartitions(message, version: request.apiVersion)
        let context = self.source.loops.fetchSessions.withLock {
            $0.begin(reader.session, partitions: requested.wanted, forgotten: requested.forgotten, now: loop.loop.now)
        }
        var partitions: [FetchSessionPartition] = []
        partitions.reserveCapacity(requested.wanted.count)
        switch context {
        case .refused(let error):
            request.respond(FetchResponse(error: error))
            return
        case .sessionless, .full:
            for (slot, wanted) in requested.wanted.enumerated() {
                partitions.append(FetchSessionPartition(request: wanted, slot: Int32(slot)))
            }
        case .incremental(let turn):
            self.source.loops.fetchSessions.withLock { $0.list(turn, into: &partitions) }
        }
        // A small request can belong to a large session.
        if partitions.count > Self.partitionsMax { loop = self.source.loops.largeRequests }
        guard loop.loop.isInEventLoop else {
            loop.loop.execute { [loop, reader, partitions] in
                self.begin(request, reader, access, context, partitions, on: loop)
            }
            return
        }
        self.begin(request, reader, access, context, partitions, on: loop)
    }

    /// Whether the caller could fetch as a follower.
    private func isFromBroker(_ request: Request) -> Bool {
        guard request.envelope == nil else { return false }
        guard request.caller.identity.access.isEnabled else {
            return request.connection.listenerName == self.interBrokerListener
        }
        return request.clusterDenial() == nil
    }

    private func begin(
        _ request: Request, _ reader: FetchReader, _ access: FetchAccess, _ context: FetchContext,
        _ partitions: [FetchSessionPartition], on loop: ServingLoop
    ) {
        WaitingFetch(
            request, source: self.source, loop: loop, reader: reader, access: access, context: context,
            partitions: partitions
        ).begin()
    }

    /// The maximum number of partitions that are read on the loop of a connection.
    private static let partitionsMax = 5000
}

/// The client of a fetch and its limits.
struct FetchReader {
    let replicaID: NodeID
    let brokerEpoch: BrokerEpoch
    var isolation: FetchIsolation
    let session: FetchSessionRequest
    let maxWait: Interval
    private(set) var minBytes: Int
    private(set) var maxBytes: Int
    /// The rack of the client; nil if it is unknown.
    let rack: String?
    let version: Int16

    /// A paused connection notices only by a response that its client has gone.
    static let waitMax = Interval.seconds(120)

    init(message: FetchRequest, version: Int16, replicaID: NodeID) {
        self.replicaID = replicaID
        self.brokerEpoch = message.replicaState.replicaEpoch
        // A session would keep the names in memory.
        let hasValidNames = message.topics.allSatisfy { $0.topic.utf8.count <= TopicPartition.topicLengthMax }
        self.session = FetchSessionRequest(
            metadata: version >= 7 && hasValidNames
                ? FetchSessionMetadata(sessionID: message.sessionId, epoch: message.sessionEpoch) : .sessionless,
            usesTopicIDs: version >= 13, isFollower: replicaID >= 0)
        if replicaID >= 0 {
            self.isolation = .logEnd
        } else {
            self.isolation = message.isolationLevel == 1 ? .lastStable : .highWatermark
        }
        self.maxWait = min(.milliseconds(Int64(max(0, message.maxWaitMs))), Self.waitMax)
        self.minBytes = Int(max(0, min(message.minBytes, message.maxBytes)))
        self.maxBytes = Int(max(0, message.maxBytes))
        self.rack = message.rackId.isEmpty ? nil : message.rackId
        self.version = version
    }

    var isFollower: Bool { self.replicaID >= 0 }

    /// Limits the response size to what the client's quota allows. A larger response would only be throttled.
    mutating func limit(byQuotasOf request: Request) {
        guard !self.isFollower else {
            // Large requests are counted; followers send them only when they begin.
            guard request.largeRequestLoop == nil else { return }
            request.connection.served?.isServingFollower = true
            return
        }
        if let limit = request.fetchBytesMax { self.limit(to: limit) }
    }

    mutating func limit(to limit: Int) {
        self.maxBytes = min(self.maxBytes, limit)
        self.minBytes = min(self.minBytes, self.maxBytes)
    }

    /// The message format for clients that do not support record batches.
    var legacyMagic: Int8? {
        switch self.version {
        case ...1: 0
        case 2...3: 1
        default: nil
        }
    }

    /// Up to version 2, the partition limit also applies to the first message.
    var hasHardLimits: Bool { self.version <= 2 }

    /// Clients support zstd since version 10.
    var knowsZstd: Bool { self.version >= 10 }
}

/// The partitions of a request in the form that fetch sessions use.
struct FetchPartitions {
    private(set) var wanted: [FetchPartitionRequest] = []
    private(set) var forgotten: [FetchPartitionKey] = []

    init(_ message: FetchRequest, version: Int16) {
        self.wanted.reserveCapacity(message.topics.reduce(0) { $0 + $1.partitions.count })
        for topic in message.topics {
            for partition in topic.partitions {
                self.wanted.append(
                    FetchPartitionRequest(
                        key: Self.key(topic.topic, topic.topicId, partition.partition, version),
                        currentLeaderEpoch: partition.currentLeaderEpoch, fetchOffset: partition.fetchOffset,
                        lastFetchedEpoch: partition.lastFetchedEpoch, logStartOffset: partition.logStartOffset,
                        maxBytes: partition.partitionMaxBytes))
            }
        }
        if self.mayHaveRepetitions { self.removeRepetitions() }
        for topic in message.forgottenTopicsData {
            for partition in topic.partitions {
                self.forgotten.append(Self.key(topic.topic, topic.topicId, partition, version))
            }
        }
    }

    /// Whether a partition may occur more than once. Comparing a few partitions is faster than hashing them.
    private var mayHaveRepetitions: Bool {
        guard self.wanted.count <= 8 else { return true }
        return self.wanted.indices.contains { index in
            let key = self.wanted[index].key
            return self.wanted[..<index].contains { $0.key.partition == key.partition && $0.key == key }
        }
    }

    /// Removes duplicate partitions. The last entry is kept in the position of the first one.
    private mutating func removeRepetitions() {
        var places: [FetchPartitionKey: Int] = Dictionary(minimumCapacity: self.wanted.count)
        var kept = 0
        for index in self.wanted.indices {
            let partition = self.wanted[index]
            let place = places[partition.key] ?? kept
            self.wanted[place] = partition
            guard place == kept else { continue }
            places[partition.key] = kept
            kept += 1
        }
        self.wanted.removeLast(self.wanted.count - kept)
    }

    private static func key(
        _ topic: String, _ topicID: TopicID, _ partition: PartitionIndex, _ version: Int16
    ) -> FetchPartitionKey {
        version >= 13
            ? FetchPartitionKey(topicID: topicID, partition: partition)
            : FetchPartitionKey(topic: topic, partition: partition)
    }
}
