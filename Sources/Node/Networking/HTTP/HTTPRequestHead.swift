import Core

/// The request line and the headers of an HTTP request.
///
/// Source: RFC 9112, sections 3 and 6.
package struct HTTPRequestHead: Hashable, Sendable {
    /// Such as `GET`.
    package var method: String
    /// Begins with a slash. It is not percent-decoded, because an encoded slash belongs to its segment.
    package var path: String
    /// The text after the question mark, not percent-decoded.
    package var query: String
    package var headers: HTTPHeaders
    /// The size of the body in bytes; nil if it is chunked.
    package var contentLength: Int?
    /// Whether the client speaks HTTP/1.0, which has no chunks.
    package internal(set) var isOldVersion = false
    /// The host of a target such as `http://host/path`, until it replaces the header `Host`.
    private var authority: String?

    package init(method: String, path: String, query: String = "", headers: HTTPHeaders = [:], contentLength: Int? = 0)
    {
        self.method = method
        self.path = path
        self.query = query
        self.headers = headers
        self.contentLength = contentLength
    }

    package var hasBody: Bool { self.contentLength != 0 }

    /// Whether the client sends the body only after `100 Continue`.
    var expectsContinue: Bool { self.headers["Expect"] != nil && self.hasBody && !self.isOldVersion }

    /// Whether the client allows another request on the connection.
    var keepsAlive: Bool {
        let options = self.headers.values("Connection").flatMap { $0.split(separator: ",") }.map(\.trimmed)
        if options.contains(where: { HTTPHeaders.matches($0, "close") }) { return false }
        return !self.isOldVersion || options.contains { HTTPHeaders.matches($0, "keep-alive") }
    }
}

/// A request that does not follow HTTP/1.1 or exceeds a limit. The following bytes cannot be interpreted.
package struct HTTPSyntaxError: Error, Hashable, Sendable {
    /// The status of the response.
    package var status: Int
    package var message: String

    package init(_ message: String, status: Int = 400) {
        self.status = status
        self.message = message
    }
}

// MARK: Parsing

extension HTTPRequestHead {
    /// Finding a header takes a pass over all of them. Browsers send about twenty.
    private static let fieldsMax = 100
    /// Proxies disagree about which of two values counts.
    private static let singleFields = ["Host", "Content-Length", "Transfer-Encoding", "Authorization", "Origin"]

    /// Parses `METHOD target HTTP/1.1`. The headers follow with `add`, then `finish`.
    init(requestLine line: [UInt8]) throws(HTTPSyntaxError) {
        let parts = line.split(separator: UInt8(ascii: " "), maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, Self.isToken(parts[0]) else {
            throw HTTPSyntaxError("The request must begin with a method, a path and HTTP/1.1.")
        }
        let isOldVersion = parts[2].elementsEqual("HTTP/1.0".utf8)
        guard isOldVersion || parts[2].elementsEqual("HTTP/1.1".utf8) else {
            throw HTTPSyntaxError("The protocol must be HTTP/1.1 or HTTP/1.0.")
        }
        var target = parts[1]
        guard target.allSatisfy({ $0 > 0x20 && $0 != 0x7F }), String(validating: target, as: UTF8.self) != nil else {
            throw HTTPSyntaxError("The path has control characters or invalid UTF-8. Percent-encode them.")
        }
        self.init(method: String(decoding: parts[0], as: UTF8.self), path: "/")
        self.isOldVersion = isOldVersion
        if let scheme = ["http://", "https://"].first(where: { target.starts(with: $0.utf8) }) {
            let authority = target.dropFirst(scheme.utf8.count).prefix { !"/?".utf8.contains($0) }
            self.authority = String(decoding: authority, as: UTF8.self)
            target = target[authority.endIndex...]
        } else if target.first != UInt8(ascii: "/") {
            throw HTTPSyntaxError("The path must begin with a slash.")
        }
        let path = target.prefix { $0 != UInt8(ascii: "?") }
        if !path.isEmpty { self.path = String(decoding: path, as: UTF8.self) }
        self.query = String(decoding: target.dropFirst(path.count + 1), as: UTF8.self)
    }

    mutating func add(headerLine line: [UInt8]) throws(HTTPSyntaxError) {
        guard self.headers.fields.count < Self.fieldsMax else {
            throw HTTPSyntaxError("A request can have at most \(Self.fieldsMax) headers.", status: 431)
        }
        let field = try Self.field(line)
        self.headers.add(field.name, field.value)
    }

    /// Parses `Name: value`. A folded line begins with a space, so its name is not a token.
    static func field(_ line: [UInt8]) throws(HTTPSyntaxError) -> HTTPHeaders.Field {
        guard let colon = line.firstIndex(of: UInt8(ascii: ":")), Self.isToken(line[..<colon]) else {
            throw HTTPSyntaxError("A header must begin with a name and a colon.")
        }
        let name = String(decoding: line[..<colon], as: UTF8.self)
        var value = line[(colon + 1)...].drop(while: Self.isBlank)
        while value.last.map(Self.isBlank) == true { value.removeLast() }
        guard !value.contains(where: Self.isControl) else {
            throw HTTPSyntaxError("The header \(name) has control characters.")
        }
        return HTTPHeaders.Field(name: name, value: String(decoding: value, as: UTF8.self))
    }

    /// All headers were added. Finds the length of the body, which must be unambiguous.
    mutating func finish() throws(HTTPSyntaxError) {
        if let name = Self.singleFields.first(where: { self.headers.values($0).count > 1 }) {
            throw HTTPSyntaxError("The header \(name) must not be repeated.")
        }
        if let authority = self.authority.take() { self.headers["Host"] = authority }
        switch (self.headers["Content-Length"], self.headers["Transfer-Encoding"]) {
        case (nil, nil):
            self.contentLength = 0
        case (let text?, nil):
            guard text.utf8.allSatisfy({ $0 &- UInt8(ascii: "0") < 10 }), let length = Int(text) else {
                throw HTTPSyntaxError("Content-Length must be a number of bytes.")
            }
            self.contentLength = length
        case (nil, let coding?):
            guard HTTPHeaders.matches(coding, "chunked"), !self.isOldVersion else {
                throw HTTPSyntaxError("Transfer-Encoding must be chunked, and requires HTTP/1.1.")
            }
            self.contentLength = nil
        case (_?, _?):
            throw HTTPSyntaxError("A request must not have both Content-Length and Transfer-Encoding.")
        }
        if self.method == "HEAD", self.hasBody { throw HTTPSyntaxError("A HEAD request must not have a body.") }
        guard self.headers.values("Expect").allSatisfy({ HTTPHeaders.matches($0, "100-continue") }) else {
            throw HTTPSyntaxError("Expect must be 100-continue.", status: 417)
        }
    }

    static func isControl(_ byte: UInt8) -> Bool { (byte < 0x20 && byte != UInt8(ascii: "\t")) || byte == 0x7F }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }

    /// Source: RFC 9110, section 5.6.2.
    private static func isToken(_ bytes: ArraySlice<UInt8>) -> Bool {
        !bytes.isEmpty
            && bytes.allSatisfy { byte in
                (byte | 0x20) &- UInt8(ascii: "a") < 26 || byte &- UInt8(ascii: "0") < 10
                    || "-!#$%&'*+.^_`|~".utf8.contains(byte)
            }
    }
}
