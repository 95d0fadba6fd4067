import Coordination
import Core
import Messages
import Metadata
import Operations
import Testing
import Wire

@Suite("The plan of a restore")
struct RestorePlannerTests {
    private static let tiered = ["remote.storage.enable": "true"]

    private static func id(_ number: UInt64) -> TopicID { TopicID(KafkaUUID(high: 1, low: number)) }

    /// At metadata offset 100, with the topics `__consumer_offsets` (1) and `orders` (2) on the brokers 7 and 8.
    private static var metadata: Backup {
        var version = FeatureLevelRecord()
        (version.name, version.featureLevel) = ("metadata.version", 21)
        var records = [MetadataRecord.featureLevel(version)]
        for (number, name) in [(1, InternalTopic.offsets), (2, "orders")] as [(UInt64, String)] {
            var topic = TopicRecord()
            (topic.name, topic.topicId) = (name, Self.id(number))
            let state = PartitionState(
                replicas: [7, 8], directories: [.zero, .zero], isr: [7], leader: 7, leaderEpoch: 3)
            records += [.topic(topic), .partition(state.record(topic: topic.topicId, partition: 0))]
        }
        var backup = Backup(.metadata, metadataOffset: 100, metadataEpoch: 2, time: 5, writer: 7)
        backup.records = records.map { record in
            var writer = ByteWriter()
            record.encode(into: &writer, version: record.writtenVersion(at: MetadataVersion(rawValue: 21)))
            return Backup.Record(value: writer.finish())
        }
        return backup
    }

    private static func manifest(_ name: String, _ number: UInt64, partition: PartitionIndex = 0, at offset: Offset)
        -> Manifest
    {
        var manifest = Manifest(partition: TopicIDPartition(topicID: Self.id(number), partition: partition))
        (manifest.topic, manifest.configs, manifest.metadataOffset) = (name, Self.tiered, offset)
        (manifest.id, manifest.endOffset) = (ObjectID(epoch: 9, number: 0), 50)
        return manifest
    }

    private static func plan(
        _ manifests: [Manifest], offsets: [Backup] = [], leapCount: Int64 = 1
    ) throws -> (MetadataImage, Backup) {
        let plan = try RestorePlanner(metadata: Self.metadata, manifests: manifests, brokers: [1, 2, 3])
            .plan(metadataOffset: Offset(leapCount * MetadataLeap.offsets), offsets: offsets, time: 6, writer: 1)
        var image = MetadataImage()
        for record in plan.records where record.partition == nil {
            try image.apply(try MetadataRecord(decoding: record.value), at: 0, epoch: 0)
        }
        return (image, plan)
    }

    @Test("newer manifests add topics and partitions, and those of deleted topics do not")
    func topics() throws {
        let (image, _) = try Self.plan([
            Self.manifest("deleted", 3, at: 90), Self.manifest("orders", 2, partition: 2, at: 110),
            Self.manifest("again", 5, at: 130), Self.manifest("again", 4, at: 120),
        ])
        #expect(image.topicIDs.sortedKeys() == [InternalTopic.offsets, "again", "orders"])
        #expect(image.topicIDs["again"] == Self.id(5))
        let orders = try #require(image.topic(named: "orders")).partitions
        #expect(orders.map(\.leaderEpoch) == [100_003, 100_000, 100_009])
        #expect(orders.map(\.replicas) == [[3, 1], [1, 2], [2, 3]])
        #expect(image.firstRestoredProducerID == ProducerID(4_294_973_296))
    }

    @Test("a topic of the store keeps the old brokers' retention if the new files would keep less", arguments: [1, 9])
    func retention(newMilliseconds: Int) throws {
        var file = TopicRetention(milliseconds: 5, bytes: -1, deletes: true, compacts: false)
        var feature = RegisterBrokerRecord.BrokerFeature()
        feature.name = file.featureName
        var registration = RegisterBrokerRecord()
        registration.features = [feature]
        let record = MetadataRecord.registerBroker(registration)
        var writer = ByteWriter()
        record.encode(into: &writer, version: record.writtenVersion(at: MetadataVersion(rawValue: 21)))
        var backup = Self.metadata
        backup.records.append(Backup.Record(value: writer.finish()))
        file.milliseconds = Int64(newMilliseconds)
        let manifests = [Self.manifest("orders", 2, at: 110)]
        let plan = try RestorePlanner(metadata: backup, manifests: manifests, brokers: [1], retention: file)
            .plan(metadataOffset: Offset(MetadataLeap.offsets), offsets: [], time: 6, writer: 1)
        var image = MetadataImage()
        for planned in plan.records where planned.partition == nil {
            try image.apply(try MetadataRecord(decoding: planned.value), at: 0, epoch: 0)
        }
        var expected = Self.tiered
        if newMilliseconds < 5 { expected["retention.ms"] = "5" }
        #expect(image.configuration(of: .topic("orders")) == expected)
    }

