import Core
package import Networking

/// An error below `/iceberg`. Its path decides whether it has the shape of Iceberg's catalog, of OAuth or of S3.
package struct CatalogError: Error, Equatable, Sendable {
    private let status: Int
    private let type: String
    private let message: String

    private static let types: [Int: String] = [
        401: "NotAuthorizedException", 403: "ForbiddenException", 404: "NotFoundException",
        503: "ServiceUnavailableException",
    ]
    private static let s3Codes: [Int: String] = [
        403: "AccessDenied", 404: "NoSuchKey", 416: "InvalidRange", 503: "ServiceUnavailable",
    ]

    /// - Parameter type: the name of Iceberg's exception, unless the status implies it.
    package init(_ status: Int, type: String? = nil, _ message: String) {
        // None of the three protocols has 429.
        let sent: Int = status == 429 ? 503 : status
        self.status = sent
        self.type = type ?? Self.types[sent] ?? "BadRequestException"
        self.message = message
    }

    package func send(on exchange: HTTPExchange, headers: HTTPHeaders = [:]) {
        var headers = headers
        var status = self.status
        let body: String
        headers["Content-Type"] = "application/json"
        if exchange.head.path.hasPrefix(CatalogLogins.filesPath) {
            // S3 does not use 401.
            if status == 401 { status = 403 }
            let text = self.message.percentEncoded(where: { $0.value < 0x20 || "<>&".unicodeScalars.contains($0) })
            headers["Content-Type"] = "application/xml"
            body = "<Error><Code>\(Self.s3Codes[status] ?? "InvalidRequest")</Code><Message>\(text)</Message></Error>"
        } else if exchange.head.path == CatalogLogins.tokenPath {
            let code = status == 401 || status == 403 ? "invalid_client" : "invalid_request"
            // OAuth does not use 403.
            if status == 403 { status = 400 }
            body = JSONValue.object(["error": .string(code), "error_description": .string(self.message)]).text
        } else {
            let error = JSONValue.object([
                "message": .string(self.message), "type": .string(self.type), "code": .integer(Int64(status)),
            ])
            body = JSONValue.object(["error": error]).text
        }
        if status == 503 { headers["Retry-After"] = "1" }
        exchange.respond(status, headers: headers, body: Array(body.utf8))
    }
}
