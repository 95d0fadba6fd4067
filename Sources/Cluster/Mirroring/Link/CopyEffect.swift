package import Core
package import Messages
package import Metadata

/// What the driver of a `LinkCopy` does, with the input that takes the result.
package enum CopyEffect: Equatable {
    /// Read the client file with this name: `fileRead` or `fileFailed`.
    case readFile(String)
    /// Close the client of the source, and drop the result of its lookup.
    case disconnect
    /// Ask any broker of the source: `leadersFound` or `lookupFailed`.
    case findLeaders(topics: [String], deadline: Instant)
    /// Ask a leader of the source: `receive`.
    case send(SourceRequest, on: LineID, timeout: Interval)
    /// Read the last batch of our log: `tailRead`.
    case readTail(CopyID, endOffset: Offset, deadline: Instant)
    /// Append to our log: `appended`, before any other kind of input.
    case append(MirroredBatches, to: CopyID, after: Offset)
    /// Delete the committed records of our log below this offset.
    case followStart(Offset, of: CopyID)
    /// Import these schemas: `schemasCopied`. With `rereads`, forget what was read of the source's registry.
    case copySchemas([SchemaWatch.Need], rereads: Bool)
    /// Send these changes to the controller: `gapsSent`.
    case storeGaps([MirrorChange])
    /// Fail the topics whose verdicts the source confirms: `verdictsChecked`.
    case confirm([CopyVerdict])
    /// Call `advance` at this time or earlier.
    case wake(at: Instant)
    case log(CopyNotice)
}

/// An event that an operator should find in the log.
package enum CopyNotice: Equatable {
    case cannotCopy(MirrorProblem)
    /// Our records will be deleted, and the source has none of them left to compare.
    case uncompared(TopicPartition, first: Offset, last: Offset)
    /// The source has deleted records before they were copied.
    case skipped(TopicPartition, first: Offset, last: Offset)
    /// The source has deleted the records below `start`, and an empty copy cannot tell whether the mirror existed then.
    case lateStart(TopicPartition, start: Offset)
    case unknownSchema(TopicPartition, name: String, isCredible: Bool)
}

/// A request to a leader of the source.
package enum SourceRequest: Equatable {
    case fetch(FetchRequest, version: Int16)
    /// Asks for the first offsets.
    case starts([TopicPartition: LeaderEpoch])
    /// Asks for `delete.retention.ms`.
    case retentions(topics: [String])
}

/// The response to the `SourceRequest` of the same name.
package enum SourceResponse {
    case fetch(FetchResponse)
    case starts([TopicPartition: Offset])
    /// The milliseconds of each compacted topic.
    case retentions([String: Int64])
    case failure
}

/// Names one copy of a partition, so that a late result does not reach the next copy.
package struct CopyID: Equatable, Sendable {
    package let name: TopicPartition
    package let partition: TopicIDPartition
    /// The epoch in which this broker leads the partition.
    package let leaderEpoch: LeaderEpoch
    let number: Int
}

/// Names one line to a broker of the source, so that a late response does not reach the next line.
package struct LineID: Equatable, Sendable {
    package let node: NodeID
    let number: Int
}
