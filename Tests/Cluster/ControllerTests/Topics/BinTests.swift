import Controller
import Core
import Messages
import Metadata
import Testing
import Wire

extension TestController {
    /// Starts a broker of this release, whose file keeps records for `milliseconds`.
    fileprivate mutating func join(_ broker: NodeID, keeping milliseconds: Int64 = 1000) throws {
        let file = TopicRetention(milliseconds: milliseconds, bytes: -1, deletes: true, compacts: false)
        _ = try self.enroll(broker, with: [ReleaseFeature.name, file.featureName], level: ReleaseFeature.level)
        try self.heartbeat(broker)
    }

    @discardableResult
    fileprivate mutating func createAndDelete(_ name: String, partitions: Int32 = 1, by user: String = "") throws
        -> TopicID
    {
        let id = try self.create(Self.creatable(name, partitions: partitions, factor: 1))
        var request = DeleteTopicsRequest()
        request.topicNames = [name]
        try self.run(version: 5) { controller, context in
            var context = context
            context.client = QuotaClient(user: user, id: "")
            return controller.deleteTopics(request, context: context)
        }
        return id
    }

    fileprivate mutating func ask(_ action: BinEntry.Action, _ name: String, _ id: TopicID) throws -> [ErrorCode] {
        try self.ask(text: action.rawValue, name, id)
    }

    fileprivate mutating func ask(text: String, _ name: String, _ id: TopicID) throws -> [ErrorCode] {
        var config = IncrementalAlterConfigsRequest.AlterableConfig()
        config.name = id.description
        config.value = text
        var resource = IncrementalAlterConfigsRequest.AlterConfigsResource()
        resource.resourceType = ConfigResource.Kind.bin.rawValue
        resource.resourceName = name
        resource.configs = [config]
        var request = IncrementalAlterConfigsRequest()
        request.resources = [resource]
        return try self.run { $0.alterConfigs(request, context: $1) }.response.responses.map(\.errorCode)
    }

    fileprivate var binnedNames: [String] { self.image.bin.values.oldestFirst.map(\.name) }
}

struct BinTests {
    private static func cluster() throws -> TestController {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.join(1)
        return test
    }

    @Test("An entry survives a snapshot, and leaves no config when it expires")
    func expiry() throws {
        var test = try Self.cluster()
        let configs = test.image.configurations
        let id = try test.createAndDelete("t", partitions: 3)
        var loaded = MetadataImage()
        for record in test.image.snapshotRecords() { try loaded.apply(record, at: 0, epoch: 0) }
        #expect(loaded.bin == test.image.bin && loaded.isBinned(id))
        try test.tick(after: .seconds(86_399))
        #expect(test.binnedNames == ["t"])
        try test.tick(after: .seconds(1))
        #expect(test.image.configurations == configs)
        #expect(try test.ask(.restore, "t", id) == [.unknownTopicID])
    }

    @Test("With a node of an earlier release, nothing enters the bin or comes back")
    func rollingUpgrade() throws {
        var test = try Self.cluster()
        let id = try test.createAndDelete("before")
        try test.start([2])
        try test.createAndDelete("during")
        #expect(test.binnedNames == ["before"])
        #expect(try test.ask(.restore, "before", id) == [.policyViolation])
    }

