import Core
import Glibc
import Synchronization
import System
import Testing

/// All requests go to servers of the test on 127.0.0.1.
struct WebRequestTests {
    /// The status and the body, or the kind of the error.
    private static func summary(_ outcome: TransferLoop.Outcome) -> String {
        switch outcome {
        case .success(let response): "\(response.status) \(response.text)".trimmed
        case .failure(let error): error.concernsAuthorities ? "untrusted" : error.isLasting ? error.reason : "temporary"
        }
    }

    private static func send(_ url: String, _ change: (inout WebRequest) -> Void = { _ in }) -> String {
        var request = WebRequest(url: url)
        request.timeout = .seconds(60)
        change(&request)
        return Self.summary(Result { () throws(TransferError) in try request.sendAndWait() })
    }

    /// Sends the requests at once, and returns their outcomes in the same order.
    private static func send(_ urls: [String], on loop: TransferLoop) -> [String] {
        let outcomes = Mutex(urls)
        let done = ThreadSignal()
        for (index, url) in urls.enumerated() {
            loop.send {
                WebRequest(url: url)
            } completion: { outcome in
                outcomes.withLock { $0[index] = Self.summary(outcome) }
                done.signal()
            }
        }
        for _ in urls { done.wait() }
        return outcomes.withLock { $0 }
    }

