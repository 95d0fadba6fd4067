package import Configuration
package import Serving
package import System

/// What a node that is only a controller offers to the components of `Service`.
package struct ControllerHost: Sendable {
    /// Creates the service components. They start after all others and stop before them.
    package typealias Assembly = (ControllerHost) throws(StartError) -> [any NodeComponent]

    package let configuration: BrokerConfiguration
    package let platform: NodePlatform
    package let metrics: MetricRegistry
    package let calls: NodeCalls
}
