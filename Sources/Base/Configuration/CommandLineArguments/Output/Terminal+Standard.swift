import Glibc

extension Terminal {
    /// Standard output and standard error. If standard output cannot be written, the process ends, because the command
    /// would continue in vain, or commit the offsets of records that were not printed.
    package static let standard = Terminal(
        isWatched: isatty(STDERR_FILENO) == 1 && getenv("TERM").map { strcmp($0, "dumb") != 0 } ?? false,
        descriptor: STDOUT_FILENO,
        output: { bytes in
            if let code = Self.write(bytes, to: STDOUT_FILENO) { Self.end(code) }
        },
        errors: { text in
            // An error of standard error cannot be reported.
            _ = Self.write(Array(text.utf8), to: STDERR_FILENO)
        })

    /// Whether results go to a terminal, and not to a file or a pipe.
    package var showsResults: Bool { self.descriptor.map { isatty($0) == 1 } ?? false }

    /// Writes results for a command that must clean up before it calls `end`. Returns the code of the error, if any.
    package func tryWriting(_ bytes: [UInt8]) -> CInt? {
        if let descriptor = self.descriptor { return Self.write(bytes, to: descriptor) }
        self.write(bytes)
        return nil
    }

    /// How many bytes of results can be written without blocking; 0 if the output stays full for this time.
    package func room(withinMilliseconds wait: Int64) -> Int {
        // A file has no reader to wait for.
        guard let descriptor = self.descriptor, lseek(descriptor, 0, SEEK_CUR) < 0 else { return .max }
        var state = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        // After an error, the next write fails and returns it.
        guard poll(&state, 1, Int32(clamping: max(0, wait))) == 1 else { return 0 }
        return max(Self.roomMin, self.hasUnreadResults ? 0 : Int(fcntl(descriptor, Self.getPipeSize)))
    }

    /// Whether results go to a pipe or a socket.
    package var hasReader: Bool { !self.showsResults && self.descriptor.map { lseek($0, 0, SEEK_CUR) < 0 } == true }

    private var isPipe: Bool { self.descriptor.map { fcntl($0, Self.getPipeSize) > 0 } ?? false }

    /// Whether a line on standard error would wait behind the results, because both go to a pipe that is full.
    package var blocksErrors: Bool {
        var output = stat()
        var errors = stat()
        guard let descriptor = self.descriptor, fstat(descriptor, &output) == 0, fstat(STDERR_FILENO, &errors) == 0
        else { return false }
        return output.st_dev == errors.st_dev && output.st_ino == errors.st_ino && self.room(withinMilliseconds: 0) == 0
    }

    /// The bytes that the reader of a pipe or a Unix socket has not taken. Node.js and ksh use these sockets as pipes.
    package var unreadCount: Int {
        guard let descriptor = self.descriptor, !self.showsResults else { return 0 }
        var count: CInt = 0
        return ioctl(descriptor, self.isPipe ? UInt(FIONREAD) : UInt(TIOCOUTQ), &count) == 0 ? Int(count) : 0
    }

    /// A socket that is closed with unread bytes discards them, and gives its peer an error.
    private var hasUnreadResults: Bool { self.unreadCount > 0 || (!self.isPipe && self.hasEvent(POLLERR)) }

    /// Whether the reader takes all results within about this time. No event announces an empty pipe, so this polls.
    package func isDrained(withinMilliseconds wait: Int64) -> Bool {
        var waitedMicroseconds: Int64 = 0
        while self.hasUnreadResults {
            guard waitedMicroseconds / 1000 < wait else { return false }
            let pause: Int64 = min(10 + waitedMicroseconds / 2, 5000)
            _ = usleep(UInt32(pause))
            waitedMicroseconds += pause
        }
        return true
    }

    /// `PIPE_BUF`, which a writable pipe always takes.
    private static let roomMin = 4096
    /// `F_GETPIPE_SZ`, which Glibc does not export.
    private static let getPipeSize: CInt = 1032

    /// `EPIPE` if the reader of the results has gone; otherwise nil.
    package var outputError: CInt? { self.hasEvent(POLLERR | POLLHUP) ? EPIPE : nil }

    private func hasEvent(_ events: CInt) -> Bool {
        guard let descriptor = self.descriptor else { return false }
        var state = pollfd(fd: descriptor, events: 0, revents: 0)
        return poll(&state, 1, 0) == 1 && state.revents & Int16(events) != 0
    }

    /// Writes all bytes. Waits while a non-blocking descriptor accepts none.
    ///
    /// - Returns: the code of the error, or nil if everything was written.
    package static func write(_ bytes: [UInt8], to descriptor: CInt) -> CInt? {
        var rest = bytes[...]
        while !rest.isEmpty {
            let written = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            guard written < 0 else {
                rest = rest.dropFirst(written)
                continue
            }
            switch errno {
            case EINTR: continue
            case EAGAIN:
                var writable = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                // After an error, the next write fails too and returns it.
                _ = poll(&writable, 1, -1)
            case let code: return code
            }
        }
        return nil
    }

    /// Ends the process after an error of the output. It runs no exit handlers, because other threads still use what these
    /// release.
    package static func end(_ code: CInt) -> Never {
        // The reader has what it wants. The status is the one after SIGPIPE.
        if code == EPIPE { _exit(128 + SIGPIPE) }
        _ = Self.write(Array("cannot write the output: \(String(cString: strerror(code)))\n".utf8), to: STDERR_FILENO)
        _exit(1)
    }
}
