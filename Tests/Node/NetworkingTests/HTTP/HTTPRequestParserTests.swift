import Core
import Networking
import Testing

@Suite struct HTTPRequestParserTests {
    private static let chunked = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"

    /// The complete requests as `METHOD path query body`, followed by the status of an error.
    private func parse(_ text: String, pieceSize: Int, lenient: Bool = false) -> [String] {
        var parser = HTTPRequestParser(acceptsBareLineFeeds: lenient)
        var (results, open, rest) = ([String](), String?.none, Array(text.utf8)[...])
        do {
            while !rest.isEmpty {
                parser.append(Array(rest.prefix(pieceSize)))
                rest = rest.dropFirst(pieceSize)
                while let start = try open ?? parser.nextHead().map({ "\($0.method) \($0.path) \($0.query) " }) {
                    let request = start + String(decoding: try parser.nextBodyBytes(), as: UTF8.self)
                    open = parser.isInBody ? request : nil
                    if parser.isInBody { break }
                    results.append(request)
                }
            }
        } catch {
            results.append("\((error as? HTTPSyntaxError)?.status ?? 0)")
        }
        return results
    }

    private static let valid: [(String, [String])] = [
        ("GET /a%2Fb?x=1?y HTTP/1.1\r\nHost: a\r\n\r\n", ["GET /a%2Fb x=1?y "]),
        ("GET /订单 HTTP/1.0\r\n\r\n", ["GET /订单  "]),
        ("GET http://a:1?q HTTP/1.1\r\n\r\n", ["GET / q "]),
        ("PUT / HTTP/1.1\r\ncontent-LENGTH:\t02 \r\n\r\nab\r\nGET /b HTTP/1.1\r\n\r\n", ["PUT /  ab", "GET /b  "]),
        (Self.chunked + "2;x=y\r\nab\r\nA\r\n0123456789\r\n0\r\nT: 1\r\n\r\n", ["POST /  ab0123456789"]),
        ("HEAD / HTTP/1.1\r\nContent-Length: 0\r\n\r\n", ["HEAD /  "]),
    ]

    @Test("requests are the same in pieces of any size", arguments: [1, 2, 7, 1000])
    func accepts(size: Int) {
        for (text, expected) in Self.valid { #expect(self.parse(text, pieceSize: size) == expected) }
    }

    private static let invalidHeaders = [
        "Content-Length: 1\r\nContent-Length: 1", "Content-Length: 1, 1", "Content-Length: +1", "Content-Length: -0",
        "Content-Length:", "Content-Length: 99999999999999999999", "Content-Length : 1", "Host: a\r\nHost: b",
        "Content-Length: 1\r\nTransfer-Encoding: chunked", "Transfer-Encoding: gzip, chunked", "A: b\r\n c", ": b",
        "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked", "A: b\rc", "A: \0", "A: b\nB: c",
        "Authorization: a\r\nAuthorization: b",
    ]
    private static let invalidLines = [
        "GET /", "GET  / HTTP/1.1", "GET / HTTP/2.0", "GET * HTTP/1.1", "GET /\u{1B} HTTP/1.1", "G@T / HTTP/1.1",
        "HEAD / HTTP/1.1\r\nContent-Length: 1", "HEAD / HTTP/1.1\r\nTransfer-Encoding: chunked",
        "POST / HTTP/1.0\r\nTransfer-Encoding: chunked",
    ]
    private static let invalidChunks = [
        "\r\n", "-1\r\n", "+1\r\n", "0x1\r\n", " 1\r\n", "1\n", "1;a\rb\r\n", "8000000000000000\r\n", "1\r\nab\r\n",
        "1\r\na\n", "0\r\nno colon\r\n", String(repeating: "0", count: 257), "1;" + String(repeating: "x", count: 255),
    ]
    private static var invalid: [String] {
        let heads: [String] = self.invalidLines + self.invalidHeaders.map { "POST / HTTP/1.1\r\n\($0)" }
        return heads.map { $0 + "\r\n\r\n" } + self.invalidChunks.map { self.chunked + $0 }
    }

    @Test("what two programs could read differently is refused", arguments: [1, 1000])
    func refuses(size: Int) {
        #expect(Self.invalid.filter { self.parse($0, pieceSize: size) != ["400"] } == [])
    }

    @Test("a head has at most 16 KiB and 100 headers, and so do trailers")
    func limits() {
        func head(size: Int) -> String {
            "GET / HTTP/1.1\r\nA: " + String(repeating: "x", count: size - 23) + "\r\n\r\n"
        }
        #expect(self.parse(head(size: 16_384), pieceSize: 1000) == ["GET /  "])
        let tooLarge = [
            head(size: 16_385), String(repeating: "\r\n", count: 8193),
            "GET / HTTP/1.1\r\n" + String(repeating: "A: b\r\n", count: 101),
            Self.chunked + "0\r\n" + String(repeating: "A: b\r\n", count: 3000),
        ]
        for text in tooLarge { #expect(self.parse(text, pieceSize: 1000) == ["431"]) }
    }

    @Test("bare line feeds can be allowed in a head, but never between chunks")
    func bareLineFeeds() {
        #expect(self.parse("GET / HTTP/1.0\n\n", pieceSize: 1, lenient: true) == ["GET /  "])
        #expect(self.parse(Self.chunked + "1\n", pieceSize: 1, lenient: true) == ["400"])
    }
}
