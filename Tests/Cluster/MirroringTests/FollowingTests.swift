import Core
import Metadata
import Mirroring
import Testing
import Wire

@testable import Schemas

struct FollowingTests {
    private let partition = TopicPartition(topic: "orders", partition: 0)
    private let link = MirrorLink(name: "old", id: 7, file: "old")

    @Test(
        "a group's offset is copied or set back, and never beyond our log",
        arguments: [(5, -1, 5), (12, 3, 10), (5, 7, nil), (5, 5, nil), (-1, -1, nil)] as [(Offset, Offset, Offset?)])
    func groups(source: Offset, ours: Offset, committed: Offset?) {
        let copy = GroupCopy(
            source: [self.partition: GroupPosition(source)], ours: [self.partition: GroupPosition(ours)],
            ends: [self.partition: 10])
        #expect(copy.commits[self.partition]?.offset == committed)
        #expect(copy.rewinds[self.partition]?.offset == (source < ours ? source : nil))
    }

    @Test(
        "a second read of the source can confirm a rewind, but advances no group",
        arguments: [(3, 3), (6, 6), (7, nil), (9, nil)] as [(Offset, Offset?)])
    func secondRead(later: Offset, rewound: Offset?) {
        func read(_ source: Offset) -> GroupCopy {
            GroupCopy(
                source: [self.partition: GroupPosition(source)], ours: [self.partition: GroupPosition(7)],
                ends: [self.partition: 10])
        }
        var copy = read(5)
        copy.confirmRewinds(by: read(later))
        #expect(copy.commits.isEmpty)
        #expect(copy.rewinds[self.partition]?.offset == rewound)
    }

    @Test(
        "a source that is a mirror stops a promotion unless it is known to have all records",
        arguments: [(0, false, false), (0, true, true), (1, false, true), (nil, false, true)] as [(Int64?, Bool, Bool)])
    func chain(lag: Int64?, isIncomplete: Bool, stops: Bool) {
        let topic = UpstreamTopic(name: "orders", condition: .mirroring, lag: lag, isIncomplete: isIncomplete)
        #expect((topic.omission(isLast: true)?.isFault == true) == stops)
    }

    @Test(
        "a group advances only if an offset changes, and not with its metadata alone",
        arguments: [(6, 5, true), (5, -1, true), (12, 9, true), (5, 5, false), (4, 5, false), (12, 10, false)]
            as [(Offset, Offset, Bool)])
    func advances(source: Offset, ours: Offset, advances: Bool) {
        let position = GroupPosition(source, metadata: "new")
        let copy = GroupCopy(
            source: [self.partition: position], ours: [self.partition: GroupPosition(ours)], ends: [self.partition: 10])
        #expect(copy.advances == advances)
        #expect(copy.commits.isEmpty == (!advances && source != ours))
    }

    @Test("a mirror that is too far up a chain to be asked counts as behind until it is promoted")
    func longChain() {
        let copying = UpstreamTopic(name: "t", condition: .mirroring, lag: 0, isIncomplete: false)
        let promoted = UpstreamTopic(name: "t", condition: .promoted, lag: nil, isIncomplete: false)
        #expect(!copying.mayBeBehind(isStale: false))
        #expect(copying.mayBeBehind(isStale: true))
        #expect(!promoted.mayBeBehind(isStale: true))
    }

    @Test("the lag of a chain counts from the ends that its source has just told")
    func freshLag() {
        var ours = PartitionProgress(id: TopicIDPartition(topicID: .zero, partition: 0), leaderEpoch: 0)
        ours.isVerified = true
        ours.highWatermark = 100
        ours.sourceEnd = 100
        let answers: [[Offset?]] = [[100], [120], [nil], [100, 0], []]
        let lags: [Int64?] = answers.map { UpstreamTopic.lag(of: [ours], behind: $0) }
        #expect(lags == [0, 20, nil, nil, nil])
    }

