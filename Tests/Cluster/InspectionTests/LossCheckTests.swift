import Core
import Inspection
import Messages
import Metadata
import Testing

@Suite("The check of unclean elections")
struct LossCheckTests {
    /// Broker 0 was elected with 5 records while broker 1 was down.
    private func report(_ trigger: LossReport.Trigger, completedAt time: Timestamp? = nil) -> LossReport {
        let log = ReplicaLog(epochs: [.init(0, at: 0)], endOffset: 5, highWatermark: 5)
        var report = LossReport(
            partition: TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 2), topic: "t",
            leaderEpoch: 3, leader: 0, trigger: trigger, time: 0, isTiered: false,
            replicas: [
                .init(id: 0, wasInSync: false, answer: .init(log, leader: log)),
                .init(id: 1, wasInSync: true, answer: nil),
            ])
        let tail = LostTail(firstOffset: 5, endOffset: 9, lastEpoch: 0, highWatermark: 9)
        if let time { _ = report.complete(by: 1, tail: tail, at: time) }
        return report
    }

    private func seen(_ report: LossReport, at time: Timestamp) throws -> [String] {
        var image = MetadataImage()
        try image.apply(.config(try #require(LossReportStore.record(report))), at: 0, epoch: 1)
        let pace = Pace(interval: .seconds(60))
        let view = ClusterView(image: image, events: MetadataEvents(pace: pace), time: time, minInsyncReplicas: 2)
        return ClusterChecks(view, pace: pace).results.observations.filter { $0.check == "data-loss" }.flatMap {
            [$0.severity.rawValue] + $0.consequences + $0.topics
        }
    }

    @Test("warns of a possible loss for an hour, and is critical for an hour after the loss is certain")
    func losses() throws {
        #expect(
            try self.seen(self.report(.config), at: 1) == ["warning", "'t'[2]: offsets from 5 on may be lost", "t"])
        #expect(try self.seen(self.report(.config), at: 3_600_000) == [])
        #expect(
            try self.seen(self.report(.config, completedAt: 9_000_000), at: 9_000_001) == [
                "critical", "'t'[2]: offsets 5 to 8 are lost", "t",
            ])
    }

    @Test("finds the return of the last leader only if records are lost")
    func lastLeader() throws {
        #expect(try self.seen(self.report(.lastLeader), at: 1) == [])
        #expect(try self.seen(self.report(.lastLeader, completedAt: 1), at: 1).first == "critical")
    }

    @Test("says that there may be more if the metadata has no room for reports", arguments: [998, 999] as [Int32])
    func full(count: Int32) throws {
        var image = MetadataImage()
        try image.apply(.config(RegistryMark(floorID: 0, endOffset: 3, highestID: 2).record), at: 0, epoch: 1)
        for index in 0..<count {
            var report = self.report(.config)
            report.partition = TopicIDPartition(topicID: report.partition.topicID, partition: PartitionIndex(index))
            try image.apply(.config(try #require(LossReportStore.record(report))), at: image.lastOffset + 1, epoch: 1)
        }
        let pace = Pace(interval: .seconds(60))
        let view = ClusterView(image: image, events: MetadataEvents(pace: pace), time: 1, minInsyncReplicas: 2)
        let seen = try #require(ClusterChecks(view, pace: pace).results.observations.first { $0.check == "data-loss" })
        #expect(seen.value.contains("at least") == (count == 999))
    }

    @Test("speaks of returning replicas only while the partition has them", arguments: [true, false])
    func remedy(isAssigned: Bool) throws {
        let report = self.report(.config)
        var topic = TopicRecord()
        (topic.name, topic.topicId) = (report.topic, report.partition.topicID)
        let state = PartitionState(
            replicas: [0, isAssigned ? 1 : 2], directories: [.zero, .zero], isr: [0], leader: 0)
        var records: [MetadataRecord] = [.topic(topic)]
        for index: PartitionIndex in [0, 1, 2] {
            records.append(.partition(state.record(topic: topic.topicId, partition: index)))
        }
        records.append(.config(try #require(LossReportStore.record(report))))
        var image = MetadataImage()
        for record in records { try image.apply(record, at: image.lastOffset + 1, epoch: 1) }
        let pace = Pace(interval: .seconds(60))
        let view = ClusterView(image: image, events: MetadataEvents(pace: pace), time: 1, minInsyncReplicas: 2)
        let seen = ClusterChecks(view, pace: pace).results.observations.first { $0.check == "data-loss" }
        #expect(seen?.remedy.hasSuffix("complete the reports.") == isAssigned)
    }
}
