import Glibc
import TestSupport
import Testing

@testable import System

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

    @Test("a file is closed after its last reference is released, also on a loop", arguments: [false, true])
    func released(isOnLoop: Bool) throws {
        if isOnLoop { FileCalls.beginForbidding() }
        defer { if isOnLoop { FileCalls.endForbidding() } }
        let witness = try Witness()
        let wasClosed = withExtendedLifetime(PosixFile(path: "a", descriptor: witness.descriptor)) { witness.isClosed }
        #expect(!wasClosed)
        #expect(eventually { witness.isClosed })
    }
}
