package import Core

/// The times from which `retention.ms` counts for a segment, on a disk or in the object store.
package struct SegmentAge: Sendable {
    private let newestRecord: Timestamp
    private let lastWrite: Timestamp

    /// A producer's timestamps may be old or wrong. A day is enough to notice that, and to read the records.
    private static let graceMilliseconds: Int64 = 86_400_000

    /// - Parameter maxTimestamp: negative if no record has one.
    package init(maxTimestamp: Timestamp, lastWrite: Timestamp) {
        self.newestRecord = maxTimestamp >= 0 ? maxTimestamp : lastWrite
        self.lastWrite = lastWrite
    }

    /// Whether the records are older than the retention, and the last write is older than that or than a day.
    ///
    /// - Parameter milliseconds: negative for no limit.
    package func isPast(retention milliseconds: Int64, at now: Timestamp) -> Bool {
        milliseconds >= 0 && now - self.newestRecord > milliseconds
            && now - self.lastWrite > min(milliseconds, Self.graceMilliseconds)
    }
}
