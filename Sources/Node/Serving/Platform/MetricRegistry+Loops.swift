import Core
package import System

extension MetricRegistry {
    /// Shows for how long the loop has kept its clients waiting.
    package func registerStalls(of loop: EventLoop) {
        self.counter(
            "apus_loop_stalled_seconds_total", "Time in iterations of an event loop that took more than 20 ms.",
            ["loop": loop.name]
        ) { Double(loop.stalledTime.nanoseconds) / 1e9 }
    }
}
