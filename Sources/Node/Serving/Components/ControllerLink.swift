package import Core
package import Replicas
import System

/// Keeps a connection to the active controller, wherever the leadership of the quorum moves.
package final class ControllerLink: NodeComponent {
    package let channel: ControllerChannel

    package init(_ channel: ControllerChannel) { self.channel = channel }

    package func leaderChanged(to leader: NodeID) { self.channel.leaderChanged(to: leader) }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.channel.close()
        completion()
    }

    package func abandon() { self.channel.abandon() }
}
