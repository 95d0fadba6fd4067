import API
import Synchronization

/// A request from memory that keeps its response.
final class RecordedExchange: APIExchange {
    let method: String
    let path: String
    let query: String
    let baseURL = "http://test"
    let isProxied = false
    private let body: Mutex<[UInt8]>
    private let response = Mutex("")
    private let held = Mutex(0)

    /// - Parameter request: the method, the target and the body, separated by spaces.
    init(_ request: String) {
        let words = request.split(separator: " ", maxSplits: 2).map(String.init) + [""]
        let target = words[1].split(separator: "?").map(String.init) + [""]
        (self.method, self.path, self.query) = (words[0], target[0], target[1])
        self.body = Mutex(Array(words[2].utf8))
    }

    /// The status and the body. A streamed response ends with `<end>` or `<abort>`.
    var text: String { self.response.withLock { $0 } }

    /// The bytes of the body that were read in pieces and not released.
    var heldCount: Int { self.held.withLock { $0 } }

    func header(_ name: String) -> String? { nil }

    func readBody() -> [UInt8] { self.body.withLock { $0 } }

    func readPiece() -> [UInt8]? {
        let piece = self.body.withLock { body in
            let count = body.count > 1000 ? 64 << 10 : 5
            defer { body = Array(body.dropFirst(count)) }
            return Array(body.prefix(count))
        }
        self.release(-piece.count)
        return piece.isEmpty ? nil : piece
    }

    func release(_ count: Int) { self.held.withLock { $0 -= count } }

    func reserveResponse(_ count: Int) {}

    func respond(status: Int, headers: [(String, String)], body: [UInt8]) {
        self.begin(status: status, headers: headers)
        self.writePiece(body)
    }

    func begin(status: Int, headers: [(String, String)]) { self.writePiece(Array("\(status) ".utf8)) }

    func writePiece(_ bytes: [UInt8]) { self.response.withLock { $0 += String(decoding: bytes, as: UTF8.self) } }

    func end() { self.writePiece(Array("<end>".utf8)) }

    func abort() { self.writePiece(Array("<abort>".utf8)) }
}
