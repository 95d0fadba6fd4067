import Chaos
import Configuration
import Core
import Glibc
import System

/// `apus health`
enum HealthCommand {
    static let command = Command(
        CommandDeclaration(
            "health", "Ask a node whether it is healthy or ready.",
            discussion: """
                Prints the answer of the node's apus.http.listener. Exits with 0 if the node serves its roles, and with 1 \
                if it does not or cannot be reached within 3 seconds. Container images can use it as their health check.

                Without a URL, asks every node of the local cluster, or localhost:\(Self.usualPort) if there is no local cluster.
                """,
            options: [
                .flag("--ready", "Also require that the node votes and is in sync, as for a rolling update."),
                ClusterCommand.directoryOption,
            ],
            operands: [
                OperandDeclaration(
                    "URL", required: false, "The address of the node: http://host:port, host:port or :port.")
            ],
            examples: ["apus health", "apus health localhost:9404", "apus health --ready http://broker-1:9404"]),
        run: Self.run)

    /// The port of `apus.http.listener` in the package and in `apus dev`.
    static let usualPort: UInt16 = 9404
    private static let timeout = Interval.seconds(3)
    /// A node's answer is much smaller.
    private static let answerBytesMax = 64 << 10

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        guard parsed.operands.isEmpty || !parsed.isGiven("--dir") else {
            throw parsed.misuse("a URL and --dir cannot be combined")
        }
        guard parsed.operands.isEmpty, parsed.isGiven("--dir") || ClusterCommand.exists(parsed) else {
            let (isGood, answer) = try self.check(parsed.operands.first ?? ":\(self.usualPort)", parsed)
            terminal.line(answer)
            return isGood ? 0 : 1
        }
        let cluster = try ClusterCommand.open(parsed)
        var status: Int32 = 0
        for node in cluster.nodes {
            do {
                let (isGood, answer) = try self.check(self.address(of: node, cluster), parsed)
                terminal.line(answer)
                if !isGood { status = 1 }
            } catch {
                terminal.complain("node \(node): \(error)")
                status = 1
            }
        }
        return status
    }

    private static func address(of node: Int, _ cluster: LocalCluster) throws(CommandFailure) -> String {
        let restart = "'apus cluster restart \(node) --dir \(ShellWord.quoted(cluster.folder))'"
        guard cluster.process(of: node) != nil else { throw CommandFailure("it is down; \(restart) starts it") }
        guard let address = cluster.config("apus.http.listener", of: node), !address.isEmpty else {
            throw CommandFailure(
                "it serves no health checks; add apus.http.listener=127.0.0.1:\(Int(self.usualPort) + node) to "
                    + "\(cluster.propertiesFile(of: node)), and run \(restart)")
        }
        return address
    }

    private static func check(
        _ url: String, _ parsed: ParsedCommand
    ) throws(CommandFailure) -> (isGood: Bool, answer: String) {
        let rest = url.lowercased().hasPrefix("http://") ? url.dropFirst(7) : url[...]
        let authority = rest.prefix { $0 != "/" }
        let given = rest[authority.endIndex...]
        guard var address = HTTPListenerAddress(String(authority)), ["", "/", "/health", "/ready"].contains(given)
        else {
            throw CommandFailure("\(url): expected http://host:port, host:port or :port, as in apus.http.listener")
        }
        if address.host.isEmpty { address.host = "localhost" }
        let path = parsed.has("--ready") || given == "/ready" ? "/ready" : "/health"
        let answer: String
        do throws(SystemError) {
            answer = try self.ask(address, "GET \(path) HTTP/1.0\r\nHost: \(address)\r\n\r\n")
        } catch {
            throw CommandFailure(
                "no answer from \(address): \(error); check that the node runs and has this apus.http.listener")
        }
        let status = answer.prefix(16).split(separator: " ").dropFirst().first
        guard answer.hasPrefix("HTTP/"), let status, let end = answer.firstRange(of: "\r\n\r\n") else {
            throw CommandFailure("\(address) does not answer with HTTP; use the address in apus.http.listener")
        }
        return (status == "200", answer[end.upperBound...].trimmed)
    }

    /// Sends `request` to the first address of the host that accepts a connection, and returns the answer.
    private static func ask(_ address: HTTPListenerAddress, _ request: String) throws(SystemError) -> String {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var first: UnsafeMutablePointer<addrinfo>?
        var failure = SystemError(number: EHOSTUNREACH, operation: "cannot resolve the host")
        guard getaddrinfo(address.host, "\(address.port)", &hints, &first) == 0, let first else { throw failure }
        defer { freeaddrinfo(first) }
        let deadline = MonotonicClock.now() + self.timeout
        for entry in sequence(first: first, next: \.pointee.ai_next).map(\.pointee) {
            let descriptor = socket(entry.ai_family, entry.ai_socktype | Int32(SOCK_NONBLOCK.rawValue), 0)
            guard descriptor >= 0 else { continue }
            defer { close(descriptor) }
            do throws(SystemError) {
                guard connect(descriptor, entry.ai_addr, entry.ai_addrlen) == 0 || errno == EINPROGRESS else {
                    throw SystemError(number: errno, operation: "connect")
                }
                try self.wait(for: POLLOUT, on: descriptor, until: deadline)
                guard send(descriptor, request, request.utf8.count, Int32(MSG_NOSIGNAL)) > 0 else {
                    throw SystemError(number: errno, operation: "connect")
                }
            } catch {
                failure = error
                continue
            }
            return try self.receive(descriptor, until: deadline)
        }
        throw failure
    }

    private static func receive(_ descriptor: Int32, until deadline: Instant) throws(SystemError) -> String {
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 4096)
        while bytes.count < self.answerBytesMax {
            try self.wait(for: POLLIN, on: descriptor, until: deadline)
            let count = chunk.withUnsafeMutableBytes { recv(descriptor, $0.baseAddress, $0.count, 0) }
            guard count > 0 else { break }
            bytes += chunk[..<count]
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func wait(for event: Int32, on descriptor: Int32, until deadline: Instant) throws(SystemError) {
        var wanted = pollfd(fd: descriptor, events: Int16(event), revents: 0)
        let milliseconds = Int32(clamping: (deadline - MonotonicClock.now()).milliseconds)
        guard milliseconds > 0, poll(&wanted, 1, milliseconds) == 1 else {
            throw SystemError(number: ETIMEDOUT, operation: "waiting")
        }
    }
}
