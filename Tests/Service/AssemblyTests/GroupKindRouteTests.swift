import Administration
import Client
import Core
import Messages
import Testing

@testable import Simulation

/// The routes and findings of share groups and streams groups.
struct GroupKindRouteTests {
    private static let creation =
        #"POST group/offsets?id=q {"share":true,"offsets":[{"topic":"t","partition":0,"offset":0}]} -> 204"#

    private static let withoutPauses =
        #"PATCH configs?type=group&name=q {"set":{"apus.share.retry.backoff.ms":"0"}} -> 204"#

    /// A session of the share group `q` in partition 0 of `t`.
    private final class Session {
        private let api: APICluster
        private let topic: TopicID
        private var epoch: Int32 = 0

        init(_ api: APICluster) throws {
            self.api = api
            self.topic = try #require(try api.withKafka { try await Admin($0).topics(["t"]).first?.id })
        }

        /// Acknowledges ranges with 1 (accept) or 2 (release), and returns the number of records that it then acquires.
        @discardableResult
        func fetch(_ count: Int32, after acknowledgements: [(ClosedRange<Offset>, Int8)] = []) throws -> Int64 {
            var partition = ShareFetchRequest.FetchPartition()
            partition.acknowledgementBatches = acknowledgements.map { range, type in
                var batch = ShareFetchRequest.AcknowledgementBatch()
                batch.firstOffset = range.lowerBound
                batch.lastOffset = range.upperBound
                batch.acknowledgeTypes = [type]
                return batch
            }
            var request = ShareFetchRequest()
            request.groupId = "q"
            request.memberId = "m"
            request.shareSessionEpoch = self.epoch
            request.maxWaitMs = 500
            request.minBytes = 1
            request.maxRecords = count
            request.batchSize = 500
            request.shareAcquireMode = 1
            request.topics = [ShareFetchRequest.FetchTopic()]
            request.topics[0].topicId = self.topic
            request.topics[0].partitions = [partition]
            self.epoch += 1
            let response = try self.api.withKafka { [request] in try await $0.request(request, to: .broker(1)) }
            let results = response.responses.flatMap(\.partitions)
            try #require(response.errorCode == .noError && results.allSatisfy { $0.acknowledgeErrorCode == .noError })
            return results.flatMap(\.acquiredRecords).reduce(0) { $0 + ($1.lastOffset - $1.firstOffset + 1) }
        }
    }

    private static func heartbeat(_ api: APICluster, epoch: Int32) throws {
        var request = ShareGroupHeartbeatRequest()
        request.groupId = "q"
        request.memberId = "m"
        request.memberEpoch = epoch
        request.subscribedTopicNames = ["t"]
        let response = try api.withKafka { [request] in try await $0.request(request) }
        try #require(response.errorCode == .noError)
    }