    @Test(
        "versions whose numbers are taken keep their order, and references follow them",
        arguments: [([], [1, 2]), ([1], [2, 3]), ([1, 5], [6, 7])] as [([Int32], [Int32])])
    func versionNumbers(taken: [Int32], expected: [Int32]) {
        var registry = Registry()
        for number in taken { registry.apply(.version(VersionKey(Subject("a"), number), (100 + number, false)), at: 0) }
        var numbers = VersionNumbers(in: registry)
        var schema = StoredSchema(format: .avro, text: "")
        let first = numbers.place(VersionKey(Subject("a"), 1), id: 1, schema: &schema)
        schema.references = [.init(name: "r", subject: "a", version: 1)]
        let second = numbers.place(VersionKey(Subject("a"), 2), id: 2, schema: &schema)
        #expect([first, second] == expected)
        #expect(schema.references.map(\.version) == [first])
    }

    @Test("the source's defaults are copied too, and its own configs that stay ours are listed")
    func configs() {
        let values = [
            "retention.ms": "-1", "min.insync.replicas": "1", "flush.ms": "5",
            "message.timestamp.difference.max.ms": "9",
        ]
        let copy = ConfigCopy(of: "orders", values: values, own: ["min.insync.replicas"])
        #expect(
            copy.configs.map { "\($0.name)=\($0.value)" } == [
                "message.timestamp.after.max.ms=9", "message.timestamp.before.max.ms=9", "retention.ms=-1",
            ])
        #expect(copy.omissions.map(\.name) == ["orders: min.insync.replicas=1"])
    }

    @Test("a new mirror copies deletion protection where the source sets it, and validation only with the schemas")
    func safeguards() {
        let own = ["apus.deletion.protection", "confluent.value.schema.validation"]
        let values = [own[0]: "true", own[1]: "true", "confluent.key.schema.validation": "false"]
        func copied(isNew: Bool, withSchemas: Bool) -> [String] {
            var link = MirrorLink(name: "old", id: 7, file: "old.properties")
            link.copiesSafeguards = isNew
            link.copiesSchemas = withSchemas
            let safeguards = FollowedConfigs.safeguards(of: link)
            return ConfigCopy(of: "orders", values: values, own: Set(own), safeguards: safeguards).configs.map(\.name)
        }
        #expect(copied(isNew: true, withSchemas: true) == own)
        #expect(copied(isNew: true, withSchemas: false) == [own[0]])
        #expect(copied(isNew: false, withSchemas: true).isEmpty)
    }

    @Test("inherited values are left out, unless they differ or guard tombstones", arguments: ["delete", "compact"])
    func inheritedConfigs(policy: String) {
        var values = [
            "cleanup.policy": policy, "delete.retention.ms": "5", "retention.ms": "7", "retention.bytes": "9",
        ]
        var copy = ConfigCopy(of: "orders", values: values, own: [])
        values["retention.ms"] = "8"
        copy.leaveOut(inherited: values)
        let names: [String] = copy.configs.map { $0.name }
        let expected: [String] =
            policy == "compact" ? ["cleanup.policy", "delete.retention.ms", "retention.ms"] : ["retention.ms"]
        #expect(names == expected)
    }

    @Test("the topics of brokers and providers are left out, but not those of Connect, Streams and a registry")
    func internalTopics() {
        let names = ["__amazon_msk_canary", "__remote_log_metadata", "_schemas", "app-changelog", "connect-offsets"]
        let source = names.map { SourceTopic(name: $0, id: .zero, partitionCount: 1) }
        let plan = TopicPlan([], source: source, image: MetadataImage()) { _ in true }
        #expect(plan.new.map(\.name) == Array(names.suffix(3)))
    }

    @Test("only the ACLs about mirrored topics and chosen groups are copied")
    func access() {
        let rules: [(ResourceType, String, PatternType)] = [
            (.topic, "ord", .prefixed), (.topic, "*", .literal), (.group, "g", .literal), (.topic, "ord", .literal),
            (.group, "h", .literal), (.cluster, ResourceType.clusterName, .literal),
        ]
        let entries = rules.map {
            AccessControlEntry(
                resourceType: $0, resourceName: $1, patternType: $2, principal: "User:app", host: "*", operation: .all,
                permission: .allow)
        }
        let copy = AccessCopy(
            entries, of: self.link, new: ["orders"], image: MetadataImage(), isTopic: { $0 == "orders" },
            isGroup: { $0 == "g" })
        #expect(copy.entries == Array(entries.prefix(3)))
        #expect(copy.omissions.count == 1)
    }
}
