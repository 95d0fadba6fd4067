import Glibc
import System
import TestSupport
import Testing

@testable import Assembly

struct LogThreadTests {
    @Test("A crash waits for the log lines, and then reaches the previous signal handler")
    func crash() async throws {
        let result = try await #require(processExitsWith: .exitCode(7), observing: [\.standardOutputContent]) {
            try LogThreadTests.crashWithWaitingLine()
        }
        #expect(String(decoding: result.standardOutputContent, as: UTF8.self).contains("last words"))
    }

    static func crashWithWaitingLine() throws {
        _ = signal(SIGABRT) { _ in _exit(7) }
        let logs = LogSink(descriptor: STDOUT_FILENO)
        try LogThread(logs).start()
        let slowDisk = try BlockingPool(threadCount: 1)
        let threadStatus = open("/proc/thread-self/status", O_RDONLY)
        let crashBegins = ThreadSignal()
        slowDisk.submit {
            crashBegins.wait()
            // From now on, the crashing thread sleeps only if the signal handler waits for the line.
            _ = eventually { LogThreadTests.isSleeping(threadStatus) }
        }
        logs.deferWrites { write in slowDisk.submit(write) }
        logs.logger("node").error("last words")
        crashBegins.signal()
        abort()
    }

    private static func isSleeping(_ threadStatus: CInt) -> Bool {
        var bytes = [UInt8](repeating: 0, count: 256)
        _ = bytes.withUnsafeMutableBytes { pread(threadStatus, $0.baseAddress, $0.count, 0) }
        return String(decoding: bytes, as: UTF8.self).contains("(sleeping)")
    }
}
