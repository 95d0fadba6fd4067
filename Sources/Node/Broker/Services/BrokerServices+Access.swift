import ApusCore
import Authorization
import ClusterMetadata
import Serving

extension BrokerServices {
    /// The authorization error for a topic, which newer versions identify by topic id. An id without a known name is
    /// denied, because the replicas of a new topic exist slightly before the published metadata contains its name.
    func denial(
        of id: TopicID, named name: String, _ request: Request, usesIDs versions: PartialRangeFrom<Int16>
    ) -> ErrorCode? {
        guard request.caller.identity.access.isEnabled else { return nil }
        guard versions.contains(request.apiVersion) else { return request.denial(.topic, name) }
        guard let topic = self.metadata.current.image.topic(id: id) else { return .unknownTopicID }
        return request.denial(.topic, topic.name)
    }
}
