import Administration
import Assembly
import Client
import Core
import RecordsAPI
import Replicas
import Simulation
import Testing

/// The share group `q` reads `t`, which has the jobs a, b and c. The tests write the letters of `dlq.t` themselves.
struct RedriveTests {
    private func run(brokers: Int = 1, _ properties: [String: String] = [:], _ test: (APICluster) throws -> Void) throws
    {
        try APICluster.run(brokers: brokers, properties) { api in
            for topic in ["t", "other", "dlq.t"] { try api.createTopic(topic) }
            for topic in ["t", "other"] { try api.produce(["a", "b", "c"], at: [0, 0, 0], to: topic) }
            try api.play(
                #"""
                POST group/offsets?id=q {"share":true,"offsets":[{"topic":"t","partition":0,"offset":0}]} -> 204
                GET group/dead-letters?id=q -> 200 topic=null; data=[]
                POST group/redrive?id=q {"all":true} -> 200 done=0
                PATCH features {"levels":{"share.version":2}} -> 200
                until PATCH configs?type=group&name=q {"set":{"errors.deadletterqueue.topic.name":"dlq.t"}} -> 204
                until GET group/dead-letters?id=q -> 200 topic=dlq.t
                """#)
            try test(api)
        }
    }

    private func write(_ api: APICluster, offset: Int, topic: String = "t", group: String = "q", copy: String? = nil)
        throws
    {
        var headers = ["group": group, "topic": topic, "partition": "0", "offset": "\(offset)", "message": "why"]
        if copy != nil { headers["apus.copy"] = "whole" }
        let members: [String] = headers.keys.sorted().map { name in
            let value = String(decoding: Base64.encode(Array(headers[name, default: ""].utf8)), as: UTF8.self)
            return #"{"name":"__dlq.errors.\#(name)","value":"\#(value)"}"#
        }
        let list = members.joined(separator: ",")
        let value = APICluster.value(copy ?? "")
        try api.play(#"POST v3/topics/dlq.t/records {"headers":[\#(list)],\#(value)} -> 200 error_code=200"#)
    }

    /// Whether a redrive of all letters has finished.
    private static func redrive(_ kafka: ClusterClient) async -> Bool {
        do {
            return try await DeadLetterQueue(group: "q", admin: Admin(kafka)).redrive(RedriveOrder()).next == nil
        } catch {
            return false
        }
    }

    /// Ends a redrive of the job a when the job is appended, and before its letter is settled.
    private func interruptAfterAppend(_ api: APICluster) throws {
        try self.write(api, offset: 0, copy: "a")
        let own = api.makeKafka()
        // The task runs on this thread.
        nonisolated(unsafe) var hasFinished: Bool?
        Task { hasFinished = await Self.redrive(own) }
        try api.wait(until: "the job is appended") {
            api.cluster.nodes.contains { node in
                node.node?.replicas.contains { $0.topicPartition.topic == "t" && $0.figures.logEndOffset == 4 } == true
            }
        }
        own.close()
        try api.wait(until: "the redrive has ended") { hasFinished != nil }
        try #require(hasFinished == false)
        try api.play("until GET group/dead-letters?id=q -> 200 data.interrupted=[true]")
    }

    @Test("an interrupted batch is not repeated after the leader has forgotten its producer")
    func expiredProducer() throws {
        try self.run(["producer.id.expiration.ms": "2000", "producer.id.expiration.check.interval.ms": "500"]) { api in
            try self.interruptAfterAppend(api)
            try api.play(
                #"""
                until GET topics/t/partitions/0/producers -> 200 data=[]
                POST group/redrive?id=q {"all":true} -> 200 done=1
                GET group/dead-letters?id=q -> 200 data=[]
                GET records?topic=t -> 200 records.value.data=[a,b,c,a]
                """#)
        }
    }

    @Test(
        "an interrupted batch that may be deleted stops each redrive until the user decides", arguments: [false, true])
    func doubt(discards: Bool) throws {
        try self.run { api in
            try self.interruptAfterAppend(api)
            try self.write(api, offset: 1)
            let decision: String = discards ? "discard" : "allow_duplicates"
            let end: Int = discards ? 4 : 5
            try api.play(
                #"""
                POST topics/t/delete-records {"all":true} -> 200
                POST group/redrive?id=q {"all":true,"trust_letters":true} -> 409 message~cannot tell whether
                POST group/redrive?id=q {"letters":["0:1"],"discard":true} -> 200 done=1
                POST group/redrive?id=q {"letters":["0:0"],"trust_letters":true} -> 409 message~cannot tell whether
                GET group/dead-letters?id=q -> 200 data.id=[0:0]; data.interrupted=[true]
                POST group/redrive?id=q {"all":true,"trust_letters":true,"\#(decision)":true} -> 200 done=1
                POST group/redrive?id=q {"all":true} -> 200 done=0; failed=0
                GET records?topic=t -> 200 partitions.end=[\#(end)]
                """#)
        }
    }

    @Test("a batch whose retry is refused while it waits for a replica is sent once", arguments: [false, true])
    func refusedRetry(losesConnection: Bool) throws {
        let properties = [
            "min.insync.replicas": "1", "apus.failover.silence.ms": "0",
            "share.coordinator.state.topic.num.partitions": "1", "share.coordinator.state.topic.min.isr": "1",
            "share.coordinator.state.topic.replication.factor": "1",
        ]
        try self.run(brokers: 3, properties) { api in
            try api.play(#"POST group/redrive?id=q {"all":true} -> 200 done=0"#)
            // Only the jobs depend on a second broker.
            for topic in ["__consumer_offsets", "__transaction_state", "__share_group_state", "t"] {
                let replicas: String = topic == "t" ? "[1,2]" : "[1]"
                try api.play(
                    #"""
                    POST reassignments {"partitions":[{"topic":"\#(topic)","partition":0,"replicas":\#(replicas)}]} -> 200
                    until GET topics/\#(topic)/partitions -> 200 data.0.isr=\#(replicas)
                    """#)
            }
            try api.allow("bob", "ALL GROUP *", "WRITE TRANSACTIONAL_ID *", "READ TOPIC *", "WRITE TOPIC t")
            try api.play(#"until bob: POST group/redrive?id=q {"all":true} -> 200 done=0"#)
            try self.write(api, offset: 0)
            let leader = api.cluster.node(1).machine
            let follower = api.cluster.node(2).machine
            api.world.network.changeLink(from: follower, to: leader) { $0.brokerCuts = 1 }
            let redrive = api.open(#"POST group/redrive?id=q {"all":true}"#, APICluster.login("bob"))
            api.pass(.seconds(2))
            try api.play("DELETE acls?resource_type=TOPIC&resource_name=t -> 200 data.resource_name=[t]")
            api.pass(.seconds(1))
            if losesConnection { api.world.network.breakConnections(of: leader, to: leader, .lost, delay: .zero) }
            try api.expect(redrive, "409 message~TOPIC_AUTHORIZATION_FAILED; message~may have stored")
            api.world.network.changeLink(from: follower, to: leader) { $0.brokerCuts = 0 }
            try api.play(
                #"""
                until GET records?topic=t -> 200 records.value.data=[a,b,c,a]
                GET group/dead-letters?id=q -> 200 data.interrupted=[true]
                POST group/redrive?id=q {"all":true} -> 200 done=1
                GET records?topic=t -> 200 records.value.data=[a,b,c,a]
                """#)
        }
    }

    @Test("the leader refuses a batch that is half as old as the expiration of its producer")
    func stalled() throws {
        try self.run(["producer.id.expiration.ms": "600000"]) { api in
            try self.write(api, offset: 0)
            // To the broker, the client now looks as if it were suspended for six minutes before each request.
            api.cluster.nodes[0].machine.clock.wallStart += 360_000
            for _ in 0..<2 {
                let hasFinished = try api.withKafka { kafka -> Bool in await Self.redrive(kafka) }
                #expect(!hasFinished)
            }
            try api.play(
                #"""
                GET group/dead-letters?id=q -> 200 data.interrupted=[true]
                GET records?topic=t -> 200 records.value.data=[a,b,c]
                POST group/redrive?id=q {"all":true} -> 200 done=1
                GET records?topic=t -> 200 records.value.data=[a,b,c,a]
                """#)
        }
    }

    @Test("a letter that was sent back or discarded is not listed or sent again, also after offsets have expired")
    func once() throws {
        try self.run(["offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "1000"]) { api in
            for offset in [0, 1, 2, 2] { try self.write(api, offset: offset) }
            try self.write(api, offset: 0, group: "neighbour")
            try api.play(
                #"""
                GET group/dead-letters?id=q&limit=2 -> 200 data.id=[0:0,0:1]; data.cause=[why,why]; cursor>next
                GET group/dead-letters?id=q&cursor=<next> -> 200 data.id=[0:2,0:3]; cursor=null
                POST group/redrive?id=q {} -> 400 field=letters
                POST group/redrive?id=q {"all":true,"cursor":"0:5-4"} -> 400 field=cursor
                POST group/redrive?id=q {"letters":["0:1","0:1"]} -> 200 done=1
                POST group/redrive?id=q {"letters":["0:1","0:4","0:9","7:0"]} -> 200 done=0; skipped=1; failures.id=[0:4,0:9,7:0]
                POST group/redrive?id=q {"letters":["0:0"],"discard":true} -> 200 done=1
                GET group/dead-letters?id=q -> 200 data.id=[0:2,0:3]
                """#)
            // This letter is beyond the end in the cursor.
            try self.write(api, offset: 3)
            try api.play(#"POST group/redrive?id=q {"all":true,"cursor":"<next>"} -> 200 done=2; cursor=null"#)
            api.pass(.seconds(70))
            try api.play(
                #"""
                GET group/dead-letters?id=q -> 200 data.id=[0:5]
                GET records?topic=t -> 200 records.value.data=[a,b,c,b,c]
                POST group/reset?id=q.apus-redrive {"to":"latest","execute":true} -> 200
                GET group/dead-letters?id=q -> 409 message~was reset
                DELETE topics/dlq.t -> 204
                until GET group/dead-letters?id=q -> 200 topic=dlq.t; data=[]; cursor=null
                POST group/redrive?id=q {"all":true} -> 200 done=0; failed=0
                """#)
        }
    }

    @Test("a letter shows its copy or else its original, and a search pages through keys and values")
    func jobs() throws {
        try self.run { api in
            try self.write(api, offset: 1)
            try self.write(api, offset: 2, copy: "Copy")
            try self.write(api, offset: 0)
            try self.write(api, offset: 2)
            try api.allow("bob", "ALL GROUP q", "DESCRIBE TOPIC t", "READ TOPIC dlq.t", pattern: "PREFIXED")
            try api.play(
                #"""
                GET group/dead-letters?id=q -> 200 data.value.data=[b,Copy,a,c]; unread=0
                GET group/dead-letters?id=q&search=C&limit=1 -> 200 data.id=[0:1]; cursor>next
                GET group/dead-letters?id=q&search=C&cursor=<next> -> 200 data.id=[0:3]; cursor=null
                GET group/dead-letters?id=q&search=why -> 200 data=[]
                until bob: GET group/dead-letters?id=q -> 200 data.id=[0:0,0:1,0:2,0:3]; unread=3
                bob: GET group/dead-letters?id=q&search=c -> 200 data.id=[0:1]; unread=3
                """#)
            try self.write(api, offset: 99)
            try self.write(api, offset: 0, topic: "missing")
            try api.play("GET group/dead-letters?id=q&search=a -> 200 data.id=[0:2]; unread=2")
        }
    }

    @Test("a further letter of a job is sent by a later request only if that allows duplicates")
    func twoLetters() throws {
        try self.run { api in
            for offset in [0, 0, 1, 0] { try self.write(api, offset: offset) }
            try api.play(
                #"""
                POST group/redrive?id=q {"letters":["0:1"]} -> 200 done=1
                POST group/redrive?id=q {"all":true} -> 200 done=1; failures.id=[0:0,0:3]; failures.reason~0:1 names the same job
                GET records?topic=t -> 200 records.value.data=[a,b,c,a,b]
                POST group/redrive?id=q {"all":true,"allow_duplicates":true} -> 200 done=2
                GET records?topic=t -> 200 records.value.data=[a,b,c,a,b,a]
                """#)
        }
    }

    @Test("a forged letter reaches no other topic, its content needs trust, and the caller needs the rights")
    func forgery() throws {
        try self.run { api in
            try self.write(api, offset: 0, topic: "other", copy: "a")
            try self.write(api, offset: 0, copy: "forged")
            try self.write(api, offset: 99)
            try self.write(api, offset: -1)
            try self.write(api, offset: 1, copy: "b")
            try api.allow("bob", "ALL GROUP q", "WRITE TRANSACTIONAL_ID q", "READ TOPIC t", pattern: "PREFIXED")
            try api.play("bob: GET group/dead-letters?id=q -> 403")
            try api.allow("bob", "READ TOPIC dlq.t")
            try api.play(
                #"""
                bob: POST group/redrive?id=q {"letters":["0:4"]} -> 200 done=0; failures.reason~TOPIC_AUTHORIZATION_FAILED
                POST group/redrive?id=q {"all":true} -> 200 done=1; failures.id=[0:0,0:1,0:2]
                GET records?topic=t -> 200 records.value.data=[a,b,c,b]
                POST group/redrive?id=q {"all":true,"trust_letters":true} -> 200 done=1; failures.id=[0:0,0:2]
                GET records?topic=t -> 200 records.value.data=[a,b,c,b,forged]
                GET records?topic=other -> 200 records.value.data=[a,b,c]
                """#)
        }
    }

    @Test("a job is appended once, whenever its redrive is interrupted or overtaken")
    func interruption() throws {
        try self.run { api in
            let makeKafka = api.makeKafka
            try self.write(api, offset: 1)
            try api.play(#"POST group/redrive?id=q {"all":true} -> 200 done=1"#)
            try self.write(api, offset: 0)
            let length = try api.withKafka { kafka -> Interval in
                let own = makeKafka()
                let start: Instant = kafka.now
                _ = await Self.redrive(own)
                own.close()
                return kafka.now - start
            }
            var stoppedCount = 0
            for round in Int64(0)..<60 {
                try self.write(api, offset: Int(round) + 4)
                let delay = Interval(nanoseconds: length.nanoseconds * round / 60)
                let hasFinished = try api.withKafka { kafka -> Bool in
                    let own = makeKafka()
                    async let first = Self.redrive(own)
                    try await kafka.pause(for: delay)
                    if round % 2 == 0 { own.close() }
                    _ = await Self.redrive(kafka)
                    let result = await first
                    own.close()
                    return result
                }
                if !hasFinished { stoppedCount += 1 }
                try api.play(
                    #"""
                    POST group/redrive?id=q {"all":true} -> 200 failed=0
                    GET group/dead-letters?id=q -> 200 data=[]
                    GET records?topic=t&isolation=read_uncommitted&limit=1 -> 200 partitions.end=[\#(round + 6)]
                    """#)
            }
            #expect(stoppedCount > 20)
        }
    }
}
