package import ApusCore
import BrokerReports
package import ClusterMetadata
package import KafkaPrimitives

/// What a broker states to the controller about one of its replicas.
package struct ReplicaStatement: Hashable, Sendable {
    package var partition: TopicIDPartition
    /// For a log, the epoch in which the partition has no leader. For a return, the epoch of the report.
    package var leaderEpoch: LeaderEpoch
    package var content: Content

    package enum Content: Hashable, Sendable {
        case log(ReplicaLog)
        /// The replica is in sync again, and has set these records aside.
        case returned(LostTail?)
    }

    package init(partition: TopicIDPartition, leaderEpoch: LeaderEpoch, _ content: Content) {
        self.partition = partition
        self.leaderEpoch = leaderEpoch
        self.content = content
    }
}

extension ReplicaStatement: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.partition = try reader.part()
        self.leaderEpoch = try reader.part()
        self.content = try reader.readBoolean() ? .returned(try LostTail?(from: &reader)) : .log(try reader.part())
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.partition)
        writer.put(self.leaderEpoch)
        switch self.content {
        case .log(let log):
            writer.writeBoolean(false)
            writer.put(log)
        case .returned(let tail):
            writer.writeBoolean(true)
            writer.put(tail)
        }
    }
}

/// The statements of one process of a broker.
package struct BrokerStatements: Hashable, ReportPart {
    package var broker: NodeID
    package var brokerEpoch: BrokerEpoch
    package var statements: [ReplicaStatement]

    package init(broker: NodeID, brokerEpoch: BrokerEpoch, statements: [ReplicaStatement]) {
        self.broker = broker
        self.brokerEpoch = brokerEpoch
        self.statements = statements
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.init(broker: try reader.part(), brokerEpoch: try reader.part(), statements: try reader.part())
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.broker)
        writer.put(self.brokerEpoch)
        writer.put(self.statements)
    }
}

/// Unclean elections that an operator asks for. The broker that sends it has checked the operator's rights.
package struct RecoveryRequest: Hashable, ReportPart {
    package var partitions: [TopicPartition]
    /// Nil for the best replica.
    package var leader: NodeID?
    package var isDryRun: Bool
    /// The operator, for the controller's log.
    package var principal: String

    /// The most partitions of a request, so that the elections and their reports fit into one batch.
    package static let partitionsMax = 1000

    package init(partitions: [TopicPartition], leader: NodeID?, isDryRun: Bool, principal: String) {
        self.partitions = partitions
        self.leader = leader
        self.isDryRun = isDryRun
        self.principal = principal
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.init(
            partitions: try reader.part(), leader: try NodeID?(from: &reader), isDryRun: try reader.readBoolean(),
            principal: try reader.part())
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.partitions)
        writer.put(self.leader)
        writer.writeBoolean(self.isDryRun)
        writer.put(self.principal)
    }
}

/// The result of a `RecoveryRequest` for one partition.
package struct RecoveryOutcome: Hashable, ReportPart {
    package var partition: TopicPartition
    /// As in ElectLeaders.
    package var error: ErrorCode
    package var message: String?
    /// The leader afterwards; -1 if there is none.
    package var leader: NodeID
    /// Nil unless the election is unclean.
    package var report: LossReport?

    package init(
        partition: TopicPartition, error: ErrorCode = .noError, message: String? = nil, leader: NodeID,
        report: LossReport? = nil
    ) {
        self.partition = partition
        self.error = error
        self.message = message
        self.leader = leader
        self.report = report
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.init(
            partition: try reader.part(), error: ErrorCode(rawValue: try reader.readInt16()),
            message: try String?(from: &reader), leader: try reader.part(), report: try LossReport?(from: &reader))
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.partition)
        writer.writeInt16(self.error.rawValue)
        writer.put(self.message)
        writer.put(self.leader)
        writer.put(self.report)
    }
}
