package import Core

/// What a broker asks of the coordinator.
package struct TableRequest: Equatable, Sendable {
    package var topic: TopicID
    package var action: Action

    package enum Action: Equatable, Sendable {
        /// The state, after the columns for the shapes were committed.
        case state(adding: [RowShape], filesOf: [PartitionIndex])
        case propose(TableProposal)
        /// Files for this broker to merge.
        case merge(NodeID)
        /// The state of a new table, after its first commit. The arguments are those of `TableRebuild`.
        case rebuild(ends: [PartitionIndex: TablePosition], acceptsLoss: Bool)
        /// The newest files, in the form of a merge; nil if the table is not loaded.
        case sample
    }

    package init(topic: TopicID, action: Action) {
        self.topic = topic
        self.action = action
    }
}

/// The response to a `TableRequest`.
package enum TableResponse: Equatable, Sendable {
    case state(TableState)
    case merge(TableMerge?)
    case refused(TableRefusal)
}

/// What a leader needs to write files. All of it is committed.
package struct TableState: Equatable, Sendable {
    /// For the keys of new files.
    package var generation: Int64
    package var location: TableLocation
    package var columns: TableColumns
    package var spec: PartitionSpec
    /// A partition without a position begins at its log start.
    package var positions: [PartitionIndex: TablePosition]
    /// The data and delete files that may concern the requested partitions, by key. Only partitions and offsets have statistics.
    package var files: [TableFile] = []
    package var keyForms: [KeyForm] = []
}

/// Files whose remaining rows a broker writes again. Its proposal removes all of them.
package struct TableMerge: Equatable, Sendable {
    package var generation: Int64
    package var location: TableLocation
    package var columns: TableColumns
    /// Data files of one table partition, oldest first, and then their delete files.
    package var files: [TableFile]

    /// The rows of a sample, and so the most data files that it needs.
    package static let sampleCount = 10
}
