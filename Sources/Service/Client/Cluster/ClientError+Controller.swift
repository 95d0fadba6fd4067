import Core
import Messages

extension APIKey {
    /// Whether a broker passes the request to the active controller, and answers only when that one has.
    var needsController: Bool { Self.forwarded.contains(self) }

    private static let forwarded: Set<APIKey> = [
        .createTopics, .deleteTopics, .createPartitions, .createAcls, .deleteAcls, .electLeaders,
        .alterPartitionReassignments, .listPartitionReassignments, .alterConfigs, .incrementalAlterConfigs,
        .updateFeatures, .unregisterBroker, .describeQuorum, .addRaftVoter, .removeRaftVoter,
        .alterUserScramCredentials, .alterClientQuotas, .createDelegationToken, .renewDelegationToken,
        .expireDelegationToken, .unregisterController,
    ]
}

extension ClientError {
    /// A broker has accepted the connection and a request that needs the controller, and has not answered it in time.
    static func noController(for key: APIKey, through broker: String) -> ClientError {
        ClientError(
            .timedOut,
            "\(broker) is running, but no active controller has answered \(key) in time; a majority of the voters must "
                + "run and reach each other. 'apus health --ready' on a node names those that it cannot reach")
    }
}
