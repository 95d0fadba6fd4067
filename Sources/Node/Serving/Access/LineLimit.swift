package import ApusCore
import Synchronization
import Telemetry

/// Limits the number of log lines per second for events that clients can cause at any rate. The next line contains the
/// number of omitted ones.
package final class LineLimit: Sendable {
    /// The maximum number of lines logged per second.
    private static let linesMaxPerSecond = 20

    private struct Second {
        var start = Instant(nanoseconds: 0)
        var written = 0
        var suppressed = 0
    }

    private let second = Mutex(Second())

    package init() {}

    /// The number of lines omitted since the last one; nil if this one must be omitted, too.
    package func admit(now: Instant) -> Int? {
        self.second.withLock { second in
            if now >= second.start + .seconds(1) {
                second.start = now
                second.written = 0
            }
            guard second.written < Self.linesMaxPerSecond else {
                second.suppressed += 1
                return nil
            }
            second.written += 1
            defer { second.suppressed = 0 }
            return second.suppressed
        }
    }
}

extension LogFields {
    /// Adds the number of omitted lines, if there are any.
    package mutating func add(omitted count: Int, as name: String) {
        if count > 0 { self.fields.append(Field(name: name, value: LogValue(count))) }
    }
}
