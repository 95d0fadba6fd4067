import Core
import Networking
import Testing

struct HTTPConnectionMachineTests {
    private enum Input {
        case bytes(String)
        case filler(Int)
        /// The clock advances by this many seconds, and the timer fires.
        case seconds(Int64)
        case read
        /// A response with the body `x`, after which the output drains.
        case respond(Int = 200, isStreamed: Bool = false)
        case endWithoutHead
    }

    private static let get = Input.bytes("GET /a HTTP/1.1\r\n\r\n")
    private static let ok = "200 OK|Content-Length: 1||, x"
    private static let last = "200 OK|Content-Length: 1|Connection: close||, x"

    private static func upload(_ headers: String, _ body: String = "") -> Input {
        .bytes("PUT /a HTTP/1.1\r\n\(headers)\r\n\r\n\(body)")
    }

    /// The effects of each input. `|` stands for the end of a line.
    private static let cases: [(name: String, steps: [(Input, String)])] = [
        ("a connection without a request", [(.seconds(9), ""), (.seconds(1), "disconnect")]),
        (
            "the time for a later head begins with its first byte",
            [
                (Self.get, "serve /a"), (.respond(), Self.ok), (.seconds(60), ""), (.bytes("G"), ""), (.seconds(9), ""),
                (.seconds(1), "refuse 408, close"),
            ]
        ),
        (
            "the time for a pipelined head begins after the response",
            [
                (.bytes("GET /a HTTP/1.1\r\n\r\nGET"), "serve /a"), (.seconds(60), ""), (.respond(), Self.ok),
                (.seconds(9), ""), (.seconds(1), "refuse 408, close"),
            ]
        ),
        (
            "a request behind chunks and trailers",
            [
                (Self.upload("Transfer-Encoding: chunked", "1\r\na\r\n0\r\nT: 1\r\n"), "serve /a"), (.read, "body a"),
                (.read, ""), (.bytes("\r\nGET /b HTTP/1.1\r\n\r\n"), "body "), (.respond(), Self.ok + ", serve /b"),
            ]
        ),
        (
            "nothing is served behind an invalid request",
            [
                (Self.get, "serve /a"), (Self.upload("Content-Length: 0\r\nTransfer-Encoding: chunked"), ""),
                (Self.get, ""), (.respond(), Self.ok + ", refuse 400, finishSending"), (Self.get, ""),
                (.seconds(2), "disconnect"),
            ]
        ),
        (
            "nothing is served behind an invalid chunk",
            [
                (Self.upload("Transfer-Encoding: chunked", "z\r\n"), "serve /a"), (.read, "fail 400"),
                (.bytes("0\r\n\r\n"), ""), (.read, "fail 400"), (Self.get, ""),
                (.respond(), Self.last + ", finishSending"),
            ]
        ),
        (
            "nothing is served behind Connection: close",
            [
                (Self.upload("Connection: TE, Close"), "serve /a"), (Self.get, ""),
                (.respond(), Self.last + ", finishSending"),
            ]
        ),
        (
            "a refused upload is not asked for, and at most 16 MiB of it are discarded",
            [
                (Self.upload("Content-Length: 99999999\r\nExpect: 100-continue"), "serve /a"),
                (.respond(), Self.last + ", finishSending"), (.filler((16 << 20) - 1), ""), (.filler(1), "disconnect"),
            ]
        ),
        (
            "a streamed response first asks for the body",
            [
                (Self.upload("Content-Length: 1\r\nExpect: 100-continue"), "serve /a"),
                (
                    .respond(isStreamed: true),
                    "100 Continue||, 200 OK|Transfer-Encoding: chunked||, 1|x|, 0||, finishSending"
                ),
            ]
        ),
        (
            "HTTP/1.0 closes by default",
            [(.bytes("GET /a HTTP/1.0\r\n\r\n"), "serve /a"), (.respond(), Self.last + ", close")]
        ),
        (
            "HTTP/1.0 keeps a connection on request, but has no chunks",
            [
                (.bytes(String(repeating: "GET /a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", count: 2)), "serve /a"),
                (.respond(), "200 OK|Content-Length: 1|Connection: keep-alive||, x, serve /a"),
                (.respond(isStreamed: true), "200 OK|Connection: close||, x, close"),
            ]
        ),
        (
            "204 and HEAD have neither a body nor a last chunk",
            [
                (Self.get, "serve /a"), (.respond(204), "204 No Content||"),
                (.bytes("HEAD /a HTTP/1.1\r\n\r\n"), "serve /a"),
                (.respond(isStreamed: true), "200 OK|Transfer-Encoding: chunked||"), (.read, "fail 400"),
            ]
        ),
        ("a handler that sends no head", [(Self.get, "serve /a"), (.endWithoutHead, "disconnect")]),
    ]

    private static func text(_ effect: HTTPConnectionMachine.Effect) -> String {
        switch effect {
        case .serve(let head): return "serve \(head.path)"
        case .passBody(let bytes): return "body \(String(decoding: bytes, as: UTF8.self))"
        case .failBody(let failure): return "fail \(failure.status)"
        case .finishSending, .close, .disconnect: return "\(effect)"
        case .send(let bytes):
            let text = String(decoding: bytes, as: UTF8.self).replacing("\r\n", with: "|").trimmingPrefix("HTTP/1.1 ")
            return text.hasPrefix("4") ? "refuse \(text.prefix(3))" : String(text)
        }
    }

    private static func effects(of inputs: [Input]) -> [String] {
        var now = Instant(nanoseconds: 0)
        var machine = HTTPConnectionMachine(rules: HTTPRules(), now: now)
        return inputs.map { input in
            var effects: [HTTPConnectionMachine.Effect]
            switch input {
            case .bytes(let text): effects = machine.received(Array(text.utf8), now: now)
            case .filler(let count): effects = machine.received(Array(repeating: 0, count: count), now: now)
            case .read: effects = machine.readBody()
            case .endWithoutHead: effects = machine.endResponse()
            case .seconds(let count):
                now = now + .seconds(count)
                effects = machine.timerFired(now: now)
            case .respond(let status, let isStreamed):
                effects = machine.beginResponse(HTTPResponseHead(status), length: isStreamed ? nil : 1)
                effects += machine.write(Array("x".utf8))
                effects += machine.endResponse()
                effects += machine.outputDrained(now: now)
            }
            effects += machine.outputDrained(now: now)
            return effects.map(Self.text).joined(separator: ", ")
        }
    }

    @Test("each input has its effects")
    func transitions() {
        for (name, steps) in Self.cases { #expect(Self.effects(of: steps.map(\.0)) == steps.map(\.1), "\(name)") }
    }
}
