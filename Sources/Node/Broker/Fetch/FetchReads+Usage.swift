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
    /// Charges a consumer's records to the throughput of the cluster.
    ///
    /// - Returns: the throttle time. The connection is not read during this time.
    func charge(_ request: Request) -> Interval {
        guard !self.reader.isFollower, let gate = self.services.throughput.whereNeeded else { return .zero }
        var total = 0
        self.forEachMetered { total += $1 }
        let wait = total > 0 ? gate.charge(total, .fetch, now: self.loop.now) : .zero
        request.leaveUnread(for: wait)
        return wait
    }

    /// Counts the records for their user. Those for a follower count only if they leave the zone.
    ///
    /// - Parameter zone: that of the consumer or follower; nil if it is unknown.
    func meter(_ request: Request, zone: String?) {
        guard let meter = self.services.usage.whereNeeded else { return }
        let crossesZones = zone != nil && self.services.configuration.rack.map { $0 != zone } ?? false
        guard crossesZones || !self.reader.isFollower else { return }
        let loop = self.services.loops.servingLoop(of: self.loop)
        let user = self.reader.isFollower ? nil : request.caller.principal.name
        self.forEachMetered { replica, count in
            let usage = Usage(
                bytesOut: user == nil ? 0 : Int64(count), bytesAcrossZones: crossesZones ? Int64(count) : 0)
            meter.count(usage, of: replica, user: user, on: loop)
        }
    }

    /// The records of the inspection are exempt.
    private func forEachMetered(_ body: (Partition, _ byteCount: Int) -> Void) {
        for index in self.replies.indices where self.replies[index].byteCount > 0 {
            guard case .here(let replica) = self.replicas[index],
                !replica.isInternal || !InternalTopic.isOwn(replica.topicPartition.topic)
            else { continue }
            body(replica, self.replies[index].byteCount)
        }
    }
}
