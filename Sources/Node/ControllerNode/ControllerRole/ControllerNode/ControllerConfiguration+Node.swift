import Configuration
import Controller
import Core
import Metadata
import Serving

extension ControllerConfiguration {
    init(_ configuration: BrokerConfiguration, clusterID: String) {
        let topics = configuration.topicCreation
        self.init(nodeID: configuration.nodeID, clusterID: clusterID)
        self.defaultPartitionCount = topics.partitionCount
        self.defaultReplicationFactor = configuration.chosenReplicationFactor
        self.defaultStorage = configuration.settings.string(CloudConfigKey.defaultStorage)
        self.isTopicDeletionEnabled = topics.deleteEnable
        self.binMilliseconds = configuration.settings.integer("apus.bin.ms")
        if configuration.isSet(DefaultReplication.minimumKey) {
            self.minInsyncReplicas = configuration.topicDefaults.minInsyncReplicas
        }
        self.isUncleanLeaderElectionEnabled = configuration.topicDefaults.log.uncleanLeaderElection
        self.sessionTimeout = configuration.liveness.sessionTimeout
        self.leaderDiscoveryTime =
            configuration.quorum.fetchTimeout + configuration.quorum.requestTimeout
        self.disconnectGrace = configuration.liveness.disconnectFencing
        self.failoverThreshold = FailoverConfiguration(configuration.layers).brokerSilence.map(Threshold.init)
        self.idleIntervalMax = configuration.metadataLog.idleIntervalMax ?? .zero
        self.isLeaderBalancingEnabled = topics.autoLeaderRebalanceEnable
        self.leaderImbalanceCheckInterval = topics.leaderImbalanceCheckInterval
        self.uncleanElectionInterval = topics.uncleanElectionInterval
        self.quotaWindows = .ofMutations(configuration.settings)
        self.delegationTokens = DelegationTokenLimits(configuration.settings)
    }
}

extension DelegationTokenLimits {
    /// Returns nil without `delegation.token.secret.key`.
    init?(_ settings: ConfigSettings) {
        guard settings.string("delegation.token.secret.key")?.isEmpty == false else { return nil }
        self.init(
            lifetimeMax: settings.integer("delegation.token.max.lifetime.ms"),
            renewalMax: settings.integer("delegation.token.expiry.time.ms"),
            sweepInterval: settings.interval("delegation.token.expiry.check.interval.ms"))
    }
}
