package import Core
import Wire

/// Makes a `Listener` speak HTTP/1.1. The listener keeps its TLS, address rules, connection limits and idle timeout.
package final class HTTPServer: Sendable {
    let rules: HTTPRules
    let memory: HTTPBodyMemory
    let serve: @Sendable (HTTPExchange) -> Void

    /// - Parameters:
    ///   - memory: limits the bodies together with those of other servers.
    ///   - serve: takes each request on the loop of its connection, before its body is read. It must not block.
    package init(rules: HTTPRules, memory: HTTPBodyMemory? = nil, serve: @escaping @Sendable (HTTPExchange) -> Void) {
        self.rules = rules
        self.memory = memory ?? HTTPBodyMemory(rules: rules)
        self.serve = serve
    }
}

extension HTTPServer: FrameHandler {
    package func connectionOpened(_ connection: Connection) {
        let driver = HTTPConnection(connection, server: self)
        connection.userState = driver
        connection.socket.stream = driver
        driver.start()
    }

    package func receive(_ frame: ByteSlice, slot: ResponseSlot, on connection: Connection) {
        preconditionFailure("a stream has no frames")
    }

    package func responseSent(_ slot: ResponseSlot, at instant: Instant, on connection: Connection) {
        (connection.userState as? HTTPConnection)?.outputShrank()
    }

    package func connectionClosed(_ connection: Connection, reason: CloseReason) {
        (connection.userState.take() as? HTTPConnection)?.closed()
    }
}
