import EventLoop
import Glibc
import Telemetry
import Testing

@testable import NodeAssembly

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
        slowDisk.submit { _ = usleep(100_000) }
        logs.deferWrites { write in slowDisk.submit(write) }
        logs.logger("node").error("last words")
        abort()
    }
}
