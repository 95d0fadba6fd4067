import Glibc

/// The state of standard output, if that is a pipe.
enum OutputPipe {
    /// The bytes that the reader has not taken.
    static var unreadCount: Int {
        var count: CInt = 0
        return ioctl(STDOUT_FILENO, UInt(FIONREAD), &count) == 0 ? Int(count) : 0
    }

    /// Whether standard error goes to the same pipe.
    static var carriesErrors: Bool {
        var output = stat()
        var errors = stat()
        guard fstat(STDOUT_FILENO, &output) == 0, fstat(STDERR_FILENO, &errors) == 0 else { return false }
        return output.st_dev == errors.st_dev && output.st_ino == errors.st_ino
    }
}
