import Configuration
import Core
import Metadata
import Replicas
import Serving

extension FetchReads {
    /// Counts the records of the response, and returns the throttle time.
    func account(for request: Request) -> Interval {
        guard let first = self.replies.firstIndex(where: { $0.byteCount > 0 }) else { return .zero }
        var charge = FetchCharge(
            request, on: self.loop, zone: self.readerZone, isFollower: self.reader.isFollower, source: self.source)
        for index in first..<self.replies.count {
            let count = self.replies[index].byteCount
            if count > 0, case .here(let replica) = self.replicas[index] { charge.add(count, of: replica) }
        }
        return charge.finish()
    }

    /// A follower's request does not contain its rack, but its registration does.
    private var readerZone: String? {
        guard self.reader.isFollower else { return self.reader.rack }
        guard self.source.replication.configuration.rack != nil else { return nil }
        return self.source.metadata.current.image.brokers[self.reader.replicaID]?.rack
    }
}
