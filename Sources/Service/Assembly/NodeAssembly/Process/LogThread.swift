import Glibc
import System

/// Writes the log lines of a process whose log is a file, because such a write sleeps while the disk is busy.
///
/// Waiting lines are written before the process exits, halts or crashes. Only `kill -9` and a disk that hangs lose them.
final class LogThread: Sendable {
    private let logs: LogSink
    private let pool: BlockingPool

    /// Some seconds of an audit log, and at most 64 MiB. Further lines are dropped and counted.
    private static let lineCountMax = 16_384
    private static let crashSignals = [SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV]

    // Unsafe, both: a process runs one node, so calls of `start` never overlap. `start` sets them before it installs the
    // signal handler, which only reads them.
    private nonisolated(unsafe) static var awaitedLogs: LogSink?
    private nonisolated(unsafe) static var previousActions: [CInt: sigaction] = [:]

    init(_ logs: LogSink) throws(SystemError) {
        self.logs = logs
        self.pool = try BlockingPool(threadCount: 1, capacity: Self.lineCountMax, name: "log")
    }

    func start() {
        let pool = self.pool
        self.logs.deferWrites { write in pool.submit(write) }
        // The handler must not become its own predecessor.
        guard Self.awaitedLogs == nil else { return }
        Self.awaitedLogs = self.logs
        for number in Self.crashSignals {
            var previous = sigaction()
            sigaction(number, nil, &previous)
            Self.previousActions[number] = previous
        }
        var action = sigaction()
        action.sa_flags = SA_ONSTACK
        action.__sigaction_handler.sa_handler = { LogThread.crashed($0) }
        for number in Self.crashSignals { sigaction(number, &action, nil) }
    }

    /// Writes the waiting lines. Later lines are written by the threads that log them.
    func stop() {
        self.logs.deferWrites(to: nil)
        self.pool.stop()
    }

    /// The previous action, such as Swift's backtrace, gets the signal when this handler returns.
    private static func crashed(_ number: CInt) {
        self.awaitedLogs?.awaitDeferredWrites()
        var previous = self.previousActions[number] ?? sigaction()
        sigaction(number, &previous, nil)
        raise(number)
    }
}

/// The empty file `.apus_log_open` in the metadata directory, which exists while a `LogThread` may have waiting lines.
struct OpenLogMark: Sendable {
    let directory: String
    let audit: Logger

    /// Reports the mark of the previous process. The new state survives a power loss unless a warning is logged.
    func start(defersWrites: Bool) {
        self.change { (path, files) throws(FileSystemError) in
            if try files.attributes(path) != nil {
                self.audit.warn("the previous process did not shut down, so its last audit lines may be missing")
            }
            if defersWrites { try files.replaceContents(of: path, with: []) }
        }
        if !defersWrites { self.remove() }
    }

    /// Survives a power loss unless a warning is logged.
    func remove() {
        self.change { (path, files) throws(FileSystemError) in
            guard try files.attributes(path) != nil else { return }
            try files.remove(path)
            try files.synchronizeDirectory(self.directory)
        }
    }

    private func change(_ work: (String, FileSystemPort) throws(FileSystemError) -> Void) {
        do throws(FileSystemError) {
            try work("\(self.directory)/.apus_log_open", PosixFileSystem())
        } catch {
            self.audit.warn("cannot record whether the audit log is complete", ["error": LogValue("\(error)")])
        }
    }
}
