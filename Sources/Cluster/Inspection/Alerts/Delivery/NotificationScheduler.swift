package import Core

/// How one attempt to send a notification ended.
package enum PostOutcome: Hashable, Sendable {
    case delivered
    /// The reason has no part of the URL or of the response, which may repeat the URL.
    case failed(reason: String, retryAfter: Interval? = nil)
    /// The receiver objects to this message, and may take others.
    case refused(reason: String)

    /// Bad Request, Content Too Large and Unprocessable Content.
    private static let refusingStatuses = [400, 413, 422]

    /// Nil if the notification was delivered.
    package var reason: String? {
        switch self {
        case .delivered: nil
        case .failed(let reason, _), .refused(let reason): reason
        }
    }

    /// Judges a response.
    ///
    /// - Parameter retryAfter: the seconds that the response asks for.
    package init(_ format: Receiver.Format, status: Int, body: [UInt8], retryAfter: Int64?) {
        let pause = retryAfter.flatMap { $0 > 0 ? Interval.seconds($0) : nil }
        if (300..<400).contains(status) {
            self = .failed(reason: "it redirects (status \(status)), and redirects are not followed", retryAfter: pause)
        } else if Self.refusingStatuses.contains(status), pause == nil {
            self = .refused(reason: "it answered with status \(status)")
        } else if !(200..<300).contains(status) {
            self = .failed(reason: "it answered with status \(status)", retryAfter: pause)
        } else if format == .dingtalk, case let code = JSONValue(body)?["errcode"]?.integer, code != 0 {
            let reason = code.map { "it answered with errcode \($0)" } ?? "its answer has no errcode"
            // Its codes do not reliably tell a bad message from a bad robot. A refused message is repeated too.
            self = code != nil && pause == nil ? .refused(reason: reason) : .failed(reason: reason, retryAfter: pause)
        } else {
            self = .delivered
        }
    }
}

/// Decides when notifications are sent: one at a time for each receiver, and receivers never wait for each other.
///
/// A failed attempt is repeated after 1 s, then after twice the time up to 5 minutes, or when the receiver asks for it.
/// Messages about other findings pass one that the receiver refuses.
/// Nothing here is stored, so a new inspector tries at once.
package struct NotificationScheduler: Sendable {
    private struct Lane {
        var isSending = false
        var failures = 0
        var notBefore = Instant(nanoseconds: .min)
        var lastError: String?
        /// A read of the queue from before the delivery was stored still has this notification.
        var lastDelivered: String?
        /// How often the receiver has refused the notifications that wait, by id.
        var refusals: [String: Int] = [:]
        /// When Alertmanager must hear of the firing findings again.
        var refreshAt = Instant(nanoseconds: .min)

        /// The first of the least refused notifications that have no finding in common with an earlier one. Nil while
        /// the last delivery is not stored.
        mutating func choose(from queue: [Notification]) -> Notification? {
            let waiting = queue.prefix(self.refusals.isEmpty ? 1 : queue.count).map { (id: $0.id, notification: $0) }
            self.refusals = self.refusals.filter { id, _ in waiting.contains { $0.id == id } }
            guard !waiting.contains(where: { $0.id == self.lastDelivered }) else { return nil }
            var earlier: Set<FindingKey> = []
            let free = waiting.filter { _, notification in
                let keys = notification.findings.map(\.key)
                defer { earlier.formUnion(keys) }
                return earlier.isDisjoint(with: keys)
            }
            return free.min { self.refusals[$0.id] ?? 0 < self.refusals[$1.id] ?? 0 }?.notification
        }
    }

    /// One attempt.
    package struct Attempt: Hashable, Sendable {
        package var receiver: Receiver
        package var notification: Notification
        /// Whether it only repeats firing findings, and is in no queue.
        package var isRefresh: Bool
    }

    private var lanes: [String: Lane] = [:]

    private static let delayMax = Interval.seconds(300)
    /// A longer `Retry-After` would outlast most of the day for which a notification is kept.
    private static let retryAfterMax = Interval.seconds(3600)
    private static let refreshInterval = Interval.seconds(60)

    package init() {}

    package func lastError(of receiver: String) -> String? { self.lanes[receiver]?.lastError }

    /// The attempts to begin now, and when to ask again if no attempt ends and no notification arrives before.
    package mutating func dispatch(
        _ pending: PendingNotifications, to receivers: [Receiver], now: Instant, time: Timestamp
    ) -> (
        attempts: [Attempt], next: Instant
    ) {
        self.lanes = self.lanes.filter { name, lane in lane.isSending || receivers.contains { $0.name == name } }
        var (attempts, next): ([Attempt], Instant) = ([], .distantFuture)
        for receiver in receivers {
            var lane = self.lanes[receiver.name] ?? Lane()
            guard !lane.isSending else { continue }
            let queue = pending.next[receiver.name].map { [$0] + (pending.later[receiver.name] ?? []) } ?? []
            let queued = lane.choose(from: queue)
            self.lanes[receiver.name] = lane
            let (attempt, due): (Attempt, Instant)
            if let queued {
                (attempt, due) = (Attempt(receiver: receiver, notification: queued, isRefresh: false), lane.notBefore)
            } else if queue.isEmpty, receiver.format == .alertmanager, let firing = pending.firing[receiver.name] {
                let all = Notification(receiver: receiver.name, findings: firing, createdAt: time)
                (attempt, due) = (
                    Attempt(receiver: receiver, notification: all, isRefresh: true), max(lane.notBefore, lane.refreshAt)
                )
            } else {
                continue
            }
            if due <= now {
                self.lanes[receiver.name, default: lane].isSending = true
                attempts.append(attempt)
            } else {
                next = min(next, due)
            }
        }
        return (attempts, next)
    }

    package mutating func finished(_ attempt: Attempt, _ outcome: PostOutcome, now: Instant) {
        var lane = self.lanes[attempt.receiver.name] ?? Lane()
        let gap = attempt.receiver.format.gap
        lane.isSending = false
        switch outcome {
        case .delivered:
            (lane.failures, lane.lastError, lane.notBefore) = (0, nil, now + gap)
            if attempt.isRefresh {
                lane.refreshAt = now + Self.refreshInterval
            } else {
                lane.lastDelivered = attempt.notification.id
            }
        case .failed(let reason, let retryAfter):
            Self.postpone(&lane, reason, atLeast: max(gap, min(retryAfter ?? .zero, Self.retryAfterMax)), now: now)
        case .refused(let reason):
            if !attempt.isRefresh { lane.refusals[attempt.notification.id, default: 0] += 1 }
            Self.postpone(&lane, reason, atLeast: gap, now: now)
        }
        self.lanes[attempt.receiver.name] = lane
    }

    /// The last delivery to a receiver could not be stored, so the notification is sent again. The same applies at once
    /// to a receiver whose URL has changed.
    package mutating func retry(_ receiver: String, at instant: Instant) {
        self.lanes[receiver]?.lastDelivered = nil
        self.lanes[receiver]?.notBefore = instant
    }

    private static func postpone(_ lane: inout Lane, _ reason: String, atLeast pause: Interval, now: Instant) {
        let delay = min(Self.delayMax, .seconds(1 << min(lane.failures, 9)))
        (lane.failures, lane.lastError, lane.notBefore) = (lane.failures + 1, reason, now + max(delay, pause))
    }
}
