import Administration
import Assembly
import Client
import Core
import Messages
import Metadata
import Simulation
import System
import Testing
import Wire

struct MirrorRouteTests {
    private static let orders = TopicPartition(topic: "orders", partition: 0)
    private static let write = "POST v3/topics/orders/records {}"

    /// Runs `test` when the three records of `orders` and the offset 2 of group `g` are copied.
    private func run(canTurn: Bool = false, _ test: (APICluster) throws -> Void) throws {
        try APICluster.run(hasSource: true, isSourceAlike: canTurn) { api in
            try api.withSource { source in
                try await source.createTopic(TopicDraft("orders", partitionCount: 1, replicationFactor: 1))
                try await source.waitForLeaders(of: "orders", partitionCount: 1)
                try await source.cluster.append(count: 3, to: "orders")
                try await source.commitOffsets([Self.orders: 2], of: "g")
            }
            try api.play(
                #"""
                POST mirrors {"name":"old","source":"source.properties","dry_run":true} -> 200 topics.topic=[orders]
                GET mirrors -> 200 enabled=true; data=[]
                POST mirrors {"name":"old","source":"source.properties"} -> 200 groups=[g]
                until GET mirrors/old -> 200 copied_records=3; lag_records=0; equal_groups=1
                """#)
            try test(api)
        }
    }

    @Test("a mirror refuses writes, partitions and followed configs, also after the old AlterConfigs")
    func readOnly() throws {
        try self.run { api in
            try api.withKafka { kafka in
                var request = AlterConfigsRequest()
                request.resources = [(Int8(2), "orders"), (4, "")].map { type, name in
                    var resource = AlterConfigsRequest.AlterConfigsResource()
                    (resource.resourceType, resource.resourceName) = (type, name)
                    return resource
                }
                _ = try await kafka.request(request)
            }
            try api.play(
                #"""
                \#(Self.write) -> 200 message~mirror
                GET topics/orders -> 200 read_only=true; mirror=old
                GET read-only-topics -> 200 data.topic=[orders]; data.mirror=[old]
                PATCH topics/orders {"partitions":2} -> 400 message~mirror
                PATCH configs?type=topic&name=orders {"set":{"retention.ms":"1"}} -> 400 message~follows the source
                POST topics/orders/delete-records {"all":true} -> 400 message~mirror
                DELETE mirrors/old -> 409 message~still a mirror
                GET records?topic=orders -> 200 records.offset=[0,1,2]
                """#)
        }
    }

    @Test("a promotion waits for a still source, copies the last offsets without an epoch, and watches for late writes")
    func promotion() throws {
        try self.run { api in
            let promote = #"POST mirrors/old/promote {"verify":"all"}"#
            try api.play("\(promote) -> 200 step=waiting; differences.reason~stood still")
            try api.withSource { try await $0.commitOffsets([Self.orders: 3], of: "g") }
            try api.play("until \(promote) -> 200 step=promoted\n\(Self.write) -> 200 offset=3")
            try api.play("GET topics/orders -> 200 read_only=false; mirror=null\nGET read-only-topics -> 200 data=[]")
            let commit = try api.withKafka { kafka in
                try await kafka.request(OffsetFetchRequest(group: "g"), newest: 7).topics.first?.partitions.first
            }
            #expect(commit?.committedOffset == 3 && commit?.committedLeaderEpoch == .unknown)
            try api.withSource { try await $0.cluster.append(count: 1, to: "orders") }
            try api.play("until GET mirrors/old -> 200 late_topics=[orders]\nDELETE mirrors/old -> 204")
        }
    }

    @Test(
        "a group is set back with the source unless it has committed here, and a failover names it then",
        arguments: [false, true])
    func rewind(hasCommitted: Bool) throws {
        try self.run { api in
            if hasCommitted { try api.withKafka { try await Admin($0).commitOffsets([Self.orders: 2], of: "g") } }
            try api.withSource { try await $0.commitOffsets([Self.orders: 1], of: "g") }
            try api.play(
                "POST mirrors/old/failover {} -> 200 " + (hasCommitted ? "omissions.name=[g]" : "omissions=[]"))
            let offsets = try api.withKafka { try await Admin($0).committedOffsets(of: "g") }
            #expect(offsets == [Self.orders: hasCommitted ? 2 : 1])
        }
    }

    @Test("a new mirror copies queues and deletion protection, and neither schemas nor validation without a registry")
    func defaults() throws {
        try self.run(canTurn: true) { api in
            let keys = ["apus.deletion.protection", "confluent.value.schema.validation"]
            try api.withSource { source in
                try await source.setOffsets([Self.orders: 1], of: "q", isShareGroup: true)
                try await source.alter(.topic("orders"), keys.map { SettingChange(.set, $0, "true") })
            }
            try api.play(
                "until GET mirrors/old -> 200 equal_groups=2; queues=true; schemas=false\nPOST mirrors/old/sync -> 200")
            for (key, value) in zip(keys, ["true", "false"]) {
                #expect(try api.withKafka { try await Admin($0).setting(key, of: ["orders"]) } == ["orders": value])
            }
        }
    }

    @Test("a queue is reported until queues are copied, and is not set back after it has worked here")
    func queue() throws {
        try self.run(canTurn: true) { api in
            try api.play(#"PATCH mirrors/old {"queues":false} -> 200"#)
            try api.withSource { try await $0.setOffsets([Self.orders: 1], of: "q", isShareGroup: true) }
            try api.play(
                """
                until POST mirrors/old/sync -> 200 omissions.reason~dead-letter
                PATCH mirrors/old {"queues":true} -> 200
                until GET mirrors/old -> 200 equal_groups=2
                """)
            try api.withKafka { try await Admin($0).setOffsets([Self.orders: 3], of: "q", isShareGroup: true) }
            try api.play("until POST mirrors/old/sync -> 200 omissions.reason~further here")
            let starts = try api.withKafka { try await Admin($0).offsets(of: "q", isShareGroup: true) }
            #expect(starts == [Self.orders: 3])
        }
    }

    @Test("a promotion whose command is interrupted promotes nothing")
    func interruption() throws {
        try self.run { api in
            try api.play("POST mirrors/old/promote {} -> 200 step=waiting")
            api.pass(.seconds(25))
            try api.play("GET mirrors/old -> 200 state=mirroring")
        }
    }

    @Test("an open transaction is copied and stops a promotion, and a failover aborts it")
    func failover() throws {
        try self.run { api in
            try api.withSource { try await $0.cluster.openTransaction("t", in: "orders") }
            try api.play(
                #"""
                until GET mirrors/old -> 200 copied_records=4; topics.open_transactions=[1]
                until POST mirrors/old/promote {"wait_seconds":1} -> 200 step=refused; differences.reason~is open
                """#)
            api.source?.node(101).kill()
            try api.play(
                """
                until GET mirrors/old -> 200 lag_records=null
                POST mirrors/old/failover {} -> 200 topics.last_known_lag_records=[0]
                """)
            api.pass(.seconds(1))
            try api.play("\(Self.write) -> 200 offset=5")
            let paths = JSONValue(try api.send("GET openapi.json").body)?["paths"]
            let summary: String = paths?["/apus/v1/mirrors/{mirror}/failover"]?["post"]?["summary"]?.string ?? ""
            #expect(summary.hasSuffix("A recent transaction may be visible in only some partitions."))
        }
    }

    @Test(
        "a topic that the source creates again fails by name and keeps its records, and is not mirrored after its failover"
    )
    func recreation() throws {
        try self.run { api in
            try api.withSource { source in
                try await source.deleteTopic("orders")
                try await source.createTopic(TopicDraft("orders", partitionCount: 1, replicationFactor: 1))
            }
            try api.play(
                #"""
                until GET mirrors/old -> 200 state=failed; lag_records=null; topics.problem~created it again
                GET records?topic=orders -> 200 records.offset=[0,1,2]
                POST mirrors/old/sync -> 200 omissions.reason~it has failed
                POST mirrors/old/failover {"topics":["orders"]} -> 200
                DELETE topics/orders -> 204
                POST mirrors/old/sync -> 200
                GET mirrors/old -> 200 state=mirroring; topics=[]
                """#)
        }
    }

    @Test("a paused mirror copies nothing and knows no lag, and a caller sees only the topics that it may describe")
    func pause() throws {
        try self.run { api in
            try api.allow("bob", "DESCRIBE CLUSTER kafka-cluster")
            try api.play("bob: GET mirrors/old -> 200 topics=[]\nPOST mirrors/old/pause -> 204")
            try api.withSource { try await $0.cluster.append(count: 1, to: "orders") }
            api.pass(.seconds(2))
            try api.play(
                """
                GET mirrors/old -> 200 state=paused; copied_records=3; lag_records=null
                POST mirrors/old/resume -> 204
                until GET mirrors/old -> 200 copied_records=4
                """)
        }
    }
}

// MARK: - Failbacks and reversals

extension MirrorRouteTests {
    private static let failBack = #"POST mirrors/old/failback {"source":"source.properties"}"#
    private static let planFailback = #"POST mirrors/old/failback {"source":"source.properties","dry_run":true}"#
    private static let reverse = #"POST mirrors/old/reverse {"source":"source.properties"}"#
    private static let undo = #"POST mirrors/old/reverse {"undo":true}"#

    /// Checks the offsets that a `read_committed` consumer reads at the first source.
    private func expectAtSource(_ api: APICluster, committed expected: [Offset]) throws {
        try api.withSource { source in
            let offsets = try await source.cluster.fold(Self.orders, into: [Offset](), timeout: .seconds(10)) {
                $0.append($1.offset)
            }
            #expect(offsets == expected)
        }
    }

    @Test(
        "a failback sets the late writes aside and sets the group back, and a reversal then returns to the first site")
    func failback() throws {
        try self.run(canTurn: true) { api in
            try api.play("POST mirrors/old/failover {} -> 200\n\(Self.write) -> 200 offset=3")
            try api.withSource { source in
                try await source.cluster.append(count: 2, to: "orders")
                try await source.commitOffsets([Self.orders: 5], of: "g")
            }
            try api.play(
                """
                until GET mirrors/old -> 200 late_topics=[orders]
                until source \(Self.planFailback) -> 200 step=planned; topics.action=[cut];
                    topics.0.partitions.diverged_at=[3]; topics.0.partitions.own_end=[5]; topics.0.partitions.source_end=[4]
                source GET mirrors -> 200 data=[]
                source \(Self.write) -> 200 offset=5
                until source \(Self.failBack) -> 200 step=done; topics.0.aside_topic>aside
                source GET records?topic=<aside> -> 200 records.offset=[0,1,2]
                until source GET records?topic=orders -> 200 records.offset=[0,1,2,3]
                source \(Self.write) -> 200 message~mirror
                until source \(Self.failBack) -> 200 step=done
                """)
            try api.withSource { source in
                let offsets = try await source.committedOffsets(of: "g")
                #expect(offsets == [Self.orders: 2])
            }
            try api.play(
                """
                until source \(Self.reverse) -> 200 step=done
                source \(Self.write) -> 200 offset=4
                \(Self.write) -> 200 message~mirror
                until GET records?topic=orders -> 200 records.offset=[0,1,2,3,4]
                """)
        }
    }

    /// How often a failback of `orders` and this many more topics asks the new source for offsets.
    private func offsetRequestCount(topicCount: Int) throws -> Double {
        var count = 0.0
        try self.run(canTurn: true) { api in
            let names: [String] = (0..<topicCount).map { "t\(1000 + $0)" }
            try api.withSource { source in
                for name in names {
                    try await source.createTopic(TopicDraft(name, partitionCount: 1, replicationFactor: 1))
                }
                try await source.waitForLeaders(of: names[topicCount - 1], partitionCount: 1)
                try await source.cluster.append(count: 1, to: names[topicCount - 1])
            }
            try api.play(
                """
                until GET mirrors/old -> 200 copied_records=4; lag_records=0
                POST mirrors/old/failover {} -> 200
                until source \(Self.failBack) -> 200 step=done
                """)
            let metrics = try #require(api.cluster.nodes[0].node?.metrics)
            for sample in metrics.samples(of: "apus_requests_total") where sample.labels["api"] == "ListOffsets" {
                count += sample.value
            }
        }
        return count
    }

    @Test("a failback does not compare the topics again for each change that stops some of them")
    func manyTopics() throws {
        let few = try self.offsetRequestCount(topicCount: 1)
        let many = try self.offsetRequestCount(topicCount: MirrorChange.topicsMax)
        // A comparison asks for the starts and for the ends.
        #expect(few > 0 && many < few + 2)
    }

    @Test("a failback finds the divergence of each partition when it searches several topics together")
    func severalTopics() throws {
        try self.run(canTurn: true) { api in
            try api.withSource { source in
                try await source.createTopic(TopicDraft("bills", partitionCount: 2, replicationFactor: 1))
                try await source.waitForLeaders(of: "bills", partitionCount: 2)
                try await source.cluster.append(count: 1, to: "bills")
            }
            try api.play(
                """
                until GET mirrors/old -> 200 copied_records=4; lag_records=0
                POST mirrors/old/failover {} -> 200
                """)
            try api.withSource { try await $0.cluster.append(count: 2, to: "orders") }
            try api.play(
                """
                until source \(Self.failBack) -> 200 step=done; topics.action=[resume,cut];
                    topics.0.partitions.diverged_at=[1,0]; topics.1.partitions.diverged_at=[3]
                """)
        }
    }

    @Test(
        "a transaction that only the old site has committed is set aside, although its record is below the divergence")
    func strandedTransaction() throws {
        try self.run(canTurn: true) { api in
            try api.withSource { try await $0.cluster.openTransaction("t", in: "orders") }
            try api.play("until GET mirrors/old -> 200 copied_records=4\nPOST mirrors/old/failover {} -> 200")
            try api.withSource { try await $0.cluster.commitTransaction("t") }
            api.pass(.seconds(1))
            try api.play(
                """
                \(Self.write) -> 200 offset=5
                until source \(Self.planFailback) -> 200 step=planned; topics.0.partitions.diverged_at=[4]
                until source \(Self.failBack) -> 200 step=done; topics.0.aside_topic>aside
                source GET records?topic=<aside> -> 200 records.offset=[0]
                until source GET mirrors/old -> 200 lag_records=0; topics.open_transactions=[0]
                """)
            try self.expectAtSource(api, committed: [0, 1, 2, 5])
        }
    }

    @Test(
        "a reversal that waits for a transaction leaves neither site writable, and is continued or undone",
        arguments: [false, true])
    func interruptedReversal(isUndone: Bool) throws {
        try self.run(canTurn: true) { api in
            try api.withSource { try await $0.cluster.openTransaction("t", in: "orders") }
            try api.play(
                #"""
                until POST mirrors/old/reverse {"source":"source.properties","wait_seconds":5} -> 200 step=refused
                GET mirrors/old -> 200 reversal=switching
                GET topics/orders -> 200 read_only=true
                source \#(Self.write) -> 200 message~mirror
                POST mirrors/old/promote {} -> 409 message~being reversed
                """#)
            guard !isUndone else {
                return try api.play(
                    """
                    until \(Self.undo) -> 200 step=undone
                    until source GET mirrors -> 200 data=[]
                    until source \(Self.write) -> 200 offset=4
                    until GET mirrors/old -> 200 state=mirroring; reversal=undone; copied_records=5
                    """)
            }
            try api.withSource { source in
                try await source.cluster.commitTransaction("t")
                try await source.commitOffsets([Self.orders: 5], of: "g")
            }
            try api.play(
                """
                until POST mirrors/old/reverse {} -> 200 step=done
                \(Self.write) -> 200 offset=5
                until \(Self.undo) -> 200 step=refused
                source \(Self.write) -> 200 message~mirror
                until source GET records?topic=orders -> 200 records.offset~5
                """)
            let offsets = try api.withKafka { try await Admin($0).committedOffsets(of: "g") }
            #expect(offsets == [Self.orders: 5])
            try self.expectAtSource(api, committed: [0, 1, 2, 3, 5])
        }
    }

    @Test("a failback before the failover is refused, and changes nothing")
    func earlyFailback() throws {
        try self.run(canTurn: true) { api in
            try api.play(
                """
                until source \(Self.failBack) -> 200 step=refused
                source GET mirrors -> 200 data=[]
                source \(Self.write) -> 200 offset=3
                """)
        }
    }

    @Test("a source without the routes cannot be reversed, and its mirror goes on")
    func foreignSource() throws {
        try self.run { api in
            try api.play(
                """
                until \(Self.reverse) -> 200 step=refused; differences.reason~Apus on both sides
                GET mirrors/old -> 200 state=mirroring; reversal=null
                """)
        }
    }
}
