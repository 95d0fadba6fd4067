import Core
import Networking
import Synchronization
import System
import Testing

/// An HTTP server in virtual time whose handler is the test.
@Suite struct HTTPConnectionTests {
    private final class Handler: Sendable {
        let exchanges = Mutex<[HTTPExchange]>([])
        let events = Mutex<[String]>([])

        func note(_ event: String) { self.events.withLock { $0.append(event) } }
    }

    private let machine = VirtualMachine()
    private let handler = Handler()
    private let listener: Listener

    private static let get = "GET / HTTP/1.1\r\n\r\n"
    private static let chunked = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
    private static let ok = "HTTP/1.1 200 OK\r\nDate: Thu, 01 Jan 1970 00:00:00 GMT\r\n"

    init() throws {
        var rules = HTTPRules()
        (rules.bodyBytesMax, rules.allBodiesBytesMax) = (100_000, 400_000)
        rules.allResponsesBytesMax = 1_300_000
        var configuration = ListenerConfiguration(name: "TEST", host: "10.0.0.1", port: 9092)
        configuration.idleMax = .seconds(60)
        let server = HTTPServer(rules: rules) { [handler = self.handler] exchange in
            handler.exchanges.withLock { $0.append(exchange) }
            exchange.whenGone { handler.note("gone") }
        }
        self.listener = try Listener(configuration, network: self.machine.network, handler: server)
        self.listener.start()
    }

    private var exchanges: [HTTPExchange] { self.handler.exchanges.withLock { $0 } }
    private var events: [String] { self.handler.events.withLock { $0 } }

    private func connect(_ text: String, room: Int = .max) -> FarEnd {
        let client = FarEnd(room: room)
        self.machine.listening?.offer(client)
        client.type(text)
        self.machine.run()
        return client
    }

    /// What the client has received after all work is done.
    private func text(_ client: FarEnd) -> String {
        self.machine.run()
        return String(decoding: client.sent, as: UTF8.self)
    }

    /// Reads once, and notes the size of the piece or the status of the failure.
    private func read(_ exchange: HTTPExchange) {
        exchange.read { [handler = self.handler] result in
            switch result {
            case .success(let bytes): handler.note(bytes.map { "\($0.count) bytes" } ?? "end")
            case .failure(let failure): handler.note("\(failure.status)")
            }
        }
        self.machine.run()
    }

    @Test("a handler on the loop reads and answers a request that has arrived without another thread or iteration")
    func handlerOnLoop() {
        let client = self.connect("POST / HTTP/1.1\r\nContent-Length: 2\r\n\r\nab")
        let exchange = self.exchanges[0]
        exchange.loop.execute { [handler = self.handler] in
            _ = exchange.handleOnLoop {
                exchange.loop.execute { handler.note("next iteration") }
                let body = (try? await exchange.readAll()) ?? []
                exchange.begin(200)
                try? await exchange.write(body)
                exchange.end()
                handler.note("answered")
            }
        }
        #expect(self.text(client) == Self.ok + "Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n")
        #expect(self.events == ["answered", "next iteration"])
    }

    @Test("unread responses use up only the share of their account, and never replace the response to a change")
    func unreadResponses() {
        func request(_ text: String, by user: String, room: Int = .max) -> FarEnd {
            let client = self.connect(text, room: room)
            let exchange = self.exchanges[self.exchanges.count - 1]
            exchange.loop.execute { exchange.connection.authenticated(as: PeerPrincipal(name: user)) }
            exchange.respond(200, body: [UInt8](repeating: 65, count: 300_000))
            self.machine.run()
            return client
        }
        let requests = [
            request(Self.get, by: "acme", room: 100), request(Self.get, by: "acme.a", room: 100),
            request(Self.get, by: "acme.b"), request("POST / HTTP/1.1\r\n\r\n", by: "acme"),
            request(Self.get, by: "bob"), request(Self.get, by: "bob"),
        ]
        self.exchanges[0].connection.close(.idle)
        let statuses = (requests + [request(Self.get, by: "acme")]).map { self.text($0).dropFirst(9).prefix(3) }
        #expect(statuses == ["200", "200", "503", "200", "200", "200", "200"])
    }

    @Test("pipelined requests are served one after the other, and HEAD gets no body")
    func keepAlive() {
        let client = self.connect("HEAD / HTTP/1.1\r\n\r\nGET / HTTP/1.1\r\nConnection: close\r\n\r\n")
        #expect(self.exchanges.count == 1)
        self.exchanges[0].respond(200, body: [65])
        self.machine.run()
        self.exchanges[1].respond(200, body: [66])
        let length = "Content-Length: 1\r\n"
        #expect(self.text(client) == "\(Self.ok)\(length)\r\n\(Self.ok)\(length)Connection: close\r\n\r\nB")
        #expect(client.isClosed && self.events.isEmpty)
    }

