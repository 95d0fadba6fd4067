import Configuration
import Dispatch
import Glibc
import Synchronization
import Testing

@Suite("Terminal")
struct TerminalTests {
    private func written(isWatched: Bool) -> String {
        let written = Mutex("")
        let terminal = Terminal(
            isWatched: isWatched,
            output: { bytes in written.withLock { $0 += String(decoding: bytes, as: UTF8.self) } },
            errors: { text in written.withLock { $0 += text } })
        terminal.progress("half done")
        terminal.progress("")
        terminal.line("done")
        return written.withLock { $0 }
    }

    @Test("shows and removes progress on a terminal")
    func watched() {
        #expect(self.written(isWatched: true) == "\r\u{1b}[Khalf done\r\u{1b}[Kdone\n")
    }

    @Test("writes no control characters to files and pipes")
    func unwatched() {
        #expect(self.written(isWatched: false) == "done\n")
    }

    @Test("waits for a reader of a non-blocking pipe")
    func slowReader() async throws {
        var ends: [CInt] = [0, 0]
        try #require(pipe(&ends) == 0)
        let (input, output) = (ends[0], ends[1])
        try #require(fcntl(output, F_SETFL, O_NONBLOCK) == 0)
        // More than the pipe holds.
        let bytes = (0..<500_000).map { UInt8(truncatingIfNeeded: $0) }
        let ended = DispatchSemaphore(value: 0)
        let failure = Mutex<CInt?>(-1)
        DispatchQueue.global().async {
            failure.withLock { $0 = Terminal.write(bytes, to: output) }
            close(output)
            ended.signal()
        }
        var read: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = Glibc.read(input, &buffer, buffer.count)
            guard count > 0 else { break }
            read += buffer[..<count]
        }
        close(input)
        Self.wait(for: ended)
        #expect(read == bytes)
        #expect(failure.withLock { $0 } == nil)
    }

    private static func wait(for semaphore: DispatchSemaphore) { semaphore.wait() }

    @Test("returns the error of a full disk")
    func fullDisk() {
        let full = open("/dev/full", O_WRONLY)
        defer { close(full) }
        #expect(Terminal.write([1], to: full) == ENOSPC)
    }
}
