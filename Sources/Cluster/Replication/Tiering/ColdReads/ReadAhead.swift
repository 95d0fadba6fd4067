package import Core
package import Wire

/// Recognizes sequential readers, and decides how far to read ahead for each.
///
/// Fetches carry no identity, so a reader is known by its offset: it is sequential if it asks for the offset at which a
/// response has ended.
package struct ReadAhead: Sendable {
    /// Where a reader stands.
    package struct Place: Equatable, Sendable {
        /// The segment, which a compaction may have replaced meanwhile.
        package var segment: ObjectID
        package var segmentBaseOffset: Offset
        /// The reader needs no batch before this position in the segment.
        package var position: Int
        /// The bytes to read ahead; 0 for a reader that is not known to be sequential.
        package var window: Int

        package init(_ segment: RemoteSegment, position: Int, window: Int) {
            self.segment = segment.id
            self.segmentBaseOffset = segment.baseOffset
            self.position = position
            self.window = window
        }
    }

    private struct Reader: Hashable {
        let partition: TopicIDPartition
        let offset: Offset
    }

    /// Places are forgotten after between this many and twice as many newer ones. That costs a reader only its window.
    private static let placeCountMin = 8192

    private let windowMin: Int
    private let windowMax: Int
    private var recent: [Reader: Place] = [:]
    private var older: [Reader: Place] = [:]

    /// - Parameter windowMax: 0 never reads ahead.
    package init(sliceBytes: Int, windowMax: Int) {
        self.windowMin = min(sliceBytes, windowMax)
        self.windowMax = windowMax
    }

    package subscript(partition: TopicIDPartition, offset: Offset) -> Place? {
        get {
            let reader = Reader(partition: partition, offset: offset)
            return self.recent[reader] ?? self.older[reader]
        }
        set {
            if self.recent.count >= Self.placeCountMin { (self.older, self.recent) = (self.recent, [:]) }
            self.recent[Reader(partition: partition, offset: offset)] = newValue
        }
    }

    /// The window of a reader after a response: doubled, or halved if memory was short.
    package func window(after window: Int, isMemoryShort: Bool) -> Int {
        min(max(isMemoryShort ? window / 2 : window * 2, self.windowMin), self.windowMax)
    }
}
