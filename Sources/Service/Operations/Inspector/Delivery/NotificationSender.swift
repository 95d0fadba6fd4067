import Core
package import Inspection
import Metadata
import Serving
import System

/// Makes one attempt to deliver a notification. The completion is called once, on any thread.
package typealias Post = @Sendable (Notification, Destination, @escaping @Sendable (PostOutcome) -> Void) -> Void

/// The holder of unsent notifications. Its functions and their completions run on the service loop.
protocol Outbox: AnyObject, Sendable {
    /// Completes with nil if the notifications cannot be read now.
    func readPending(for receivers: [Receiver], completion: @escaping @Sendable (PendingNotifications?) -> Void)

    /// Completes with whether the notification was removed.
    func delivered(_ notification: Notification, completion: @escaping @Sendable (Bool) -> Void)
}

/// Drives a `NotificationScheduler` with the notifications of one outbox. Runs on the service loop.
final class NotificationSender: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the service loop only.

    weak var outbox: (any Outbox)?
    private let loop: EventLoop
    private let metadata: PublishedMetadata
    private let post: Post
    private let log: Logger
    private let delivered: Counter
    private let failed: Counter
    private(set) var scheduler = NotificationScheduler()
    private var destinations: [Destination] = []
    private var timer: TimerID?
    private var isReading = false
    private var isWantedAgain = false

    init(loop: EventLoop, metadata: PublishedMetadata, post: @escaping Post, log: Logger, metrics: MetricRegistry) {
        self.loop = loop
        self.metadata = metadata
        self.post = post
        self.log = log
        let help = "Attempts of this broker to send a notification."
        self.delivered = metrics.counter("apus_notification_attempts_total", help, ["result": "delivered"])
        self.failed = metrics.counter("apus_notification_attempts_total", help, ["result": "failed"])
    }

    /// Sends what is due. Call it when there may be new notifications.
    func work() {
        guard !self.isReading else { return self.isWantedAgain = true }
        let destinations = Destination.all(in: self.metadata.current.image)
        for changed in destinations where !self.destinations.contains(changed) {
            self.scheduler.retry(changed.receiver.name, at: self.loop.now)
        }
        guard let outbox = self.outbox else { return }
        (self.destinations, self.isReading, self.isWantedAgain) = (destinations, true, false)
        outbox.readPending(for: destinations.map(\.receiver)) { pending in
            self.isReading = false
            if let pending { self.dispatch(pending, to: destinations) }
            if self.isWantedAgain { self.work() }
        }
    }

    private func dispatch(_ pending: PendingNotifications, to destinations: [Destination]) {
        let (attempts, next) = self.scheduler.dispatch(
            pending, to: destinations.map(\.receiver), now: self.loop.now, time: self.loop.clock.wall)
        if let timer = self.timer.take() { self.loop.cancel(timer) }
        if next != .distantFuture {
            self.timer = self.loop.schedule(at: next) {
                self.timer = nil
                self.work()
            }
        }
        for destination in destinations {
            guard let attempt = attempts.first(where: { $0.receiver == destination.receiver }) else { continue }
            self.post(attempt.notification, destination) { outcome in
                self.loop.execute { self.finished(attempt, outcome) }
            }
        }
    }

    private func finished(_ attempt: NotificationScheduler.Attempt, _ outcome: PostOutcome) {
        let name = attempt.receiver.name
        let lastError = self.scheduler.lastError(of: name)
        self.scheduler.finished(attempt, outcome, now: self.loop.now)
        if let reason = outcome.reason {
            self.failed.increment()
            if reason != lastError {
                self.log.warn(
                    "cannot notify a receiver; trying again", ["receiver": LogValue(name), "error": LogValue(reason)])
            }
            return self.work()
        }
        self.delivered.increment()
        guard !attempt.isRefresh else { return self.work() }
        self.outbox?.delivered(attempt.notification) { isRemoved in
            if !isRemoved { self.scheduler.retry(name, at: self.loop.now + .seconds(5)) }
            self.work()
        }
    }
}
