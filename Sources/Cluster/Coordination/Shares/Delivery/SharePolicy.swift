package import Core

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
    /// Whether `errors.deadletterqueue.topic.name` is set.
    package var hasDeadLetters = false
    /// False while a broker of Kafka or of an earlier release is registered. It would not know what to do with a kept record.
    package var keepsJobs = true
    /// `apus.share.retry.backoff.ms`
    package var backoff = Interval.seconds(1)
    /// `apus.share.retry.backoff.max.ms`
    package var backoffMax = Interval.seconds(300)

    package init() {}

    /// When a record that is released now may be delivered again. The time is rounded up to a quarter of the pause, so that
    /// retries share their fetches.
    func retryTime(after deliveryCount: Int16, now: Instant) -> Instant {
        var pause = self.backoff
        for _ in 1..<max(deliveryCount, 1) where pause < self.backoffMax { pause = min(pause + pause, self.backoffMax) }
        let step = max(pause.nanoseconds / 4, 1)
        let time = now + pause
        return time + Interval(nanoseconds: (step - time.nanoseconds % step) % step)
    }

    /// From this number of failed deliveries on, a record may be the cause of the failures.
    private var threshold: Int { max(2, (Int(self.deliveryCountMax) + 1) / 2) }

    func suspicion(after deliveryCount: Int16) -> Suspicion {
        if Int(deliveryCount) + 1 >= Int(self.deliveryCountMax) { return .lastAttempt }
        return Int(deliveryCount) >= self.threshold ? .suspect : .unsuspected
    }

    /// The most records of a range that are delivered together; nil if they are not suspected.
    ///
    /// - Parameter width: the number of records in their first delivery.
    func redeliveryMax(after deliveryCount: Int16, width: Int32) -> Int64? {
        switch self.suspicion(after: deliveryCount) {
        case .unsuspected: nil
        case .suspect: max(1, Int64(width) >> (Int(deliveryCount) - self.threshold + 1))
        case .lastAttempt: 1
        }
    }
}

/// How far a record is kept from others, because it may be what makes its consumers fail.
package enum Suspicion: Hashable, Comparable, Sendable {
    case unsuspected
    /// Its response has only a part of the records with which it has failed.
    case suspect
    /// Its member holds no other record; see `MemberGate`.
    case lastAttempt
}
