package import Core
import System

/// Reads the timestamp of a closed segment's first batch, for `max.compaction.lag.ms`. Created with the log's lock,
/// performed without it, and completed with it.
package struct FirstBatchRead: Sendable {
    fileprivate let segment: LogSegment.Image
    fileprivate let closedSegmentChanges: Int

    /// Blocks on the disk.
    package func perform() -> Result<Timestamp, LogError> {
        Result { () throws(LogError) in try LogSegment(self.segment).timestampOfFirstBatch() }
    }
}

extension PartitionLog {
    /// The largest timestamp of the first stored batch; nil if it has none or was not read. Uses no file.
    package var knownFirstTimestamp: Timestamp? {
        guard let first = self.segments[0].firstTimestamp, first.rawValue >= 0 else { return nil }
        return first
    }

    /// The next read that `compactionNeed` depends on; nil if the log knows the age of its oldest dirty record.
    package func prepareFirstBatchRead(now: Timestamp) -> FirstBatchRead? {
        guard self.isCompactable, self.configuration.compactionLagMaxMilliseconds != .max else { return nil }
        for index in self.segments.indices.dropLast() where self.endOffset(ofSegment: index) > self.compactedEnd {
            let segment = self.segments[index]
            guard let first = segment.firstTimestamp else {
                return FirstBatchRead(segment: segment.image, closedSegmentChanges: self.closedSegmentChanges)
            }
            if SegmentOutline.tellsAge(first, now: now) { break }
        }
        return nil
    }

    /// Keeps the timestamp or throws the error of the read, unless the segment has changed meanwhile.
    package func complete(_ read: FirstBatchRead, with result: Result<Timestamp, LogError>) throws(LogError) {
        guard self.isCompactable, read.closedSegmentChanges == self.closedSegmentChanges,
            let segment = self.segments.first(where: { $0.log === read.segment.closed.log })
        else { return }
        segment.firstTimestamp = try result.get()
    }
}
