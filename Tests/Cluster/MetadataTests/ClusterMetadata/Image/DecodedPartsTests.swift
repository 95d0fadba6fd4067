import Core
import Messages
import Metadata
import Testing

struct DecodedPartsTests {
    private let link = MirrorLink(name: "old", id: 1, file: "old.properties")
    private let mirror = MirrorTopic(link: "old", sourceID: .zero, followsConfigs: true, at: 1000)
    private let partition = TopicIDPartition(topicID: Samples.id(1), partition: 0)

    private func replay(_ records: [MetadataRecord]) throws -> MetadataImage {
        var image = MetadataImage()
        for record in records { try image.apply(record, at: 0, epoch: 0) }
        return image
    }

    @Test("The mirror state of a topic is decoded at replay, and deleted with the topic")
    func deletedTopic() throws {
        let log: [MetadataRecord] = [
            .config(self.link.record), Samples.topic("t", 1), .config(self.mirror.record(topic: "t")),
        ]
        let image = try self.replay(log)
        #expect(image.mirrorLinks == [self.link])
        #expect(image.mirrorTopic(named: "t") == self.mirror)
        let recreated = try self.replay(log + [Samples.removal(1), Samples.topic("t", 2)])
        #expect(recreated.writers(ofTopic: "t") == .clients)
    }

    @Test("Unreadable values still count, survive a snapshot, and can be deleted", arguments: ["7f00", "00", "text"])
    func unreadable(text: String) throws {
        func configs(_ value: String?) -> [MetadataRecord] {
            [
                Samples.config(2, "t", MirrorTopic.key, value), Samples.config(4, "-2", self.link.key, value),
                Samples.config(4, "-1", "apus.loss.\(self.partition.topicID).0.9", value),
            ]
        }
        let image = try self.replay(configs(text))
        #expect(image.writers(ofTopic: "t") == .mirror)
        #expect(image.hasMirrorLinks && image.mirrorLinks.isEmpty)
        #expect(image.lossReports.lastElection(of: self.partition) == 9)
        #expect(try self.replay(image.snapshotRecords()) == image)
        #expect(try self.replay(configs(text) + configs(nil)) == self.replay(configs(nil)))
    }
}
