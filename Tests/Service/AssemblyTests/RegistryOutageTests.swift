import Core
import Simulation
import Testing

@Suite("Records while the schema registry has no leader")
struct RegistryOutageTests {
    @Test("an id of uncertain context is refused until the leader is back, and other records stay usable")
    func uncertainContext() throws {
        try APICluster.run(brokers: 3, ["apus.schema.registry.enable": "true"]) { api in
            let instance = "/consumers/g/instances/i"
            let move = #"{"partitions":[{"topic":"__apus_schemas","partition":0,"replicas":[2]}]}"#
            let search = "where=.%3D%3D7"
            try api.createTopic("own")
            try api.createTopic("other")
            try api.play(
                #"""
                until POST /subjects/own-value/versions {"schema":"\"int\""} -> 200 id=1
                POST v3/topics/own/records {"value":{"schema_id":1,"data":7}} -> 200 offset=0
                POST v3/topics/other/records {"value":{"schema_id":1,"data":7}} -> 200 offset=0
                POST reassignments \#(move) -> 200
                until POST reassignments/verify \#(move) -> 200 data.replicas=[[2]]
                until GET records?topic=other&\#(search) -> 200 records.offset=[0]
                POST /consumers/g {"name":"i","format":"avro","auto.commit.enable":false} -> 200
                POST \#(instance)/assignments {"partitions":[{"topic":"other","partition":0}]} -> 204
                POST \#(instance)/positions {"offsets":[{"topic":"other","partition":0,"offset":0}]} -> 204
                """#)

            api.cluster.node(2).shutDown()
            try api.wait(until: "broker 2 has stopped") { !api.cluster.node(2).isRunning }
            try api.play(
                #"""
                GET /schemas/ids/1?subject=other-value -> 500 error_code=50004
                GET records?topic=other&\#(search) -> 503 message~schema registry
                GET records?topic=other -> 200 records.0.value.decoded.error~does not respond
                GET \#(instance)/records -> 503 message~schema registry
                GET /schemas/ids/1 -> 200
                GET /schemas/ids/1?subject=own-value -> 200
                GET records?topic=own&\#(search) -> 200 records.offset=[0]
                POST v3/topics/own/records {"value":{"data":"a2V5"}} -> 200 offset=1; value.type=BINARY
                """#)

            api.cluster.node(2).start()
            try api.play(
                """
                until GET /schemas/ids/1?subject=other-value -> 200
                until GET \(instance)/records -> 200 value=[7]
                """)
        }
    }
}
