import Coordination
import Core
import Messages
import Metadata
import Networking
import Replicas
import Serving

/// DescribeShareGroupOffsets, key 90, versions 0-1: the start offsets that the share coordinators have stored.
/// Only the group's coordinator responds, because it knows where added partitions will begin.
///
/// Version 1: the lag. Unlike Kafka's, it is never negative, and deleted records do not count.
struct DescribeShareOffsetsHandler: Sendable {
    let calls: GroupCalls
    let state: ShareStateClient
    let ends: PartitionEnds

    private typealias Wanted = DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup
    private typealias GroupResult = DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup
    private typealias TopicResult = DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseTopic
    private typealias PartitionResult = DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition

    /// The result of a group without its lags, and the stored states from which they are computed.
    private struct Draft: Sendable {
        var result = GroupResult()
        var states: [TopicPartition: ShareState] = [:]

        init(_ group: String, _ error: ErrorCode = .noError, _ message: String? = nil) {
            self.result.groupId = group
            self.result.errorCode = error
            self.result.errorMessage = message
        }
    }

    /// Each group takes requests of its own to the share coordinators.
    private static let groupsMax = 1000

    func handle(_ request: Request) throws {
        var seen: Set<ExactText> = []
        let groups = try request.decode(DescribeShareGroupOffsetsRequest.self).groups.filter {
            seen.insert(ExactText($0.groupId)).inserted
        }
        let waiting = request.withoutBytes()
        let drafts = CollectedParts<Draft>(count: groups.count) { self.respond(to: waiting, with: $0) }
        for (place, group) in groups.enumerated() {
            guard place < Self.groupsMax else {
                let message = "A request can describe \(Self.groupsMax) groups. Send the others in another one."
                drafts.add(Draft(group.groupId, .invalidRequest, message), at: place)
                continue
            }
            self.describe(group, for: waiting) { drafts.add($0, at: place) }
        }
    }

    private func describe(_ wanted: Wanted, for request: Request, completion: @escaping @Sendable (Draft) -> Void) {
        let group = wanted.groupId
        if let refusal = self.calls.shareRefusal(of: group, request) {
            return completion(Draft(group, refusal.code, refusal.message))
        }
        self.calls.askAdmitted(request, of: group, .listSharePartitions(group)) { reply in
            switch reply {
            case .answer(.listSharePartitions(let initialized, let added)):
                let image = self.calls.services.metadata.current.image
                let results = Self.results(wanted, or: PartitionsByTopic(initialized.all + added.all), request, image)
                self.read(
                    results, of: group, initialized: Set(initialized.all), added: Set(added.all), image,
                    completion: completion)
            case .answer: preconditionFailure("the response of the coordinator has another type")
            case .refused(let error): completion(Draft(group, error))
            }
        }
    }

    /// The partitions that a request names, or else those of the group.
    private static func results(
        _ wanted: Wanted, or known: PartitionsByTopic, _ request: Request, _ image: MetadataImage
    ) -> [TopicResult] {
        guard let topics = wanted.topics else {
            return known.named(in: image).filter { request.mayList(.topic, $0.topic.name) }.map { topic, partitions in
                Self.result(topic.name, topic.id, partitions, .noError)
            }
        }
        var seen: [ExactText: Set<PartitionIndex>] = [:]
        return topics.map { topic in
            let partitions = topic.partitions.filter {
                seen[ExactText(topic.topicName), default: []].insert($0).inserted
            }
            let denial = request.denial(.topic, topic.topicName)
            let id = denial == nil ? image.topicIDs[topic.topicName] : nil
            return Self.result(topic.topicName, id ?? .zero, partitions, denial ?? .noError)
        }
    }

    /// The result for partitions that have no state.
    private static func result(
        _ name: String, _ id: TopicID, _ partitions: [PartitionIndex], _ error: ErrorCode
    ) -> TopicResult {
        var topic = TopicResult()
        topic.topicName = name
        topic.topicId = id
        topic.partitions = partitions.map { index in
            var partition = PartitionResult()
            partition.partitionIndex = index
            partition.startOffset = .unknown
            partition.leaderEpoch = 0
            partition.errorCode = error
            return partition
        }
        return topic
    }

