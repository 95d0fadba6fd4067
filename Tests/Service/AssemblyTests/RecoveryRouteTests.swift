import Core
import Simulation
import Testing

struct RecoveryRouteTests {
    @Test("an operator tries and holds an unclean election, and its report names the groups beyond the new end")
    func recovery() throws {
        let partitions = #""partitions":[{"topic":"orders","partition":0}]"#
        let properties = ["offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "5"]
        try APICluster.run(brokers: 5, properties) { api in
            try api.createTopic("orders", [[2, 3]])
            try api.play(
                #"""
                PATCH configs?type=topic&name=orders {"set":{"min.insync.replicas":"1"}} -> 204
                GET losses -> 200 data=[]
                POST recoveries {\#(partitions)} -> 200 data.elected=[false]; data.leader=[2]; data.error=[null]
                """#)
            try api.produce(["a"], at: [1], to: "orders")
            api.cluster.node(3).shutDown()
            try api.wait(until: "broker 3 has stopped") { !api.cluster.node(3).isRunning }
            try api.produce(["b", "c"], at: [2, 3], to: "orders")
            try api.play(
                #"POST group/offsets?id=g {"offsets":[{"topic":"orders","partition":0,"offset":3}]} -> 204"#)
            api.cluster.node(2).shutDown()
            try api.wait(until: "broker 2 has stopped") { !api.cluster.node(2).isRunning }
            try api.play(#"until POST recoveries {\#(partitions)} -> 200 data.0.error~start"#)
            api.cluster.node(3).start()
            try api.play(
                #"""
                until POST recoveries {\#(partitions),"dry_run":true}
                    -> 200 data.leader=[3]; data.0.report.end_offset=1; data.0.report.groups.group=[g]
                POST recoveries {\#(partitions),"leader":2} -> 200 data.elected=[false]; data.error_code=[83]
                GET losses -> 200 data=[]
                POST recoveries {\#(partitions),"leader":3}
                    -> 200 data.elected=[true]; data.0.report.trigger=request; data.0.report.waiting_for=[2]
                """#)
            api.cluster.node(2).start()
            try api.allow("acme", "DESCRIBE CLUSTER kafka-cluster")
            try api.play(
                #"""
                until GET losses?topic=orders -> 200 data.loss=[certain]; data.0.certainly_lost.first_offset=1;
                    data.0.certainly_lost.end_offset=3; data.0.groups.offset=[3]; data.0.waiting_for=[]
                GET losses?topic=other -> 200 data=[]
                acme: GET losses -> 200 data=[]
                """#)
        }
    }
}
