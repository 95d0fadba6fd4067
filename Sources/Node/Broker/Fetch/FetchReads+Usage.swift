import ApusCore
import Authorization
import ClusterMetadata
import Configuration
import EventLoop
import Metering
import Replicas
import Serving
import Throughput

extension FetchReads {
    /// Counts the records of the response: in the traffic of the broker and of their partitions, in the ledger, and against
    /// the throughput of the cluster. A follower's records are metered only if they leave the zone. The topics of the
    /// inspection are neither metered nor the traffic of consumers.
    ///
    /// - Returns: the throttle time. The connection is not read during this time.
    func account(for request: Request) -> Interval {
        guard let first = self.replies.firstIndex(where: { $0.byteCount > 0 }) else { return .zero }
        let (isFollower, zone, ownZone) = (self.reader.isFollower, self.readerZone, self.services.configuration.rack)
        let crossesZones = zone != nil && ownZone != nil && zone != ownZone
        let meter = crossesZones || !isFollower ? self.services.usage.whereNeeded : nil
        var (total, charged) = (0, 0)
        for index in first..<self.replies.count {
            let count = self.replies[index].byteCount
            guard count > 0, case .here(let replica) = self.replicas[index] else { continue }
            total += count
            if !isFollower { replica.traffic.consumed(bytes: count) }
            guard !replica.isInternal || !InternalTopic.isOwn(replica.topicPartition.topic) else { continue }
            charged += count
            meter?.count(
                Usage(bytesOut: isFollower ? 0 : Int64(count), bytesAcrossZones: crossesZones ? Int64(count) : 0),
                of: replica, user: isFollower ? nil : request.caller.principal.name,
                on: self.services.loops.servingLoop(of: self.loop))
        }
        let traffic = isFollower ? self.services.traffic.replicated : self.services.traffic.consumed
        traffic.add(isFollower ? total : charged, zone: zone, ownZone: ownZone)
        guard !isFollower, charged > 0, let gate = self.services.throughput.whereNeeded else { return .zero }
        let wait = gate.charge(charged, .fetch, to: request.caller.account, now: self.loop.now)
        request.leaveUnread(for: wait)
        return wait
    }

    /// A follower's request does not contain its rack, but its registration does.
    private var readerZone: String? {
        guard self.reader.isFollower else { return self.reader.rack }
        guard self.services.configuration.rack != nil else { return nil }
        return self.services.metadata.current.image.brokers[self.reader.replicaID]?.rack
    }
}
