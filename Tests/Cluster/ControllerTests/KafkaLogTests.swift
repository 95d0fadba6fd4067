import Controller
import Core
import Messages
import Metadata
import Testing
import Wire

struct KafkaLogTests {
    @Test("Every record of a Kafka log is encoded to the same bytes", arguments: KafkaLog.names)
    func bytes(name: String) throws {
        for entry in try KafkaLog(name).entries {
            var writer = ByteWriter()
            entry.record.encode(into: &writer, version: entry.record.writtenVersion(at: .newest))
            #expect(writer.finish().array == entry.bytes, "\(entry.record)")
        }
    }

    @Test("A Kafka log and its snapshot result in the same image", arguments: KafkaLog.names)
    func snapshot(name: String) throws {
        var replay = MetadataReplay()
        for entry in try KafkaLog(name).entries {
            try replay.apply(entry.record, at: entry.offset, epoch: entry.epoch)
        }
        let image = replay.image
        var rebuilt = MetadataImage()
        for record in image.snapshotRecords() {
            try rebuilt.apply(record, at: image.lastOffset, epoch: image.lastEpoch)
        }
        #expect(rebuilt == image)
        #expect(PartitionInvariants.violation(in: image) == nil)
        #expect(image.brokers.count == (name.contains("three") ? 3 : 5))
    }

    @Test("For the events of a Kafka cluster the same records are written", arguments: KafkaLog.names)
    func conformance(name: String) throws {
        let log = try KafkaLog(name)
        var shadow = try KafkaShadow(bootstrap: log.entries)
        var rest = log.entries[...]
        while let (event, count) = KafkaLog.nextEvent(rest, image: shadow.test.image) {
            let expected = rest.prefix(count)
            rest = rest.dropFirst(count)
            if let records = try shadow.records(for: event, Array(expected)) {
                let same = shadow.normalised(records)
                let kafka = shadow.normalised(expected.map(\.record))
                if kafka.contains(where: Self.isUncleanElection) {
                    // Kafka elects at once, and this controller after it has waited for the replicas.
                    #expect(try self.leaders(after: records, shadow) == self.leaders(after: kafka, shadow), "\(event)")
                } else {
                    let isSame = same.count == kafka.count && same.allSatisfy(kafka.contains)
                    #expect(isSame, "\(event): \(same) != \(kafka)")
                }
            }
            try shadow.follow(Array(expected))
        }
        #expect(rest.isEmpty, "not understood: \(rest.first.map { "\($0.record)" } ?? "")")
    }

    private static func isUncleanElection(_ record: MetadataRecord) -> Bool {
        if case .partitionChange(let change) = record { change.leaderRecoveryState == 1 } else { false }
    }

    /// All partitions after the records and the elections that follow without any answer, without their partition epochs.
    private func leaders(after records: [MetadataRecord], _ shadow: KafkaShadow) throws -> [PartitionState] {
        let (start, before) = (shadow.test.now, shadow.test.controller)
        var image = before.image
        for record in records { try image.apply(record, at: image.lastOffset + 1, epoch: image.lastEpoch) }
        // A new controller does not wait long for a starting broker that sends no heartbeat.
        var controller = Controller(
            configuration: before.configuration, rules: TestRules(), image: image, random: SeededRandom(seed: 1),
            now: start)
        for now in [start, start + .seconds(5)] {
            for record in controller.tick(now: now, time: 0, appendOffset: controller.image.lastOffset + 1).records {
                try controller.apply(record, at: controller.image.lastOffset + 1, epoch: controller.image.lastEpoch)
            }
        }
        let topics = controller.image.topics.sortedKeys().compactMap { controller.image.topic(id: $0) }
        return topics.flatMap(\.partitions).map { state in
            var state = state
            state.partitionEpoch = 0
            return state
        }
    }
}
