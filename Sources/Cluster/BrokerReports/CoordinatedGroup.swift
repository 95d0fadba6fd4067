package import ApusCore
package import KafkaPrimitives

/// A group in the report of its coordinator.
package struct CoordinatedGroup: Hashable, ReportPart {
    package var id: String
    package var type: String
    /// As in ListGroups.
    package var state: String
    package var protocolType: String
    package var members: Int
    /// In the last ten minutes.
    package var rebalances: Int
    package var lastRebalance: Rebalance?
    /// Nil if the coordinator has too many to report them.
    package var commits: [ReportedCommit]?
    /// The topics with positions to which none of its members subscribes. `CoordinatedGroups` encodes them.
    package var leftTopics: [String] = []

    package init(
        id: String, type: String, state: String, protocolType: String, members: Int, rebalances: Int,
        lastRebalance: Rebalance?, commits: [ReportedCommit]?
    ) {
        self.id = id
        self.type = type
        self.state = state
        self.protocolType = protocolType
        self.members = members
        self.rebalances = rebalances
        self.lastRebalance = lastRebalance
        self.commits = commits
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.id = try reader.part()
        self.type = try reader.part()
        self.state = try reader.part()
        self.protocolType = try reader.part()
        self.members = try reader.part()
        self.rebalances = try reader.part()
        self.lastRebalance = try Rebalance?(from: &reader)
        self.commits = try [ReportedCommit]?(from: &reader)
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.id)
        writer.put(self.type)
        writer.put(self.state)
        writer.put(self.protocolType)
        writer.put(self.members)
        writer.put(self.rebalances)
        writer.put(self.lastRebalance)
        writer.put(self.commits)
    }
}

/// A coordinator's answer. The left topics follow all groups, because 0.3.0 neither sends nor reads them.
package struct CoordinatedGroups: Equatable, ReportPart {
    package var groups: [CoordinatedGroup]

    package init(_ groups: [CoordinatedGroup]) { self.groups = groups }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.groups = try reader.part()
        guard reader.remaining > 0 else { return }
        for (index, topics) in zip(self.groups.indices, try [[String]](from: &reader)) {
            self.groups[index].leftTopics = topics
        }
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.groups)
        writer.put(self.groups.map(\.leftTopics))
    }
}

/// A committed offset.
package struct ReportedCommit: Hashable, ReportPart {
    package var position: LogPlace
    package var time: Timestamp

    package init(position: LogPlace, time: Timestamp) {
        self.position = position
        self.time = time
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.position = try reader.part()
        self.time = try reader.part()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.position)
        writer.put(self.time)
    }
}

/// An offset in a partition, from which a leader is asked to measure its log.
package struct LogPlace: Hashable, ReportPart {
    package var partition: TopicIDPartition
    package var offset: Offset

    package init(partition: TopicIDPartition, offset: Offset) {
        self.partition = partition
        self.offset = offset
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.partition = try reader.part()
        self.offset = try reader.part()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.partition)
        writer.put(self.offset)
    }
}

/// Why a group rebalanced.
package struct Rebalance: Hashable, ReportPart {
    package var time: Timestamp
    /// The generation or the group epoch that it leads to.
    package var epoch: Int32
    package var cause: String
    /// Names the member, if one caused it.
    package var reason: String
    /// In milliseconds; nil if it is unknown.
    package var duration: Int64?

    package init(time: Timestamp, epoch: Int32, cause: String, reason: String, duration: Int64?) {
        self.time = time
        self.epoch = epoch
        self.cause = cause
        self.reason = reason
        self.duration = duration
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.time = try reader.part()
        self.epoch = try reader.part()
        self.cause = try reader.part()
        self.reason = try reader.part()
        self.duration = try Int64?(from: &reader)
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.time)
        writer.put(self.epoch)
        writer.put(self.cause)
        writer.put(self.reason)
        writer.put(self.duration)
    }
}
