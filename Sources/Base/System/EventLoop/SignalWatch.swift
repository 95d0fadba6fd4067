import CSystem
import Glibc

/// A signal that the process handles.
package enum ProcessSignal: Int32, CaseIterable, Sendable {
    /// SIGTERM: orderly shutdown.
    case terminate = 15
    /// SIGINT: orderly shutdown from a terminal.
    case interrupt = 2
    /// SIGHUP: reload certificates.
    case hangUp = 1

    /// Disables the default action of the signals in this thread and in threads that it starts. Call it first in
    /// `main`, before creating loops or pools. SIGPIPE and SIGXFSZ are ignored from then on, so a write to a closed pipe or
    /// beyond the limit for the size of files fails with its cause.
    package static func takeOver() throws(SystemError) {
        apus_signal_ignore(SIGPIPE)
        apus_signal_ignore(SIGXFSZ)
        let numbers = Self.allCases.map(\.rawValue)
        _ = try SystemError.check(apus_signal_block(numbers, Int32(numbers.count)), "pthread_sigmask")
    }
}

/// Reports signals on a loop. Call `ProcessSignal.takeOver` first.
package final class SignalWatch: ReadinessHandler {
    private let descriptor: Int32
    private let report: @Sendable (ProcessSignal) -> Void

    private init(descriptor: Int32, report: @escaping @Sendable (ProcessSignal) -> Void) {
        self.descriptor = descriptor
        self.report = report
    }

    deinit {
        _ = apus_close(self.descriptor)
    }

    /// Calls `report` on `loop` for every signal until the loop ends. Only on the loop.
    package static func begin(
        on loop: EventLoop, report: @escaping @Sendable (ProcessSignal) -> Void
    ) throws(SystemError) {
        let numbers = ProcessSignal.allCases.map(\.rawValue)
        let descriptor = try SystemError.check(apus_signalfd(numbers, Int32(numbers.count)), "signalfd")
        let watch = SignalWatch(descriptor: descriptor, report: report)
        _ = try loop.register(descriptor, for: .readable, handler: watch)
    }

    package func descriptorReady(_ readiness: Readiness) {
        while true {
            let number = apus_signalfd_read(self.descriptor)
            guard number > 0 else { return }
            if let signal = ProcessSignal(rawValue: number) { self.report(signal) }
        }
    }
}
