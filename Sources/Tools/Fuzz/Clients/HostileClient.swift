import Core
import Glibc
import Messages
import Wire

/// Sends generated requests to a port, using one connection after the other.
///
/// It sends several requests at once, complete or in pieces, with or without reading the responses, and closes
/// connections at random.
final class HostileClient {
    private let port: Int
    private var generator: RequestGenerator
    private var random: SeededRandom
    private let journal: FrameJournal
    /// Connections that are never read.
    private var unread: [RawConnection] = []

    private static let unreadMax = 20
    private static let burstMax = 12

    init(port: Int, generator: RequestGenerator, seed: UInt64, journal: FrameJournal) {
        self.port = port
        self.generator = generator
        self.random = SeededRandom(seed: seed)
        self.journal = journal
    }

    /// Opens a connection and uses it until it is closed.
    func turn() {
        guard let connection = RawConnection(port: self.port, patience: 0.15) else {
            usleep(20_000)
            return
        }
        let reads = self.random.next() % 12 > 0
        for _ in 0..<1 + self.random.next() % 6 {
            let apis = (0...Int(self.random.next() % UInt64(Self.burstMax))).map { _ in self.generator.nextAPI() }
            guard self.send(apis, to: connection) else { return }
            guard reads else { continue }
            for api in apis {
                guard let answer = connection.receive() else { return }
                self.journal.answered(api.key)
                self.generator.learn(from: answer)
            }
        }
        guard !reads else { return }
        self.unread.append(connection)
        if self.unread.count > Self.unreadMax { self.unread.removeFirst() }
    }

    private func send(_ apis: [FuzzedAPI], to connection: RawConnection) -> Bool {
        var burst = ByteWriter()
        for api in apis {
            let frame = self.generator.next(api)
            self.journal.add(frame, api.key, port: self.port)
            burst.writeRaw(frame.framed)
        }
        let bytes = burst.finish()
        guard self.random.next() % 8 == 0, bytes.count < 4096 else { return connection.send(bytes) }
        // The pieces do not start or end at frame boundaries.
        var start = 0
        while start < bytes.count {
            let end = min(bytes.count, start + 1 + Int(self.random.next() % 97))
            guard connection.send(bytes[start..<end]) else { return false }
            start = end
        }
        return true
    }
}
