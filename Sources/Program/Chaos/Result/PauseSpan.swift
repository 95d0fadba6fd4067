/// A period in which a partition had pending records but acknowledged none.
package struct PauseSpan: Codable, Equatable, Sendable {
    /// Shorter pauses are not recorded.
    package static let threshold = 0.05

    /// Index into `RunResult.partitions`.
    package var partition: Int
    package var from: Double
    package var to: Double

    package var seconds: Double { self.to - self.from }
}

/// The recovery of the partitions after a fault.
package struct Recovery: Codable, Equatable, Sendable {
    /// Index into `RunResult.faults`.
    package var fault: Int
    /// The time from the fault until each partition acknowledged again, in the order of `RunResult.partitions`; 0
    /// without a pause, nil without a recovery.
    package var seconds: [Double?]

    /// The time until all partitions were writable again; nil if one did not recover.
    package var longest: Double? {
        var longest = 0.0
        for each in self.seconds {
            guard let each else { return nil }
            longest = max(longest, each)
        }
        return longest
    }
}
