package import Configuration
import Core
import Glibc
import Synchronization
package import System

/// The HTTP server for metrics and health, which runs on its own thread.
///
/// It runs from `init` until `stop`. `stop` waits for the thread and must be called before the server is released.
package final class MonitoringServer: Sendable {
    /// The time after which an idle connection is closed.
    private static let idleMax = Interval.seconds(10)
    /// The maximum number of waiting requests for metrics. A node has only a few scrapers.
    private static let waitingMax = 32

    /// The address of the listener, with the actual port if port 0 was configured.
    package let address: HTTPListenerAddress
    private let network: Network
    private let listener: Networking.Listener
    private let isStopped = Mutex(false)

    /// Listens on `address` and starts to serve requests.
    ///
    /// - Parameters:
    ///   - names: who sees the names of topics and groups.
    ///   - exporter: collects the series of kafka_exporter, or returns nil if it cannot now. It may block.
    ///   - readiness: returns whether the node has caught up with the cluster; nil if that is its health.
    ///   - health: returns the health of the node. Both are called on the server's thread and must not block.
    /// - Throws: `MonitoringServerError`.
    package init(
        _ address: HTTPListenerAddress, registry: MetricRegistry, logger: Logger = .disabled,
        names: NameAccess = NameAccess(),
        exporter: (@Sendable () -> MetricRegistry?)? = nil,
        readiness: (@Sendable () -> HealthReport)? = nil, health: @escaping @Sendable () -> HealthReport
    ) throws(MonitoringServerError) {
        let network = try Self.startThreads(readerCount: exporter == nil ? 1 : 2)
        let handler = MonitoringHandler(
            registry: registry, names: names, exporter: exporter, reader: network.blocking, logger: logger,
            health: health,
            readiness: readiness ?? health
        )
        do {
            self.listener = try Networking.Listener(
                Self.configuration(address), network: network,
                handler: HTTPServer(rules: Self.rules) { handler.answer($0) })
        } catch {
            network.blocking.stop()
            network.loops.stop()
            throw MonitoringServerError(
                code: .address, message: "cannot listen for HTTP on \(address): \(error.reason)")
        }
        self.network = network
        self.address = HTTPListenerAddress(host: address.host, port: self.listener.port)
        self.listener.start()
        logger.info("serving HTTP", ["address": LogValue(self.address)])
    }

    /// Closes the listener and all connections, and waits for the threads. Further calls have no effect.
    package func stop() {
        let isFirst = self.isStopped.withLock { isStopped in
            defer { isStopped = true }
            return !isStopped
        }
        guard isFirst else { return }
        self.listener.stop()
        self.network.blocking.stop()
        self.network.closeAll()
        self.network.loops.stop()
    }

    deinit {
        precondition(self.isStopped.withLock { $0 }, "stop() must be called before the server is released")
    }

    private static func startThreads(readerCount: Int) throws(MonitoringServerError) -> Network {
        do {
            let loops = EventLoopGroup([try EventLoop(name: "apus-http")])
            let reader = try BlockingPool(threadCount: readerCount, capacity: Self.waitingMax, name: "metrics")
            try loops.start()
            return Network(loops: loops, blocking: reader)
        } catch {
            throw MonitoringServerError(code: .resources, message: "\(error)")
        }
    }

    private static func configuration(_ address: HTTPListenerAddress) -> ListenerConfiguration {
        var configuration = ListenerConfiguration(name: "HTTP", host: address.host, port: address.port)
        configuration.isDualStack = address.host != "0.0.0.0"
        configuration.idleMax = Self.idleMax
        configuration.backlog = 128
        // The log files and the clients of the node need the other descriptors.
        configuration.budget = ConnectionLimit(min(max(sysconf(Int32(_SC_OPEN_MAX)) / 32, 16), 2048))
        return configuration
    }

    /// Health checks may be as simple as `printf` and `nc`.
    private static var rules: HTTPRules {
        var rules = HTTPRules()
        rules.acceptsBareLineFeeds = true
        rules.halfCloseMax = Self.idleMax
        rules.responseHeaders = ["Cache-Control": "no-store"]
        return rules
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
