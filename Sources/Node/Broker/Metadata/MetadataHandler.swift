import Configuration
import Controller
import Core
import Messages
import Metadata
import Networking
import Replicas
import Serving
import System

/// Metadata, key 3, versions 0-13: brokers, topics and leaders. Creates missing topics if allowed.
///
/// Version 0: an empty list requests all topics, and a replica on an unavailable broker is an error. 1: null requests
/// all topics; internal flag, rack, controller. 2: cluster id. 4: flag for topic creation. 5: offline replicas. 6:
/// LISTENER_NOT_FOUND for a leader without the listener. 7: leader epoch. 8: authorized operations. 10: topic ids, used
/// in requests from version 12.
struct MetadataHandler: Sendable {
    let replication: ReplicaServices
    let metadata: PublishedMetadata
    let clusterID: String
    let steering: ClientSteering
    let topicCreation: AutoTopicCreation

    /// If a partition's leader is suspected to have failed, the response waits up to this long for the election of a
    /// new leader. This is longer than the quorum needs to elect a controller first. Without the wait, librdkafka would
    /// retry only after a second. Later requests of the connection are delayed, too.
    private static let electionWaitMax = Interval.milliseconds(500)
    private static let electionCheckInterval = Interval.milliseconds(5)

    /// Topics that are listed in one turn of a loop, where all are asked for.
    private static let topicsPerTurn = 200

    func handle(_ request: Request) throws {
        let message = try request.decode(MetadataRequest.self)
        self.replication.suspicions.checkConnections(now: request.loop.now)
        self.answer(request, message)
    }

    private func answer(_ request: Request, _ message: MetadataRequest) {
        let loop = request.loop
        let suspected = self.replication.suspicions.current(now: loop.now)
        let snapshot = self.metadata.current
        let listing = TopicListing(
            view: ListenerView(
                image: snapshot.image, listener: request.connection.listenerName,
                suspected: suspected, aside: self.steering.standsAside ? self.replication.configuration.nodeID : nil),
            request: request, version: request.apiVersion,
            includesTopicOperations: message.includeTopicAuthorizedOperations)

        guard let wanted = message.topics, !(request.apiVersion == 0 && wanted.isEmpty) else {
            self.answer(
                request, message, listing, topics: self.metadata.sortedTopics(of: snapshot.image)[...], after: [])
            return
        }
        // Duplicate topics are answered once. The name of a topic with an id is ignored.
        var named: Set<NamedTopic> = []
        var topics = wanted.filter {
            // Clients cannot read a result without a name and an id.
            if request.apiVersion >= 12, $0.name == nil, $0.topicId == .zero { return false }
            return named.insert(NamedTopic(name: $0.topicId == .zero ? $0.name : nil, id: $0.topicId)).inserted
        }
        .map { listing.topic($0) }
        if !suspected.isEmpty, loop.now < request.receivedAt + Self.electionWaitMax,
            topics.contains(where: { $0.partitions.contains { $0.errorCode == .leaderNotAvailable } })
        {
            self.answer(request, message, afterChangeOf: snapshot, suspected)
            return
        }
        if message.allowAutoTopicCreation || request.apiVersion < 4,
            self.replication.configuration.topicCreation.autoCreateEnable
        {
            for index in topics.indices where !Self.mayCreate(topics[index], request) {
                topics[index].errorCode = .topicAuthorizationFailed
            }
            // The response contains UNKNOWN_TOPIC_OR_PARTITION, and the client retries until the topic exists.
            self.topicCreation.create(
                topics.filter { $0.errorCode == .unknownTopicOrPartition }.compactMap(\.name), for: request.caller)
        }
        self.respond(request, message, listing, topics)
    }

    /// Waits for an election. The response is built again only when it may be different, or when the wait is over.
    private func answer(
        _ request: Request, _ message: MetadataRequest, afterChangeOf snapshot: PublishedMetadata.Snapshot,
        _ suspected: Set<NodeID>
    ) {
        _ = request.loop.schedule(after: Self.electionCheckInterval) {
            let now = request.loop.now
            guard now < request.receivedAt + Self.electionWaitMax, self.metadata.current === snapshot,
                self.replication.suspicions.current(now: now) == suspected
            else { return self.answer(request, message) }
            self.answer(request, message, afterChangeOf: snapshot, suspected)
        }
    }

    /// Lists topics, a limited number in each turn of the loop, and responds when all are listed.
    private func answer(
        _ request: Request, _ message: MetadataRequest, _ listing: TopicListing, topics: ArraySlice<TopicImage>,
        after listed: [[MetadataResponse.MetadataResponseTopic]]
    ) {
        let allowed = topics.prefix(Self.topicsPerTurn).filter { request.mayList(.topic, $0.name) }
        // The parts are joined at the end, because each turn would otherwise copy all topics before it.
        let parts = listed + [allowed.map { listing.topic($0) }]
        let rest = topics.dropFirst(Self.topicsPerTurn)
        guard !rest.isEmpty else {
            self.respond(request, message, listing, parts.flatMap(\.self))
            return
        }
        _ = request.loop.schedule(after: .zero) {
            self.answer(request, message, listing, topics: rest, after: parts)
        }
    }

    /// Whether a missing topic may be created for the caller.
    private static func mayCreate(_ topic: MetadataResponse.MetadataResponseTopic, _ request: Request) -> Bool {
        guard topic.errorCode == .unknownTopicOrPartition || topic.errorCode == .invalidTopicException,
            let name = topic.name
        else { return true }
        return request.allows(.create, on: .cluster, ResourceType.clusterName, audit: .probe)
            || request.allows(.create, on: .topic, name)
    }

