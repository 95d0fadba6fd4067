package import Messages

/// Recognizes the programs of Apus 0.1.0 to 0.3.0, beside which this release does not run.
///
/// Only a live connection counts. Their registrations look like Kafka's, and remain after the cluster has stopped.
package enum RetiredRelease {
    package static let remedy = "stop all nodes before you start this release, or upgrade to Apus 0.4.0 first"

    /// Whether a node, a mirror or a command of such a release has sent the request. Release 0.2.0 calls itself 0.1.0.
    package static func hasSent(_ request: ApiVersionsRequest) -> Bool {
        request.clientSoftwareName == "apus" && ["0.1.0", "0.3.0"].contains(request.clientSoftwareVersion)
    }

    /// Whether the response of a controller listener shows such a release, which has no `share.version` 2.
    ///
    /// Kafka with level 1 serves AddRaftVoter, unlike 0.1.0, and lacks the private API. A node of 0.2.0 with both roles
    /// answers like Kafka, so only its requests show it.
    package static func hasAnswered(_ response: ApiVersionsResponse) -> Bool {
        guard response.supportedFeatures.contains(where: { $0.name == "share.version" && $0.maxVersion == 1 }) else {
            return false
        }
        let keys = response.apiKeys.map { APIKey(rawValue: $0.apiKey) }
        return keys.contains(.nodeCall) || !keys.contains(.addRaftVoter)
    }
}
