package import ApusCore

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
        var bytes = Array("HTTP/1.1 \(self.status) \(Self.reasons[self.status] ?? "")\r\n".utf8)
        for field in self.headers.fields {
            bytes += "\(field.name): \(field.value)".utf8.map { HTTPRequestHead.isControl($0) ? UInt8(ascii: " ") : $0 }
            bytes += "\r\n".utf8
        }
        return bytes + "\r\n".utf8
    }

    /// The body of an error response, in the shape of Confluent's REST API.
    package static func errorBody(code: Int, message: String) -> [UInt8] {
        Array(JSONValue.object(["error_code": .integer(Int64(code)), "message": .string(message)]).text.utf8)
    }

    /// A time as in the header `Date`: `Sun, 06 Nov 1994 08:49:37 GMT`.
    package static func date(_ time: Timestamp) -> String {
        let (days, seconds) = Int(max(0, time.rawValue) / 1000).quotientAndRemainder(dividingBy: 86_400)
        // The calendar repeats every 400 years, which are 146,097 days.
        var (year, day) = (1970 + days / 146_097 * 400, days % 146_097)
        var february: Int { year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28 }
        while day >= 337 + february { (year, day) = (year + 1, day - 337 - february) }
        let lengths = [31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
        var month = 0
        while day >= lengths[month] { (month, day) = (month + 1, day - lengths[month]) }
        func padded(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
        let clock = [seconds / 3600, seconds / 60 % 60, seconds % 60].map(padded).joined(separator: ":")
        return "\(Self.weekdays[days % 7]), \(padded(day + 1)) \(Self.months[month]) \(year) \(clock) GMT"
    }

    private static let weekdays = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"]
    private static let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

    private static let reasons: [Int: String] = [
        100: "Continue", 200: "OK", 201: "Created", 202: "Accepted", 204: "No Content", 207: "Multi-Status",
        400: "Bad Request", 401: "Unauthorized", 403: "Forbidden", 404: "Not Found", 405: "Method Not Allowed",
        408: "Request Timeout", 409: "Conflict", 410: "Gone", 413: "Content Too Large", 415: "Unsupported Media Type",
        417: "Expectation Failed", 421: "Misdirected Request", 422: "Unprocessable Content", 429: "Too Many Requests",
        431: "Request Header Fields Too Large", 500: "Internal Server Error", 501: "Not Implemented",
        502: "Bad Gateway", 503: "Service Unavailable", 504: "Gateway Timeout",
    ]
}
