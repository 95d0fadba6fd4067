import Synchronization

/// Receives I/O errors of log files from any thread. After an I/O error, the log directory of the file is marked as
/// failed.
package final class LogFailures: Sendable {
    package typealias Handler = @Sendable (Partition?) -> Void

    private struct State {
        var handler: Handler?
    }

    private let state = Mutex(State())

    package init() {}

    /// Sets the handler of reports. It is called on the reporting thread and must not block.
    package func setHandler(_ handler: @escaping Handler) {
        self.state.withLock { $0.handler = handler }
    }

    /// Reports an I/O error in a log file of the partition, or nil if the log store already knows the failed log
    /// directory.
    package func report(_ partition: Partition?) {
        // Errors of late reads and flushes of a deleted log mean nothing.
        guard partition?.isRetired != true else { return }
        let handler = self.state.withLock { $0.handler }
        handler?(partition)
    }
}
