package import Core

/// The cuts of a partition that have ended while a replica was out of sync. An unclean election may choose that replica.
///
/// They outlast their link, so they are a config of the broker -4, which no request can name. The key has the topic's id,
/// because the leader epochs of another topic with the same name begin at 0 again.
package struct MissedCuts: Hashable, Sendable {
    package var id: TopicIDPartition
    package var cuts: [LogCut]

    package static let resource = ConfigResource.broker(-4)

    package init(id: TopicIDPartition, cuts: [LogCut]) {
        self.id = id
        self.cuts = cuts
    }

    package static func key(of id: TopicIDPartition) -> String { "apus.cuts.\(id.topicID).\(id.partition)" }
}
