package import ApusCore

/// The settings of a share group that its partition leaders apply.
package struct SharePolicy: Hashable, Sendable {
    /// `share.record.lock.duration.ms`
    package var lockDuration = Interval.seconds(30)
    /// `share.delivery.count.limit`
    package var deliveryCountMax: Int16 = 5
    /// `share.partition.max.record.locks`
    package var lockCountMax: Int64 = 2000
    /// `share.renew.acknowledge.enable`
    package var allowsRenewal = true

    package init() {}

    /// The most records of a range that are delivered together, if they have failed so often that one of them may be the
    /// cause; otherwise nil.
    ///
    /// - Parameter width: the number of records in their first delivery.
    func redeliveryMax(after deliveryCount: Int16, width: Int32) -> Int64? {
        let count = Int(deliveryCount)
        let limit = Int(self.deliveryCountMax)
        let threshold = max(2, (limit + 1) / 2)
        guard count >= threshold else { return nil }
        return count >= limit - 1 ? 1 : max(1, Int64(width) >> (count - threshold + 1))
    }
}