    @Test("a request arrives with its headers and all parts of its body, and its response comes back whole")
    func exchange() throws {
        let long = String(repeating: "0123456789", count: 30_000)
        let server = try LoopbackServer { response(429, headers: ["Retry-After:  7 "], body: $0.body) }
        defer { server.stop() }
        var request = WebRequest("POST", url: "\(server.url)/a?b=c")
        request.headers = ["accept": "text/plain"]
        request.body = ["first", "", long].map { ByteSlice(Array($0.utf8)) }
        let answer = try request.sendAndWait()
        let headers = [
            "host": String(server.url.dropFirst("http://".count)), "user-agent": "apus/\(ApusVersion.current)",
            "accept": "text/plain", "content-length": "300005",
        ]
        #expect(
            server.requests == [
                .init(connection: 0, line: "POST /a?b=c HTTP/1.1", headers: headers, body: "first" + long)
            ])
        #expect(answer.headers == ["content-length": "300005", "retry-after": "7"])
        #expect(answer.status == 429 && answer.retryAfterSeconds == 7 && answer.text == "first" + long)
    }

    @Test("a response that is too long fails, or is cut if the caller asks for that")
    func limit() throws {
        let server = try LoopbackServer { _ in
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n4\r\nbcde\r\n0\r\n\r\n"
        }
        defer { server.stop() }
        let outcomes = [(5, false), (4, false), (4, true)].map { limit, cuts in
            Self.send(server.url) {
                $0.responseBytesMax = limit
                $0.cutsLongResponse = cuts
            }
        }
        #expect(outcomes == ["200 abcde", "the response has more than 4 bytes", "200 abcd"])
    }

    @Test("a response has all its headers, or fails if they are too long")
    func manyHeaders() throws {
        let server = try LoopbackServer { response(headers: (0..<(Int($0.body) ?? 0)).map { "h\($0): v" }) }
        defer { server.stop() }
        var request = WebRequest("POST", url: server.url)
        request.body = [ByteSlice(Array("500".utf8))]
        #expect(try request.sendAndWait().headers["h499"] == "v")
        let outcome = Self.send(server.url) { $0.body = [ByteSlice(Array("20000".utf8))] }
        #expect(outcome == "the response has more than 100000 bytes of headers")
    }

    @Test("a silent server fails a request, also one that has no time left")
    func timeout() throws {
        let server = try LoopbackServer { _ in nil }
        defer { server.stop() }
        let timeouts = [Interval.milliseconds(5), .zero, .seconds(-1)]
        #expect(timeouts.allSatisfy { timeout in Self.send(server.url) { $0.timeout = timeout } == "temporary" })
    }

    @Test("no redirect is followed, and no file is read")
    func otherTargets() throws {
        let other = try LoopbackServer()
        defer { other.stop() }
        let server = try LoopbackServer { _ in response(307, headers: ["Location: \(other.url)"]) }
        defer { server.stop() }
        #expect([Self.send(server.url), Self.send("file://\(#filePath)")] == ["307", "temporary"])
        #expect(other.requests == [])
    }

    @Test("a request goes to its proxy, unless its host is exempt")
    func proxy() throws {
        let server = try LoopbackServer { response(body: "server: \($0.line)") }
        defer { server.stop() }
        let proxy = try LoopbackServer { response(body: "proxy: \($0.line)") }
        defer { proxy.stop() }
        let outcomes = ["", "a.test", "a.test,127.0.0.1", "127.0.0.0/8", "*"].map { exempt in
            Self.send("\(server.url)/a") { $0.proxy = WebProxy(url: proxy.url, exempt: exempt) }
        }
        let proxied = "200 proxy: GET \(server.url)/a HTTP/1.1"
        let direct = "200 server: GET /a HTTP/1.1"
        #expect(outcomes == [proxied, proxied, direct, direct, direct])
    }

    @Test("a proxy that refuses a tunnel is named with its status", arguments: [407, 502])
    func refusedTunnel(status: Int) throws {
        let proxy = try LoopbackServer { _ in response(status) }
        defer { proxy.stop() }
        var request = WebRequest(url: "https" + proxy.url.dropFirst("http".count))
        request.proxy = WebProxy(url: proxy.url)
        let error = #expect(throws: TransferError.self) { try request.sendAndWait() }
        #expect(error?.reason.hasPrefix("the proxy answers CONNECT with status \(status)") == true)
        #expect(error?.isLasting == (status == 407))
    }

    @Test("a server is trusted only with a certificate for its name from the authorities of the request")
    func authorities() throws {
        let own = ServerIdentity(host: "127.0.0.1")
        let other = ServerIdentity(host: "other.test")
        let server = try LoopbackServer(identity: own)
        defer { server.stop() }
        let misnamed = try LoopbackServer(identity: other)
        defer { misnamed.stop() }
        var template = Array("/tmp/apus-authority-XXXXXX".utf8CString)
        let file = mkstemp(&template)
        let path = String(decoding: template.dropLast().map { UInt8($0) }, as: UTF8.self)
        defer { unlink(path) }
        write(file, own.certificate, own.certificate.utf8.count)
        close(file)
        let cases: [(url: String, authorities: WebRequest.Authorities, outcome: String)] = [
            (server.url, .text(own.certificate), "200"), (server.url, .file(path), "200"),
            (server.url, .system, "untrusted"), (server.url, .text(other.certificate), "untrusted"),
            (server.url, .file("\(path).absent"), "untrusted"), (misnamed.url, .text(other.certificate), "untrusted"),
        ]
        #expect(cases.map { row in Self.send(row.url) { $0.authorities = row.authorities } } == cases.map(\.outcome))
        let address = server.url.dropFirst("https://".count)
        var proxied = WebRequest(url: misnamed.url)
        (proxied.authorities, proxied.proxy) = (.file(path), WebProxy(url: "https://user:secret@\(address)"))
        let error = #expect(throws: TransferError.self) { try proxied.sendAndWait() }
        let note = "(through the proxy \(address); it needs a certificate that the system trusts)"
        #expect(error?.reason.hasSuffix(note) == true)
    }

    @Test(
        "a loop runs requests at once, reuses a connection, and refuses requests after its end",
        arguments: [false, true])
    func loop(isBackground: Bool) throws {
        let secondArrived = ThreadSignal()
        let server = try LoopbackServer { request in
            if request.line.contains("second") { secondArrived.signal() }
            if request.line.contains("first") {
                // A further try of this request must pass too.
                secondArrived.wait()
                secondArrived.signal()
            }
            return response(body: "\(request.connection)")
        }
        defer { server.stop() }
        let loop = try TransferLoop(name: "test-loop", connectionsMax: 2, isBackground: isBackground)
        let connections = Self.send(["\(server.url)/first", "\(server.url)/second"], on: loop)
        _ = Self.send(["\(server.url)/third"], on: loop)
        loop.stop()
        let reused = server.requests.filter { $0.line.contains("third") }.map { "200 \($0.connection)" }
        #expect(Set(connections).count == 2 && !Set(connections).isDisjoint(with: reused))
        #expect(Self.send([server.url], on: loop) == ["the client was stopped"])
    }
}
