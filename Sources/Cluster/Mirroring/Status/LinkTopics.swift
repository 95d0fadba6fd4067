package import Core
package import Metadata

/// A cache of the topics of one link. Call `update` before each use.
package struct LinkTopics: Sendable {
    package typealias Entry = (topic: TopicImage, mirror: MirrorTopic)

    package private(set) var image = MetadataImage()
    /// Ordered by name.
    package private(set) var all: [Entry] = []
    private var byState: [MirrorTopic.State: [Entry]] = [:]

    package init() {}

    /// Lists the topics anew if any topic or config has changed. Two images are compared only where they differ.
    package mutating func update(_ link: MirrorLink, from image: MetadataImage) {
        let before = exchange(&self.image, with: image)
        guard before.topics != image.topics || before.configurations != image.configurations else { return }
        self.all = image.mirrorTopics(of: link.name)
        self.byState = Dictionary(grouping: self.all) { $0.mirror.state }
    }

    /// Ordered by name.
    package subscript(state: MirrorTopic.State) -> [Entry] { self.byState[state] ?? [] }

    /// The partitions that hold up the commits of the link. Those of failed and promoted topics do not.
    package var followingPartitions: [(id: TopicIDPartition, leaderEpoch: LeaderEpoch)] {
        self.all.filter(\.mirror.isFollowing).flatMap { topic, _ in
            topic.partitionIndexes.map {
                (TopicIDPartition(topicID: topic.id, partition: $0), topic[$0]?.leaderEpoch ?? .unknown)
            }
        }
    }
}