    @Test("dripped headers end after ten seconds")
    func dripping() {
        let client = self.connect("GET / HTTP/1.1\r\nA: ")
        for _ in 0..<10 {
            #expect(!client.isClosed)
            client.type("x")
            self.machine.run(for: .seconds(1))
        }
        #expect(self.text(client).hasPrefix("HTTP/1.1 408 ") && client.isClosed)
    }

    @Test("a body stays in the socket until the handler asks for it")
    func backPressure() {
        let client = self.connect("PUT / HTTP/1.1\r\nContent-Length: 3\r\nExpect: 100-continue\r\n\r\n")
        client.type("ab")
        #expect(self.text(client).isEmpty && client.readableBytes == 2)
        self.read(self.exchanges[0])
        client.type("c")
        #expect(self.text(client) == "HTTP/1.1 100 Continue\r\n\r\n" && client.readableBytes == 1)
        for _ in 0..<2 { self.read(self.exchanges[0]) }
        #expect(self.events == ["2 bytes", "1 bytes", "end"])
    }

    @Test("a body that was not read is never taken for a request")
    func unreadBody() {
        let client = self.connect("PUT / HTTP/1.1\r\nContent-Length: \(Self.get.utf8.count)\r\n\r\n" + Self.get)
        self.exchanges[0].begin(200)
        self.exchanges[0].end()
        self.machine.run(for: .seconds(2))
        #expect(self.exchanges.count == 1 && client.isClosed)
    }

    @Test("an endless chunk line fails the body and ends the connection")
    func endlessChunkLine() {
        let client = self.connect(Self.chunked + String(repeating: "1", count: 1000))
        self.read(self.exchanges[0])
        #expect(self.events == ["400"])
        self.exchanges[0].respond(400)
        self.machine.run(for: .seconds(2))
        #expect(client.isClosed)
    }

    @Test("a streamed response is chunked, cannot inject headers, and waits for a slow client")
    func streaming() {
        let client = self.connect(Self.get, room: 200)
        self.exchanges[0].begin(200, headers: ["A": "b\r\nC: d"])
        for size in [0, 2, 300_000] {
            self.exchanges[0].write(Array(repeating: 120, count: size)) { [handler = self.handler] _ in
                handler.note("\(size)")
            }
        }
        #expect(self.text(client).contains("A: b  C: d\r\n"))
        #expect(self.text(client).contains("Transfer-Encoding: chunked\r\n\r\n2\r\nxx\r\n493e0\r\nxxx"))
        #expect(self.events == ["0", "2"])
        client.makeRoom(1 << 20)
        self.exchanges[0].end()
        self.machine.run()
        #expect(client.sent.suffix(8) == Array("x\r\n0\r\n\r\n".utf8)[...] && self.events == ["0", "2", "300000"])
    }

    @Test("a handler may take long, but a client that neither sends nor reads is disconnected")
    func idleness() {
        let clients = [self.connect(Self.get), self.connect(Self.chunked), self.connect(Self.get, room: 1)]
        self.read(self.exchanges[1])
        self.exchanges[2].begin(200)
        self.machine.run(for: .seconds(130))
        #expect(clients.map(\.isClosed) == [false, true, true])
    }

    @Test("a client that has closed its side gets a quick response, and otherwise counts as gone")
    func halfClose() {
        let clients = [self.connect(Self.get), self.connect(Self.get)]
        for client in clients { client.finish() }
        self.machine.run(for: .milliseconds(500))
        self.exchanges[0].respond(200)
        self.machine.run(for: .milliseconds(500))
        #expect(clients.map(self.text) == [Self.ok + "Content-Length: 0\r\n\r\n", ""])
        #expect(self.events == ["gone"] && self.exchanges.map(\.isGone) == [false, true])
    }

    @Test("bodies are limited one by one and together, and one user leaves room for another")
    func memory() {
        func upload(as user: String, pieces: Int, releases: Bool = false) -> String? {
            let client = self.connect("PUT / HTTP/1.1\r\nContent-Length: 9999999\r\n\r\n")
            let exchange = self.exchanges[self.exchanges.count - 1]
            self.machine.loop.execute { exchange.connection.authenticated(as: PeerPrincipal(name: user)) }
            for _ in 0..<pieces {
                client.type(String(repeating: "x", count: 10_000))
                self.read(exchange)
                if releases { exchange.release(10_000) }
            }
            return self.events.last
        }
        #expect(upload(as: "a", pieces: 40, releases: true) == "10000 bytes")
        #expect(upload(as: "a", pieces: 17) == "413")
        #expect(upload(as: "a", pieces: 5) == "503")
        #expect(upload(as: "b", pieces: 10) == "10000 bytes")
        #expect(upload(as: "c", pieces: 6) == "503")
        self.exchanges[1].respond(413)
        #expect(upload(as: "d", pieces: 10) == "10000 bytes")
    }
}
