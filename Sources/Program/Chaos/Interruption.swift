import Glibc
import Synchronization
import System

/// Whether the process was asked to stop.
package final class Interruption: Sendable {
    private let loop: EventLoop
    private let hasCome = Atomic<Bool>(false)

    /// Handles SIGINT and SIGTERM from now on. Call it on the main thread before starting other threads.
    ///
    /// - Throws: `system`.
    package init() throws(ChaosError) {
        do throws(SystemError) {
            try ProcessSignal.takeOver()
            self.loop = try EventLoop(name: "signals")
            try self.loop.start()
        } catch {
            throw ChaosError(.system, "\(error)")
        }
        self.loop.execute {
            do throws(SystemError) {
                try SignalWatch.begin(on: self.loop) { signal in
                    if signal != .hangUp { self.hasCome.store(true, ordering: .relaxed) }
                }
            } catch {
                // Without the handler the process could not be stopped cleanly, so do not start.
                self.hasCome.store(true, ordering: .relaxed)
            }
        }
    }

    package func stop() {
        self.loop.stop()
        self.loop.join()
    }

    /// - Throws: `interrupted`.
    package func check() throws(ChaosError) {
        if self.hasCome.load(ordering: .relaxed) { throw ChaosError(.interrupted, "interrupted") }
    }

    /// Polls `condition` until it is true.
    ///
    /// - Returns: false after a timeout.
    /// - Throws: `interrupted`, and errors of the condition.
    package func wait(seconds: Double, until condition: () throws(ChaosError) -> Bool) throws(ChaosError) -> Bool {
        let deadline = ContinuousClock.now + .seconds(seconds)
        while true {
            try self.check()
            if try condition() { return true }
            if ContinuousClock.now >= deadline { return false }
            usleep(2000)
        }
    }
}
