package import Core
import System

/// Handles HTTP requests on the server's thread.
///
/// Another thread reads the metrics, because some of them wait for other brokers and must not delay health checks.
struct MonitoringHandler: Sendable {
    let registry: MetricRegistry
    let names: NameAccess
    let exporter: (@Sendable () -> MetricRegistry?)?
    let reader: BlockingPool
    let logger: Logger
    let health: @Sendable () -> HealthReport
    let readiness: @Sendable () -> HealthReport

    private static let knownMethods = ["GET", "HEAD", "POST", "PUT", "DELETE"]

    /// Bodies are never read.
    func answer(_ exchange: HTTPExchange) {
        let method = exchange.head.method
        guard Self.knownMethods.contains(method) else { return self.send(.notImplemented, to: exchange) }
        let isRead = method == "GET" || method == "HEAD"
        let verdict = self.names.verdict(
            for: exchange.connection.peer, authorization: exchange.head.headers["Authorization"])
        let showsNames = verdict == .shown
        switch exchange.head.path {
        case "/metrics" where isRead:
            guard verdict != .wrongToken else { return self.send(.unauthorized, to: exchange) }
            self.readMetrics(for: exchange, showsNames: showsNames) { self.registry }
        case "/metrics/kafka-exporter" where isRead:
            guard let exporter = self.exporter else { return self.send(.noExporter, to: exchange) }
            guard showsNames else { return self.send(.unauthorized, to: exchange) }
            self.readMetrics(for: exchange, showsNames: true, from: exporter)
        case "/health" where isRead: self.send(.health(self.health(), showsNames: showsNames), to: exchange)
        case "/ready" where isRead: self.send(.health(self.readiness(), showsNames: showsNames), to: exchange)
        case "/metrics", "/metrics/kafka-exporter", "/health", "/ready": self.send(.methodNotAllowed, to: exchange)
        default: self.send(.notFound, to: exchange)
        }
    }

    private func readMetrics(
        for exchange: HTTPExchange, showsNames: Bool, from source: @escaping @Sendable () -> MetricRegistry?
    ) {
        let isAccepted = self.reader.submit {
            guard !exchange.isGone else { return }
            guard let registry = source() else { return self.send(.noReports, to: exchange) }
            self.send(.metrics(registry, accept: exchange.head.headers["Accept"], showsNames: showsNames), to: exchange)
        }
        if !isAccepted { self.send(.busy, to: exchange) }
    }

    private func send(_ response: MonitoringResponse, to exchange: HTTPExchange) {
        var headers: HTTPHeaders = ["Content-Type": response.contentType]
        if response.status == 405 { headers["Allow"] = "GET, HEAD" }
        if response.status == 401 { headers["WWW-Authenticate"] = "Bearer" }
        exchange.respond(response.status, headers: headers, body: Array(response.body.utf8))
        self.logger.debug("answered", ["path": LogValue(exchange.head.path), "status": LogValue(response.status)])
    }
}

private struct MonitoringResponse {
    var status: Int
    var contentType = "text/plain; charset=utf-8"
    var body: String

    static let notFound = Self(status: 404, body: "Not found. Use /metrics, /health or /ready.\n")
    static let unauthorized = Self(
        status: 401, body: "Set apus.http.token on this node, and send it as 'Authorization: Bearer TOKEN'.\n")
    static let noExporter = Self(
        status: 404, body: "Only brokers with apus.metrics.kafka.exporter.enable=true serve this path.\n")
    static let noReports = Self(
        status: 503, body: "This broker is fenced, or the others did not report in time. Try another broker.\n")
    static let busy = Self(status: 503, body: "Too many requests for metrics.\n")
    static let methodNotAllowed = Self(status: 405, body: "Only GET and HEAD are supported.\n")
    static let notImplemented = Self(status: 501, body: Self.methodNotAllowed.body)

    /// The metrics in the format that the `Accept` header requests.
    static func metrics(_ registry: MetricRegistry, accept: String?, showsNames: Bool) -> Self {
        let isOpen = accept?.contains("application/openmetrics-text") ?? false
        let format: MetricText.Format = isOpen ? .openMetrics : .prometheus
        let text = MetricText.render(registry, as: format) { showsNames || NameAccess.isPlain($0) }
        return Self(status: 200, contentType: format.contentType, body: text)
    }

    /// A reason may name a partition.
    static func health(_ report: HealthReport, showsNames: Bool) -> Self {
        var report = report
        if !showsNames { report.facts.removeAll { $0.value.integer == nil } }
        return Self(status: report.isHealthy ? 200 : 503, contentType: "application/json", body: report.text)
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
