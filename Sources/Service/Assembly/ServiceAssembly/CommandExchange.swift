import API
import Administration
import Client
import Messages
import Serving
import Synchronization
import Wire

/// A request of the `apus` command that has arrived over a Kafka connection, as the router takes it.
final class CommandExchange: APIExchange {
    private let request: CommandRequest
    private let response = Mutex<(status: Int, body: [UInt8])>((500, []))

    /// Enough for the largest schema with its escapes.
    private static let bodyBytesMax = 8 << 20
    private static let responseBytesMax = 64 << 20

    private init(_ request: CommandRequest) { self.request = request }

    /// Lets `router` answer the commands that a broker receives.
    static func serve(on calls: NodeCalls, with router: Router, clients: ServiceClients) {
        calls.serveCommands { request, caller, reply in
            Task {
                let exchange = CommandExchange(request)
                await clients.withClient(as: caller) { await router.serve(exchange, as: caller, admin: Admin($0)) }
                var response = CommandResponse()
                (response.status, response.body) = exchange.response.withLock {
                    (Int16(clamping: $0.status), ByteSlice($0.body))
                }
                reply(response)
            }
        }
    }

    var method: String { self.request.method }
    var path: String { self.request.path }
    var query: String { self.request.query }
    var baseURL: String { "" }
    var isProxied: Bool { false }

    func header(_ name: String) -> String? { name.lowercased() == "content-type" ? "application/json" : nil }

    func readBody() throws(APIError) -> [UInt8] {
        guard self.request.body.count <= Self.bodyBytesMax else {
            throw APIError(status: 413, "the body of a command has at most 8 MiB")
        }
        return self.request.body.array
    }

    func readPiece() throws(APIError) -> [UInt8]? { throw APIError(status: 400, "a command cannot stream its body") }
    func release(_ count: Int) {}
    func reserveResponse(_ count: Int) {}

    func respond(status: Int, headers: [(String, String)], body: [UInt8]) {
        self.response.withLock { $0 = (status, body) }
    }
    func begin(status: Int, headers: [(String, String)]) { self.response.withLock { $0 = (status, []) } }

    func writePiece(_ bytes: [UInt8]) throws(APIError) {
        let count = self.response.withLock { response in
            response.body += bytes
            return response.body.count
        }
        guard count <= Self.responseBytesMax else {
            throw APIError(status: 413, "the response to a command has at most 64 MiB")
        }
    }

    func end() {}
    func abort() { self.response.withLock { $0 = (500, []) } }
}
