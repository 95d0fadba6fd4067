package import Core

/// Sockets, requests and connections.
package struct NetworkConfiguration: Hashable, Sendable {
    /// The memory for requests that are being received; nil for a share of the node's memory.
    package var queuedRequestBytesMax: Int?
    /// Nil uses the default of the system.
    package var sendBufferBytes: Int?
    /// Nil lets the system adapt the size.
    package var receiveBufferBytes: Int?
    /// A larger request closes its connection.
    package var requestBytesMax: Int
    package var listenBacklog: Int
    package var connectionsMax: Int
    package var connectionsPerAddressMax: Int
    /// Nil keeps idle connections open.
    package var connectionIdleMax: Interval?
    package var failedAuthenticationDelay: Interval
    package var connectionSetupTimeout: Interval
    /// The maximum after repeated failures.
    package var connectionSetupTimeoutMax: Interval
    package var requestTimeout: Interval
    /// The timeout of requests from this broker to the controller.
    package var controllerRequestTimeout: Interval
    package var fetchSessionSlots: Int

    init(_ settings: ConfigSettings) {
        let queued = settings.int("queued.max.request.bytes")
        self.queuedRequestBytesMax = queued > 0 ? queued : nil
        // A small buffer is best: with larger ones, the records leave the caches of the processor before they are sent.
        let sendBuffer = settings.int("socket.send.buffer.bytes")
        self.sendBufferBytes = sendBuffer < 0 ? nil : sendBuffer
        self.receiveBufferBytes = settings.receiveBuffer("socket.receive.buffer.bytes")
        self.requestBytesMax = settings.int("socket.request.max.bytes")
        self.listenBacklog = settings.int("socket.listen.backlog.size")
        self.connectionsMax = settings.int("max.connections")
        self.connectionsPerAddressMax = settings.int("max.connections.per.ip")
        let idle = settings.integer("connections.max.idle.ms")
        self.connectionIdleMax = idle < 0 ? nil : .milliseconds(idle)
        self.failedAuthenticationDelay = settings.interval("connection.failed.authentication.delay.ms")
        self.connectionSetupTimeout = settings.interval("socket.connection.setup.timeout.ms")
        self.connectionSetupTimeoutMax = settings.interval("socket.connection.setup.timeout.max.ms")
        self.requestTimeout = settings.interval("request.timeout.ms")
        self.controllerRequestTimeout = settings.interval("controller.socket.timeout.ms")
        self.fetchSessionSlots = settings.int("max.incremental.fetch.session.cache.slots")
    }
}

extension ConfigSettings {
    /// The size of a receive buffer, or nil if the system adapts it.
    ///
    /// The system also adapts it if the config has Kafka's default. With a fixed size that small, large requests and
    /// responses arrive in many pieces, which costs a fifth more processor time.
    func receiveBuffer(_ name: String) -> Int? {
        let size = self.int(name)
        return size > 0 && self[name] != ConfigTable.broker[name]?.defaultValue ? size : nil
    }
}
