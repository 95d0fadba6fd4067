import Core
import System
import Wire

/// Segments that readers have found missing or damaged. One segment of a partition is watched at a time.
extension RemoteTier {
    /// Fails the health check while the range stays unreadable and the partition needs its segment. From any thread.
    package func watch(_ range: UnreadableRange) {
        self.loop.execute {
            if self.unreadable.insert(range.partition.id).inserted { self.readLater(range) }
        }
    }

    private func readLater(_ range: UnreadableRange) {
        let key = range.segment.key(of: range.partition.id)
        self.objects.after(self.checkInterval, for: self.lifetime) {
            guard self.needs(range) else { return self.endWatch(of: range) }
            self.objects.get(key, range: range.positions, for: self.lifetime) { bytes in
                guard let bytes else {
                    return self.confirm(DamagedObject(key: key, reason: "it is missing"), of: range)
                }
                self.offLoop(for: self.lifetime) {
                    range.damage(bytes)
                } then: { damage in
                    guard let damage else { return self.endWatch(of: range) }
                    self.confirm(damage, of: range)
                }
            }
        }
    }

    /// Retention and compaction store a manifest without a segment before they delete the segment. So they are not the
    /// cause if the store's latest manifest names the segment after the read has failed.
    private func confirm(_ damage: DamagedObject, of range: UnreadableRange) {
        let (partition, segment) = (range.partition, range.segment)
        self.readManifest(of: partition.id, after: partition.remoteManifest, for: self.lifetime) { result in
            guard case .success(let manifest) = result else { return self.readLater(range) }
            guard manifest?.segments.contains(segment) == true, self.needs(range) else {
                return self.endWatch(of: range)
            }
            self.problems.report(
                "partition \(partition.topicPartition): consumers cannot read on, because \(damage). Copy the object "
                    + "back into the store, or delete the records before \(segment.endOffset), for which a compacted "
                    + "topic needs cleanup.policy=compact,delete. 'apus cloud check' lists all damaged objects",
                of: .segment(partition.id))
            self.readLater(range)
        }
    }

    private func needs(_ range: UnreadableRange) -> Bool {
        let partition = range.partition
        return self.replicas[partition.id] === partition && partition.logStartOffset < range.segment.endOffset
            && partition.remoteManifest?.segments.contains(range.segment) == true
    }

    private func endWatch(of range: UnreadableRange) {
        self.unreadable.remove(range.partition.id)
        self.problems.report(nil, of: .segment(range.partition.id))
    }
}
