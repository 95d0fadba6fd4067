package import Core

/// Decides what an HTTP/1.1 connection reads and sends. It serves one request at a time, and reads a body only as fast as
/// the handler asks for it.
///
/// | From | To | Cause |
/// |---|---|---|
/// | awaiting | serving | a complete head |
/// | awaiting | flushing | an invalid or late head, which is refused |
/// | serving | flushing | the end of the response |
/// | flushing | awaiting | the response was sent, and the connection is kept alive |
/// | flushing | discarding | the response was sent, and the client may still be sending |
/// | flushing | closed | the last response was sent |
/// | discarding | closed | a limit of time or bytes |
/// | any | closed | the client closed its side `halfCloseMax` ago |
package struct HTTPConnectionMachine: Sendable {
    package enum Effect: Hashable, Sendable {
        /// Pass the request to its handler.
        case serve(HTTPRequestHead)
        /// Answer `readBody` with these bytes; with none at the end of the body.
        case passBody([UInt8])
        /// Answer `readBody` with this failure.
        case failBody(HTTPFailure)
        case send([UInt8])
        /// Close the sending side of the connection.
        case finishSending
        /// Close the connection after the output.
        case close
        /// Close the connection now.
        case disconnect
    }

    private enum State {
        /// - Parameter deadline: nil between two requests.
        case awaiting(deadline: Instant?)
        case serving(Serving)
        case flushing(then: NextStep)
        /// Closing a socket with unread input resets it, which can destroy the response before the client reads it.
        case discarding(until: Instant, bytesLeft: Int)
        case closed
    }

    private enum NextStep { case nextRequest, discard, close }

    fileprivate struct Serving {
        let isHead: Bool
        let isOldVersion: Bool
        var keepsAlive: Bool
        var owesContinue: Bool
        var isReading = false
        var bodyFailure: HTTPFailure?
        /// Nil until the head of the response is sent.
        var framing: Framing?
    }

    fileprivate enum Framing { case nothing, plain, chunks }

    private static let discardMax = Interval.seconds(2)
    /// Enough for a client that sends a body somewhat above the limit before it reads.
    private static let discardBytesMax = 16 << 20

    private let rules: HTTPRules
    private var parser: HTTPRequestParser
    private var state: State
    private var halfCloseDeadline: Instant?

    package init(rules: HTTPRules, now: Instant) {
        self.rules = rules
        self.parser = HTTPRequestParser(acceptsBareLineFeeds: rules.acceptsBareLineFeeds)
        self.state = .awaiting(deadline: now + rules.headMax)
    }

    /// Whether the socket is to be read.
    package var wantsInput: Bool {
        switch self.state {
        case .awaiting, .discarding: true
        case .serving(let serving): serving.isReading
        case .flushing, .closed: false
        }
    }

    /// When `timerFired` is due.
    package var deadline: Instant? {
        let own: Instant? =
            switch self.state {
            case .awaiting(let deadline): deadline
            case .discarding(let end, _): end
            case .serving, .flushing, .closed: nil
            }
        return [own, self.halfCloseDeadline].compactMap(\.self).min()
    }

    // MARK: Events of the socket

    package mutating func received(_ bytes: [UInt8], now: Instant) -> [Effect] {
        switch self.state {
        case .awaiting(let deadline):
            self.parser.append(bytes)
            return self.awaitHead(until: deadline ?? now + self.rules.headMax)
        case .serving(let serving):
            self.parser.append(bytes)
            return serving.isReading ? self.readBody() : []
        case .flushing:
            self.parser.append(bytes)
            return []
        case .discarding(let end, let bytesLeft):
            guard bytes.count < bytesLeft else { return self.disconnect() }
            self.state = .discarding(until: end, bytesLeft: bytesLeft - bytes.count)
            return []
        case .closed:
            return []
        }
    }

    /// All output was written to the socket.
    package mutating func outputDrained(now: Instant) -> [Effect] {
        guard case .flushing(let step) = self.state else { return [] }
        switch step {
        case .nextRequest:
            return self.awaitHead(until: self.parser.hasInput ? now + self.rules.headMax : nil)
        case .discard:
            self.state = .discarding(until: now + Self.discardMax, bytesLeft: Self.discardBytesMax)
            return [.finishSending]
        case .close:
            self.state = .closed
            return [.close]
        }
    }

    /// The client has closed its side of the connection.
    package mutating func peerFinished(now: Instant) {
        self.halfCloseDeadline = self.halfCloseDeadline ?? now + self.rules.halfCloseMax
    }

    package mutating func timerFired(now: Instant) -> [Effect] {
        guard let deadline = self.deadline, deadline <= now else { return [] }
        guard case .awaiting = self.state, self.parser.hasInput, self.halfCloseDeadline == nil else {
            return self.disconnect()
        }
        let seconds = self.rules.headMax.milliseconds / 1000
        return self.refuse(
            HTTPSyntaxError("The headers must arrive within \(seconds) seconds.", status: 408), then: .close)
    }

    private mutating func awaitHead(until deadline: Instant?) -> [Effect] {
        self.state = .awaiting(deadline: deadline)
        do {
            guard let head = try self.parser.nextHead() else { return [] }
            self.state = .serving(
                Serving(
                    isHead: head.method == "HEAD", isOldVersion: head.isOldVersion, keepsAlive: head.keepsAlive,
                    owesContinue: head.expectsContinue))
            return [.serve(head)]
        } catch {
            return self.refuse(error, then: .discard)
        }
    }

    private mutating func refuse(_ error: HTTPSyntaxError, then step: NextStep) -> [Effect] {
        self.state = .flushing(then: step)
        let body = HTTPResponseHead.errorBody(code: error.status, message: error.message)
        let head = HTTPResponseHead(
            error.status,
            headers: ["Content-Type": "application/json", "Content-Length": "\(body.count)", "Connection": "close"])
        return [.send(self.encode(head) + body)]
    }

    private mutating func disconnect() -> [Effect] {
        self.state = .closed
        self.halfCloseDeadline = nil
        return [.disconnect]
    }

    private func encode(_ given: HTTPResponseHead) -> [UInt8] {
        var head = given
        for field in self.rules.responseHeaders.fields where given.headers[field.name] == nil {
            head.headers.add(field.name, field.value)
        }
        return head.encoded
    }

    // MARK: Calls of the handler

    /// The handler wants the next part of the body. `passBody` or `failBody` follows, now or when input has arrived.
    package mutating func readBody() -> [Effect] {
        guard case .serving(var serving) = self.state else { return [.failBody(.gone)] }
        if let failure = serving.bodyFailure { return [.failBody(failure)] }
        defer { self.state = .serving(serving) }
        let interim = serving.takeContinue()
        do {
            let bytes = try self.parser.nextBodyBytes()
            serving.isReading = bytes.isEmpty && self.parser.isInBody
            return serving.isReading ? interim : interim + [.passBody(bytes)]
        } catch {
            serving.isReading = false
            serving.bodyFailure = .malformed(error.message)
            return interim + [.failBody(.malformed(error.message))]
        }
    }

    /// A part of the body was dropped, so the handler must not get later ones.
    package mutating func bodyRefused(_ failure: HTTPFailure) {
        guard case .serving(var serving) = self.state else { return }
        serving.bodyFailure = failure
        self.state = .serving(serving)
    }

    /// Sends the head of the response. `write` and `endResponse` follow.
    ///
    /// - Parameter length: the size of the body; nil if it is streamed.
    package mutating func beginResponse(_ given: HTTPResponseHead, length: Int?) -> [Effect] {
        guard case .serving(var serving) = self.state, serving.framing == nil else { return [] }
        // The handler of a streamed response may read the body afterwards, and the client must be told first.
        let interim = length == nil ? serving.takeContinue() : []
        serving.owesContinue = false
        let isChunked = length == nil && !serving.isOldVersion
        if length == nil ? serving.isOldVersion : self.parser.isInBody { serving.keepsAlive = false }
        serving.framing = serving.isHead || !given.hasBody ? .nothing : isChunked ? .chunks : .plain
        self.state = .serving(serving)
        var head = given
        head.headers["Content-Length"] = head.hasBody ? length.map { "\($0)" } : nil
        head.headers["Transfer-Encoding"] = head.hasBody && isChunked ? "chunked" : nil
        head.headers["Connection"] = serving.keepsAlive ? (serving.isOldVersion ? "keep-alive" : nil) : "close"
        return interim + [.send(self.encode(head))]
    }

    package func write(_ bytes: [UInt8]) -> [Effect] {
        // An empty chunk would end the response.
        guard case .serving(let serving) = self.state, !bytes.isEmpty else { return [] }
        return switch serving.framing {
        case nil, .nothing: []
        case .plain: [.send(bytes)]
        case .chunks: [.send(Array("\(String(bytes.count, radix: 16))\r\n".utf8) + bytes + "\r\n".utf8)]
        }
    }

    /// `outputDrained` must follow, also if there is nothing to send.
    package mutating func endResponse() -> [Effect] {
        guard case .serving(let serving) = self.state else { return [] }
        guard let framing = serving.framing else { return self.disconnect() }
        if self.parser.isInBody {
            self.state = .flushing(then: .discard)
        } else {
            self.state = .flushing(then: serving.keepsAlive ? .nextRequest : self.parser.hasInput ? .discard : .close)
        }
        return framing == .chunks ? [.send(Array("0\r\n\r\n".utf8))] : []
    }
}

extension HTTPConnectionMachine.Serving {
    fileprivate mutating func takeContinue() -> [HTTPConnectionMachine.Effect] {
        defer { self.owesContinue = false }
        return self.owesContinue ? [.send(HTTPResponseHead(100).encoded)] : []
    }
}
