package import Core

/// Spreads the reading of many logs or objects evenly over an interval.
package struct ScrubPass<Key: Sendable>: Sendable {
    package struct Part: Sendable {
        package let key: Key
        /// Its unread offsets or bytes.
        package fileprivate(set) var range: Range<Int64>
        fileprivate let weight: Double

        /// - Parameter fileCount: each file takes at least one step.
        package init(_ key: Key, range: Range<Int64>, byteCount: Int64, fileCount: Int = 1) {
            self.key = key
            self.range = range
            self.weight = Double(max(byteCount, Int64(fileCount) * ScrubPass.stepBytesMin))
        }
    }

    /// A smaller read costs as much.
    private static var stepBytesMin: Int64 { 64 << 10 }

    /// The delay of the first pass, and of one that has found nothing to read.
    package static func idlePause(interval: Interval) -> Interval { min(interval, .seconds(600)) }

    private var parts: ArraySlice<Part>
    private let weight: Double
    private let interval: Interval

    /// - Parameter time: for the first pass of a process. It begins where a pass would be that has begun at a multiple of the
    ///   interval, so that restarts do not keep it from the later parts.
    package init(_ parts: [Part], interval: Interval, resumingAt time: Timestamp? = nil) {
        precondition(interval.milliseconds > 0, "a pass takes time")
        self.parts = parts.filter { !$0.range.isEmpty }[...]
        self.weight = self.parts.reduce(0) { $0 + $1.weight }
        self.interval = interval
        let elapsed = max(0, time?.rawValue ?? 0) % interval.milliseconds
        var skipped = self.weight * Double(elapsed) / Double(interval.milliseconds)
        while let first = self.parts.first, first.weight <= skipped {
            skipped -= first.weight
            self.parts.removeFirst()
        }
        guard let first = self.parts.first else { return }
        self.move(to: first.range.lowerBound + Int64(Double(first.range.count) * skipped / first.weight))
    }

    /// Nil at the end of the pass.
    package var next: Part? { self.parts.first }

    /// A step has read `next` up to `position`. Returns the pause after it.
    package mutating func advance(to position: Int64, byteCount: Int) -> Interval {
        precondition(self.next.map { position > $0.range.lowerBound } == true, "a step makes progress")
        self.move(to: position)
        let share = min(1, Double(max(Int64(byteCount), Self.stepBytesMin)) / self.weight)
        return Interval(nanoseconds: Int64(Double(self.interval.nanoseconds) * share))
    }

    private mutating func move(to position: Int64) {
        let end = self.parts[self.parts.startIndex].range.upperBound
        if position < end {
            self.parts[self.parts.startIndex].range = position..<end
        } else {
            self.parts.removeFirst()
        }
    }
}
