import Client
import Core
import Messages
import Testing

struct GroupRouteTests {
    @Test("offsets are committed, reset and deleted, whatever the name of the group")
    func offsets() throws {
        try APICluster.run { api in
            try api.createTopic("t", [[1], [1]])
            try api.produce(["a", "b", "c"], at: [1, 2, 3], to: "t")
            try api.play(
                #"""
                GET records?topic=t&limit=1 -> 200 cursor>next
                POST group/offsets?id=a/.. {"cursor":"<next>"} -> 204
                GET group?id=a/.. -> 200 state=Empty; offsets.committed=[1,0]; lag.records=2
                GET records?topic=t&group=a/.. -> 200 records.value.data=[b,c]
                GET v3/consumer-groups/a%2F../lag-summary -> 200 total_lag=2; max_lag_partition_id=0
                GET records?topic=t&order=newest -> 200 cursor>back
                POST group/offsets?id=g {"cursor":"<back>"} -> 400 field=cursor
                POST group/offsets?id=g {} -> 400 field=offsets
                POST group/offsets?id=g {"offsets":[{"topic":"t","partition":2,"offset":0}]}
                    -> 404 field=offsets[0].partition
                POST group/offsets?id=%E8%AE%A2 {"offsets":[{"topic":"t","partition":0,"offset":"3"}]} -> 204
                GET groups?sort=lag_records&order=desc -> 200 data.id=[a/..,订]; data.lag.records=[2,0]
                POST group/reset?id=a/.. {"to":"shift","shift":"9223372036854775807"}
                    -> 200 executed=false; offsets.committed=[1,0]; offsets.new=[3,0]
                POST group/reset?id=a/.. {"to":"latest","offset":1} -> 400 field=offset
                POST group/reset?id=g {"to":"latest"} -> 400 field=topics
                POST group/reset?id=a/.. {"to":"time","time":"2026-01-01T00:00:03Z","execute":true}
                    -> 200 offsets.committed=[1,0]; offsets.new=[2,0]
                DELETE group/offsets?id=a/..&topic=t&partition=1 -> 204
                GET group?id=a/.. -> 200 offsets.committed=[2]
                DELETE group?id=a/.. -> 204
                GET group?id=a/.. -> 404 error=GROUP_ID_NOT_FOUND
                GET groups -> 200 data.id=[订]
                """#)
        }
    }

    @Test("a group with a member shows its assignment, and refuses changes")
    func members() throws {
        try APICluster.run { api in
            try api.createTopic("t")
            try api.play(#"POST group/offsets?id=g {"offsets":[{"topic":"t","partition":0,"offset":0}]} -> 204"#)
            try Self.join(api, subscribingTo: ["t"])
            try api.allow("bob", "DESCRIBE GROUP g")
            try api.play(
                #"""
                GET group?id=g -> 200 members.id=[m]; members.assignment.topic=[[t]]; offsets.member=[m]
                GET v3/consumer-groups/g/consumers/m/assignments -> 200 data.topic_name=[t]
                GET v3/consumer-groups/g/consumers/other -> 404
                bob: GET groups -> 200 data.id=[g]; data.topics=[[]]
                POST group/reset?id=g {"to":"latest"} -> 200 executed=false
                POST group/reset?id=g {"to":"latest","execute":true} -> 409 message~has members
                DELETE group/offsets?id=g&topic=t -> 409 error=GROUP_SUBSCRIBED_TO_TOPIC
                DELETE group?id=g -> 409 error=NON_EMPTY_GROUP
                """#)
        }
    }

    @Test("while the offsets topic cannot be created, no group exists and a commit names the remedy")
    func withoutOffsetsTopic() throws {
        try APICluster.run(["offsets.topic.replication.factor": "2"]) { api in
            try api.createTopic("t")
            try api.produce(["a"], at: [1], to: "t")
            try api.allow("bob", "READ TOPIC t")
            let lookups = [
                "GET group?id=g", "DELETE group?id=g", "DELETE group/offsets?id=g&topic=t", "GET v3/consumer-groups/g",
                "GET v3/consumer-groups/g/lags",
            ]
            for line in lookups { try api.play("\(line) -> 404 error=GROUP_ID_NOT_FOUND\nbob: \(line) -> 403") }
            try api.play(
                #"""
                GET groups -> 200 data=[]
                GET records?topic=t&group=g -> 200 records.value.data=[a]
                bob: GET records?topic=t&group=g -> 403 error=GROUP_AUTHORIZATION_FAILED
                POST group/reset?id=g {"to":"latest","topics":[{"topic":"t"}]}
                    -> 200 offsets.committed=[null]; offsets.new=[1]
                POST group/offsets?id=g {"offsets":[{"topic":"t","partition":0,"offset":1}]}
                    -> 503 message~offsets.topic.replication.factor
                """#)
        }
    }

    @Test("a subscribed partition without an owner and without a commit counts as lag")
    func unownedPartition() throws {
        try APICluster.run { api in
            try api.createTopic("t")
            try api.play(#"POST group/offsets?id=g {"offsets":[{"topic":"t","partition":0,"offset":0}]} -> 204"#)
            try Self.join(api, subscribingTo: ["t", "u"])
            // The member sends no further heartbeat, so it does not get the new topic.
            try api.createTopic("u")
            try api.produce(["a", "b", "c"], at: [1, 2, 3], to: "u")
            try api.play(
                #"""
                GET group?id=g -> 200 offsets.topic=[t,u]; offsets.member=[m,null]; lag.records=3
                GET groups -> 200 data.lag.records=[3]
                """#)
        }
    }

    private static func join(_ api: APICluster, subscribingTo topics: [String]) throws {
        let joined = try api.withKafka { kafka in
            var request = ConsumerGroupHeartbeatRequest()
            request.groupId = "g"
            request.memberId = "m"
            request.rebalanceTimeoutMs = 60_000
            request.subscribedTopicNames = topics
            request.topicPartitions = []
            return try await kafka.request(request, to: .broker(1)).errorCode
        }
        try #require(joined == .noError)
    }
}