    @Test("A namesake gives way only if that is asked and it is not protected, and a request can be repeated")
    func namesake() throws {
        var test = try Self.cluster()
        let id = try test.createAndDelete("t")
        _ = try test.create(TestController.creatable("t", factor: 1, configs: [(DeletionProtection.key, "true")]))
        #expect(
            try test.ask(.restore, "t", id) + test.ask(.replace, "t", id) == [.topicAlreadyExists, .policyViolation])
        _ = try test.setTopic("t", DeletionProtection.key, "false")
        #expect(try test.ask(.replace, "t", id) + test.ask(.replace, "t", id) == [.noError, .noError])
        #expect(test.image.topicIDs["t"] == id && test.binnedNames == ["t"])
        #expect(test.image.configuration(of: .topic("t"))[DeletionProtection.key] == nil)
    }

    @Test("A partition that is added after an undelete has no epoch from before the deletion")
    func addedPartition() throws {
        var test = try Self.cluster()
        let id = try test.createAndDelete("t")
        #expect(try test.ask(.restore, "t", id) == [.noError])
        try test.addPartitions("t", count: 2)
        let added = try test.partition(id, 1)
        let undeleted: LeaderEpoch = try #require(test.image.undeletedEpoch(of: id))
        #expect(undeleted.rawValue == 1 && added.leaderEpoch == undeleted)
    }

    @Test("The note of a commit needs a deleted topic, outlasts its undelete, and ends with its next deletion")
    func notedCommit() throws {
        var test = try Self.cluster()
        let id = try test.createAndDelete("t")
        let note = BinEntry.commitKey(of: 7, epoch: 3)
        #expect(try test.ask(text: note, "t", id) + test.ask(.restore, "t", id) == [.noError, .noError])
        #expect(test.image.owesCommit(of: 7, epoch: 3, to: id) && !test.image.owesCommit(of: 7, epoch: 4, to: id))
        #expect(try test.ask(text: note, "t", id) == [.unknownTopicID])
        var request = DeleteTopicsRequest()
        request.topicNames = ["t"]
        try test.run(version: 5) { $0.deleteTopics(request, context: $1) }
        #expect(test.image.isBinned(id) && !test.image.owesCommit(of: 7, epoch: 3, to: id))
    }

    @Test("A topic whose deletion has stored only its entry is not in the bin for transactions")
    func interruptedDeletion() throws {
        var test = try Self.cluster()
        let id = try test.createAndDelete("t")
        let entry = try #require(test.image.bin[id])
        #expect(test.image.binnedTopics(named: "t", since: entry.time) == [id])
        #expect(try test.ask(.restore, "t", id) == [.noError])
        var image = test.image
        let record = BinEntry.resource(of: id).record(key: BinEntry.key, value: entry.hexadecimal)
        try image.apply(.config(record), at: entry.offset + 1000, epoch: image.lastEpoch)
        #expect(image.bin[id] == entry && image.binnedTopics(named: "t", since: entry.time).isEmpty)
    }

    @Test("A full bin loses the oldest entries of the account that has the most")
    func fairShares() throws {
        var test = try Self.cluster()
        try test.createAndDelete("small", by: "alice")
        for number in 1...3 { try test.createAndDelete("large-\(number)", partitions: 7000, by: "bob") }
        try test.tick()
        #expect(test.binnedNames == ["small", "large-2", "large-3"])
    }

    @Test("A decommissioned broker stays registered while it has the last copy of a topic in the bin")
    func lastCopy() throws {
        var test = try Self.cluster()
        let id = try test.createAndDelete("t")
        try test.join(2)
        _ = try test.setDefault(BrokerListConfig.decommissioned.rawValue, "1")
        var request = UnregisterBrokerRequest()
        request.brokerId = 1
        let refused = try test.run { $0.unregisterBroker(request, context: $1) }
        #expect(refused.response.errorCode == .invalidRequest)
        #expect(try test.ask(.purge, "t", id) == [.noError])
        let accepted = try test.run { $0.unregisterBroker(request, context: $1) }
        #expect(accepted.response.errorCode == .noError)
    }

    @Test("A retention that ends with the last broker whose file had it makes entries too")
    func lastLongFile() throws {
        var test = try Self.cluster()
        try test.join(2, keeping: -1)
        _ = try test.create(TestController.creatable("t", factor: 1))
        var request = UnregisterBrokerRequest()
        request.brokerId = 2
        try test.run { $0.unregisterBroker(request, context: $1) }
        #expect(test.image.defaultRetention?.milliseconds == 1000 && test.binnedNames == ["t"])
    }

    @Test("A retention that is lowered again extends its entry, which keeps the first retention")
    func loweredTwice() throws {
        var test = try Self.cluster()
        let id = try test.create(TestController.creatable("t", factor: 1))
        _ = try test.setTopic("t", "retention.ms", "100")
        let first = try #require(test.image.bin[id])
        try test.tick(after: .seconds(86_000))
        _ = try test.setTopic("t", "retention.ms", "1")
        try test.tick(after: .seconds(86_000))
        var expected = first
        expected.expiry = Timestamp(first.expiry.rawValue + 86_000_000)
        #expect(test.image.bin[id] == expected)
    }

    @Test("The entry of a lowered retention comes back with its deleted topic")
    func loweredAndDeleted() throws {
        var test = try Self.cluster()
        let id = try test.create(TestController.creatable("t", factor: 1))
        _ = try test.setTopic("t", "retention.ms", "1")
        let lowered = try #require(test.image.bin[id])
        var request = DeleteTopicsRequest()
        request.topicNames = ["t"]
        try test.run(version: 5) { $0.deleteTopics(request, context: $1) }
        #expect(try test.ask(.restore, "t", id) == [.noError])
        #expect(test.image.bin[id] == lowered)
        #expect(try test.ask(.restore, "t", id) == [.noError])
        #expect(test.image.configuration(of: .topic("t"))["retention.ms"] == "1000")
    }

    @Test("Topics inherit the longest retention of all brokers, and a shorter default makes entries for those that do")
    func loweredDefault() throws {
        var test = try Self.cluster()
        try test.join(2, keeping: -1)
        #expect(test.image.defaultRetention?.milliseconds == -1)
        let id = try test.create(TestController.creatable("inherits", factor: 1))
        _ = try test.create(TestController.creatable("own", factor: 1, configs: [("retention.ms", "5")]))
        _ = try test.setDefault("log.retention.ms", "1")
        #expect(test.binnedNames == ["inherits"])
        #expect(try test.ask(.restore, "inherits", id) == [.noError])
        #expect(test.image.configuration(of: .topic("inherits"))["retention.ms"] == "-1")
    }
}
