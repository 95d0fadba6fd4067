import Controller
import Core
import Messages
import Metadata
import Networking
import Replicas
import Serving

/// DescribeTopicPartitions, key 75, version 0: partitions in pages, with their eligible leader replicas (KIP-966).
///
/// Topics are sorted by name. If the partition limit is reached, the cursor contains the start of the next page. A
/// cursor with a negative partition, or in a topic that is not requested, is an INVALID_REQUEST for all topics.
struct DescribeTopicPartitionsHandler: Sendable {
    let metadata: PublishedMetadata
    let suspicions: PeerSuspicions
    /// The maximum number of partitions in a response: `max.request.partition.size.limit`.
    let partitionsMax: Int

    func handle(_ request: Request) throws {
        let message = try request.decode(DescribeTopicPartitionsRequest.self)
        let view = ListenerView(
            image: self.metadata.current.image, listener: request.connection.listenerName,
            suspected: self.suspicions.current(now: request.receivedAt))
        let wanted = message.topics.map(\.name)
        if let cursor = message.cursor,
            cursor.partitionIndex < 0 || !(wanted.isEmpty || wanted.contains(cursor.topicName))
        {
            var response = DescribeTopicPartitionsResponse()
            response.topics = wanted.map { TopicPartitionPage.refusal(.invalidRequest, $0) }
            request.respond(response)
            return
        }
        let names = wanted.isEmpty ? self.metadata.sortedTopics(of: view.image).map(\.name) : Set(wanted).sorted()
        var denied: [TopicPartitionPage.Topic] = []
        let limit = min(Int(message.responsePartitionLimit), self.partitionsMax)
        var page = TopicPartitionPage(view: view, limit: limit)
        for name in names {
            if let cursor = message.cursor, name < cursor.topicName { continue }
            guard !wanted.isEmpty || request.mayList(.topic, name) else { continue }
            if !wanted.isEmpty, let denial = request.denial(.topic, name) {
                denied.append(TopicPartitionPage.refusal(denial, name))
                continue
            }
            let first = message.cursor.flatMap { $0.topicName == name ? $0.partitionIndex : nil } ?? 0
            page.append(topic: name, from: first, reportsMissing: !wanted.isEmpty)
            if page.response.nextCursor != nil { break }
        }
        var response = page.response
        for index in response.topics.indices {
            response.topics[index].topicAuthorizedOperations = request.authorizedOperations(
                on: .topic, response.topics[index].name ?? "")
        }
        response.topics += denied
        request.respond(response)
    }
}

/// A response that is being built.
struct TopicPartitionPage {
    let view: ListenerView
    private(set) var response = DescribeTopicPartitionsResponse()
    private var partitionsLeft: Int

    typealias Topic = DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic
    typealias Partition = DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponsePartition

    /// - Parameter limit: the maximum number of partitions. The response contains at least one.
    init(view: ListenerView, limit: Int) {
        self.view = view
        self.partitionsLeft = max(1, limit)
    }

    /// Adds the partitions of a topic from `first` on. Sets the cursor if the page is full.
    mutating func append(topic name: String, from first: PartitionIndex, reportsMissing: Bool) {
        guard self.partitionsLeft > 0 else {
            self.setCursor(name, first)
            return
        }
        var answer = Topic()
        answer.name = name
        answer.isInternal = InternalTopic.isInternal(name)
        guard let topic = self.view.image.topic(named: name) else {
            guard reportsMissing else { return }
            answer.errorCode = TopicName.isValid(name) ? .unknownTopicOrPartition : .invalidTopicException
            self.response.topics.append(answer)
            return
        }
        answer.topicId = topic.id
        let end = min(topic.partitions.count, Int(first.rawValue) + self.partitionsLeft)
        for index in min(Int(first.rawValue), end)..<end {
            answer.partitions.append(self.partition(PartitionIndex(rawValue: Int32(index)), topic.partitions[index]))
        }
        self.partitionsLeft -= answer.partitions.count
        self.response.topics.append(answer)
        if end < topic.partitions.count { self.setCursor(name, PartitionIndex(rawValue: Int32(end))) }
    }

    static func refusal(_ error: ErrorCode, _ name: String) -> Topic {
        var answer = Topic()
        answer.name = name
        answer.errorCode = error
        return answer
    }

    private mutating func setCursor(_ name: String, _ index: PartitionIndex) {
        var cursor = DescribeTopicPartitionsResponse.Cursor()
        cursor.topicName = name
        cursor.partitionIndex = index
        self.response.nextCursor = cursor
    }

    private func partition(_ index: PartitionIndex, _ state: PartitionState) -> Partition {
        var answer = Partition()
        answer.partitionIndex = index
        answer.errorCode = self.view.leaderError(of: state, missingListener: .listenerNotFound)
        answer.leaderId = answer.errorCode == .leaderNotAvailable ? .none : state.leader
        answer.leaderEpoch = state.leaderEpoch
        answer.replicaNodes = state.replicas
        answer.isrNodes = state.isr
        answer.eligibleLeaderReplicas = state.eligibleLeaders
        answer.lastKnownElr = state.lastKnownEligibleLeaders
        answer.offlineReplicas = self.view.offlineReplicas(of: state)
        return answer
    }
}
