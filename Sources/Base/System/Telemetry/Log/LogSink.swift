import Core
import Glibc
import Synchronization

/// The destination of log lines. Any thread may use it.
///
/// Each line is written with one `write(2)` by the thread that logs it, unless writes are deferred.
package final class LogSink: Sendable {
    /// Runs writes in their order on another thread. Returns false if it refuses a write.
    package typealias Writer = @Sendable (@escaping @Sendable () -> Void) -> Bool

    private struct State {
        var levels: LogLevels
        var thresholds: [String: LogThreshold] = [:]
        var writer: Writer?
    }

    private let state: Mutex<State>
    package let format: LogFormat
    private let descriptor: CInt
    private let lost = Atomic<Int>(0)
    /// How many lines the writer has accepted, and how many of them no longer wait.
    private let deferredCount = Atomic<Int>(0)
    private let finishedCount = Atomic<Int>(0)
    private let receive: (@Sendable (LogLine) -> Void)?

    /// Writes to `descriptor`, which the caller owns and must keep open.
    package init(descriptor: CInt = STDERR_FILENO, levels: LogLevels = LogLevels(), format: LogFormat = .text) {
        self.descriptor = descriptor
        self.state = Mutex(State(levels: levels))
        self.format = format
        self.receive = nil
    }

    /// Passes every line to `receive` on the thread that logs it.
    package init(levels: LogLevels, receive: @escaping @Sendable (LogLine) -> Void) {
        self.descriptor = -1
        self.state = Mutex(State(levels: levels))
        self.format = .text
        self.receive = receive
    }

    /// The logger of `subsystem`.
    package func logger(_ subsystem: String) -> Logger {
        Logger(subsystem: subsystem, sink: self)
    }

    /// The current levels.
    package var levels: LogLevels { self.state.withLock { $0.levels } }

    /// The subsystems that have a logger, sorted.
    package var subsystems: [String] { self.state.withLock { $0.thresholds.keys.sorted() } }

    /// Changes the levels, also those of existing loggers.
    package func changeLevels(_ change: (inout LogLevels) -> Void) {
        self.state.withLock { state in
            change(&state.levels)
            for (subsystem, threshold) in state.thresholds {
                threshold.rawLevel.store(state.levels.level(of: subsystem).rawValue, ordering: .relaxed)
            }
        }
    }

    func threshold(of subsystem: String) -> LogThreshold {
        self.state.withLock { state in
            let threshold = state.thresholds[subsystem] ?? LogThreshold(state.levels.level(of: subsystem))
            state.thresholds[subsystem] = threshold
            return threshold
        }
    }

    /// The number of dropped lines that have not been reported yet.
    package var lostLines: Int { self.lost.load(ordering: .relaxed) }

    /// Whether the destination is a file. A write to a file sleeps while the disk is busy, and `poll` does not tell.
    package var isFile: Bool {
        var status = stat()
        return fstat(self.descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// Passes all later writes to `writer`; nil ends that. A line that `writer` refuses is dropped.
    package func deferWrites(to writer: Writer?) {
        self.state.withLock { $0.writer = writer }
    }

    /// Waits for the lines that were logged so far, but only for 2 seconds, because the disk may hang. Takes no lock, so
    /// a signal handler may call it.
    package func awaitDeferredWrites() {
        let count = self.deferredCount.load(ordering: .relaxed)
        var milliseconds = 0
        while self.finishedCount.load(ordering: .relaxed) < count, self.waitingCount > 0, milliseconds < 2000 {
            poll(nil, 0, 1)
            milliseconds += 1
        }
    }

    func write(_ line: LogLine) {
        if let receive = self.receive {
            receive(line)
            return
        }
        var line = line
        let missing = self.lost.exchange(0, ordering: .relaxed)
        if missing > 0 { line.fields.fields.append(.init(name: "lost_lines", value: .integer(Int64(missing)))) }
        let bytes = line.bytes(self.format)
        guard let writer = self.state.withLock({ $0.writer }) else {
            if !self.write(bytes) { self.lost.add(missing + 1, ordering: .relaxed) }
            return
        }
        self.deferredCount.add(1, ordering: .relaxed)
        let isAccepted = writer {
            if !self.write(bytes) { self.lost.add(missing + 1, ordering: .relaxed) }
            if self.waitingCount == 1 { self.reportLostLines() }
            self.finishedCount.add(1, ordering: .relaxed)
        }
        guard !isAccepted else { return }
        self.lost.add(missing + 1, ordering: .relaxed)
        self.deferredCount.subtract(1, ordering: .relaxed)
    }

    private var waitingCount: Int {
        self.deferredCount.load(ordering: .relaxed) - self.finishedCount.load(ordering: .relaxed)
    }

    /// Follows the last waiting line, because a quiet or ending process may log no further line.
    private func reportLostLines() {
        let missing = self.lost.exchange(0, ordering: .relaxed)
        guard missing > 0 else { return }
        let line = LogLine(
            time: Self.now(), level: .warn, subsystem: "node", event: "dropped log lines",
            fields: ["lost_lines": .integer(Int64(missing))])
        if !self.write(line.bytes(self.format)) { self.lost.add(missing, ordering: .relaxed) }
    }

    /// The current wall-clock time.
    static func now() -> Timestamp {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Timestamp(Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
    }

    /// Returns false if the line was not written completely.
    private func write(_ bytes: [UInt8]) -> Bool {
        // A pipe that is ready accepts `LogLine.bytesMax` bytes, so the write does not block.
        var request = pollfd(fd: self.descriptor, events: Int16(POLLOUT), revents: 0)
        guard poll(&request, 1, 0) == 1, request.revents & Int16(POLLOUT) != 0 else { return false }
        while true {
            let written = bytes.withUnsafeBytes { Glibc.write(self.descriptor, $0.baseAddress, $0.count) }
            if written < 0, errno == EINTR { continue }
            return written == bytes.count
        }
    }
}
