import Broker
import Configuration
import ControllerNode
import Serving
import System

/// What the roles of a node share. Only this module sees it whole: a component gets the parts that it uses.
struct SharedParts: Sendable {
    let configuration: BrokerConfiguration
    let clusterID: String
    let platform: NodePlatform
    let metrics: MetricRegistry
    let logs: LogSink
    let metadata = PublishedMetadata()
    let components: NodeComponents
    let security: ListenerSecurity
    let configChanges: ConfigChangeCheck
    let access: AccessControl
    /// Nil if delegation tokens are disabled.
    let tokens: DelegationTokens?

    var loggers: NodeLoggers { NodeLoggers(nodeID: self.configuration.nodeID, logs: self.logs) }

    init(
        configuration: BrokerConfiguration, clusterID: String, platform: NodePlatform, metrics: MetricRegistry,
        logs: LogSink
    ) throws(StartError) {
        self.configuration = configuration
        self.clusterID = clusterID
        self.platform = platform
        self.metrics = metrics
        self.logs = logs
        self.components = NodeComponents(control: platform.control)
        self.security = try ListenerSecurity(
            configuration: configuration, log: logs.logger("network"), audit: logs.logger("authorizer"))
        self.configChanges = ConfigChangeCheck(
            configuration: configuration, metadata: self.metadata,
            rules: ConfigurationTableRules(layers: configuration.layers), tls: self.security, platform: platform)
        self.access = AccessControl(
            configuration: configuration, metadata: self.metadata, metrics: metrics, log: logs.logger("authorizer"),
            clock: platform.clock)
        self.tokens = DelegationTokens(configuration, metadata: self.metadata, pool: platform.pool)
    }
}