    @Test("a second restore from the same backup skips the producer ids of the first")
    func producerIDsOfSecondRestore() throws {
        let (image, _) = try Self.plan([], leapCount: 2)
        #expect(image.firstRestoredProducerID == ProducerID(8_589_940_592))
    }

    @Test("a backup from before a recovery brings back no leader epoch that the recovered cluster has used")
    func afterRecovery() throws {
        let plan = try RestorePlanner(metadata: Self.metadata, manifests: [], brokers: [1])
            .plan(metadataOffset: Offset(2 << 40), offsets: [], time: 6, writer: 1)
        var epochs: [LeaderEpoch] = []
        for record in plan.records {
            guard case .partition(let partition) = try MetadataRecord(decoding: record.value) else { continue }
            epochs.append(partition.leaderEpoch)
        }
        #expect(epochs == [200_000, 200_000])
    }

    @Test("a committed offset beyond what a tiered topic has uploaded moves back to its end, and expires anew")
    func offsets() throws {
        var (key, value) = (OffsetCommitKey(), OffsetCommitValue())
        (key.group, key.topic, value.offset) = ("readers", "orders", 80)
        let encoded = try GroupRecord.offset(key, value, nil).encoded()
        var backup = Backup(.offsets(0), metadataOffset: 100, metadataEpoch: 2, time: 5, writer: 7)
        backup.records = [Backup.Record(partition: 0, key: encoded.key, value: encoded.value ?? .empty)]
        let (_, plan) = try Self.plan([Self.manifest("orders", 2, at: 110)], offsets: [backup])
        (value.offset, value.commitTimestamp) = (50, plan.time)
        #expect(plan.records.last?.value == (try GroupRecord.offset(key, value, nil).encoded().value))
    }

    private static func range(_ offsets: ClosedRange<Offset>, _ state: DeliveryRange.State) -> DeliveryRange {
        DeliveryRange(firstOffset: offsets.lowerBound, lastOffset: offsets.upperBound, state: state, deliveryCount: 1)
    }

    /// The plan for a share group that stands at `start` in partition 0 of `orders`, and has finished 45 to 54.
    private static func queuePlan(_ manifests: [Manifest], start: Offset = 40, offsets: [Backup] = []) throws -> Backup
    {
        var topic = TopicRecord()
        (topic.name, topic.topicId) = (InternalTopic.shares, Self.id(9))
        let state = PartitionState(replicas: [7], directories: [.zero], isr: [7], leader: 7, leaderEpoch: 3)
        var metadata = Self.metadata
        for record in [MetadataRecord.topic(topic), .partition(state.record(topic: topic.topicId, partition: 0))] {
            var writer = ByteWriter()
            record.encode(into: &writer, version: record.writtenVersion(at: MetadataVersion(rawValue: 21)))
            metadata.records.append(Backup.Record(value: writer.finish()))
        }
        var backup = Backup(.shares(0), metadataOffset: 100, metadataEpoch: 2, time: 5, writer: 7)
        // Topic 3 was deleted.
        for id in [Self.id(2), Self.id(3)] {
            let key = SharePartitionKey(group: ExactText("q"), partition: TopicIDPartition(topicID: id, partition: 0))
            let ranges = [Self.range(41...41, .available), Self.range(45...54, .acknowledged)]
            let encoded = try ShareRecord(restoring: key, start: start, ranges: ranges, at: 0).encoded()
            backup.records.append(
                Backup.Record(partition: 0, topic: .shares, key: encoded.key, value: encoded.value ?? .empty))
        }
        let stored = try Backup(ByteSlice(backup.encoded().flatMap(\.array)), key: backup.key)
        #expect(stored == backup)
        return try RestorePlanner(metadata: metadata, manifests: manifests, brokers: [1])
            .plan(metadataOffset: 1000, offsets: offsets + [stored], time: 6, writer: 1)
    }

