import Core

/// The properties of a segment that determine what to compact.
struct SegmentOutline: Hashable, Sendable {
    var baseOffset: Offset
    /// The base offset of the next segment, or the log end offset.
    var endOffset: Offset
    /// The size of the batches in bytes.
    var size: Int
    var offsetIndexSize = 0
    var timeIndexSize = 0
    /// The timestamp of the newest record, or the modification time of the file if no record has one.
    var newestTime: Timestamp = .none
    /// The timestamp of the first batch, or `none` if unknown.
    var firstTimestamp: Timestamp = .none
}

/// Determines which adjacent segments are merged.
enum SegmentGrouping {
    /// Limits how long appends wait for their writes while segments are replaced.
    static let segmentsMax = 32

    /// Groups segments that fit into one segment, by their sizes, the sizes of their indexes and the offset range of an
    /// index.
    static func groups(_ segments: [SegmentOutline], segmentBytes: Int, indexBytes: Int) -> [Range<Int>] {
        var groups: [Range<Int>] = []
        var start = 0
        while start < segments.count {
            var end = start + 1
            var (size, offsets, times) = (0, 0, 0)
            func add(_ segment: SegmentOutline) {
                size += segment.size
                offsets += segment.offsetIndexSize
                times += segment.timeIndexSize
            }
            add(segments[start])
            while end < segments.count, end - start < Self.segmentsMax {
                let next = segments[end]
                guard size + next.size <= segmentBytes, offsets + next.offsetIndexSize <= indexBytes,
                    times + next.timeIndexSize <= indexBytes,
                    next.endOffset - segments[start].baseOffset <= Int64(Int32.max)
                else { break }
                add(next)
                end += 1
            }
            groups.append(start..<end)
            start = end
        }
        return groups
    }
}

extension SegmentOutline {
    /// Whether the age of the first batch is known.
    func hasFirstTimestamp(before now: Timestamp) -> Bool { Self.tellsAge(self.firstTimestamp, now: now) }

    /// Old producers send no time, and the clocks of other producers are ahead.
    static func tellsAge(_ timestamp: Timestamp, now: Timestamp) -> Bool { timestamp > 0 && timestamp <= now }
}
