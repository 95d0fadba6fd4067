import Administration
import Client
import Core
import Messages
import Testing
import Wire

struct ThroughputRouteTests {
    @Test("rates and schedules are checked, and take effect")
    func limits() throws {
        try APICluster.run { api in
            try api.play(
                #"""
                GET throughput -> 200 edition=null; produce.ceiling=null
                PATCH throughput {} -> 400 message~nothing to change
                PATCH throughput {"edition":"basic","unset":["edition"]} -> 400 field=edition
                PATCH throughput {"produce_reserved":2000,"produce_ceiling":1000} -> 400 field=produce_ceiling
                PATCH throughput {"edition":"standard","produce_reserved":1000000} -> 204
                GET throughput -> 200 produce.reserved=1000000; produce.ceiling=2000000; fetch.reserved=null
                POST throughput/schedules {"name":"a","on":"2025-12-30","at":"00:00","minutes":5,"produce":1}
                    -> 400 field=on
                POST throughput/schedules {"name":"a","on":"daily","at":"24:00","minutes":5,"produce":1} -> 400 field=at
                # The clocks of the cluster are in the first hour of a Thursday.
                POST throughput/schedules {"name":"a","on":"Sat-Monday","at":"00:00","minutes":60,"produce":5000000}
                    -> 204
                POST throughput/schedules {"name":"b","on":"wed-fri","at":"00:00","minutes":60,"produce":3000000} -> 204
                POST throughput/schedules {"name":"b","on":"daily","at":"00:00","minutes":1,"produce":1} -> 400
                GET throughput -> 200 schedules.running=[false,true]; produce.schedule=b; produce.reserved=3000000;
                    schedules.0.starts_at~2026-01-03T00:00
                DELETE throughput/schedules?name=b -> 204
                DELETE throughput/schedules?name=b -> 404 field=name
                PATCH throughput {"unset":["edition"]} -> 204
                GET throughput -> 200 edition=null; produce.reserved=1000000; schedules.name=[a]
                GET usage -> 404 message~apus.inspection.enable
                """#)
        }
    }

    @Test("usage is counted by account and topic, and an account sees only its own")
    func usage() throws {
        try APICluster.run(APICluster.inspection) { api in
            try api.createTopic("t")
            try api.allow("acme", "WRITE TOPIC t")
            // A batch with one empty record has a header of 61 bytes and 7 more.
            try api.play(
                #"""
                POST v3/topics/t/records {} -> 200 error_code=200
                acme: POST v3/topics/t/records {} -> 200 error_code=200
                until acme: GET usage?by=account&by=topic -> 200 data.account=[User:acme]; data.bytes_in=[68]
                GET usage?topic=t -> 200 total.bytes_in=136
                acme: GET usage?account=admin -> 200 data=[]; hours.0.elastic_bytes_in=null
                bob: GET usage -> 200 data=[]
                GET usage.csv?account=acme -> 200 @Content-Type~text/csv; ~User:acme,topic:t,68,
                GET usage?from=2026-01-02T00:00:00Z -> 400 field=from
                GET usage?from=0 -> 400 message~100 days
                """#)
        }
    }

    @Test("a client that reconnects for each request keeps to the ceiling", arguments: [false, true])
    func reconnecting(isProducing: Bool) throws {
        try APICluster.run { api in
            try api.createTopic("t")
            try api.produce([String(repeating: "x", count: 10_000)], at: [1], to: "t")
            try api.play(#"PATCH throughput {"produce_ceiling":10000,"fetch_ceiling":10000} -> 204"#)
            api.pass(.seconds(3))
            let count = try api.withKafka { [connect = api.makeKafka] kafka in
                var fetch = FetchRequest()
                fetch.topics = [FetchRequest.FetchTopic()]
                fetch.topics[0].topicId = try await Admin(kafka).topics(["t"])[0].id
                fetch.topics[0].partitions = [FetchRequest.FetchPartition()]
                fetch.topics[0].partitions[0].partitionMaxBytes = 1
                var produce = ProduceRequest()
                produce.acks = 1
                produce.topicData = [ProduceRequest.TopicProduceData()]
                produce.topicData[0].topicId = fetch.topics[0].topicId
                produce.topicData[0].partitionData = [ProduceRequest.PartitionProduceData()]
                produce.topicData[0].partitionData[0].records =
                    try await kafka.request(fetch).responses[0].partitions[0].records
                let end = kafka.now + .seconds(10)
                var count = 0
                while kafka.now < end, count < 30 {
                    let client = connect()
                    if isProducing {
                        _ = try await client.request(produce)
                    } else {
                        _ = try await client.request(fetch)
                    }
                    client.close()
                    count += 1
                }
                return count
            }
            #expect((10...13).contains(count))
        }
    }

    @Test(
        "a producer that hangs up before its response keeps to the limit",
        arguments: [
            #"throughput {"produce_ceiling":2000}"#, #"quotas {"user":"acme","values":{"producer_byte_rate":500}}"#,
        ])
    func impatientProducer(limit: String) throws {
        try APICluster.run { api in
            try api.createTopic("t")
            try api.allow("acme", "WRITE TOPIC t")
            try api.play("PATCH \(limit) -> 204")
            api.pass(.seconds(3))
            let record = #"{"value":{"type":"STRING","data":"\#(String(repeating: "x", count: 12_000))"}}"#
            for _ in 0..<6 {
                let request = api.open("POST v3/topics/t/records \(record)", APICluster.login("acme"))
                api.pass(.milliseconds(500))
                request.close()
            }
            try api.play("GET v3/topics/t/partitions/0/offset -> 200 latest_offset=1")
        }
    }
}
