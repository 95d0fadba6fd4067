package import Core

/// Records of a share partition that are stored as archiving. They wait for their dead letters, or are kept for an operator.
package struct FailedJobs: Equatable, Sendable {
    /// The command that lists kept jobs, sends them back or discards them. Mirrors copy the state of jobs with it.
    package static let commandPath = "/apus/v1/kept-jobs"

    /// In ascending order, and not empty.
    package let ranges: [DeliveryRange]

    /// Nil if the state has none among `offsets`.
    package init?(_ state: ShareState, among offsets: Range<Offset> = Offset(0)..<Offset(.max)) {
        self.ranges = state.ranges.clamped(to: offsets).filter { $0.state == .archiving }
        if self.ranges.isEmpty { return nil }
    }

    package var count: Int64 { self.ranges.reduce(0) { $0.addingClamped(($1.lastOffset + 1) - $1.firstOffset) } }

    package var lastOffset: Offset { self.ranges[self.ranges.count - 1].lastOffset }

    /// The write that finishes these jobs, or gives each one more delivery. Repeating it changes nothing.
    ///
    /// - Parameter stored: the state that they are from. The write fails if the group has been reset since.
    package func settlement(discards: Bool, in stored: ShareState) -> ShareState {
        var write = ShareState(stateEpoch: stored.stateEpoch, finishedCount: stored.finishedCount)
        if discards, stored.finishedCount >= 0 {
            write.finishedCount = stored.finishedCount.addingClamped(Int32(clamping: self.count))
        }
        write.ranges = self.ranges.map { range in
            var settled = range
            settled.state = discards ? .archived : .available
            // Only a higher count lets the coordinator replace archiving by available.
            if !discards { settled.deliveryCount = range.deliveryCount.addingClamped(1) }
            return settled
        }
        return write
    }
}
