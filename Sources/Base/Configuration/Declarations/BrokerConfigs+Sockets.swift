extension BrokerConfigs {
    /// Sockets, requests and fetches.
    static let sockets: [ConfigKey] = [
        ConfigKey(
            "socket.send.buffer.bytes", .int, "102400", .high,
            "The socket send buffer; -1 uses the default of the system."),
        ConfigKey(
            "socket.receive.buffer.bytes", .int, "102400", .high,
            "The socket receive buffer; with -1 or the default, the system adapts it."),
        ConfigKey(
            "socket.request.max.bytes", .int, "104857600", valid: .atLeast(1), .high,
            "The maximum size of a request; a larger one closes its connection."),
        ConfigKey(
            "socket.listen.backlog.size", .int, "50", valid: .atLeast(1), .medium,
            "The maximum number of connections that wait to be accepted."),
        ConfigKey(
            "socket.connection.setup.timeout.ms", .long, "10000", .medium,
            "The initial timeout of an outgoing connection."),
        ConfigKey(
            "socket.connection.setup.timeout.max.ms", .long, "30000", .medium,
            "The maximum timeout of an outgoing connection after repeated failures."),
        ConfigKey(
            "queued.max.requests", .int, "500", valid: .atLeast(1), .high,
            "The maximum number of queued requests."),
        ConfigKey(
            "queued.max.request.bytes", .long, "-1", .medium,
            "The memory for receiving requests above 16 KiB. When it is used up, such requests wait. -1 is a "
                + "sixteenth of the memory."),
        ConfigKey(
            "request.timeout.ms", .int, "30000", .high,
            "The timeout of requests to other nodes."),
        ConfigKey(
            "controller.socket.timeout.ms", .int, "30000", .medium,
            "The timeout of requests to the controller."),
        ConfigKey(
            "max.request.partition.size.limit", .int, "2000", valid: .atLeast(1), .medium,
            "The maximum number of partitions in a DescribeTopicPartitions response."),
        ConfigKey(
            "fetch.max.bytes", .int, "57671680", valid: .atLeast(1024), .medium,
            "The maximum bytes of a fetch response."),
        ConfigKey(
            "max.incremental.fetch.session.cache.slots", .int, "1000", valid: .atLeast(0), .medium,
            "The maximum number of incremental fetch sessions."),
    ]
}
