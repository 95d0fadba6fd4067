import Configuration
import Core
import Replication
import System
import Wire

/// Slowly reads the stored segments of the partitions that this broker leads. The cache checks and reports them as it does
/// for a consumer.
extension ColdReads {
    private typealias Pass = ScrubPass<(partition: TopicIDPartition, segment: RemoteSegment)>

    /// The scrub has one share of the memory.
    private static let scrubAccount = Account(of: "__apus_scrub")

    func startScrub(with dependencies: ColdCache.Dependencies) {
        guard let interval = dependencies.services.configuration.log.scrubInterval else { return }
        self.cache.after(Pass.idlePause(interval: interval)) {
            self.beginPass(taking: interval, dependencies.services, resumingAt: dependencies.loop.clock.wall)
        }
    }

    private func beginPass(taking interval: Interval, _ services: ReplicaServices, resumingAt time: Timestamp? = nil) {
        let parts = services.replicas.all.filter { $0.leaderBounds(.highWatermark) != nil }.flatMap { partition in
            (partition.remoteManifest?.segments ?? []).map {
                Pass.Part((partition.id, $0), range: 0..<Int64($0.batchBytes), byteCount: Int64($0.batchBytes))
            }
        }
        let pass = Pass(parts, interval: interval, resumingAt: time)
        guard pass.next == nil else { return self.scrub(pass, taking: interval, services) }
        self.cache.after(Pass.idlePause(interval: interval)) { self.beginPass(taking: interval, services) }
    }

    private func scrub(_ pass: Pass, taking interval: Interval, _ services: ReplicaServices) {
        guard let part = pass.next else { return self.beginPass(taking: interval, services) }
        let segment = part.key.segment
        var read = 0..<segment.batchBytes
        if let partition = services.replicas[part.key.partition],
            partition.remoteManifest?.segments.contains(segment) == true
        {
            let origin = ColdCache.Origin(partition: partition, segment: segment, account: Self.scrubAccount)
            do throws(ColdDelay) {
                read = try self.slice(of: origin, from: Int(part.range.lowerBound)).range
                self.cache.spent(origin.block(read))
                if read.upperBound == segment.batchBytes { self.cache.spent(origin.indexes) }
            } catch {
                if case .waiting(let signal) = error {
                    return signal.notify(UInt64.max) {
                        self.cache.after(.zero) { self.scrub(pass, taking: interval, services) }
                    }
                }
            }
        }
        var pass = pass
        let pause = pass.advance(to: Int64(read.upperBound), byteCount: read.count)
        self.cache.after(pause) { [pass] in self.scrub(pass, taking: interval, services) }
    }
}
