import Core
import Messages
import Metadata
import Raft
import Wire

@testable import Operations

/// A cluster with the brokers 1 to 3 and the partition `orders-0`.
enum Sample {
    static let topicID = TopicID(KafkaUUID(high: 7, low: 7))
    static let orders = TopicPartition(topic: "orders", partition: 0)
    static let inSync = state(isr: [1, 2, 3], leader: 1)

    static func directory(_ node: NodeID) -> KafkaUUID { KafkaUUID(high: 1, low: UInt64(node.rawValue)) }

    static func state(
        replicas: [NodeID] = [1, 2, 3], isr: [NodeID], leader: NodeID, epoch: LeaderEpoch = 5, eligible: [NodeID] = [],
        lastKnown: [NodeID] = []
    ) -> PartitionState {
        PartitionState(
            replicas: replicas, directories: replicas.map(self.directory), isr: isr, leader: leader, leaderEpoch: epoch,
            eligibleLeaders: eligible, lastKnownEligibleLeaders: lastKnown)
    }

    static func records(_ state: PartitionState = inSync, hasELR: Bool = true, isCloud: Bool = false)
        -> [MetadataRecord]
    {
        func feature(_ name: String, _ level: Int16) -> MetadataRecord {
            var record = FeatureLevelRecord()
            record.name = name
            record.featureLevel = level
            return .featureLevel(record)
        }
        var topic = TopicRecord()
        topic.name = self.orders.topic
        topic.topicId = self.topicID
        var cloud = ConfigRecord()
        cloud.resourceType = ConfigResource.Kind.topic.rawValue
        cloud.resourceName = topic.name
        cloud.name = CloudConfigKey.storage
        cloud.value = CloudConfigKey.cloud
        var records = [feature(MetadataVersion.featureName, 27)]
        if hasELR { records.append(feature(FeatureName.eligibleLeaderReplicas, 1)) }
        for id: NodeID in [1, 2, 3] {
            let broker = BrokerRegistration(id: id, epoch: 1, incarnationID: self.directory(id), isFenced: false)
            records.append(.registerBroker(broker.record))
        }
        records += [.topic(topic), .partition(state.record(topic: self.topicID, partition: 0))]
        return records + (isCloud ? [.config(cloud)] : [])
    }

    /// - Parameters:
    ///   - end: the epoch and the offset of the metadata log.
    ///   - log: those of `orders-0`.
    static func report(
        _ id: NodeID, end: (LeaderEpoch, Offset) = (3, 100), isController: Bool = true,
        records: [MetadataRecord] = records(), log: (LeaderEpoch, Offset)? = nil
    ) -> NodeReport {
        var report = NodeReport(clusterID: "one", key: ReplicaKey(id: id, directoryID: self.directory(id)), time: 0)
        report.end = OffsetAndEpoch(offset: end.1, epoch: end.0)
        report.voters = [1, 2, 3].map { ReplicaKey(id: $0, directoryID: self.directory($0)) }
        if isController { report.endpoints = [QuorumEndpoint(listenerName: "CONTROLLER", host: "h\(id)", port: 9093)] }
        report.metadata = records.map { record in
            var writer = ByteWriter()
            record.encode(into: &writer, version: record.validVersions.upperBound)
            return writer.finish()
        }
        if let log {
            let end = OffsetAndEpoch(offset: log.1, epoch: log.0)
            report.logs = [.init(name: self.orders, topicID: self.topicID, directoryID: self.directory(id), end: end)]
        }
        return report
    }
}

/// The code with which `work` fails; nil if it succeeds.
func refusal<Value>(_ work: () throws -> Value) -> RecoveryError.Code? {
    do {
        _ = try work()
        return nil
    } catch {
        return (error as? RecoveryError)?.code
    }
}