    private func respond(
        _ request: Request, _ message: MetadataRequest, _ listing: TopicListing,
        _ topics: [MetadataResponse.MetadataResponseTopic]
    ) {
        var response = MetadataResponse()
        var fenced = self.replication.suspicions.stillListed(now: request.loop.now)
        // Most clients give up their requests to a silent broker only when it is no longer listed.
        if !fenced.isEmpty { fenced.subtract(listing.view.image.suspectedBrokers) }
        var listed = listing.view.listedBrokers(with: fenced)
        // The last broker is fenced while it stops. After a response without brokers, librdkafka never connects again.
        if listed.isEmpty { listed = listing.view.listedBrokers(with: [self.replication.configuration.nodeID]) }
        // A client goes on asking a broker that answers, unless that is no longer listed.
        if let aside = listing.view.aside, listed.count > 1,
            !topics.contains(where: { $0.partitions.contains { $0.leaderId == aside } })
        {
            listed.removeAll { $0.broker.id == aside }
        }
        response.brokers = listed.map { broker, endpoint in
            var answer = MetadataResponse.MetadataResponseBroker()
            answer.nodeId = broker.id
            answer.host = endpoint.host
            answer.port = Int32(endpoint.port)
            answer.rack = broker.rack
            return answer
        }
        response.clusterId = self.clusterID
        var random = SeededRandom(seed: self.replication.seeds.next())
        response.controllerId = listing.view.brokerForController(random: &random)
        response.topics = topics
        if message.includeClusterAuthorizedOperations {
            response.clusterAuthorizedOperations = request.authorizedClusterOperations()
        }
        request.respond(response)
    }
}

/// The name or id of a topic in a request.
private struct NamedTopic: Hashable {
    let name: String?
    let id: TopicID
}

/// Creates the topic entries of a response for one listener and version.
private struct TopicListing: Sendable {
    let view: ListenerView
    let request: Request
    let version: Int16
    let includesTopicOperations: Bool

    func topic(_ wanted: MetadataRequest.MetadataRequestTopic) -> MetadataResponse.MetadataResponseTopic {
        if let name = wanted.name, wanted.topicId == .zero {
            // The response does not reveal whether the topic exists.
            return self.request.denial(.topic, name).map { self.refusal($0, name) } ?? self.topic(named: name)
        }
        var answer = MetadataResponse.MetadataResponseTopic()
        answer.topicId = wanted.topicId
        guard self.version >= 12 else {
            // Versions 10 and 11 have the field, but the clients do not use it.
            answer.name = wanted.name
            answer.errorCode = .invalidRequest
            return answer
        }
        guard let topic = self.view.image.topic(id: wanted.topicId) else {
            answer.name = nil
            answer.errorCode = .unknownTopicID
            return answer
        }
        if let denial = self.request.denial(.topic, topic.name) {
            answer.name = nil
            answer.errorCode = denial
            return answer
        }
        return self.topic(topic)
    }

    private func refusal(_ error: ErrorCode, _ name: String) -> MetadataResponse.MetadataResponseTopic {
        var answer = MetadataResponse.MetadataResponseTopic()
        answer.name = name
        answer.errorCode = error
        if self.includesTopicOperations {
            answer.topicAuthorizedOperations = self.request.authorizedOperations(on: .topic, name)
        }
        return answer
    }

    private func topic(named name: String) -> MetadataResponse.MetadataResponseTopic {
        if let topic = self.view.image.topic(named: name) { return self.topic(topic) }
        var answer = self.refusal(TopicName.isValid(name) ? .unknownTopicOrPartition : .invalidTopicException, name)
        answer.isInternal = InternalTopic.isInternal(name)
        return answer
    }

    func topic(_ topic: TopicImage) -> MetadataResponse.MetadataResponseTopic {
        var answer = MetadataResponse.MetadataResponseTopic()
        answer.name = topic.name
        answer.topicId = topic.id
        answer.isInternal = InternalTopic.isInternal(topic.name)
        answer.partitions = zip(topic.partitionIndexes, topic.partitions).map { self.partition($0, $1) }
        if self.includesTopicOperations {
            answer.topicAuthorizedOperations = self.request.authorizedOperations(on: .topic, topic.name)
        }
        return answer
    }

    private func partition(
        _ index: PartitionIndex, _ state: PartitionState
    ) -> MetadataResponse.MetadataResponsePartition {
        var answer = MetadataResponse.MetadataResponsePartition()
        answer.partitionIndex = index
        answer.leaderEpoch = state.leaderEpoch
        answer.offlineReplicas = self.view.offlineReplicas(of: state)
        answer.errorCode = self.view.leaderError(
            of: state, missingListener: self.version >= 6 ? .listenerNotFound : .leaderNotAvailable)
        answer.leaderId = answer.errorCode == .leaderNotAvailable ? .none : state.leader
        let hidesUnreachable = self.version == 0
        answer.replicaNodes = hidesUnreachable ? self.reachable(state.replicas) : state.replicas
        answer.isrNodes = hidesUnreachable ? self.reachable(state.isr) : state.isr
        if hidesUnreachable, answer.errorCode == .noError, answer.replicaNodes.count < state.replicas.count {
            answer.errorCode = .replicaNotAvailable
        }
        return answer
    }

    private func reachable(_ nodes: [NodeID]) -> [NodeID] {
        nodes.filter { self.view.endpoint(of: $0) != nil }
    }
}
