import Glibc
import TestSupport
import Testing

@testable import FileSystem

@Suite("Closing files on another thread")
struct FileCloserTests {
    /// Shows when `descriptor` is closed, even if another test reuses its number.
    private final class Witness {
        let descriptor: Int32
        private let peer: Int32

        init() throws {
            var ends: [Int32] = [-1, -1]
            let result = socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends)
            try #require(result == 0)
            self.descriptor = ends[0]
            self.peer = ends[1]
        }

        deinit { close(self.peer) }

        var isClosed: Bool {
            var entry = pollfd(fd: self.peer, events: Int16(POLLIN), revents: 0)
            return poll(&entry, 1, 0) > 0
        }
    }

    @Test("a file is closed after its last reference is released")
    func released() throws {
        let witness = try Witness()
        let wasClosed = withExtendedLifetime(PosixFile(path: "a", descriptor: witness.descriptor)) { witness.isClosed }
        #expect(!wasClosed)
        #expect(eventually { witness.isClosed })
    }

    @Test("while the thread is stuck, an opener closes a file only if the backlog is full")
    func backlog() throws {
        let closer = FileCloser()
        let witnesses = try (0..<FileCloser.backlogMax).map { _ in try Witness() }
        func closedCount() -> Int { witnesses.count { $0.isClosed } }
        for witness in witnesses {
            closer.limitBacklog()
            closer.closeSoon(witness.descriptor)
        }
        #expect(closedCount() == 0)
        closer.limitBacklog()
        closer.limitBacklog()
        #expect(eventually { closedCount() == 1 })
        while closer.closeNext() {}
        #expect(eventually { closedCount() == witnesses.count })
    }
}
