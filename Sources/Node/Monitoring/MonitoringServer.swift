import CHTTP
package import Configuration
import EventLoop
import Glibc
import Synchronization
package import Telemetry

/// The HTTP server for metrics and health, which runs on its own thread.
///
/// It runs from `init` until `stop`. `stop` waits for the thread and must be called before the server is released.
package final class MonitoringServer: Sendable {
    /// The maximum size of the request line and headers.
    package static let headerBytesMax = 16 << 10
    /// The maximum size of a request body. Bodies are ignored.
    package static let bodyBytesMax = 4 << 10
    /// The number of seconds after which an idle connection is closed.
    package static let idleSecondsMax: Int32 = 10

    /// The address of the listener, with the actual port if port 0 was configured.
    package let address: HTTPListenerAddress
    // Created here and used only by the thread. Exceptions are `apus_http_stop` and `apus_http_wake`, which are
    // thread-safe, and `apus_http_free`, which is called after the thread was joined.
    private nonisolated(unsafe) let server: OpaquePointer
    private let thread: WorkerThread
    private let handler: MonitoringHandler
    private let isStopped = Mutex(false)

    /// Listens on `address` and starts to serve requests.
    ///
    /// - Parameters:
    ///   - readiness: returns whether the node has caught up with the cluster; nil if that is its health.
    ///   - health: returns the health of the node. Both are called on the server's thread and must not block.
    /// - Throws: `MonitoringServerError`.
    package init(
        _ address: HTTPListenerAddress, registry: MetricRegistry, logger: Logger = .disabled,
        readiness: (@Sendable () -> HealthReport)? = nil, health: @escaping @Sendable () -> HealthReport
    ) throws(MonitoringServerError) {
        let handler = try MonitoringHandler(
            registry: registry, logger: logger, health: health, readiness: readiness ?? health)
        let server = try Self.listen(address, handler)
        do {
            // Starting a thread is a memory barrier, so the thread sees everything written before.
            nonisolated(unsafe) let handed = server
            self.thread = try WorkerThread(name: "apus-http") { apus_http_run(handed) }
        } catch {
            handler.stop()
            apus_http_free(server)
            throw MonitoringServerError(code: .resources, message: "\(error)")
        }
        self.server = server
        self.handler = handler
        self.address = HTTPListenerAddress(host: address.host, port: apus_http_port(server))
        logger.info("serving HTTP", ["address": LogValue(self.address)])
    }

    /// Closes the listener and all connections, and waits for the thread. Further calls have no effect.
    package func stop() {
        let isFirst = self.isStopped.withLock { isStopped in
            defer { isStopped = true }
            return !isStopped
        }
        guard isFirst else { return }
        self.handler.stop()
        apus_http_stop(self.server)
        self.thread.join()
        apus_http_free(self.server)
    }

    deinit {
        precondition(self.isStopped.withLock { $0 }, "stop() must be called before the server is released")
    }

    private static func listen(
        _ address: HTTPListenerAddress, _ handler: MonitoringHandler
    ) throws(MonitoringServerError) -> OpaquePointer {
        let limits = apus_http_limits(
            header_bytes_max: Self.headerBytesMax, body_bytes_max: Self.bodyBytesMax,
            idle_seconds_max: Self.idleSecondsMax)
        var number: CInt = 0
        // The server object contains the handler and joins the thread before it is released.
        let server = apus_http_create(
            address.host.isEmpty ? nil : address.host, address.port, limits,
            { context, server, exchange in
                guard let context, let server else { return }
                let handler = Unmanaged<MonitoringHandler>.fromOpaque(context).takeUnretainedValue()
                if let exchange { handler.answer(exchange, of: server) } else { handler.sendFinished() }
            }, Unmanaged.passUnretained(handler).toOpaque(), &number)
        guard let server else {
            handler.stop()
            throw MonitoringServerError(
                code: .address, message: "cannot listen for HTTP on \(address): \(String(cString: strerror(number)))")
        }
        return server
    }
}

/// An error that prevents the HTTP server from starting. Only the code is compared for equality.
package struct MonitoringServerError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// The address cannot be bound.
        case address
        /// There is not enough memory, or no file descriptor or thread.
        case resources
    }

    package var code: Code
    package var message: String

    package static func == (lhs: MonitoringServerError, rhs: MonitoringServerError) -> Bool { lhs.code == rhs.code }

    package var description: String { self.message }
}
