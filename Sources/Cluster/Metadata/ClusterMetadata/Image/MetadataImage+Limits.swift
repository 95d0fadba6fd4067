import Core

extension MetadataImage {
    /// The first topics by name whose sizes fit into `limit`. The accounts that may write to them get equal shares.
    package func firstTopics(limitedTo limit: Int, size: (TopicImage) -> Int) -> [TopicImage] {
        let topics: [TopicImage] = self.topicIDs.sortedKeys().compactMap { self.topic(named: $0) }
        return topics.fairlyLimited(to: limit, size: size) {
            self.accessControl.accounts(granted: .write, on: .topic, $0.name)
        }
    }
}
