package import Core
package import Messages

/// A topic with its partitions in one of the generated messages of share groups.
package protocol ShareTopicMessage {
    associatedtype Partition: SharePartitionMessage

    init()
    var topicId: TopicID { get set }
    var partitions: [Partition] { get set }
}

/// A partition in a `ShareTopicMessage`.
package protocol SharePartitionMessage {
    init()
    var partition: PartitionIndex { get set }
}

extension Array where Element: ShareTopicMessage {
    /// Puts consecutive entries of a topic together.
    ///
    /// - Parameter fill: sets all fields of a partition but its index.
    package init<Value>(
        _ entries: [(partition: TopicIDPartition, value: Value)], fill: (inout Element.Partition, Value) -> Void
    ) {
        self.init()
        for (id, value) in entries {
            if self.last?.topicId != id.topicID {
                self.append(Element())
                self[self.count - 1].topicId = id.topicID
            }
            var partition = Element.Partition()
            partition.partition = id.partition
            fill(&partition, value)
            self[self.count - 1].partitions.append(partition)
        }
    }

    /// The partitions of all topics, in order.
    package func entries<Value>(_ value: (Element.Partition) -> Value) -> [(partition: TopicIDPartition, value: Value)]
    {
        self.flatMap { topic in
            topic.partitions.map { (TopicIDPartition(topicID: topic.topicId, partition: $0.partition), value($0)) }
        }
    }
}

extension InitializeShareGroupStateRequest.InitializeStateData: ShareTopicMessage {}
extension InitializeShareGroupStateRequest.PartitionData: SharePartitionMessage {}
extension InitializeShareGroupStateResponse.InitializeStateResult: ShareTopicMessage {}
extension ReadShareGroupStateRequest.ReadStateData: ShareTopicMessage {}
extension ReadShareGroupStateRequest.PartitionData: SharePartitionMessage {}
extension ReadShareGroupStateResponse.ReadStateResult: ShareTopicMessage {}
extension WriteShareGroupStateRequest.WriteStateData: ShareTopicMessage {}
extension WriteShareGroupStateRequest.PartitionData: SharePartitionMessage {}
extension WriteShareGroupStateResponse.WriteStateResult: ShareTopicMessage {}
extension DeleteShareGroupStateRequest.DeleteStateData: ShareTopicMessage {}
extension DeleteShareGroupStateRequest.PartitionData: SharePartitionMessage {}
extension DeleteShareGroupStateResponse.DeleteStateResult: ShareTopicMessage {}
extension ReadShareGroupStateSummaryRequest.ReadStateSummaryData: ShareTopicMessage {}
extension ReadShareGroupStateSummaryRequest.PartitionData: SharePartitionMessage {}
extension ReadShareGroupStateSummaryResponse.ReadStateSummaryResult: ShareTopicMessage {}

/// A partition in a message between a share consumer and a leader.
package protocol ShareFetchPartitionMessage: SharePartitionMessage {
    var partitionIndex: PartitionIndex { get set }
}

extension ShareFetchPartitionMessage {
    package var partition: PartitionIndex {
        get { self.partitionIndex }
        set { self.partitionIndex = newValue }
    }
}

extension ShareFetchRequest.FetchTopic: ShareTopicMessage {}
extension ShareFetchRequest.FetchPartition: ShareFetchPartitionMessage {}
extension ShareFetchResponse.ShareFetchableTopicResponse: ShareTopicMessage {}
extension ShareFetchResponse.PartitionData: ShareFetchPartitionMessage {}
extension ShareAcknowledgeRequest.AcknowledgeTopic: ShareTopicMessage {}
extension ShareAcknowledgeRequest.AcknowledgePartition: ShareFetchPartitionMessage {}
extension ShareAcknowledgeResponse.ShareAcknowledgeTopicResponse: ShareTopicMessage {}
extension ShareAcknowledgeResponse.PartitionData: ShareFetchPartitionMessage {}

/// An acknowledged range in ShareFetch or ShareAcknowledge.
package protocol AcknowledgementMessage {
    init()
    var firstOffset: Offset { get set }
    var lastOffset: Offset { get set }
    var acknowledgeTypes: [Int8] { get set }
}

extension ShareFetchRequest.AcknowledgementBatch: AcknowledgementMessage {}
extension ShareAcknowledgeRequest.AcknowledgementBatch: AcknowledgementMessage {}
