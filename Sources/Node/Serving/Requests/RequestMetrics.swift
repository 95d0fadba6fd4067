import Core
package import Messages
import Networking
import Synchronization
package import System

/// Request metrics of a listener: requests, errors and durations by API, and connections and bytes.
///
/// `RequestDurations` defines the phases of a request. Handlers are called as soon as a frame is complete, so the queue
/// time is the time for the other frames that were received together with it. Requests without a response (acks=0) and
/// forwarded requests have only a total duration. All counters are atomic. No counter takes a lock or allocates, except
/// that the first error of each kind registers its time series, and the first value of a histogram allocates its buckets.
package final class RequestMetrics: Sendable {
    /// The metrics of one API. A class, so that a request retains one object instead of each metric.
    private final class Figures: Sendable {
        let requests: Counter
        let errors: ErrorCounts
        let total: Histogram
        let queue: Histogram
        let local: Histogram
        let remote: Histogram
        let send: Histogram

        init(registry: MetricRegistry, listener: String, api: String) {
            func phase(_ name: String) -> Histogram {
                registry.histogram(
                    "apus_request_phase_seconds",
                    "Request duration by phase: queue, local (handler), remote (waiting for other nodes or data), send.",
                    unit: .seconds, ["listener": listener, "api": api, "phase": name])
            }
            let labels: MetricLabels = ["listener": listener, "api": api]
            self.requests = registry.counter("apus_requests_total", "Completed requests.", labels)
            self.errors = ErrorCounts(registry: registry, listener: listener, api: api)
            self.total = registry.histogram(
                "apus_request_seconds", "Time from receiving a request until its response was sent.", unit: .seconds,
                labels)
            self.queue = phase("queue")
            self.local = phase("local")
            self.remote = phase("remote")
            self.send = phase("send")
        }
    }

    private let byKey: [Figures?]
    private let connections: Gauge
    private let received: Counter
    private let sent: Counter
    private let refused: Counter

    /// The size of the length field before each frame.
    private static let lengthSize = 4

    package init(registry: MetricRegistry, listener: String, keys: [APIKey]) {
        var byKey = [Figures?](repeating: nil, count: 128)
        for key in keys {
            byKey[Int(key.rawValue)] = Figures(registry: registry, listener: listener, api: key.description)
        }
        self.byKey = byKey
        let labels: MetricLabels = ["listener": listener]
        self.connections = registry.gauge("apus_connections", "Open connections.", labels)
        self.received = registry.counter(
            "apus_network_received_bytes_total", "Received request bytes, without TLS overhead.", labels)
        self.sent = registry.counter(
            "apus_network_sent_bytes_total", "Sent response bytes, without TLS overhead.", labels)
        self.refused = registry.counter(
            "apus_connections_refused_total", "Connections closed because of invalid requests.", labels)
    }

    private func figures(_ key: APIKey) -> Figures? {
        let index = Int(key.rawValue)
        return self.byKey.indices.contains(index) ? self.byKey[index] : nil
    }

    /// The completed requests since the start, and the open connections.
    package var load: (requests: Int, connections: Int) {
        (self.byKey.reduce(0) { $0 + Int($1?.requests.value ?? 0) }, Int(self.connections.value))
    }

    // MARK: - Requests

    /// A frame of `size` bytes was received.
    func received(size: Int) { self.received.increment(by: size + Self.lengthSize) }

    /// A response of `size` bytes was passed to the connection.
    func answered(_ request: Request, size: Int) {
        guard let figures = self.figures(request.apiKey) else { return }
        figures.requests.increment()
        let now = request.connection.loop.clock.monotonic
        if request.envelope == nil {
            self.sent.increment(by: size + Self.lengthSize)
            request.times?.answered(request.slot, at: now)
        } else {
            figures.total.record(now - request.receivedAt)
        }
    }

    /// A request without a response was completed.
    func finishedWithoutAnswer(_ request: Request) {
        guard let figures = self.figures(request.apiKey) else { return }
        figures.requests.increment()
        figures.total.record(request.connection.loop.clock.monotonic - request.receivedAt)
    }

    /// The response to the request of `slot` was written to the socket.
    func sent(_ slot: ResponseSlot, times: RequestTimes, at instant: Instant) {
        guard let (key, received, spent) = times.sent(slot, at: instant), let figures = self.figures(key) else {
            return
        }
        figures.total.record(instant - received)
        figures.queue.record(spent.queue)
        figures.local.record(spent.local)
        figures.remote.record(spent.remote)
        figures.send.record(spent.send)
    }

    func failed(_ key: APIKey, _ error: ErrorCode) { self.figures(key)?.errors.add(error) }

    // MARK: - Connections

    func connectionOpened() { self.connections.add(1) }

    func connectionClosed() { self.connections.add(-1) }

    func connectionRefused() { self.refused.increment() }
}

/// Counts the error codes in the responses of an API. A time series is registered when its error first occurs.
final class ErrorCounts: Sendable {
    private let registry: MetricRegistry
    private let listener: String
    private let api: String
    /// Created by the first error, because most APIs of a listener never have an error.
    private let table = AtomicLazyReference<Table>()

    private final class Table: Sendable {
        /// The counters by error code, starting with -1.
        let counters: [Counter] = (-1...ErrorCounts.codeMax).map { _ in Counter() }
    }

    private static let codeMax = 160

    init(registry: MetricRegistry, listener: String, api: String) {
        self.registry = registry
        self.listener = listener
        self.api = api
    }

    func add(_ error: ErrorCode) {
        guard error != .noError else { return }
        // A forwarded response may have an error code of a newer Kafka version.
        let isKnown = (-1...Self.codeMax).contains(Int(error.rawValue))
        let error = isKnown ? error : .unknownServerError
        let table = self.table.load() ?? self.table.storeIfNil(Table())
        let counter = table.counters[Int(error.rawValue) + 1]
        // Registering twice has no effect, so two loops can do it concurrently.
        if counter.value == 0 {
            self.registry.counter(
                "apus_request_errors_total", "Errors in responses; one response may contain several.",
                ["listener": self.listener, "api": self.api, "error": error.description]
            ) { Double(counter.value) }
        }
        counter.increment()
    }
}
