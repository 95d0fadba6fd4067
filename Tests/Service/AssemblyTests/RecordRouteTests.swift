import Core
import Simulation
import Testing

struct RecordRouteTests {
    private static func chunked(as user: String) -> [String: String] {
        APICluster.login(user).merging(["Transfer-Encoding": "chunked"]) { $1 }
    }

    @Test("a record is read as it was written, and a refused one fails alone")
    func producing() throws {
        try APICluster.run { api in
            let large = APICluster.value(String(repeating: "x", count: 300))
            try api.play(
                #"""
                POST topics {"name":"t","configs":{"max.message.bytes":"250"}} -> 201
                POST v3/topics/t/records {"key":{"data":"/w=="},"value":{"data":9007199254740993,"type":"JSON"},
                    "headers":[{"name":"h","value":""},{"name":"h"}],"timestamp":"2026-01-01T00:00:01Z"}
                    -> 200 error_code=200; offset=0; key.size=1; value.type=JSON
                GET records?topic=t -> 200 records.key.type=[BINARY]; records.key.data=[/w==];
                    records.value.data=[9007199254740993]; records.timestamp_ms=[1767225601000];
                    records.0.headers.name.data=[h,h]; records.0.headers.0.value.size=0; records.0.headers.1.value=null
                POST v3/topics/t/records {"value":null}{\#(large)}{"colour":1}{"partition_id":1}{"value":{"data":""}}{
                    -> 200 error_code=[200,413,400,40402,200,400]; offset=[1,absent,absent,absent,2,absent]
                GET records?topic=t&offset=1 -> 200 records.0.value=null; records.1.value.size=0; records.count=2
                POST v3/topics/t/records {"value":{"data":"?"}} -> 400 field=value.data
                POST v3/topics/t/records {"value":{"schema_id":1}} -> 400 field=value.data
                POST v3/topics/t/records {"value":{"schema_id":1,"data":1}} -> 200 error_code=404; message~is off
                POST v3/topics/t/records -> 400 message~no record
                POST v3/topics/absent/records {} -> 404 error_code=40403
                POST v3/topics/t/records:batch {"entries":[{"id":"a"},{"id":"a"}]} -> 400 field=entries[1].id
                POST v3/topics/t/records:batch {"entries":[{"id":"a",\#(large)},{"id":"b"}]}
                    -> 207 successes.id=[b]; successes.offset=[3]; failures.error=[MESSAGE_TOO_LARGE]
                POST v3/topics/t/records:batch {"entries":[{"value":{"data":"?"},"id":"a"},{"id":"b"},{"id":"c","x":[]}]}
                    -> 207 successes.id=[b]; failures.id=[a,c]; failures.error_code=[400,400]; failures.message~value.data
                POST v3/topics/t/records:batch {"entries":[{"id":"a"},{"id":"b","x":[}]} -> 400 message~invalid JSON
                POST topics {"name":"table","partitions":7,"configs":{"cleanup.policy":"compact"}} -> 201
                # A compacted topic needs keys. Java's producer sends "21" and "foobar" to these partitions of seven.
                POST v3/topics/table/records {"key":{"data":"MjE="}}{"partition_id":3}{"key":{"data":"Zm9vYmFy"}}
                    -> 200 partition_id=[3,absent,0]; error=[absent,INVALID_RECORD,absent]
                """#)
        }
    }

    @Test("a small request to produce needs the thread pool only while others fill the management loop")
    func producingOnLoop() throws {
        try APICluster.run { api in
            func usesPool() throws -> Bool {
                api.pass(.milliseconds(500))
                let before = api.poolJobCount
                for _ in 0..<10 { try api.play("POST v3/topics/t/records {} -> 200 error_code=200") }
                return api.poolJobCount - before >= 10
            }
            try api.createTopic("t")
            #expect(try !usesPool())
            let headers = APICluster.login("admin").merging(["Content-Length": "8192"]) { $1 }
            let waiting = (0..<2).map { _ in api.open("POST v3/topics/t/records", headers) }
            #expect(try usesPool())
            waiting[0].close()
            #expect(try !usesPool())
        }
    }

    @Test("reads merge partitions by time, keep their bounds, and continue at a cursor")
    func reading() throws {
        try APICluster.run { api in
            try api.createTopic("t", [[1], [1]])
            try api.produce(["a", "c", "Äe"], at: [1, 3, 5], to: "t")
            try api.produce(["b", "d"], at: [2, 4], to: "t", partition: 1)
            try api.play(
                #"""
                GET records?topic=t&limit=3 -> 200 records.value.data=[a,b,c]; stopped=limit; done=false; cursor>next
                GET records?topic=t&cursor=<next> -> 200 records.value.data=[d,Äe]; done=true; cursor>end
                GET records?topic=t&order=newest&limit=2 -> 200 records.value.data=[Äe,d]; cursor>back
                GET records?topic=t&cursor=<back> -> 200 records.value.data=[c,b,a]; done=true
                GET records?topic=t&cursor=<back>&order=oldest -> 400 field=order
                GET records?topic=t&time=2026-01-01T00:00:02Z&until=2026-01-01T00:00:04Z -> 200 records.value.data=[b,c]
                GET records?topic=t&offset=1&until_offset=2 -> 200 records.value.data=[c,d]
                GET records?topic=t&partition=1&encoding=base64 -> 200 records.value.data=[Yg==,ZA==]
                GET records?topic=t&partition=2 -> 404 field=partition
                GET records?topic=t&text=e&truncate=1 -> 200 records.value.data=[]; records.value.size=[3];
                    records.value.truncated=[true]; scanned.records=5
                GET records?topic=t&text=e&in=key -> 200 records=[]; done=true
                GET records?topic=t&regex=( -> 400 field=regex
                GET records?topic=t&from=latest&offset=1 -> 400 field=from
                GET records?topic=t&cursor=AAAA -> 400 field=cursor
                PATCH topics/t {"partitions":3} -> 204
                POST v3/topics/t/records {"partition_id":2} -> 200 error_code=200
                GET records?topic=t&cursor=<end> -> 200 records.partition=[2]
                POST topics/t/delete-records {"all":true,"partitions":[0,2]} -> 200
                GET records?topic=t&cursor=<next> -> 200 records.value.data=[d]
                DELETE topics/t -> 204
                POST topics {"name":"t","partitions":2} -> 201
                GET records?topic=t&cursor=<end> -> 410
                """#)
        }
    }

    @Test("a stream gets each receipt or error before it sends the next record, and a tail waits for it")
    func streaming() throws {
        try APICluster.run { api in
            try api.createTopic("t")
            let empty = api.open("GET records?topic=t&wait_ms=1500")
            let tail = api.open("GET records?topic=t&from=latest&wait_ms=30000")
            try api.expect(empty, "200 records=[]; done=true")
            let stream = api.open("POST v3/topics/t/records", Self.chunked(as: "admin"))
            stream.send(chunk: "{\(APICluster.value("a"))}{\"val")
            try api.wait(until: "the first receipt arrives") { stream.body.last == 10 }
            try api.expect(tail, "200 records.value.data=[a]")
            stream.send(chunk: #"ue":null}"#)
            stream.send(chunk: "")
            try api.expect(stream, "200 offset=[0,1]")

            try api.allow("bob", "READ TOPIC t")
            let denied = api.open("POST v3/topics/t/records", Self.chunked(as: "bob"))
            denied.send(chunk: "{}")
            try api.expect(denied, "403 message~needs Write")

            // Once the status is sent, only the missing end of the response can report an error.
            let orphan = api.open("POST v3/topics/t/records", Self.chunked(as: "admin"))
            orphan.send(chunk: "{}")
            try api.wait(until: "the receipt arrives") { orphan.body.last == 10 }
            try api.play("DELETE topics/t -> 204")
            orphan.send(chunk: "{}")
            try api.expect(orphan, "200 ~(aborted)")
        }
    }

    @Test("a write waits for the next leader, and its record is stored once")
    func changeOfLeader() throws {
        try APICluster.run(brokers: 3, ["min.insync.replicas": "1", "broker.session.timeout.ms": "4000"]) { api in
            try api.createTopic("t", [[2, 3]])
            try api.produce(["a"], at: [1], to: "t")
            try api.play("GET records?topic=t -> 200 cursor>next")
            api.cluster.node(2).kill()
            api.pass(.milliseconds(10))
            try api.produce(["b"], at: [2], to: "t")
            try api.play(
                #"""
                GET topics/t/partitions -> 200 data.leader=[3]
                GET records?topic=t&cursor=<next> -> 200 records.value.data=[b]; records.offset=[1]
                """#)
        }
    }

    @Test("a write whose leader dies before it answers is reported as unknown, and is not sent again")
    func unknownOutcome() throws {
        try APICluster.run(brokers: 3, ["min.insync.replicas": "1"]) { api in
            try api.createTopic("t", [[2, 3]])
            try api.produce(["a"], at: [1], to: "t")
            // The leader waits for its follower.
            api.cluster.node(3).pause()
            let write = api.open("POST v3/topics/t/records {\(APICluster.value("b"))}")
            api.pass(.milliseconds(100))
            api.cluster.node(2).kill()
            api.cluster.node(3).resume()
            try api.expect(write, "200 error_code=504; message~unknown whether")
            try api.play("until GET records?topic=t -> 200 records.value.data=[a,b]")
        }
    }

    @Test("a tail follows its leader, and ends with its topic", arguments: [1, 2, 3])
    func endOfTail(leader: Int) throws {
        try APICluster.run(brokers: 3, ["min.insync.replicas": "1"]) { api in
            try api.createTopic("t", [[leader % 3 + 1]])
            let following = api.open("GET records?topic=t&wait_ms=30000")
            try api.play(
                #"""
                POST reassignments {"partitions":[{"topic":"t","partition":0,"replicas":[\#(leader)]}]} -> 200
                until GET topics/t/partitions -> 200 data.leader=[\#(leader)]
                """#)
            try api.produce(["a"], at: [1], to: "t")
            try api.expect(following, "200 records.value.data=[a]")
            let tail = api.open("GET records?topic=t&from=latest&wait_ms=30000")
            api.pass(.milliseconds(500))
            try api.play("DELETE topics/t -> 204")
            try api.expect(tail, "404 message~was deleted")
        }
    }

    @Test("a body of known length gets no response before all of it is read")
    func knownLength() throws {
        try APICluster.run { api in
            try api.createTopic("t")
            let headers = APICluster.login("admin").merging(["Content-Length": "4"]) { $1 }
            let stream = api.open("POST v3/topics/t/records {}", headers)
            try api.play("until GET records?topic=t -> 200 records.count=1")
            api.pass(.seconds(1))
            #expect(stream.status == 0)
            stream.send("{}")
            try api.expect(stream, "200 offset=[0,1]")
        }
    }
}
