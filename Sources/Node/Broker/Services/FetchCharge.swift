import Configuration
import Core
import Metadata
import Replicas
import Replication
import Serving
import System

/// Counts the records of a response: in the traffic of the broker and of their partitions, in the ledger, and against the
/// throughput of the cluster. A follower's records are metered only if they leave the zone. The topics of the inspection are
/// neither metered nor the traffic of consumers. What a broker reads as `InspectionWriter` is not metered.
struct FetchCharge {
    private let request: Request
    private let loop: EventLoop
    private let zone: String?
    private let isFollower: Bool
    private let source: FetchSource
    private var total = 0
    private var charged = 0

    /// - Parameter zone: the rack of the reader; nil if it is unknown.
    init(_ request: Request, on loop: EventLoop, zone: String?, isFollower: Bool, source: FetchSource) {
        self.request = request
        self.loop = loop
        self.zone = zone
        self.isFollower = isFollower
        self.source = source
    }

    mutating func add(_ count: Int, of replica: Partition) {
        self.total += count
        if !self.isFollower { replica.traffic.consumed(bytes: count) }
        guard !replica.isInternal || !InternalTopic.isOwn(replica.topicPartition.topic) else { return }
        self.charged += count
        let ownZone = self.source.replication.configuration.rack
        let crossesZones = self.zone != nil && ownZone != nil && self.zone != ownZone
        guard crossesZones || !self.isFollower, let meter = self.source.meters.usage.whereNeeded,
            !self.request.isFromInspection
        else { return }
        meter.count(
            Usage(bytesOut: self.isFollower ? 0 : Int64(count), bytesAcrossZones: crossesZones ? Int64(count) : 0),
            of: replica, user: self.isFollower ? nil : self.request.caller.principal.name,
            on: self.source.loops.servingLoop(of: self.loop))
    }

    /// - Returns: the throttle time. The connection is not read during this time.
    func finish() -> Interval {
        let traffic = self.isFollower ? self.source.meters.traffic.replicated : self.source.meters.traffic.consumed
        traffic.add(
            self.isFollower ? self.total : self.charged, zone: self.zone,
            ownZone: self.source.replication.configuration.rack)
        guard !self.isFollower, self.charged > 0, let gate = self.source.meters.throughput.whereNeeded else {
            return .zero
        }
        let wait = gate.charge(self.charged, .fetch, to: self.request.caller.account, now: self.loop.now)
        self.request.leaveUnread(for: wait)
        return wait
    }
}
