import Core

extension MetadataImage {
    /// What topics inherit: the longest retention of all registered brokers. Any of them may lead, and its followers delete
    /// what it deletes. Nil if no broker has registered one.
    package var defaultRetention: TopicRetention? {
        var longest: TopicRetention?
        for broker in self.brokers.values {
            guard let file = TopicRetention(features: broker.features.keys) else { continue }
            let own = file.overridden(by: self.configuration(of: .defaultBroker), prefix: "log.")
                .overridden(by: self.configuration(of: .broker(broker.id)), prefix: "log.")
            longest = own.extended(to: longest ?? own)
        }
        return longest
    }
}
