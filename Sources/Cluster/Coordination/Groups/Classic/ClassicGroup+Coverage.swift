import Core
import Messages
import Metadata
import Wire

/// Every change of a member works on all topic names of its group, and clients can invent them.
let subscribedNamesMax = 50_000

// The leader of a classic group assigns. The coordinator only checks the result where the leader cannot.
extension ClassicGroup {
    /// The subscribed partitions that the last assignment gives to no member; empty unless all can be decoded.
    func unassignedPartitions(in image: MetadataImage) -> Set<TopicPartition> {
        guard let topics = self.subscribedTopics else { return [] }
        var unassigned = image.partitions(ofTopics: topics)
        for member in self.members.values {
            guard let assignment = member.assignment.consumerAssignment else { return [] }
            for entry in assignment.assignedPartitions {
                for index in entry.partitions {
                    unassigned.remove(TopicPartition(topic: entry.topic, partition: index))
                }
            }
        }
        return unassigned
    }

    /// Whether the last assignment omits a subscribed partition, or gives one to a member that has left its topic.
    func isAssignmentOutdated(in image: MetadataImage) -> Bool {
        guard self.subscribedTopics != nil else { return false }
        let hasLeftTopic = self.members.values.contains { member in
            guard let subscription = member.metadata(for: self.protocolName).subscription else { return false }
            let topics = Set(subscription.topics)
            let entries = member.assignment.consumerAssignment?.assignedPartitions ?? []
            return entries.contains { !$0.partitions.isEmpty && !topics.contains($0.topic) }
        }
        return hasLeftTopic || !self.unassignedPartitions(in: image).isEmpty
    }

    /// Whether a restarted static member subscribes to other topics than its predecessor.
    func hasOtherTopics(_ memberID: String, than former: ClassicMember) -> Bool {
        let topics = { (member: ClassicMember?) in
            member?.metadata(for: self.protocolName).subscription(versionMax: 0).map { Set($0.topics) }
        }
        return self.protocolType == Self.consumerProtocolType && topics(self.members[memberID]) != topics(former)
    }
}

extension MetadataImage {
    /// The partitions of those of the topics that exist.
    func partitions(ofTopics names: Set<String>) -> Set<TopicPartition> {
        let topics = names.compactMap { self.topic(named: $0) }
        return Set(
            topics.flatMap { topic in topic.partitionIndexes.map { TopicPartition(topic: topic.name, partition: $0) } })
    }
}

extension ByteSlice {
    /// The subscription in a member's metadata; nil if the metadata has another format.
    var subscription: ConsumerProtocolSubscription? {
        self.subscription(versionMax: ConsumerProtocolSubscription.validVersions.upperBound)
    }

    fileprivate func subscription(versionMax: Int16) -> ConsumerProtocolSubscription? {
        var elementsLeft = 2 * subscribedNamesMax
        return self.subscription(versionMax: versionMax, elementsLeft: &elementsLeft)
    }

    /// - Parameter elementsLeft: how many array elements may still be decoded. Several members can share it.
    func subscription(versionMax: Int16, elementsLeft: inout Int) -> ConsumerProtocolSubscription? {
        var reader = ByteReader(untrusted: self, elementsMax: elementsLeft)
        defer { elementsLeft = reader.elementsLeft }
        do throws(DecodeError) {
            let version = try reader.readInt16()
            guard version >= 0 else { return nil }
            // Later versions add fields at the end.
            return try ConsumerProtocolSubscription(from: &reader, version: min(version, versionMax))
        } catch {
            // Clients may send arbitrary metadata.
            return nil
        }
    }

    /// The consumer assignment computed by a classic group leader; nil if it has another format.
    var consumerAssignment: ConsumerProtocolAssignment? {
        guard !self.isEmpty else { return ConsumerProtocolAssignment() }
        var reader = ByteReader(untrusted: self)
        do throws(DecodeError) {
            let version = try reader.readInt16()
            guard version >= 0 else { return nil }
            return try ConsumerProtocolAssignment(
                from: &reader, version: min(version, ConsumerProtocolAssignment.validVersions.upperBound))
        } catch {
            // Client-side assignors may write arbitrary data.
            return nil
        }
    }
}
