import Administration
import Core
import Metadata
import Networking
import Simulation
import Testing

struct AdministrationRouteTests {
    @Test("one quota, user or role can be read without the others")
    func readByName() throws {
        try APICluster.run { api in
            let entities: [[String: String?]] = [["user": "a"], ["user": nil], ["user": "a", "client-id": nil]]
            try api.withKafka { cluster in
                let admin = Admin(cluster)
                for entity in entities { try await admin.alterClientQuotas(of: entity, to: ["request_percentage": 90]) }
                for name in ["a", "b"] {
                    try await admin.setScramCredential(of: name, .sha256, password: "secret", iterations: 4096)
                    try await admin.changeRole(name, adding: [Principal(type: Principal.userType, name: name)])
                }
            }
            api.pass(.seconds(1))
            for entity in entities {
                #expect(try api.withKafka { try await Admin($0).clientQuotas(of: entity) }.map(\.entity) == [entity])
            }
            for (name, found) in [("a", ["a"]), ("c", [])] {
                #expect(try api.withKafka { try await Admin($0).scramUsers(named: name) }.map(\.name) == found)
                #expect(try api.withKafka { try await Admin($0).roleMembers(of: name) }.map(\.role) == found)
            }
        }
    }

    @Test("topics and configs are changed, listed in pages, and refused with the field at fault")
    func topics() throws {
        try APICluster.run { api in
            try api.play(
                #"""
                POST topics {"name":"orders","validate_only":true} -> 204
                GET topics/orders -> 404 error_code=40403; error=UNKNOWN_TOPIC_OR_PARTITION
                POST topics {"name":"orders","partitions":2,"configs":{"retention.ms":"9007199254740993"}}
                    -> 201 name=orders; partition_count=2; replication_factor=1; storage=local
                POST topics {"name":"orders"} -> 400 error_code=40002; error=TOPIC_ALREADY_EXISTS; field=name
                POST topics {"name":"a b"} -> 400 field=name
                POST topics {"name":"a","replication_factor":2} -> 400 field=replication_factor
                POST topics {"name":"a","configs":{"retention.ms":"soon"}} -> 400 error=INVALID_CONFIG; field=configs
                PATCH topics/orders {"partitions":1} -> 400 error=INVALID_PARTITIONS; field=partitions
                PATCH topics/orders {"partitions":3} -> 204
                PATCH topics/orders {"partitions":3} -> 204
                GET topics/orders/partitions?offset=1&limit=1 -> 200 data.partition=[1]; data.isr=[[1]]; total=3
                POST v3/topics {"topic_name":"-"} -> 201 @Location~/topics/%2D
                POST v3/topics {"topic_name":"Border","partitions_count":2} -> 201 partitions_count=2
                until GET topics -> 200 data.name=[-,Border,orders]; total=3
                GET topics?search=ORDER&order=desc&limit=1 -> 200 data.name=[orders]; total=2
                GET topics?offset=3 -> 200 data=[]; total=3
                GET topics?limit=1001 -> 400 field=limit
                GET v3/topics -> 200 data.topic_name=[-,Border,orders]; data.partitions_count=[1,2,3];
                    data.0.metadata.self~/topics/%2D; data.2.metadata.self~/topics/orders
                GET /v3/clusters/other/topics -> 404 field=cluster_id
                GET v3/topics/orders/configs/retention.ms -> 200 value=9007199254740993; source=DYNAMIC_TOPIC_CONFIG
                # A change of configs is atomic.
                PATCH configs?type=topic&name=orders {"set":{"segment.ms":"x"},"delete":["retention.ms"]}
                    -> 400 field=set
                GET v3/topics/orders/configs/retention.ms -> 200 is_default=false
                PATCH configs?type=topic&name=orders {"delete":["retention"]} -> 400 field=delete
                PATCH configs?type=topic&name=orders {"append":{"cleanup.policy":"compact"},"delete":["retention.ms"]}
                    -> 204
                GET v3/topics/orders/configs/retention.ms -> 200 is_default=true
                GET v3/topics/orders/configs/cleanup.policy -> 200 value=delete,compact
                PUT v3/broker-configs/log.retention.ms {"value":"7200000"} -> 204
                GET configs?type=broker_defaults -> 200 data.0.name=log.retention.ms; data.0.value=7200000
                GET configs?type=broker&name=one -> 400 field=name
                GET configs?type=broker&name=7 -> 404 message~the brokers are 1
                PUT topics/orders/note {"remark":"x"} -> 404 message~apus.inspection.enable
                # A member that the route does not know must not be ignored.
                DELETE topics/orders {"dry_run":true} -> 400 field=dry_run
                DELETE topics/orders -> 204
                DELETE v3/topics/orders -> 404 error_code=40403
                """#)
        }
    }

    @Test("a deleted topic is listed in the bin, comes back in place of a namesake, and that one is purged")
    func bin() throws {
        try APICluster.run { api in
            try api.createTopic("orders", [[1]])
            try api.produce(["a", "b", "c"], at: [1, 2, 3], to: "orders")
            try api.play(
                #"""
                DELETE topics/orders -> 204
                GET bin -> 200 data.topic=[orders]; data.cause=[deletion]
                POST topics {"name":"orders"} -> 201
                POST topics/orders/undelete -> 400
                POST topics/orders/undelete?replace=true -> 200 data.topic=[orders]
                until GET records?topic=orders -> 200 records.value.data=[a,b,c]
                POST topics/orders/purge -> 200 data.topic=[orders]
                POST topics/orders/undelete -> 404
                """#)
        }
    }

    @Test("records are deleted before an offset or a time, and a dry run deletes nothing")
    func deletingRecords() throws {
        try APICluster.run { api in
            try api.createTopic("orders", [[1], [1]])
            try api.produce(["a", "b", "c"], at: [1, 2, 3], to: "orders")
            try api.play(
                #"""
                POST topics/orders/delete-records {} -> 400
                POST topics/orders/delete-records {"all":true,"dry_run":true} -> 200 data.start_offset=[3,0]
                POST topics/orders/delete-records {"before_offset":9} -> 400 field=before_offset
                POST topics/orders/delete-records {"all":true,"partitions":[2]} -> 404
                GET records?topic=orders -> 200 records.value.data=[a,b,c]
                POST topics/orders/delete-records {"before_offset":1}
                    -> 200 data.start_offset=[1,null]; data.0.error=null; data.1.error~OFFSET_OUT_OF_RANGE
                POST topics/orders/delete-records {"before_time":"2026-01-01T00:00:03Z"} -> 200 data.start_offset=[2,0]
                GET topics/orders/partitions -> 200 data.start_offset=[2,0]; data.end_offset=[3,0]
                GET v3/topics/orders/partitions/0/offset -> 200 earliest_offset=2; latest_offset=3
                """#)
        }
    }

    @Test("users, tokens, ACLs, quotas and address lists are stored, listed and removed")
    func accounts() throws {
        try APICluster.run { api in
            try api.allow("acme", "READ TOPIC orders", "READ GROUP billing")
            try api.play(
                #"""
                PUT users?name=acme.eu {"password":"secret","mechanisms":["SCRAM-SHA-256"]} -> 204
                GET users -> 200 data.name=[acme.eu]; data.credentials.mechanism=[[SCRAM-SHA-256]]
                POST tokens {"owner":"User:acme","renewers":["User:admin"]}
                    -> 201 owner=User:acme; requester=User:admin; id>token; hmac>hmac
                GET tokens -> 200 data.id=[<token>]; data.hmac=[absent]
                PUT address-lists?account=acme.eu {"allow":["192.0.2.0/24"]} -> 204
                PUT address-lists?account=acme.eu {"allow":["example.org"]} -> 400 field=allow[0]
                PUT address-lists?listener=NONE {} -> 404 field=listener
                acme.eu: GET session -> 403 message~address
                GET accounts -> 200 data.name=[acme,acme.eu]; data.parent=[null,acme]; data.acls=[2,0];
                    data.tokens=[1,0]; data.has_password=[false,true]; data.allow=[[],[192.0.2.0/24]]
                POST tokens/expire {"id":"<token>","hmac":"<hmac>"} -> 400
                POST tokens/expire {"id":"<token>"} -> 200
                POST tokens/renew {"hmac":"<hmac>"} -> 404
                DELETE users?name=acme.eu -> 204
                DELETE users?name=acme.eu -> 404 field=name
                POST acls {"acls":[{"principal":"user:a","operation":"READ","resource_type":"TOPIC",
                    "resource_name":"a"}]} -> 400 field=acls[0].principal
                POST acls {"acls":[{"principal":"User:a","operation":"READ","resource_type":"TOPIC",
                    "resource_name":"a*"}]} -> 400 field=acls[0].resource_name
                GET acls/explain?principal=User:acme&operation=DESCRIBE&resource_type=TOPIC&resource_name=orders
                    -> 200 allowed=true; reason=acl; acl.operation=READ
                GET acls/explain?principal=User:acme&operation=WRITE&resource_type=TOPIC&resource_name=orders
                    -> 200 allowed=false; reason=no_acl_allows
                PATCH roles?name=r {"add":["Group:g"]} -> 204
                PATCH roles?name=r {"add":["Group:g"],"remove":["Group:g"]} -> 400
                # An empty name, as from an unset variable, must not remove everything.
                DELETE acls?resource_type=TOPIC&resource_name= -> 400 field=resource_name
                DELETE v3/acls?resource_type=ANY&pattern_type=ANY&operation=ANY&permission=ANY&principal=
                    -> 400 field=principal
                DELETE acls?resource_type=TOPIC -> 200 data.resource_name=[orders]
                GET v3/acls -> 200 data.resource_name=[billing]
                PATCH quotas {"user":"acme","values":{"producer_byte_rate":9e+18}} -> 204
                PATCH quotas {"user":"acme","values":{"producer_byte_rate":"9000000000000000000"}} -> 204
                PATCH quotas {"user":"acme","values":{"producer_byte_rate":1e19}} -> 400 message~too large
                PATCH quotas {"user":"acme","values":{"producer_byte_rate":"1000"}} -> 204
                PATCH quotas {"defaults":["user"],"values":{"consumer_byte_rate":5}} -> 204
                PATCH quotas {"defaults":["user"],"user":"acme","values":{}} -> 400 field=user
                GET quotas -> 200 data.user=[null,acme]; data.defaults=[[user],[]]; data.1.values~1000
                PATCH quotas {"user":"acme","values":{"producer_byte_rate":null}} -> 204
                GET quotas -> 200 data.user=[null]
                """#)
        }
    }

    @Test("a deleted user leaves no token, and a namesake gets its rights only on request")
    func namesakes() throws {
        try APICluster.run { api in
            try api.allow("dora", "READ TOPIC orders")
            try api.play(
                #"""
                PATCH roles?name=r {"add":["User:dora"]} -> 204
                PUT users?name=dora {"password":"a"} -> 409 message~1 ACL and 1 role
                PUT users?name=dora {"password":"a","inherit":true} -> 204
                PUT users?name=dora {"password":"b"} -> 204
                POST tokens {"owner":"User:dora"} -> 201
                POST tokens {"owner":"User:emil"} -> 201
                DELETE users?name=dora&mechanism=SCRAM-SHA-256 -> 204
                GET tokens -> 200 data.count=2
                DELETE users?name=dora -> 204
                GET tokens -> 200 data.owner=[User:emil]
                PUT users?name=dora {"password":"a"} -> 409
                DELETE users?name=dora&remove_rights=true -> 204
                DELETE users?name=dora&remove_rights=true -> 404
                PUT users?name=dora {"password":"a"} -> 204
                """#)
        }
    }

    @Test("replicas and leaders move, and a broker is emptied and removed")
    func moves() throws {
        try APICluster.run(brokers: 3) { api in
            try api.createTopic("orders", [[3, 1]])
            try api.play(
                #"""
                POST reassignments/plan {"topics":["orders"],"brokers":[1,2]}
                    -> 200 current.replicas=[[3,1]]; proposed.0.replicas.count=2; proposed.0.replicas~2
                POST reassignments {"partitions":[{"topic":"orders","partition":0,"replicas":[9]}]}
                    -> 404 field=partitions
                POST reassignments {"partitions":[{"topic":"orders","partition":0,"replicas":[2,3]}],"throttle":99999}
                    -> 200 rollback.replicas=[[3,1]]
                until POST reassignments/verify {"partitions":[{"topic":"orders","partition":0,"replicas":[2,3]}]}
                    -> 200 data.replicas=[[2,3]]; throttles_removed=true
                POST elections {"topics":["orders"]} -> 200 data.changed=[true]
                POST elections {"all":true} -> 200 data.changed=[false]
                GET v3/topics/orders/partitions/0/replicas -> 200 data.broker_id=[2,3]; data.is_leader=[true,false]
                POST zones/drain {"zone":"nowhere"} -> 400 field=zone
                GET brokers/3/decommission -> 404
                DELETE brokers/3 -> 400 field=broker
                GET balancer/plan?decommission=3 -> 200 moves.from=[3]; moves.to=[1]
                POST brokers/decommission {"brokers":[3]} -> 200 empty=false; replicas_left=1
                until GET brokers/3/decommission -> 200 empty=true
                GET brokers -> 200 data.state=[active,active,decommissioned]; data.replicas=[1,1,0]
                """#)
            api.cluster.node(3).shutDown()
            try api.play(
                #"""
                until DELETE brokers/3 -> 204
                GET v3/brokers -> 200 data.broker_id=[1,2]
                """#)
        }
    }

    @Test("while a broker hangs, pages load and mark what is missing")
    func hangingBroker() throws {
        try APICluster.run(brokers: 3) { api in
            let hanging: NodeID = api.cluster.activeController?.id == 3 ? 2 : 3
            try api.createTopic("orders", [[1], [Int(hanging.rawValue)]])
            try api.produce(["a"], at: [1], to: "orders")
            api.cluster.node(hanging).pause()
            try api.play(
                #"""
                GET log-dirs -> 200 missing_brokers=[\#(hanging)]; data.count=2
                until GET brokers -> 200 data.\#(hanging.rawValue - 1).state=unresponsive
                GET topics/orders/partitions -> 200 data.end_offset=[1,null]
                GET records?topic=orders -> 200 records.value.data=[a]; partitions.position=[1,null];
                    partitions.0.error=null
                until GET overview -> 200 offline_partitions=1; brokers.\#(hanging.rawValue - 1).state=down
                GET brokers/\#(hanging)/replicas -> 409 message~is down
                GET records?topic=orders&partition=1 -> 503 error=LEADER_NOT_AVAILABLE
                GET v3/topics/orders/partitions/1/offset -> 503 error=LEADER_NOT_AVAILABLE
                POST v3/topics/orders/records {"partition_id":1} -> 200 error_code=50301; message~was not stored
                """#)
        }
    }

    @Test("REST v3 gives the answers on which Confluent's clients rely")
    func confluentsAnswers() throws {
        try APICluster.run { api in
            try api.createTopic("t")
            let assignment = #""replicas_assignments":{"0":[1],"1":[1]}"#
            let lz4 = #""configs":[{"name":"compression.type","value":"lz4"}]"#
            try api.play(
                #"""
                POST v3/topics {"topic_name":"t"} -> 400 error_code=40002; message=Topic 't' already exists.
                POST v3/topics {"topic_name":"u","partitions_count":3,\#(assignment)} -> 400 field=partitions_count
                POST v3/topics {"topic_name":"u","replication_factor":2,\#(assignment)} -> 400 field=replication_factor
                POST v3/topics {"topic_name":"u","partitions_count":2,"replication_factor":1,\#(assignment)} -> 201
                PUT v3/topics/t/configs/colour {"value":"red"} -> 404 field=name
                POST v3/topics/t/configs:alter {"data":[{"name":"colour","value":"red"}]} -> 404 field=data
                DELETE v3/topics/t/configs/colour -> 204
                GET v3/topics/t/partitions/0/offset?offset_type=earliest_and_latest -> 200 latest_offset=0
                GET v3/topics/t/partitions/0/offset?offset_type=middle -> 400 field=offset_type
                POST v3/topics/-/configs:alter {"data":[{"topic_name":"u",\#(lz4)}],"validate_only":true} -> 204
                POST v3/topics/-/configs:alter {"data":[{"topic_name":"u",\#(lz4)},{"topic_name":"u",\#(lz4)}]}
                    -> 400 field=data[1].topic_name
                POST v3/topics/-/configs:alter {"data":[{"topic_name":"t",\#(lz4)},{"topic_name":"absent",\#(lz4)}]}
                    -> 207 failures.topic_name=[absent]; failures.error_code=[40403]
                GET v3/topics/t/configs/compression.type -> 200 value=lz4
                GET v3/topics/u/configs/compression.type -> 200 value=producer
                bob: POST v3/topics/-/configs:alter {"data":[{"topic_name":"u",\#(lz4)}]}
                    -> 207 failures.error_code=[40301]
                """#)
        }
    }
}
