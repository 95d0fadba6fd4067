package import Core

extension PartitionLog {
    /// The base offset of the first segment on the local disk.
    package var firstSegmentOffset: Offset { self.segments.first?.baseOffset ?? self.logEndOffset }

    /// The newest time of the local segments that begin at or before `offset`; nil if there are none. Reads no files.
    package func newestTime(throughSegmentOf offset: Offset) -> Timestamp? {
        self.segments.prefix { $0.baseOffset <= offset }.map(\.newestTime).max()
    }

    /// The size of the local segments that begin after `offset`. Reads no files.
    package func bytes(afterSegmentOf offset: Offset) -> Int64 {
        let later = self.segments.reversed().prefix { $0.baseOffset > offset }
        return later.reduce(0) { $0 + Int64($1.size) }
    }

    /// The size of the local segment with `offset` and the later ones. Reads no files.
    package func bytes(fromSegmentOf offset: Offset) -> Int64 {
        guard offset < self.logEndOffset else { return 0 }
        let first = self.segmentIndex(for: offset) ?? 0
        return self.segments[first...].reduce(0) { $0 + Int64($1.size) }
    }

    /// The stored bytes from a position to the end of the log. Reads no files.
    package func bytes(after position: LogPosition) -> Int64 {
        let later = self.segments.reversed().prefix { $0.baseOffset >= position.segmentBaseOffset }
        return max(0, later.reduce(0) { $0 + Int64($1.size) } - Int64(position.positionInSegment))
    }
}
