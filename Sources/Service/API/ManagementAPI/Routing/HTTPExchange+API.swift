package import Networking
import Wire

extension HTTPExchange: APIExchange {
    package var method: String { self.head.method }

    package var path: String { self.head.path }

    package var query: String { self.head.query }

    package var baseURL: String {
        // Of several proxies, the first is the one that the client has reached.
        let forwarded = self.header("x-forwarded-proto")?.prefix { $0 != "," }.lowercased()
        let scheme = self.isSecure || forwarded == "https" ? "https" : "http"
        return "\(scheme)://\(self.header("host") ?? "localhost")\(self.pathPrefix)"
    }

    /// By default, nginx speaks HTTP/1.0 and adds no header.
    package var isProxied: Bool {
        self.head.isOldVersion
            || ["forwarded", "via", "x-forwarded-for", "x-forwarded-proto"].contains { self.header($0) != nil }
    }

    package func header(_ name: String) -> String? { self.head.headers[name] }

    package func readBody() async throws(APIError) -> [UInt8] {
        do { return try await self.readAll() } catch { throw error.apiError }
    }

    package func readPiece() async throws(APIError) -> [UInt8]? {
        do { return try await self.read()?.array } catch { throw error.apiError }
    }

    package func reserveResponse(_ count: Int) async throws(APIError) {
        do { try await self.reserve(count) } catch { throw error.apiError }
    }

    package func respond(status: Int, headers: [(String, String)], body: [UInt8]) {
        self.respond(status, headers: HTTPHeaders(headers), body: body)
    }

    package func begin(status: Int, headers: [(String, String)]) { self.begin(status, headers: HTTPHeaders(headers)) }

    package func writePiece(_ bytes: [UInt8]) async throws(APIError) {
        do { try await self.write(bytes) } catch { throw error.apiError }
    }
}

extension HTTPFailure: APIErrorConvertible {
    package var apiError: APIError { APIError(status: self.status, self.description) }
}

extension HTTPHeaders {
    fileprivate init(_ fields: [(String, String)]) {
        self = [:]
        for (name, value) in fields { self.add(name, value) }
    }
}
