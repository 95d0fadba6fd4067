import Core
import Simulation
import Testing

@Suite("Consumer instances of REST Proxy v2")
struct ConsumerInstanceTests {
    private static let instance = "/consumers/g/instances/i"

    /// Creates the topic `t` and an instance that reads it, and waits for the coordinator of the instance's group.
    private func createInstance(_ settings: String, in api: APICluster) throws {
        try api.createTopic("t")
        try api.play(
            #"""
            POST /consumers/g {"name":"i","auto.commit.enable":false,\#(settings)} -> 200
            POST \#(Self.instance)/assignments {"partitions":[{"topic":"t","partition":0}]} -> 204
            until GET \#(Self.instance)/offsets -> 200 offsets=[]
            """#)
    }

    @Test("an instance that starts at the end skips no record if its first fetch is dropped")
    func droppedFetch() throws {
        try APICluster.run { api in
            try self.createInstance(#""auto.offset.reset":"latest","fetch.min.bytes":100"#, in: api)
            try api.produce(["before"], at: [0], to: "t")
            let fetch = api.open("GET \(Self.instance)/records?timeout=30000")
            // The record must arrive in the first round, because a round without records stores the position too.
            api.pass(.milliseconds(200))
            try api.produce(["after"], at: [1], to: "t")
            api.pass(.seconds(1))
            try #require(fetch.status == 0, "the fetch waits for its minimum")
            fetch.close()
            api.pass(.seconds(3))
            try api.play("GET \(Self.instance)/records?timeout=0 -> 200 offset=[1]")
        }
    }

    @Test("a fetch waits for the threads that decode records")
    func busyThreads() throws {
        try APICluster.run(["apus.schema.registry.enable": "true", "apus.failover.silence.ms": "0"]) { api in
            try self.createInstance(#""format":"avro""#, in: api)
            try api.play(
                #"""
                until POST /subjects/t-value/versions {"schema":"\"int\""} -> 200 id=1
                POST v3/topics/t/records {"value":{"schema_id":1,"data":7}} -> 200 offset=0
                POST \#(Self.instance)/positions {"offsets":[{"topic":"t","partition":0,"offset":0}]} -> 204
                """#)
            // A simulated node runs flushes, searches and logins on one pool. These searches leave six clients
            // logged in, so that the hanging disk holds up no login.
            let search = "GET records?topic=t&regex=absent&decode=none"
            let first = (0..<6).map { _ in api.open(search + "&wait_ms=500") }
            for request in first { try api.expect(request, "200") }
            api.pass(.milliseconds(100))
            let release = api.cluster.node(1).machine.hangDisk(withWrites: false)
            let running = (0..<4).map { _ in api.open(search) }
            api.pass(.milliseconds(100))

            let fetch = api.open("GET \(Self.instance)/records?timeout=30000")
            api.pass(.seconds(6))
            #expect(fetch.status == 0)
            release()
            try api.expect(fetch, "200 value=[7]")
            for request in running { try api.expect(request, "200") }
        }
    }

    @Test("the metadata of a commit must fit a string of Kafka's protocol, even if the broker allows more")
    func longMetadata() throws {
        func commit(_ metadata: String) -> String {
            #"POST \#(Self.instance)/offsets {"offsets":[{"topic":"t","partition":0,"offset":0,"#
                + #""metadata":"\#(metadata)"}]}"#
        }
        try APICluster.run(["offset.metadata.max.bytes": "100000"]) { api in
            try self.createInstance(#""format":"binary""#, in: api)
            let longest = String(repeating: "x", count: 32_767)
            try api.expect(try api.send(commit(longest)), "200")
            for metadata in [longest + "x", String(repeating: "é", count: 16_384)] {
                try api.expect(try api.send(commit(metadata)), "400 message~metadata; message~32767")
            }
            #expect(try api.send("GET \(Self.instance)/offsets").value(at: "offsets.0.metadata") == longest)
        }
    }
}
