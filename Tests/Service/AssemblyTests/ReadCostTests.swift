import Core
import RecordsAPI
import Simulation
import Testing

@Suite("Reads that cost much")
struct ReadCostTests {
    @Test("a search names a record that is too large for its expression, and goes on")
    func largeRecord() throws {
        try APICluster.run { api in
            try api.createTopic("t")
            try api.produce(["c", String(repeating: "c", count: 140_000), "c"], at: [0, 1, 2], to: "t")
            let search = "GET records?topic=t&regex=c%7Ca%7B950%7Db%7B950%7D"
            try api.play(
                """
                \(search) -> 200 records.offset=[0,2]; incomplete=true; warning~much: offset 1 of partition 0.
                \(search)&order=newest -> 200 records.offset=[2,0]; warning~much: offset 1 of partition 0.
                GET records?topic=t&regex=c&truncate=1 -> 200 records.offset=[0,1,2]; warning=absent
                """)
        }
    }

    @Test("a search warns of a record that it cannot decode for its condition")
    func undecodedRecord() throws {
        let deep = String(repeating: "[", count: 101) + String(repeating: "]", count: 101)
        let envelope = #"{\"schema\":{\"type\":\"struct\"},\"payload\":\#(deep)}"#
        try APICluster.run { api in
            try api.createTopic("t")
            try api.produce(["1", envelope], at: [0, 1], to: "t")
            let search = "GET records?topic=t&where=.%3E0"
            try api.play(
                """
                \(search) -> 200 records.offset=[0]; incomplete=true; warning~offset 1 was compared as it is stored
                \(search)&value_as=integer -> 200 records.offset=[0]; warning~offset 1 cannot be decoded
                """)
        }
    }

    @Test("a search warns of a huge Connect schema, but not of a huge payload")
    func hugeSchema() throws {
        let text = String(repeating: "a", count: 256 << 10)
        let plain = #"{\"schema\":{},\"payload\":\"\#(text)\"}"#
        let envelope = #"{\"schema\":{\"type\":\"int32\",\"doc\":\"\#(text)\"},\"payload\":1}"#
        try APICluster.run { api in
            try api.createTopic("t")
            try api.produce([plain, envelope], at: [0, 1], to: "t")
            let search = "GET records?topic=t&where=payload%3D%3D1&truncate=1"
            try api.play("\(search) -> 200 records.offset=[1]; warning~offset 1 was compared as it is stored")
        }
    }

    @Test("a search that has used up its time in line scans more than one record")
    func lateSearch() throws {
        try APICluster.run(["apus.failover.silence.ms": "0"]) { api in
            try api.createTopic("t")
            try api.produce(["a", "b", "a"], at: [0, 1, 2], to: "t")
            api.pass(.milliseconds(100))
            let release = api.cluster.node(1).machine.hangDisk(withWrites: false)
            let search = api.open("GET records?topic=t&regex=a")
            api.pass(.seconds(3))
            #expect(search.status == 0)
            release()
            try api.expect(search, "200 records.offset=[0,2]")
        }
    }

    @Test("a page ends at a match that has no room, and a page without a record is refused")
    func refusedMatch() throws {
        try SearchThreads.matchBytesMax.withValue(40_000) {
            try APICluster.run { api in
                try api.createTopic("t")
                try api.produce(["a", String(repeating: "b", count: 30_000)], at: [0, 1], to: "t")
                try api.play("GET records?topic=t -> 200 records.offset=[0]; stopped=bytes; cursor>next")
                let cursor = try #require(api.captures["next"])
                try api.play("GET records?topic=t&cursor=\(cursor) -> 429")
                try api.play("GET records?topic=t&cursor=\(cursor)&truncate=1 -> 200 records.offset=[1]")
            }
        }
    }

