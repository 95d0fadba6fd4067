package import Configuration
package import Core
import Messages
package import Metadata
import Networking
import Synchronization
import System
import Wire

/// Enforces the client quotas of a broker: measures the usage of clients and stops reading from the connections of
/// throttled ones. Thread-safe.
///
/// Requests refer to the throttle only if there are quotas (`whereNeeded`). Otherwise the only cost is reading a flag.
package final class ClientThrottle: Sendable {
    private let usage: Mutex<ClientUsage>
    private let hasQuotas = Atomic(false)

    package init(windows: QuotaWindows) {
        self.usage = Mutex(ClientUsage(windows: windows))
    }

    /// This throttle, or nil if there are no client quotas.
    var whereNeeded: ClientThrottle? { self.hasQuotas.load(ordering: .relaxed) ? self : nil }

    /// The quotas in the metadata have changed.
    func apply(_ quotas: ClientQuotas) {
        self.usage.withLock { usage in
            usage.follow(quotas)
            self.hasQuotas.store(!usage.limits.isEmpty, ordering: .relaxed)
        }
    }

    /// Whether requests of an API count towards the request quota. The excluded APIs are needed to authenticate and to
    /// complete transactions.
    static func counts(_ key: APIKey) -> Bool {
        switch key {
        case .saslHandshake, .saslAuthenticate, .writeTxnMarkers: false
        default: true
        }
    }

    /// Counts up to `size` bytes of a streamed response as fetched, and returns how many. Zero if the client must wait.
    package func stream(upTo size: Int, user: String, clientID: String, now: Instant) -> Int {
        guard self.whereNeeded != nil else { return size }
        let client = QuotaClient(user: user, id: clientID)
        return self.withUsage { usage -> Int in
            guard let bytesMax = usage.fetchBytesMax(of: client) else { return size }
            // Small parts let the streams of a client take turns.
            let count = min(size, max(1024, bytesMax / 16))
            return usage.fetched(count, by: client, now: now) > Interval.zero ? 0 : count
        }
    }

    func withUsage<Result: Sendable>(_ body: (inout ClientUsage) -> Result) -> Result {
        self.usage.withLock { body(&$0) }
    }
}

extension QuotaWindows {
    /// The windows of client quotas.
    package static func ofClients(_ settings: ConfigSettings) -> QuotaWindows {
        QuotaWindows(
            count: settings.int("quota.window.num"),
            length: .seconds(Int64(settings.int("quota.window.size.seconds"))))
    }

    /// The windows of controller mutation quotas.
    package static func ofMutations(_ settings: ConfigSettings) -> QuotaWindows {
        QuotaWindows(
            count: settings.int("controller.quota.window.num"),
            length: .seconds(Int64(settings.int("controller.quota.window.size.seconds"))))
    }
}

extension Request {
    /// The client whose quotas apply to the request.
    package var quotaClient: QuotaClient {
        QuotaClient(user: self.caller.principal.name, id: InspectionWriter.masked(self.caller.clientID ?? ""))
    }

    /// The maximum size of a Fetch response that the client can receive without being throttled; nil if there is no
    /// quota.
    package var fetchBytesMax: Int? {
        guard let throttle = self.throttle else { return nil }
        return throttle.withUsage { $0.fetchBytesMax(of: self.quotaClient) }
    }

    /// Records a received Produce request of `size` bytes.
    ///
    /// - Returns: the throttle time of the client. Its connection is not read during this time.
    package func produced(_ size: Int) -> Interval {
        guard let throttle = self.throttle else { return .zero }
        let now = self.connection.loop.clock.monotonic
        let wait = throttle.withUsage { $0.produced(size, by: self.quotaClient, now: now) }
        self.leaveUnread(for: wait)
        return wait
    }

    /// Records a Fetch response of `size` bytes.
    ///
    /// - Returns: the throttle time of the client. If it is above zero, the response must be sent without records.
    package func fetched(_ size: Int) -> Interval {
        guard let throttle = self.throttle else { return .zero }
        let now = self.connection.loop.clock.monotonic
        let wait = throttle.withUsage { $0.fetched(size, by: self.quotaClient, now: now) }
        self.leaveUnread(for: wait)
        return wait
    }

    /// Takes back bytes that `fetched` has counted, and that the response will not have.
    package func withheld(_ size: Int) {
        let now = self.connection.loop.clock.monotonic
        self.throttle?.withUsage { $0.withheld(size, from: self.quotaClient, now: now) }
    }

    /// Sets the throttle time of a response if the client exceeds its request quota.
    func throttled<Message: KafkaMessage>(_ response: Message) -> Message {
        guard let wait = self.waitForTime(), var message = response as? any ThrottledResponse else { return response }
        message.throttleTimeMs = max(message.throttleTimeMs, Int32(clamping: wait.milliseconds))
        return message as? Message ?? response
    }

    /// The throttle time that results from the client's request time; nil if there is none. The connection is not read
    /// during this time.
    func waitForTime() -> Interval? {
        guard let throttle = self.throttle, ClientThrottle.counts(self.apiKey) else { return nil }
        let now = self.connection.loop.clock.monotonic
        let wait = throttle.withUsage { $0.waitForTime(of: self.quotaClient, now: now) }
        self.leaveUnread(for: wait)
        return wait > .zero ? wait : nil
    }

    /// Records the processing time of the request.
    package func worked(for time: Interval, until now: Instant) {
        guard let throttle = self.throttle, ClientThrottle.counts(self.apiKey) else { return }
        throttle.withUsage { $0.worked(for: time, on: self.quotaClient, now: now) }
    }

    /// Stops reading from the connection for `wait`. Requests that were already received are still answered.
    /// Thread-safe.
    package func leaveUnread(for wait: Interval) {
        if wait > .zero { self.connection.mute(for: wait) }
    }
}
