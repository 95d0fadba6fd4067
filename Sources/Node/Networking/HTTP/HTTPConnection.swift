import Core
import System

/// Carries out what the `HTTPConnectionMachine` of a connection decides. Only on the loop.
final class HTTPConnection: StreamReader {
    private let connection: Connection
    private let server: HTTPServer
    private var machine: HTTPConnectionMachine
    private var exchange: HTTPExchange?
    private var reader: ((Result<[UInt8]?, HTTPFailure>) -> Void)?
    /// The writes that wait for room.
    private var writers: [(Result<Void, HTTPFailure>) -> Void] = []
    /// The memory of the current response, until it is sent.
    private var responseClaim: HTTPBodyMemory.Claim?
    /// The last header `Date`.
    private var date: (second: Int64, text: String) = (-1, "")
    private var timer: (id: TimerID, deadline: Instant)?

    /// A streamed response waits while this many bytes are unsent. A whole response up to this size needs no claim.
    private static let unsentBytesMax = 256 << 10

    init(_ connection: Connection, server: HTTPServer) {
        self.connection = connection
        self.server = server
        self.machine = HTTPConnectionMachine(rules: server.rules, now: connection.loop.now)
    }

    private var loop: EventLoop { self.connection.loop }
    private var socket: FramedSocket { self.connection.socket }

    // MARK: Events of the socket

    func start() { self.perform([]) }

    func streamReceived(_ bytes: [UInt8]) { self.perform(self.machine.received(bytes, now: self.loop.now)) }

    func streamEnded() {
        self.machine.peerFinished(now: self.loop.now)
        self.perform([])
    }

    /// A client that neither sends its body nor reads its response is idle.
    var isBusy: Bool { self.exchange != nil && !self.machine.wantsInput && self.socket.output.isEmpty }

    func outputShrank() {
        if self.socket.output.unsentBytes < Self.unsentBytesMax { self.resumeWriters(.success(())) }
        guard self.socket.output.isEmpty, !self.socket.isClosed else { return }
        if self.exchange == nil { self.responseClaim = nil }
        self.perform(self.machine.outputDrained(now: self.loop.now))
    }

    func closed() {
        if let timer = self.timer.take() { self.loop.cancel(timer.id) }
        self.responseClaim = nil
        self.exchange.take()?.disconnected()
        self.reader.take()?(.failure(.gone))
        self.resumeWriters(.failure(.gone))
    }

    // MARK: Calls of the handler

    func read(_ completion: @escaping (Result<[UInt8]?, HTTPFailure>) -> Void) {
        precondition(self.reader == nil, "the body is already being read")
        self.reader = completion
        self.perform(self.machine.readBody())
    }

    /// Claims further memory for the response. Returns false if the account has no room.
    func reserve(_ count: Int) -> Bool { self.claimResponse().grow(by: count) }

    func respond(_ head: HTTPResponseHead, body: [UInt8]) {
        if body.count > Self.unsentBytesMax {
            // A read can be repeated. The response to a change is all that its client learns of it.
            if self.exchange?.head.method == "GET", !self.reserve(body.count) {
                let failure = HTTPFailure.backlogged
                return self.respond(
                    HTTPResponseHead(
                        failure.status, headers: ["Content-Type": "application/json", "Retry-After": "1"]),
                    body: HTTPResponseHead.errorBody(code: failure.status, message: failure.description))
            }
            self.claimResponse().resize(to: body.count)
        }
        self.begin(head, length: body.count)
        self.write(body) { _ in }
        self.end()
    }

    private func claimResponse() -> HTTPBodyMemory.Claim {
        let claim =
            self.responseClaim
            ?? HTTPBodyMemory.Claim(on: self.server.memory.responses, user: self.connection.principal.name)
        self.responseClaim = claim
        return claim
    }

    func begin(_ given: HTTPResponseHead, length: Int?) {
        var head = given
        let time = max(self.loop.clock.wall, 0)
        if time.rawValue / 1000 != self.date.second { self.date = (time.rawValue / 1000, UTCTime(time).httpDate) }
        head.headers["Date"] = self.date.text
        self.perform(self.machine.beginResponse(head, length: length))
    }

    func write(_ bytes: [UInt8], _ completion: @escaping (Result<Void, HTTPFailure>) -> Void) {
        guard !self.socket.isClosed else { return completion(.failure(.gone)) }
        self.perform(self.machine.write(bytes))
        guard self.socket.output.unsentBytes >= Self.unsentBytesMax else { return completion(.success(())) }
        self.writers.append(completion)
    }

    func end() {
        self.exchange.take()?.completed()
        self.reader.take()?(.failure(.gone))
        self.perform(self.machine.endResponse())
        self.outputShrank()
    }

    // MARK: Effects

    private func perform(_ effects: [HTTPConnectionMachine.Effect]) {
        for effect in effects where !self.socket.isClosed {
            switch effect {
            case .serve(let head):
                let exchange = HTTPExchange(
                    head: head, connection: self.connection, driver: self, rules: self.server.rules)
                self.exchange = exchange
                self.server.serve(exchange)
            case .passBody(let bytes): self.pass(bytes)
            case .failBody(let failure): self.reader.take()?(.failure(failure))
            case .send(let bytes): self.socket.sendUnframed(bytes)
            case .finishSending: self.socket.finishSending()
            case .close: self.socket.closeWhenSent(.requested("the last response was sent"))
            case .disconnect: self.socket.close(.idle)
            }
        }
        guard !self.socket.isClosed else { return }
        if self.machine.wantsInput { self.socket.resume(.order) } else { self.socket.pause(.order) }
        self.updateTimer()
    }

    private func pass(_ bytes: [UInt8]) {
        guard let reader = self.reader.take(), let exchange = self.exchange else { return }
        let claim =
            exchange.claim
            ?? HTTPBodyMemory.Claim(on: self.server.memory.requests, user: self.connection.principal.name)
        exchange.claim = claim
        do throws(HTTPFailure) {
            // The piece that completes a streamed record of the maximum size may hold the start of the next ones.
            guard claim.count + bytes.count <= self.server.rules.bodyBytesMax + (64 << 10) else { throw .tooLarge }
            guard claim.grow(by: bytes.count) else { throw .busy }
            reader(.success(bytes.isEmpty ? nil : bytes))
        } catch {
            self.machine.bodyRefused(error)
            reader(.failure(error))
        }
    }

    private func resumeWriters(_ result: Result<Void, HTTPFailure>) {
        let writers = self.writers
        self.writers = []
        for writer in writers { writer(result) }
    }

    private func updateTimer() {
        let deadline = self.machine.deadline
        guard deadline != self.timer?.deadline else { return }
        if let timer = self.timer.take() { self.loop.cancel(timer.id) }
        guard let deadline else { return }
        let id = self.loop.schedule(at: deadline) {
            self.timer = nil
            self.perform(self.machine.timerFired(now: self.loop.now))
        }
        self.timer = (id, deadline)
    }
}
