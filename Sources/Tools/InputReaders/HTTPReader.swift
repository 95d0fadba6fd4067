import Core
import Networking
import Wire

/// Serves the input as the requests of an HTTP connection, once whole and once in pieces. Both must give the same
/// requests.
///
/// Shape: a choice 1, whose lower seven bits are the size of the pieces minus one, and whose highest bit accepts bare line
/// feeds; then the bytes of the connection.
enum HTTPReader {
    private struct Served: Equatable {
        let head: HTTPRequestHead
        /// Nil if it is invalid: how much of it arrives before the error depends on the pieces.
        var body: [UInt8]? = []
    }

    static func read(_ input: ByteSlice) {
        guard let (choice, rest) = input.choiceAndRest else { return }
        var rules = HTTPRules()
        rules.acceptsBareLineFeeds = choice >= 0x80
        let bytes = rest.array
        let whole = self.serve(bytes, pieceSize: max(1, bytes.count), rules)
        precondition(
            whole == self.serve(bytes, pieceSize: Int(choice & 0x7F) + 1, rules), "the requests depend on the pieces")
        for request in whole {
            precondition(request.head.path.utf8.first == UInt8(ascii: "/"), "a path must begin with a slash")
            precondition(request.body?.count ?? 0 <= request.head.contentLength ?? .max, "a body exceeds its length")
        }
    }

    private static func serve(_ bytes: [UInt8], pieceSize: Int, _ rules: HTTPRules) -> [Served] {
        let now = Instant(nanoseconds: 0)
        var machine = HTTPConnectionMachine(rules: rules, now: now)
        var served: [Served] = []
        func respond() -> [HTTPConnectionMachine.Effect] {
            _ = machine.beginResponse(HTTPResponseHead(200), length: nil) + machine.write([0]) + machine.endResponse()
            return machine.outputDrained(now: now)
        }
        for start in stride(from: 0, to: bytes.count, by: pieceSize) where machine.wantsInput {
            var effects = machine.received(Array(bytes[start...].prefix(pieceSize)), now: now)
            while let effect = effects.popLast() {
                switch effect {
                case .serve(let head):
                    served.append(Served(head: head))
                    effects += machine.readBody()
                case .passBody(let piece):
                    served[served.count - 1].body? += piece
                    effects += piece.isEmpty ? respond() : machine.readBody()
                case .failBody:
                    served[served.count - 1].body = nil
                    effects += respond()
                case .send, .finishSending, .close, .disconnect:
                    break
                }
            }
        }
        return served
    }
}