    @Test("a long poll returns a batch that is larger than what it has asked for")
    func largeBatchInLongPoll() throws {
        try APICluster.run { api in
            try api.createTopic("t")
            let page = api.open("GET records?topic=t&wait_ms=30000&truncate=1")
            api.pass(.milliseconds(200))
            try api.produce([String(repeating: "a", count: 100_000)], at: [0], to: "t")
            try api.expect(page, "200 records.offset=[0]")
        }
    }

    private func withoutFetchMemory(_ test: (APICluster) throws -> Void) throws {
        try SearchThreads.fetchedBytesMax.withValue(0) { try APICluster.run(["apus.failover.silence.ms": "0"], test) }
    }

    @Test("a long poll that has no room for its response fetches again, and returns each record once")
    func droppedResponse() throws {
        let instance = "/consumers/g/instances/i"
        try self.withoutFetchMemory { api in
            try api.createTopic("t")
            try api.play(
                """
                POST /consumers/g {"name":"i","auto.commit.enable":false,"auto.offset.reset":"earliest"} -> 200
                POST \(instance)/assignments {"partitions":[{"topic":"t","partition":0}]} -> 204
                until GET \(instance)/offsets -> 200 offsets=[]
                GET records?topic=t -> 200 cursor>next
                """)
            for offset in 0..<3 {
                let cursor = try #require(api.captures["next"])
                let page = api.open("GET records?topic=t&wait_ms=30000&cursor=\(cursor)")
                let fetch = api.open("GET \(instance)/records?timeout=30000")
                api.pass(.milliseconds(200))
                try api.produce(["a"], at: [offset], to: "t")
                try api.expect(page, "200 records.offset=[\(offset)]; cursor>next")
                try api.expect(fetch, "200 offset=[\(offset)]")
            }
        }
    }

    @Test("a search that has no room waits for a turn to fetch")
    func fetchInTurn() throws {
        try self.withoutFetchMemory { api in
            for topic in ["t", "empty"] { try api.createTopic(topic) }
            // These reads leave three clients logged in, so that the hanging disk holds up no login.
            let first = (0..<3).map { _ in api.open("GET records?topic=t&wait_ms=500") }
            for request in first { try api.expect(request, "200") }
            try api.produce(["a"], at: [0], to: "t")
            api.pass(.milliseconds(100))
            let release = api.cluster.node(1).machine.hangDisk(withWrites: false)
            let running = (0..<2).map { _ in api.open("GET records?topic=t&regex=a") }
            api.pass(.milliseconds(100))

            // A search of an empty topic needs no thread.
            let waiting = api.open("GET records?topic=empty&regex=a")
            api.pass(.seconds(6))
            #expect(waiting.status == 0)
            release()
            try api.expect(waiting, "200 stopped=end")
            for request in running { try api.expect(request, "200 records.offset=[0]") }
        }
    }

    @Test("compressed records are read on other threads, and a few uncompressed records are not")
    func compressedRecords() throws {
        try APICluster.run(["apus.failover.silence.ms": "0"]) { api in
            try api.createTopic("plain")
            try api.play(
                """
                POST v3/topics {"topic_name":"packed","replicas_assignments":{"0":[1]},
                    "configs":[{"name":"compression.type","value":"zstd"}]} -> 201
                GET records?topic=packed -> 200
                """)
            // A simulated node runs flushes, scans and logins on one pool. These reads leave two clients logged in.
            let first = (0..<2).map { _ in api.open("GET records?topic=plain&wait_ms=500") }
            for request in first { try api.expect(request, "200") }
            for topic in ["plain", "packed", "packed"] { try api.produce(["a"], at: [0], to: topic) }
            api.pass(.milliseconds(100))
            let release = api.cluster.node(1).machine.hangDisk(withWrites: false)

            let packed = api.open("GET records?topic=packed&order=newest&limit=1")
            try api.play("GET records?topic=plain -> 200 records.offset=[0]")
            // The read makes progress although it has waited for longer than its timeout.
            api.pass(.seconds(6))
            #expect(packed.status == 0)
            release()
            try api.expect(packed, "200 records.offset=[1]")
        }
    }
}
