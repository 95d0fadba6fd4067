import Core

/// The status and the headers of an HTTP response.
package struct HTTPResponseHead: Hashable, Sendable {
    package var status: Int
    package var headers: HTTPHeaders

    package init(_ status: Int, headers: HTTPHeaders = [:]) {
        self.status = status
        self.headers = headers
    }

    /// Whether the status allows a body.
    var hasBody: Bool { self.status != 204 && self.status != 304 }

    /// The bytes up to the body. Control characters become spaces, so that no value can add a header.
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(self.headers.fields.reduce(64) { $0 + $1.name.utf8.count + $1.value.utf8.count + 4 })
        func addLine(_ name: String, _ separator: String, _ value: String) {
            let start = bytes.count
            bytes += name.utf8
            bytes += separator.utf8
            bytes += value.utf8
            for index in start..<bytes.count where HTTPRequestHead.isControl(bytes[index]) {
                bytes[index] = UInt8(ascii: " ")
            }
            bytes += "\r\n".utf8
        }
        addLine("HTTP/1.1 \(self.status)", " ", Self.reasons[self.status] ?? "")
        for field in self.headers.fields { addLine(field.name, ": ", field.value) }
        bytes += "\r\n".utf8
        return bytes
    }

    /// The body of an error response, in the shape of Confluent's REST API.
    package static func errorBody(code: Int, message: String) -> [UInt8] {
        Array(JSONValue.object(["error_code": .integer(Int64(code)), "message": .string(message)]).text.utf8)
    }

    private static let reasons: [Int: String] = [
        100: "Continue", 200: "OK", 201: "Created", 202: "Accepted", 204: "No Content", 207: "Multi-Status",
        206: "Partial Content", 406: "Not Acceptable", 416: "Range Not Satisfiable",
        400: "Bad Request", 401: "Unauthorized", 403: "Forbidden", 404: "Not Found", 405: "Method Not Allowed",
        408: "Request Timeout", 409: "Conflict", 410: "Gone", 413: "Content Too Large", 415: "Unsupported Media Type",
        417: "Expectation Failed", 421: "Misdirected Request", 422: "Unprocessable Content", 429: "Too Many Requests",
        431: "Request Header Fields Too Large", 500: "Internal Server Error", 501: "Not Implemented",
        502: "Bad Gateway", 503: "Service Unavailable", 504: "Gateway Timeout",
    ]
}