    private static func states(_ plan: Backup) throws -> [ShareState] {
        try plan.records.filter { $0.topic == .shares }.compactMap {
            let record = try ShareRecord.decode(EncodedRecord(key: $0.key, value: $0.value), producer: nil)
            return if case .snapshot(_, let snapshot?) = record { snapshot.state } else { nil }
        }
    }

    private static func state(_ start: Offset, finished: Int32 = 0, _ ranges: DeliveryRange...) -> ShareState {
        ShareState(stateEpoch: 1, leaderEpoch: 0, startOffset: start, finishedCount: finished, ranges: ranges)
    }

    @Test("a share group keeps its state as far as the records are restored, and skips none that get their offsets")
    func queues() throws {
        var manifest = Self.manifest("orders", 2, at: 110)
        let open = Self.range(41...41, .available)
        #expect(try Self.states(Self.queuePlan([])) == [Self.state(0)])
        #expect(try Self.states(Self.queuePlan([manifest], start: Offset(.max))) == [Self.state(50)])
        #expect(try Self.states(Self.queuePlan([manifest], start: -1)) == [Self.state(-1, finished: -1)])
        #expect(
            try Self.states(Self.queuePlan([manifest, Self.manifest("orders", 2, partition: 1, at: 110)])) == [
                Self.state(40, finished: 5, open, Self.range(45...49, .acknowledged)), Self.state(0),
            ])
        manifest.configs = [CloudConfigKey.storage: "cloud"]
        let plan = try Self.queuePlan([manifest])
        #expect(try Self.states(plan) == [Self.state(40, finished: 10, open, Self.range(45...54, .acknowledged))])
        let group = try plan.records.filter { $0.partition != nil && $0.topic == .offsets }.map {
            try GroupRecord.decode(EncodedRecord(key: $0.key, value: $0.value), producer: nil)
        }
        guard case .shareGroup = group.first ?? nil, case .shareTopics(_, let topics?) = group.last ?? nil else {
            Issue.record("the plan has no share group: \(group)")
            return
        }
        #expect(topics.initializedTopics.map(\.partitions) == [[0]])
    }

    @Test("an id that has committed offsets does not become a share group")
    func reusedID() throws {
        var (key, value) = (OffsetCommitKey(), OffsetCommitValue())
        (key.group, key.topic, value.offset) = ("q", "orders", 8)
        let encoded = try GroupRecord.offset(key, value, nil).encoded()
        var backup = Backup(.offsets(0), metadataOffset: 100, metadataEpoch: 2, time: 5, writer: 7)
        backup.records = [Backup.Record(partition: 0, key: encoded.key, value: encoded.value ?? .empty)]
        let plan = try Self.queuePlan([Self.manifest("orders", 2, at: 110)], offsets: [backup])
        #expect(plan.records.filter { $0.partition != nil }.map(\.key) == [encoded.key])
    }

    @Test("any change of a record in a backup with the right checksum gives a plan, or an error that names a backup")
    func changedRecords() throws {
        let manifests = [Self.manifest("orders", 2, partition: 1, at: 110)]
        for (index, record) in Self.metadata.records.enumerated() {
            for position in 0..<record.value.count {
                for byte: UInt8 in [0, 1, 0x7f, 0x80, 0xff] {
                    var (backup, bytes) = (Self.metadata, record.value.array)
                    bytes[position] = byte
                    backup.records[index].value = ByteSlice(bytes)
                    do throws(DamagedObject) {
                        _ = try RestorePlanner(metadata: backup, manifests: manifests, brokers: [1])
                            .plan(metadataOffset: 1000, offsets: [], time: 6, writer: 1)
                    } catch {
                        #expect(Backup.subject(of: error.key) != nil)
                    }
                }
            }
        }
    }

    @Test("a backup that is cut off or changed anywhere is an error that names it")
    func damage() throws {
        let backup = Self.metadata
        let bytes = backup.encoded().flatMap(\.array)
        #expect(try Backup(ByteSlice(bytes), key: backup.key) == backup)
        for index in bytes.indices {
            var flipped = bytes
            flipped[index] ^= 0x40
            for damaged in [flipped, Array(bytes[..<index])] {
                let error = #expect(throws: DamagedObject.self) { try Backup(ByteSlice(damaged), key: backup.key) }
                #expect(error?.key == backup.key)
            }
        }
    }
}
