package import ApusCore
import CHTTP
import EventLoop
import Synchronization
import Telemetry

/// Handles HTTP requests on the server's thread.
///
/// Another thread reads the metrics, because some of them wait for other brokers and must not delay health checks.
final class MonitoringHandler: Sendable {
    private let registry: MetricRegistry
    private let logger: Logger
    private let health: @Sendable () -> HealthReport
    private let readiness: @Sendable () -> HealthReport
    private let reader: BlockingPool
    /// Responses with metrics that the server's thread has not sent yet, with the addresses of their exchanges.
    private let finished = Mutex<[(exchange: UInt, response: HTTPResponse)]>([])

    /// The maximum number of waiting requests for metrics. A node has only a few scrapers.
    private static let waitingMax = 32

    init(
        registry: MetricRegistry, logger: Logger, health: @escaping @Sendable () -> HealthReport,
        readiness: @escaping @Sendable () -> HealthReport
    ) throws(MonitoringServerError) {
        self.registry = registry
        self.logger = logger
        self.health = health
        self.readiness = readiness
        do throws(SystemError) {
            self.reader = try BlockingPool(threadCount: 1, capacity: Self.waitingMax, name: "metrics")
        } catch {
            throw MonitoringServerError(code: .resources, message: "\(error)")
        }
    }

    /// Waits for the thread that reads metrics. Call it before the server is freed.
    func stop() { self.reader.stop() }

    /// Handles one HTTP exchange.
    func answer(_ exchange: OpaquePointer, of server: OpaquePointer) {
        let isRead = apus_http_method_of(exchange) != APUS_HTTP_OTHER
        switch Self.path(of: exchange) {
        case "/metrics" where isRead: self.readMetrics(for: exchange, of: server)
        case "/health" where isRead: self.send(.health(self.health()), to: exchange)
        case "/ready" where isRead: self.send(.health(self.readiness()), to: exchange)
        case "/metrics", "/health", "/ready": self.send(.methodNotAllowed, to: exchange)
        default: self.send(.notFound, to: exchange)
        }
    }

    /// Sends the metrics that the other thread has read.
    func sendFinished() {
        let finished = self.finished.withLock { finished in
            defer { finished = [] }
            return finished
        }
        for (address, response) in finished {
            if let exchange = OpaquePointer(bitPattern: address) { self.send(response, to: exchange) }
        }
    }

    private func readMetrics(for exchange: OpaquePointer, of server: OpaquePointer) {
        let accept = apus_http_header_of(exchange, "Accept").map { String(cString: $0) }
        // libevent keeps an exchange until its reply, even if the client disconnects.
        let addresses = (exchange: UInt(bitPattern: exchange), server: UInt(bitPattern: server))
        let isAccepted = self.reader.submit {
            let response = HTTPResponse.metrics(self.registry, accept: accept)
            self.finished.withLock { $0.append((addresses.exchange, response)) }
            apus_http_wake(OpaquePointer(bitPattern: addresses.server))
        }
        if !isAccepted { self.send(.busy, to: exchange) }
    }

    /// `exchange` is invalid after the return.
    private func send(_ response: HTTPResponse, to exchange: OpaquePointer) {
        let path = Self.path(of: exchange)
        apus_http_add_header(exchange, "Content-Type", response.contentType)
        apus_http_add_header(exchange, "Cache-Control", "no-store")
        if response.status == 405 { apus_http_add_header(exchange, "Allow", "GET, HEAD") }
        var body = response.body
        let wasSent = body.withUTF8 { bytes in
            apus_http_reply(exchange, response.status, response.reason, bytes.baseAddress, bytes.count) != 0
        }
        self.logger.debug("answered", ["path": "\(path)", "status": LogValue(wasSent ? response.status : 500)])
    }

    private static func path(of exchange: OpaquePointer) -> String {
        apus_http_path_of(exchange).map { String(cString: $0) } ?? ""
    }
}

/// An HTTP response.
struct HTTPResponse: Hashable, Sendable {
    var status: Int32
    var reason: String
    var contentType: String
    var body: String

    private static let text = "text/plain; charset=utf-8"

    static func ok(_ contentType: String, _ body: String) -> HTTPResponse {
        HTTPResponse(status: 200, reason: "OK", contentType: contentType, body: body)
    }

    static let notFound = HTTPResponse(
        status: 404, reason: "Not Found", contentType: Self.text, body: "Not found. Use /metrics, /health or /ready.\n")

    static let busy = HTTPResponse(
        status: 503, reason: "Service Unavailable", contentType: Self.text, body: "Too many requests for metrics.\n")

    static let methodNotAllowed = HTTPResponse(
        status: 405, reason: "Method Not Allowed", contentType: Self.text, body: "Only GET and HEAD are supported.\n")

    /// The metrics in the format that the `Accept` header requests.
    static func metrics(_ registry: MetricRegistry, accept: String?) -> HTTPResponse {
        let isOpen = accept?.contains("application/openmetrics-text") ?? false
        let format: MetricText.Format = isOpen ? .openMetrics : .prometheus
        return .ok(format.contentType, MetricText.render(registry, as: format))
    }

    static func health(_ report: HealthReport) -> HTTPResponse {
        HTTPResponse(
            status: report.isHealthy ? 200 : 503, reason: report.isHealthy ? "OK" : "Service Unavailable",
            contentType: "application/json", body: report.text)
    }
}

/// The health of a node for people and load balancers.
package struct HealthReport: Hashable, Sendable {
    /// Whether the node is able to serve its roles.
    package var isHealthy: Bool
    /// Details in the order in which they are shown.
    package var facts: [JSONValue.Member]

    package init(isHealthy: Bool, facts: KeyValuePairs<String, JSONValue> = [:]) {
        self.isHealthy = isHealthy
        self.facts = facts.map { JSONValue.Member(name: $0.key, value: $0.value) }
    }

    /// `{"status":"ok",...}` or `{"status":"failing",...}`, followed by a newline.
    var text: String {
        let status = JSONValue.Member(name: "status", value: .string(self.isHealthy ? "ok" : "failing"))
        return JSONValue.object([status] + self.facts).text + "\n"
    }
}
