import Core
import Metadata
import Serving

/// Checks for a group request which topics exist and which of them the caller may use. It uses one metadata image.
struct TopicCheck {
    let request: Request
    let image: MetadataImage
    /// Whether this version of the request identifies topics by id.
    let usesIDs: Bool

    /// The topic in the request, or the error code.
    func topic(named name: String, id: TopicID) -> Result<TopicImage, RequestRefusal> {
        if self.usesIDs {
            guard let topic = self.image.topic(id: id) else { return .failure(RequestRefusal(code: .unknownTopicID)) }
            if let denial = self.request.denial(.topic, topic.name) { return .failure(RequestRefusal(code: denial)) }
            return .success(topic)
        }
        if let denial = self.request.denial(.topic, name) { return .failure(RequestRefusal(code: denial)) }
        guard let topic = self.image.topic(named: name) else {
            return .failure(RequestRefusal(code: .unknownTopicOrPartition))
        }
        return .success(topic)
    }
}

extension Request {
    /// The error for the first of the topics that the caller may not use; nil if it may use all.
    func denial(topics: [String]) -> ErrorCode? {
        for topic in topics {
            if let denial = self.denial(.topic, topic) { return denial }
        }
        return nil
    }
}

extension Array {
    /// Joins the topics of two parts of a response. Clients look up topics by name, so each must occur only once.
    func merged<Partition>(
        with others: Self, name: (Element) -> String, _ partitions: WritableKeyPath<Element, [Partition]>
    ) -> Self {
        var places: [String: Int] = [:]
        var merged: Self = []
        for topic in self + others {
            if let place = places[name(topic)] {
                merged[place][keyPath: partitions] += topic[keyPath: partitions]
            } else {
                places[name(topic)] = merged.count
                merged.append(topic)
            }
        }
        return merged
    }
}

/// The error for a part of a request.
struct RequestRefusal: Error {
    let code: ErrorCode
}
