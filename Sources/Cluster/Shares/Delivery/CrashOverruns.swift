package import ApusCore

/// Finds the share groups that skip new records, because a crash has shortened the only log of a partition.
///
/// Such a crash has no loss report, and producers may fill the log again before a group reads. The group is not moved back,
/// because its state looks the same if an operator has reset it since the crash.
package struct CrashOverruns: Sendable {
    /// The share partitions whose state this process has read. Later reads include what it has delivered itself.
    private var checked: Set<SharePartitionKey> = []

    private static let countMax = 100_000

    package init() {}

    /// The offsets that a stored state has passed although this process has not delivered them; nil if there are none.
    ///
    /// - Parameter appended: the offsets that the log has got since its recovery.
    package mutating func skipped(by key: SharePartitionKey, _ stored: ShareState, among appended: Range<Offset>)
        -> Range<Offset>?
    {
        guard self.checked.count < Self.countMax, self.checked.insert(key).inserted, stored.startOffset >= 0 else {
            return nil
        }
        let end = min(
            DeliveryWindow(startOffset: stored.startOffset, ranges: stored.ranges).endOffset, appended.upperBound)
        return appended.lowerBound < end ? appended.lowerBound..<end : nil
    }
}