    @Test("a share group shows its start offset, lag and deliveries, and is reset and deleted without members")
    func queue() throws {
        try APICluster.run { api in
            try api.createTopic("t", [[1], [1]])
            try api.produce(["a", "b", "c", "d", "e"], at: [1, 2, 3, 4, 5], to: "t")
            try api.play(Self.creation)
            try api.play(Self.withoutPauses)
            try Self.heartbeat(api, epoch: 0)
            let session = try Session(api)
            #expect(try session.fetch(4) == 4)
            try session.fetch(0, after: [(0...0, 1), (1...1, 2), (2...2, 1)])
            #expect(try session.fetch(1) == 1)
            try api.allow("bob", "DESCRIBE GROUP q")
            try api.play(
                #"""
                GET group?id=q -> 200 type=share; members.id=[m]; offsets.committed=[1,null]; lag.records=3;
                    offsets.in_flight=[2,0]; offsets.redelivered=[1,0]; offsets.member=[null,null]; topology=null
                GET groups -> 200 data.type=[share]; data.topics=[[t]]; data.lag.records=[3]
                GET records?topic=t&group=q -> 200 records.value.data=[b,c,d,e]
                GET v3/consumer-groups -> 200 data=[]
                GET v3/consumer-groups/q -> 404 message~is a share group
                bob: GET groups -> 200 data.id=[q]; data.topics=[[]]
                bob: GET group?id=q -> 403 error=TOPIC_AUTHORIZATION_FAILED
                acme: GET groups -> 200 data=[]
                acme: GET group?id=q -> 403 error=GROUP_AUTHORIZATION_FAILED
                acme: POST group/reset?id=q {"to":"latest"} -> 403
                POST group/reset?id=q {"to":"latest"} -> 200 offsets.committed=[1]; offsets.new=[5]
                POST group/reset?id=q {"to":"latest","execute":true} -> 409 message~has members
                DELETE group/offsets?id=q&topic=t -> 409 error=NON_EMPTY_GROUP
                DELETE group?id=q -> 409 error=NON_EMPTY_GROUP
                """#)
            try Self.heartbeat(api, epoch: -1)
            try api.play(
                #"""
                bob: GET group?id=q -> 200 offsets=[]
                bob: DELETE group/offsets?id=q&topic=t -> 403
                bob: DELETE group?id=q -> 403
                POST group/reset?id=q {"to":"shift","shift":2,"execute":true} -> 200 offsets.new=[3]
                GET group?id=q -> 200 state=Empty; offsets.committed=[3]; lag.records=2
                POST group/offsets?id=q {"offsets":[{"topic":"t","partition":0,"offset":6}]} -> 400 message~at most 5
                DELETE group/offsets?id=q&topic=t&partition=0 -> 400 message~whole topic
                DELETE group/offsets?id=q&topic=t -> 204
                GET group?id=q -> 200 offsets=[]
                DELETE group?id=q -> 204
                GET group?id=q -> 404
                POST group/offsets?id=q {"offsets":[{"topic":"t","partition":0,"offset":0}]} -> 204
                POST group/reset?id=q {"to":"latest","topics":[{"topic":"t"}],"share":true,"execute":true}
                    -> 404 message~not a share group
                """#)
        }
    }

    @Test("a record that stalls its partition is a finding until it is accepted, and rules see the lag of a queue")
    func stall() throws {
        var properties = APICluster.inspection
        properties["group.share.partition.max.record.locks"] = "100"
        try APICluster.run(properties) { api in
            // Inspections then see the real groups.
            api.cluster.environment.collected = { _, _ in }
            try api.createTopic("t")
            try api.produce(Array(repeating: "a", count: 110), at: Array(repeating: 1, count: 110), to: "t")
            try api.play(Self.creation)
            try api.play(Self.withoutPauses)
            let session = try Session(api)
            #expect(try session.fetch(100) == 100)
            #expect(try session.fetch(1) == 0)
            api.pass(.seconds(8))
            try api.play("until GET findings -> 200 inspector=1; data=[]")
            #expect(try session.fetch(1, after: [(1...99, 1)]) == 0)
            try api.play(
                #"""
                until GET findings -> 200 data.check=[queue]; data.subject=[group q]; data.cause~at offset 0
                POST alerts/rules {"name":"a","group":"q","measure":"records","threshold":10} -> 201
                until GET alerts -> 200 data.value~its lag is 11 records
                """#)
            try session.fetch(0, after: [(0...0, 1)])
            try api.play("until GET findings -> 200 data=[]")
        }
    }

    @Test(
        "jobs that keep failing are listed and a finding until a caller with the rights sends them back or discards them"
    )
    func kept() throws {
        var properties = APICluster.inspection
        properties["group.share.delivery.count.limit"] = "2"
        try APICluster.run(properties) { api in
            api.cluster.environment.collected = { _, _ in }
            try api.createTopic("t")
            try api.produce(["a", "b", "c"], at: [1, 2, 3], to: "t")
            try api.play(Self.creation)
            let session = try Session(api)
            #expect(try session.fetch(3) == 3)
            // Released jobs pause by default.
            #expect(try session.fetch(3, after: [(0...2, 2)]) == 0)
            api.pass(.seconds(2))
            for offset in [0, 1, 2] as [Offset] {
                #expect(try session.fetch(3) == 1)
                try session.fetch(0, after: [(offset...offset, 2)])
            }
            for acl in ["DESCRIBE GROUP q", "DESCRIBE_CONFIGS GROUP q", "READ TOPIC t"] { try api.allow("bob", acl) }
            try api.allow("acme", "DESCRIBE CLUSTER kafka-cluster")
            try api.play(
                #"""
                until GET findings -> 200 data.check=[given-up]; data.value~it keeps 3 failed jobs
                acme: GET findings -> 200 data=[]
                """#)
            try api.allow("acme", "ALTER_CONFIGS CLUSTER kafka-cluster")
            try api.play(
                #"""
                until acme: GET findings -> 200 data.check=[given-up]
                until acme: GET reports/today -> 200 findings.check=[given-up]
                acme: POST alerts/silences {"check":"given-up","subject":"group q","duration_seconds":60} -> 201
                acme: GET alerts/silences -> 200 data.check=[given-up]
                GET group?id=q -> 200 offsets.given_up=[3]; offsets.last_given_up=[2]; lag.records=3
                bob: GET group/dead-letters?id=q&limit=2 -> 200 data.id=[t:0:0,t:0:1]; data.time=[null,null];
                    data.delivery_count=[2,2]; cursor=0:2-9223372036854775807
                GET group/dead-letters?id=q&cursor=0:2-9223372036854775807 -> 200 data.id=[t:0:2]; cursor=null
                bob: GET group/dead-letters?id=q&search=b -> 200 data.id=[t:0:1]; data.value.data=[b]
                bob: POST group/redrive?id=q {"all":true} -> 403 message~needs Read
                POST group/redrive?id=q {"letters":["t:0:0","t:0:9","0:1"],"discard":true} -> 200 done=1; failed=2
                POST group/redrive?id=q {"all":true} -> 200 done=2
                POST group/redrive?id=q {"all":true} -> 200 done=0
                until GET findings -> 200 data=[]
                """#)
            api.pass(.seconds(3))
            for offset in [1, 2] as [Offset] {
                #expect(try session.fetch(3) == 1)
                try session.fetch(0, after: [(offset...offset, 1)])
            }
            try api.play("until GET group?id=q -> 200 offsets.committed=[3]; offsets.end=[3]")
        }
    }

    @Test("a streams group shows why it is not ready, its topology and its tasks")
    func streams() throws {
        try APICluster.run(["group.streams.initial.rebalance.delay.ms": "0"]) { api in
            try api.createTopic("a", [[1], [1]])
            try api.play(#"POST group/offsets?id=s {"offsets":[{"topic":"a","partition":0,"offset":0}]} -> 204"#)
            try api.produce(["x"], at: [1], to: "a")
            try Self.streamsHeartbeat(api, epoch: 0)
            try api.allow("bob", "DESCRIBE GROUP s", "DESCRIBE TOPIC a")
            try api.play(
                #"""
                GET group?id=s -> 200 type=streams; state=NotReady; not_ready~source topics b are missing;
                    topology.source_topics=[[a,b]]; members.tasks.active=[[]]; lag.records=1
                GET groups -> 200 data.type=[streams]; data.lag.records=[1]
                bob: GET group?id=s -> 403 error=TOPIC_AUTHORIZATION_FAILED
                POST group/reset?id=s {"to":"latest","execute":true} -> 409 message~has members
                """#)
            try api.createTopic("b")
            api.pass(.seconds(2))
            try Self.streamsHeartbeat(api, epoch: 0)
            try api.play(
                #"""
                GET group?id=s -> 200 not_ready=null; members.tasks.process_id=[p];
                    members.tasks.active.partition=[[0,1]]; offsets.topic=[a,a,b]; offsets.member=[m,m,m]
                """#)
            try Self.streamsHeartbeat(api, epoch: -1)
            try api.play(
                #"""
                POST group/reset?id=s {"to":"latest","execute":true} -> 200 offsets.new=[1]
                GET group?id=s -> 200 type=streams; state=Empty; lag.records=0
                DELETE group/offsets?id=s&topic=a -> 204
                DELETE group?id=s -> 204
                GET groups -> 200 data=[]
                """#)
        }
    }

    private static func streamsHeartbeat(_ api: APICluster, epoch: Int32) throws {
        var request = StreamsGroupHeartbeatRequest()
        request.groupId = "s"
        request.memberId = "m"
        request.memberEpoch = epoch
        if epoch == 0 {
            var subtopology = StreamsGroupHeartbeatRequest.Subtopology()
            subtopology.subtopologyId = "0"
            subtopology.sourceTopics = ["a", "b"]
            request.topology = StreamsGroupHeartbeatRequest.Topology()
            request.topology?.subtopologies = [subtopology]
            request.processId = "p"
            request.rebalanceTimeoutMs = 60_000
            for list in [\StreamsGroupHeartbeatRequest.activeTasks, \.standbyTasks, \.warmupTasks] {
                request[keyPath: list] = []
            }
        }
        let response = try api.withKafka { [request] in try await $0.request(request) }
        try #require(response.errorCode == .noError)
    }
}