    /// Fills in what the share coordinators have for those of the partitions that exist.
    ///
    /// - Parameter added: the partitions that the group will begin at offset 0.
    private func read(
        _ topics: [TopicResult], of group: String, initialized: Set<TopicIDPartition>, added: Set<TopicIDPartition>,
        _ image: MetadataImage, completion: @escaping @Sendable (Draft) -> Void
    ) {
        let places = topics.indices.flatMap { topic in
            let known = image.topic(id: topics[topic].topicId)
            let partitions = topics[topic].partitions
            return partitions.indices.filter { known?.contains(partitions[$0].partitionIndex) == true }.map {
                (topic, $0)
            }
        }
        let answers = CollectedParts<ShareAnswer>(count: places.count) { answers in
            var draft = Draft(group)
            draft.result.topics = topics
            for ((topic, partition), answer) in zip(places, answers) {
                var result = topics[topic].partitions[partition]
                var answer = answer
                let id = TopicIDPartition(topicID: topics[topic].topicId, partition: result.partitionIndex)
                if added.contains(id), answer.state.startOffset < 0 {
                    answer.state.startOffset = 0
                    answer.state.finishedCount = 0
                }
                if answer.error != .noError {
                    result.errorCode = answer.isRetriable ? .coordinatorNotAvailable : answer.error
                    result.errorMessage = "Cannot read the group's state: \(answer.message ?? "\(answer.error)")"
                } else if answer.state.startOffset >= 0 {
                    result.startOffset = answer.state.startOffset
                    result.leaderEpoch = answer.state.leaderEpoch
                    let name = TopicPartition(topic: topics[topic].topicName, partition: result.partitionIndex)
                    draft.states[name] = answer.state
                } else if initialized.contains(id), answer.state.stateEpoch <= 0 {
                    // Kafka has no error code for it, and its clients ignore the message.
                    result.errorMessage =
                        "Its state in \(InternalTopic.shares) is lost or just deleted. "
                        + "If this lasts, reset the group's offsets with --topic."
                }
                draft.result.topics[topic].partitions[partition] = result
            }
            completion(draft)
        }
        for (place, (topic, partition)) in places.enumerated() {
            let index = topics[topic].partitions[partition].partitionIndex
            let key = SharePartitionKey(
                group: ExactText(group), partition: TopicIDPartition(topicID: topics[topic].topicId, partition: index))
            self.state.send(.summarize, key, patience: ShareStateDriver.patience) { answers.add($0, at: place) }
        }
    }

    /// Adds the lags. That of a partition whose leader does not respond stays -1.
    private func respond(to request: Request, with drafts: [Draft]) {
        let partitions = request.apiVersion >= 1 ? Set(drafts.flatMap(\.states.keys)) : []
        let bounds = CollectedParts<[TopicPartition: Offset]>(count: 2) { bounds in
            var response = DescribeShareGroupOffsetsResponse()
            response.groups = drafts.map { Self.addingLags(to: $0, starts: bounds[0], ends: bounds[1]) }
            request.respond(response)
        }
        self.ends.offsets(at: ListOffsetsTimestamp.earliest, of: partitions) { bounds.add($0, at: 0) }
        self.ends.offsets(at: ListOffsetsTimestamp.latest, of: partitions) { bounds.add($0, at: 1) }
    }

    private static func addingLags(
        to draft: Draft, starts: [TopicPartition: Offset], ends: [TopicPartition: Offset]
    ) -> GroupResult {
        var result = draft.result
        for (topicPlace, topic) in draft.result.topics.enumerated() {
            for (place, partition) in topic.partitions.enumerated() {
                let name = TopicPartition(topic: topic.topicName, partition: partition.partitionIndex)
                guard let state = draft.states[name], let end = ends[name] else { continue }
                let lag = ShareLag.records(
                    from: state.startOffset, finishedCount: state.finishedCount, logStart: starts[name] ?? 0, end: end)
                result.topics[topicPlace].partitions[place].lag = lag ?? -1
            }
        }
        return result
    }
}
