import Configuration

/// Where the node of `apus dev` listens, and the configs that say so.
struct DevAddresses: Sendable {
    /// What clients are told.
    let advertised: HostPort
    /// The listener of the node's own requests, which needs no login whatever the other one is configured with.
    let own: HostPort
    private let clients: HostPort
    private let controller: HostPort
    private let console: HostPort
    private let monitoring: HostPort
    /// The host by which users reach the console and the metrics.
    private let webHost: String

    private static let loopback = "127.0.0.1"
    private static let usualPort: UInt16 = 9092
    /// Where clients expect a schema registry.
    private static let usualConsolePort: UInt16 = 8081

    static let options = [
        OptionDeclaration(
            "--port", value: "PORT", "The port for Kafka clients; default: \(usualPort). 0 takes a free one."),
        OptionDeclaration(
            "--console-port", value: "PORT",
            "The port of the console, the API and the schema registry; default: \(usualConsolePort), or a free one if "
                + "that is in use or --port is given."),
        OptionDeclaration(
            "--listen", value: "HOST",
            "The address to listen on; default: \(loopback). In a container, use 0.0.0.0. The node asks for no login."),
        OptionDeclaration(
            "--advertise", value: "HOST:PORT",
            "The address at which clients reach the node, such as a container's published port."),
    ]

    init(_ parsed: ParsedCommand) throws {
        let given = try Self.port("--port", parsed)
        guard let host = Self.host(parsed.value("--listen") ?? Self.loopback) else {
            throw parsed.invalid("--listen", "a host name or an address, without a port")
        }
        self.webHost = ["0.0.0.0", "::"].contains(host) ? "localhost" : host
        self.clients = HostPort(host: host, port: given ?? Self.usualPort)
        self.console = HostPort(
            host: host,
            port: try Self.port("--console-port", parsed)
                ?? ReservedPort.take(preferring: given == nil ? Self.usualConsolePort : nil))
        self.monitoring = HostPort(
            host: host, port: try ReservedPort.take(preferring: given == nil ? HealthCommand.usualPort : nil))
        self.own = HostPort(host: Self.loopback, port: try ReservedPort.take())
        self.controller = HostPort(host: Self.loopback, port: try ReservedPort.take())
        if let text = parsed.value("--advertise") {
            guard let address = HostPort(text), address.port != 0 else {
                throw parsed.invalid("--advertise", "HOST:PORT")
            }
            self.advertised = address
        } else {
            self.advertised = HostPort(host: self.webHost, port: self.clients.port)
        }
    }

    var consoleURL: String { "http://\(HostPort(host: self.webHost, port: self.console.port))" }

    var monitoringURL: String { "http://\(HostPort(host: self.webHost, port: self.monitoring.port))" }

    /// As `NAME=VALUE`.
    var configs: [String] {
        [
            "listeners=PLAINTEXT://\(self.clients),INTERNAL://\(self.own),CONTROLLER://\(self.controller)",
            "advertised.listeners=PLAINTEXT://\(self.advertised),INTERNAL://\(self.own)",
            "controller.quorum.voters=1@\(self.controller)", "apus.management.listeners=PLAINTEXT://\(self.console)",
            "apus.http.listener=\(self.monitoring)",
        ]
    }

    /// The value of an option, with a free port for 0.
    private static func port(_ option: String, _ parsed: ParsedCommand) throws -> UInt16? {
        try parsed.integer(option, most: Int(UInt16.max)).map { $0 == 0 ? try ReservedPort.take() : UInt16($0) }
    }

    /// An IPv6 address may have brackets or not.
    private static func host(_ text: String) -> String? {
        let isBareIPv6 = text.count { $0 == ":" } > 1 && !text.hasPrefix("[")
        return HostPort(isBareIPv6 ? "[\(text)]:1" : "\(text):1")?.host
    }
}
