import Configuration
import Core
import Foundation
import Networking
import Synchronization
import System
import TestSupport
import Testing

@Suite("HTTP server for metrics and health")
struct MonitoringServerTests {
    private final class Node: Sendable {
        let isHealthy = Mutex(true)
    }

    /// Calls `body` with a server on a free port.
    private static func withServer(_ node: Node = Node(), _ body: (MonitoringServer) throws -> Void) throws {
        let registry = MetricRegistry()
        registry.counter("apus_requests_total", "Requests.", ["api": "Fetch"]).increment(by: 7)
        let server = try MonitoringServer(HTTPListenerAddress(host: "127.0.0.1", port: 0), registry: registry) {
            let isHealthy = node.isHealthy.withLock { $0 }
            return HealthReport(isHealthy: isHealthy, facts: ["node": .integer(1), "fenced": .boolean(!isHealthy)])
        }
        defer { server.stop() }
        try body(server)
    }

    /// Sends `request` and reads until the server closes the connection.
    private static func exchange(_ server: MonitoringServer, _ request: String) throws -> String {
        try self.exchange(port: server.address.port, request)
    }

    private static func exchange(port: UInt16, _ request: String, from source: String = "127.0.0.1") throws -> String {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(descriptor) }
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = inet_addr(source)
        let bound = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        try #require(bound == 0)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        let connected = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        try #require(connected == 0)
        _ = request.withCString { send(descriptor, $0, strlen($0), Int32(MSG_NOSIGNAL)) }
        var response: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65536)
        while true {
            let count = recv(descriptor, &chunk, chunk.count, 0)
            guard count > 0 else { break }
            response += chunk[..<count]
        }
        return String(decoding: response, as: UTF8.self)
    }

    private static func get(_ server: MonitoringServer, _ path: String, method: String = "GET", accept: String = "*/*")
        throws
        -> String
    {
        try self.exchange(
            server, "\(method) \(path) HTTP/1.1\r\nHost: x\r\nAccept: \(accept)\r\nConnection: close\r\n\r\n")
    }

    @Test("metrics have the Prometheus format, or OpenMetrics if the client accepts it")
    func metrics() throws {
        try Self.withServer { server in
            let plain = try Self.get(server, "/metrics?name=x")
            #expect(plain.hasPrefix("HTTP/1.1 200 OK\r\n"))
            #expect(plain.contains("Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n"))
            #expect(plain.contains("# TYPE apus_requests_total counter\napus_requests_total{api=\"Fetch\"} 7\n"))
            let open = try Self.get(server, "/metrics", accept: "application/openmetrics-text;version=1.0.0,*/*;q=0.1")
            #expect(open.contains("Content-Type: application/openmetrics-text; version=1.0.0; charset=utf-8\r\n"))
            #expect(open.hasSuffix("# EOF\n"))
        }
    }

    @Test(
        "other machines see names and reasons only on a node without ACLs, logins and a token",
        arguments: [
            "", "authorizer.class.name=\(AuthorizerConfiguration.className)", "apus.http.token=t",
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\ninter.broker.listener.name=PLAINTEXT",
        ])
    func names(line: String) throws {
        let file = """
            process.roles=broker,controller
            node.id=1
            controller.quorum.voters=1@localhost:2
            controller.listener.names=CONTROLLER
            listeners=PLAINTEXT://localhost:1,CONTROLLER://localhost:2
            \(line)
            """
        let names = NameAccess(try BrokerConfiguration(properties: try PropertyFile.parse(file, file: "f")))
        let registry = MetricRegistry()
        registry.counter("apus_requests_total", "Requests.", ["api": "Fetch", "topic": "salaries"]).increment()
        registry.gauges("apus_lag", "Lag.") { [(labels: ["unlisted": "salaries"], value: 1)] }
        let server = try MonitoringServer(
            HTTPListenerAddress(host: "127.0.0.1", port: 0), registry: registry, names: names
        ) {
            HealthReport(isHealthy: false, facts: ["node": .integer(1), "reason": .string("salaries-0 lags")])
        }
        defer { server.stop() }
        for path in ["/metrics", "/health", "/ready"] {
            let request = "GET \(path) HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"
            let shown: [Bool] = try ["127.0.0.1", "127.0.0.2"].map {
                try Self.exchange(port: server.address.port, request, from: $0).contains("salaries")
            }
            #expect(shown == [true, line.isEmpty], "\(path)")
        }
    }

    @Test("health is answered while metrics are being read")
    func slowMetrics() throws {
        let registry = MetricRegistry()
        let server = try MonitoringServer(HTTPListenerAddress(host: "127.0.0.1", port: 0), registry: registry) {
            HealthReport(isHealthy: true)
        }
        defer { server.stop() }
        let port = server.address.port
        registry.gauge("apus_healthy", "Waits for a health check.") {
            let response = try? Self.exchange(
                port: port, "GET /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
            return response?.hasPrefix("HTTP/1.1 200") == true ? 1 : 0
        }
        let metrics = try Self.get(server, "/metrics")
        #expect(metrics.contains("apus_healthy 1"))
    }

    @Test("health is 200 or 503 with a reason")
    func health() throws {
        let node = Node()
        try Self.withServer(node) { server in
            let well = try Self.get(server, "/health")
            #expect(well.hasPrefix("HTTP/1.1 200 OK\r\n"))
            #expect(well.hasSuffix("\r\n\r\n{\"status\":\"ok\",\"node\":1,\"fenced\":false}\n"))
            node.isHealthy.withLock { $0 = false }
            let ill = try Self.get(server, "/health")
            #expect(ill.hasPrefix("HTTP/1.1 503 Service Unavailable\r\n"))
            #expect(ill.hasSuffix("\r\n\r\n{\"status\":\"failing\",\"node\":1,\"fenced\":true}\n"))
        }
    }

    @Test(
        "other requests are rejected",
        arguments: [
            ("GET", "/", "404"), ("GET", "/metrics/../etc/passwd", "404"), ("POST", "/metrics", "405"),
            ("DELETE", "/health", "405"), ("TRACE", "/health", "501"),
        ])
    func refusals(method: String, path: String, status: String) throws {
        try Self.withServer { server in
            let response = try Self.get(server, path, method: method)
            #expect(response.hasPrefix("HTTP/1.1 \(status) "))
        }
    }

    @Test("HEAD is answered without a body")
    func head() throws {
        try Self.withServer { server in
            let response = try Self.get(server, "/health", method: "HEAD")
            #expect(response.hasPrefix("HTTP/1.1 200 OK\r\n") && response.hasSuffix("\r\n\r\n"))
        }
    }

    @Test("an invalid or too large request closes only its own connection")
    func hostile() throws {
        try Self.withServer { server in
            let large =
                "GET /health HTTP/1.1\r\nX: \(String(repeating: "x", count: 16 << 10))\r\n\r\n"
            let body = "POST /health HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999\r\n\r\n"
            for request in [large, "nonsense\r\n\r\n", body] {
                let response = try Self.exchange(server, request)
                #expect(!response.hasPrefix("HTTP/1.1 200"))
            }
            let healthy = try Self.get(server, "/health")
            #expect(healthy.hasPrefix("HTTP/1.1 200"))
        }
    }

    @Test("the thread sleeps while connections cannot be accepted, and accepts them later")
    func failingAccept() throws {
        try Self.withServer { server in
            let listening = try #require((0..<4096).first { Self.listeningPort(of: $0) == server.address.port })
            // From now on, accepting fails at once, as it does without free file descriptors.
            shutdown(listening, Int32(SHUT_RDWR))
            var sleeping = 0
            let staysAsleep = eventually {
                sleeping = Self.areServersSleeping ? sleeping + 1 : 0
                return sleeping == 30
            }
            #expect(staysAsleep)
            #expect(listen(listening, 16) == 0)
            let port = try #require(Self.listeningPort(of: listening))
            let response = try Self.exchange(
                port: port, "GET /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
            #expect(response.hasPrefix("HTTP/1.1 200"))
        }
    }

    /// The local port of a listening socket; nil for other file descriptors.
    private static func listeningPort(of descriptor: Int32) -> UInt16? {
        var isListening: Int32 = 0
        var size = socklen_t(MemoryLayout<Int32>.size)
        guard getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, &isListening, &size) == 0, isListening == 1 else {
            return nil
        }
        var address = sockaddr_in()
        size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let result = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(descriptor, $0, &size) }
        }
        return result == 0 && address.sin_family == sa_family_t(AF_INET) ? UInt16(bigEndian: address.sin_port) : nil
    }

    /// Whether no thread of an HTTP server in this process uses the processor.
    private static var areServersSleeping: Bool {
        let folder = "/proc/self/task"
        // Threads may end in the meantime.
        let threads = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        return threads.allSatisfy { thread in
            let state = (try? String(contentsOfFile: "\(folder)/\(thread)/stat", encoding: .utf8)) ?? ""
            return !state.contains("(apus-http)") || state.contains("(apus-http) S")
        }
    }

    @Test("an address in use is an error, and it is free again after the server has stopped")
    func address() throws {
        var taken: HTTPListenerAddress?
        try Self.withServer { server in
            taken = server.address
            #expect(throws: MonitoringServerError.self) {
                try MonitoringServer(server.address, registry: MetricRegistry()) { HealthReport(isHealthy: true) }
            }
        }
        let again = try MonitoringServer(try #require(taken), registry: MetricRegistry()) {
            HealthReport(isHealthy: true)
        }
        again.stop()
        again.stop()
    }
}
