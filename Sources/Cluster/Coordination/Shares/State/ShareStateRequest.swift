package import Core
package import Messages
import Wire

/// The request for one `ShareOperation` on partitions of one group: keys 83 to 87.
package protocol ShareStateRequest: KafkaRequest {
    static var operation: ShareOperation { get }
    var groupId: String { get set }
    var arguments: [(partition: TopicIDPartition, value: ShareState)] { get set }

    static func response(with answers: [(partition: TopicIDPartition, value: ShareAnswer)]) -> Response
    static func answers(in response: Response) -> [(partition: TopicIDPartition, value: ShareAnswer)]
}

extension InitializeShareGroupStateRequest: ShareStateRequest {
    package static var operation: ShareOperation { .initialize }

    package var arguments: [(partition: TopicIDPartition, value: ShareState)] {
        get { self.topics.entries { ShareState(stateEpoch: $0.stateEpoch, startOffset: $0.startOffset) } }
        set { self.topics = Array(newValue) { ($0.stateEpoch, $0.startOffset) = ($1.stateEpoch, $1.startOffset) } }
    }
}

extension ReadShareGroupStateRequest: ShareStateRequest {
    package static var operation: ShareOperation { .read }

    package var arguments: [(partition: TopicIDPartition, value: ShareState)] {
        get { self.topics.entries { ShareState(leaderEpoch: $0.leaderEpoch) } }
        set { self.topics = Array(newValue) { $0.leaderEpoch = $1.leaderEpoch } }
    }
}

extension WriteShareGroupStateRequest: ShareStateRequest {
    package static var operation: ShareOperation { .write }

    package var arguments: [(partition: TopicIDPartition, value: ShareState)] {
        get {
            self.topics.entries {
                ShareState(
                    stateEpoch: $0.stateEpoch, leaderEpoch: $0.leaderEpoch, startOffset: $0.startOffset,
                    finishedCount: $0.deliveryCompleteCount, ranges: $0.stateBatches.map(\.range))
            }
        }
        set {
            self.topics = Array(newValue) { entry, state in
                entry.stateEpoch = state.stateEpoch
                entry.leaderEpoch = state.leaderEpoch
                entry.startOffset = state.startOffset
                entry.deliveryCompleteCount = state.finishedCount
                entry.stateBatches = state.ranges.map { .init($0) }
            }
        }
    }
}

extension DeleteShareGroupStateRequest: ShareStateRequest {
    package static var operation: ShareOperation { .delete }

    package var arguments: [(partition: TopicIDPartition, value: ShareState)] {
        get { self.topics.entries { _ in ShareState() } }
        set { self.topics = Array(newValue) { _, _ in } }
    }
}

extension ReadShareGroupStateSummaryRequest: ShareStateRequest {
    package static var operation: ShareOperation { .summarize }

    package var arguments: [(partition: TopicIDPartition, value: ShareState)] {
        get { self.topics.entries { ShareState(leaderEpoch: $0.leaderEpoch) } }
        set { self.topics = Array(newValue) { $0.leaderEpoch = $1.leaderEpoch } }
    }
}

// MARK: - Responses

/// The response to a `ShareStateRequest`.
package protocol ShareStateResponse: KafkaResponse {
    associatedtype Topic: ShareTopicMessage where Topic.Partition: ShareResultMessage

    var results: [Topic] { get set }
}

extension ShareStateRequest where Response: ShareStateResponse {
    package static func response(with answers: [(partition: TopicIDPartition, value: ShareAnswer)]) -> Response {
        var response = Response()
        response.results = Array(answers) { result, answer in
            result.errorCode = answer.error
            result.errorMessage = answer.message
            if answer.error == .noError { result.state = answer.state }
        }
        return response
    }

    package static func answers(in response: Response) -> [(partition: TopicIDPartition, value: ShareAnswer)] {
        response.results.entries { ShareAnswer($0.errorCode, $0.errorMessage, $0.state) }
    }
}

/// The result for a partition in a `ShareStateResponse`.
package protocol ShareResultMessage: SharePartitionMessage {
    var errorCode: ErrorCode { get set }
    var errorMessage: String? { get set }
    /// The fields of the state that the message has; none by default.
    var state: ShareState { get set }
}

extension ShareResultMessage {
    package var state: ShareState {
        get { ShareState() }
        set {}
    }
}

extension ReadShareGroupStateResponse.PartitionResult: ShareResultMessage {
    package var state: ShareState {
        get {
            ShareState(
                stateEpoch: self.stateEpoch, startOffset: self.startOffset, ranges: self.stateBatches.map(\.range))
        }
        set {
            self.stateEpoch = newValue.stateEpoch
            self.startOffset = newValue.startOffset
            self.stateBatches = newValue.ranges.map { .init($0) }
        }
    }
}

extension ReadShareGroupStateSummaryResponse.PartitionResult: ShareResultMessage {
    package var state: ShareState {
        get {
            ShareState(
                stateEpoch: self.stateEpoch, leaderEpoch: self.leaderEpoch, startOffset: self.startOffset,
                finishedCount: self.deliveryCompleteCount)
        }
        set {
            self.stateEpoch = newValue.stateEpoch
            self.leaderEpoch = newValue.leaderEpoch
            self.startOffset = newValue.startOffset
            self.deliveryCompleteCount = newValue.finishedCount
        }
    }
}

extension InitializeShareGroupStateResponse.PartitionResult: ShareResultMessage {}
extension WriteShareGroupStateResponse.PartitionResult: ShareResultMessage {}
extension DeleteShareGroupStateResponse.PartitionResult: ShareResultMessage {}

extension InitializeShareGroupStateResponse: ShareStateResponse {}
extension ReadShareGroupStateResponse: ShareStateResponse {}
extension WriteShareGroupStateResponse: ShareStateResponse {}
extension DeleteShareGroupStateResponse: ShareStateResponse {}
extension ReadShareGroupStateSummaryResponse: ShareStateResponse {}

extension WriteShareGroupStateRequest.StateBatch: StateBatchMessage {}
extension ReadShareGroupStateResponse.StateBatch: StateBatchMessage {}
