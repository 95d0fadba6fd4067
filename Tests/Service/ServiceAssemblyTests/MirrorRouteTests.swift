import ApusCore
import KafkaAdmin
import KafkaClient
import KafkaPrimitives
import KafkaProtocol
import Simulation
import Testing

struct MirrorRouteTests {
    private static let orders = TopicPartition(topic: "orders", partition: 0)
    private static let write = "POST v3/topics/orders/records {}"

    /// Runs `test` when the three records of `orders` and the offset 2 of group `g` are copied.
    private func run(_ test: (APICluster) throws -> Void) throws {
        try APICluster.run(hasSource: true) { api in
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
