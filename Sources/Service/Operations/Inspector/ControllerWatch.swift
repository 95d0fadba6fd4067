package import Configuration
import Core
import Inspection
package import Serving
import Synchronization
package import System
import Wire

/// Examines a node that is only a controller when the inspector asks. It does nothing in between.
package final class ControllerWatch: NodeComponent {
    private let checks: Mutex<NodeHealthChecks>

    /// - Parameter loop: not the control loop, on which the quorum runs.
    package init(configuration: BrokerConfiguration, sampler: NodeSampler, calls: NodeCalls, loop: EventLoop) {
        self.checks = Mutex(
            NodeHealthChecks(controller: configuration.nodeID, pace: Pace(interval: configuration.inspection.interval)))
        calls.serve(.health) { _, reply in
            loop.execute {
                sampler.measure(on: loop) { sample in
                    let health = self.checks.withLock { $0.examine(sample, now: loop.now, time: loop.clock.wall) }
                    reply(.success(ByteSlice(health.stored)))
                }
            }
        }
    }
}
