package import Core

/// Records the times in which a partition had records to write and acknowledged none.
package struct PauseRecord: Equatable, Sendable {
    package struct Pause: Equatable, Sendable {
        package var partition: Int
        package var from: Instant
        /// Nil if it lasted until the end.
        package var to: Instant?
    }

    private var last: [Instant?]
    private var longestByPartition: [Interval]
    package private(set) var pauses: [Pause] = []

    private static let threshold = Interval(nanoseconds: Int64(PauseSpan.threshold * 1e9))

    package init(partitionCount: Int) {
        self.last = Array(repeating: nil, count: partitionCount)
        self.longestByPartition = Array(repeating: .zero, count: partitionCount)
    }

    /// A batch was acknowledged whose first record was added at `began`.
    package mutating func acknowledged(_ partition: Int, began: Instant, now: Instant) {
        let from = self.last[partition].map { max($0, began) } ?? began
        self.last[partition] = now
        self.longestByPartition[partition] = max(self.longestByPartition[partition], now - from)
        if now - from > Self.threshold { self.pauses.append(Pause(partition: partition, from: from, to: now)) }
    }

    /// The workload has ended. Partitions with unacknowledged batches count as paused until the end.
    package mutating func end(unfinished: [Int: Instant]) {
        for (partition, began) in unfinished.sorted(by: { $0.key < $1.key }) {
            let from = self.last[partition].map { max($0, began) } ?? began
            self.pauses.append(Pause(partition: partition, from: from, to: nil))
        }
    }

    /// The longest pause of each partition, including short ones.
    package var longest: [Interval] { self.longestByPartition }

    /// The maximum time between a fault and a pause, or between two pauses, that belong to the same fault.
    private static let chainGap = Interval.milliseconds(500)
    /// The minimum length of later pauses that belong to the fault. Shorter ones are common on a busy machine.
    private static let chainedMin = Interval.milliseconds(250)

    /// How long each partition was unavailable after `moment`: zero if it did not pause, nil if it did not recover.
    ///
    /// - Parameter end: the next fault; later pauses belong to it.
    package func recoveries(from moment: Instant, until end: Instant) -> [Interval?] {
        var recoveries: [Interval?] = Array(repeating: .zero, count: self.last.count)
        for pause in self.pauses.sorted(by: { ($0.from, $0.partition) < ($1.from, $1.partition) })
        where pause.from < end {
            guard let known = recoveries[pause.partition], pause.from <= moment + known + Self.chainGap else {
                continue
            }
            guard let to = pause.to else {
                recoveries[pause.partition] = nil
                continue
            }
            guard to > moment, known == .zero || to - pause.from >= Self.chainedMin else { continue }
            recoveries[pause.partition] = to - moment
        }
        return recoveries
    }
}
