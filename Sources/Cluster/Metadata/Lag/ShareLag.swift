package import Core

/// How far a share group is behind in a partition.
package enum ShareLag {
    /// The number of offsets that the group has yet to finish; nil if one of the arguments is unknown, which is negative.
    ///
    /// The group's start offset may be below the log start. It is then unknown whether the finished offsets are among
    /// the deleted ones, and the result is the largest possible number.
    ///
    /// - Parameter finishedCount: the acknowledged and archived offsets from `start` on.
    package static func records(from start: Offset, finishedCount: Int32, logStart: Offset, end: Offset) -> Int64? {
        guard start >= 0, finishedCount >= 0, logStart >= 0, end >= 0 else { return nil }
        let unfinished = max(end.rawValue - start.rawValue, 0) - Int64(finishedCount)
        return max(min(unfinished, end.rawValue - logStart.rawValue), 0)
    }
}

extension PartitionLag {
    /// The lag of a share group, if this is the lag of a consumer at its start offset. The bytes are an estimate.
    ///
    /// - Parameter unfinished: the result of `ShareLag.records`.
    package func ofQueue(unfinished: Int64?) -> PartitionLag {
        guard let unfinished else { return .unknown }
        guard unfinished > 0 else { return .zero }
        var lag = self
        lag.records = unfinished
        if let bytes = self.bytes, let records = self.records, unfinished < records {
            lag.bytes = Int64(exactly: (Double(bytes) * Double(unfinished) / Double(records)).rounded())
        }
        return lag
    }
}
