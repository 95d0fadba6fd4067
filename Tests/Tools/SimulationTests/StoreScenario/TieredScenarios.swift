import Broker
import Core
import Metadata
import Replicas
import SimulatedStorage
import Simulation
import Synchronization
import System
import Testing
import Wire

@testable import Assembly

/// Situations in which a tiered partition could delete the only copy of its records. A segment has about 15 records.
struct TieredScenarios {
    private let cluster = ClusterShape.brokers(3).withObjectStore.with("auto.leader.rebalance.enable", "false")

    private func tiered(_ more: [String: String] = [:]) -> [String: String] {
        WorkloadTopic.tiered.merging(["local.retention.bytes": "1"]) { $1 }.merging(more) { $1 }
    }

    @Test("The last manifest of a replaced leader lets no replica delete a segment", arguments: [false, true])
    func deposedManifest(isFollowerCutOff: Bool) throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1, 2, 3], self.tiered())
            try s.wait(until: "there is a manifest") { s.manifest(of: events) != nil }
            let old = s.hold(.put, s.folder(.manifest, of: events), of: 1)
            try s.write(20, to: events)
            try s.wait(for: old)
            try s.inflict(.cut(1, ClusterShape.controller))
            if isFollowerCutOff { try s.inflict(.cut(3, ClusterShape.controller)) }
            let new = s.hold(.put, s.folder(.manifest, of: events), of: 2)
            try s.elect(2, for: events)
            try s.wait(for: new)
            try s.release(old)
            try s.pass(.seconds(1))
            #expect(s.manifest(of: events)?.endOffset ?? 0 > 0)
            #expect([1, 2, 3].map { s.replica(of: events, on: $0)?.localStartOffset } == [0, 0, 0])
            try s.release(new)
        }
    }

    @Test("A new leader finds what the old one confirms until its notice is in the store")
    func lateNotice() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1, 2, 3], self.tiered())
            try s.wait(until: "there is a manifest") { s.manifest(of: events) != nil }
            let segment = s.hold(.put, s.folder(.segment, of: events), of: 1)
            try s.write(20, to: events)
            try s.wait(for: segment)
            try s.inflict(.cut(1, ClusterShape.controller))
            let notice = s.hold(.put, ObjectKeys.notices, of: 2)
            let uploads = s.hold(.put, s.folder(.segment, of: events), of: 2)
            try s.elect(2, for: events)
            try s.pass(.milliseconds(200))
            try s.release(segment)
            try s.waitForLocalDeletion(of: events, on: 1)
            try s.release(notice)
            try s.wait(until: "the new leader has a manifest") { s.manifest(of: events)?.id.epoch == 1 }
            #expect(s.manifest(of: events)?.endOffset == s.replica(of: events, on: 1)?.localStartOffset)
            try s.release(uploads)
        }
    }

    @Test("An added replica copies nothing that is uploaded, and leads although it rolls at other offsets")
    func addedReplica() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1, 2], self.tiered(["local.retention.bytes": "-1"]))
            try s.write(20, to: events)
            let reading = s.hold(.list, s.folder(.manifest, of: events), of: 3)
            try s.reassign(events, to: [1, 2, 3])
            try s.wait(until: "the tail is uploaded") { s.manifest(of: events)?.endOffset == 20 }
            try s.release(reading)
            try s.wait(until: "it is in sync") { s.replica(of: events, on: 1)?.isr == [1, 2, 3] }
            #expect(s.replica(of: events, on: 3).map { [$0.logStartOffset, $0.localStartOffset] } == [0, 20])
            for leader: NodeID in [3, 2] {
                try s.write(20, to: events)
                try s.pass(.milliseconds(300))
                try s.elect(leader, for: events)
            }
        }
    }

    @Test("A follower behind the leader's local start continues at the end of the manifest")
    func laggingFollower() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1, 2, 3], self.tiered())
            try s.write(3, to: events)
            try s.inflict(.kill(3))
            try s.write(20, to: events)
            try s.waitForLocalDeletion(of: events, on: 1)
            try s.heal()
            try s.wait(until: "it is in sync") { s.replica(of: events, on: 1)?.isr == [1, 2, 3] }
            #expect(s.replica(of: events, on: 3)?.localStartOffset == s.manifest(of: events)?.endOffset)
            try s.elect(3, for: events)
        }
    }

    @Test("While a follower reads the store, the leader acknowledges writes and keeps its segments")
    func slowSkip() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1, 2, 3], self.tiered())
            try s.write(3, to: events)
            try s.inflict(.kill(3))
            try s.write(20, to: events)
            try s.waitForLocalDeletion(of: events, on: 1)
            let reading = s.hold(.list, s.folder(.manifest, of: events), of: 3)
            try s.heal()
            try s.wait(for: reading)
            let start = try #require(s.replica(of: events, on: 1)?.localStartOffset)
            try s.write(40, to: events)
            try s.waitForLocalDeletion(of: events, on: 2, beyond: start)
            #expect(s.replica(of: events, on: 1)?.localStartOffset == start)
            try s.release(reading)
            try s.waitForLocalDeletion(of: events, on: 1, beyond: start)
            #expect(s.replica(of: events, on: 1)?.isr == [1, 2, 3])
        }
    }

    @Test("An unclean leader continues at the end of the store, and serves only after its own manifest")
    func uncleanLeader() throws {
        try Scenario.run(self.cluster.with("replica.lag.time.max.ms", "500")) { s in
            let configs = self.tiered(["unclean.leader.election.enable": "true", "min.insync.replicas": "1"])
            let events = try s.topic("events", on: [1, 2], configs)
            try s.write(3, to: events)
            try s.inflict(.cut(1, 2))
            try s.append(to: events)
            try s.wait(until: "broker 1 is alone") { s.replica(of: events, on: 1)?.isr == [1] }
            try s.write(20, to: events)
            try s.waitForLocalDeletion(of: events, on: 1)
            let end = s.manifest(of: events)?.endOffset
            let manifest = s.hold(.put, s.folder(.manifest, of: events), of: 2)
            try s.inflict(.kill(1))
            try s.wait(for: manifest)
            #expect(s.replica(of: events, on: 2)?.role == .offline)
            try s.release(manifest)
            #expect(try s.replica(of: events, on: s.leader(of: events))?.logEndOffset == end)
            try s.write(to: events)
        }
    }

    @Test("The log start stays through a restart while the store is down")
    func restartWithoutStore() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.tiered())
            try s.write(20, to: events)
            try s.waitForLocalDeletion(of: events, on: 1)
            let localStart = try #require(s.replica(of: events, on: 1)?.localStartOffset)
            try s.inflict(.storeDown)
            try s.strike(.kill(1))
            try s.wait(until: "the log is open") { s.replica(of: events, on: 1) != nil }
            try s.pass(.milliseconds(500))
            #expect(s.replica(of: events, on: 1).map { [$0.logStartOffset, $0.localStartOffset] } == [0, localStart])
            try s.heal()
            try s.write(20, to: events)
            try s.waitForLocalDeletion(of: events, on: 1, beyond: localStart)
            #expect(s.manifest(of: events)?.logStartOffset == 0)
        }
    }

    @Test("When all records are deleted, the next owner still knows the end offset and the producers")
    func allDeleted() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], WorkloadTopic.cloud)
            try s.write(4, to: events)
            let batch = s.idempotentBatch()
            try s.result(of: s.beginWrite(batch, to: events, at: 1))
            #expect(try s.deleteRecords(of: events, before: 5) == .noError)
            #expect(s.manifest(of: events)?.segments == [])
            try s.move(events, to: 2)
            #expect(try s.result(of: s.beginWrite(batch, to: events, at: s.leader(of: events))) == .noError)
            #expect(s.replica(of: events, on: 2).map { [$0.logStartOffset, $0.logEndOffset] } == [5, 5])
        }
    }

    @Test("A replica that returns after a tombstone was compacted away does not bring the key back")
    func returningReplica() throws {
        try Scenario.run(self.cluster) { s in
            let configs = self.tiered([
                "cleanup.policy": "compact", "delete.retention.ms": "1", "min.cleanable.dirty.ratio": "0.01",
                "local.retention.bytes": "-1",
            ])
            let table = try s.topic("table", on: [1, 2, 3], configs)
            try s.write(key: "gone", to: table)
            try s.inflict(.kill(3))
            try s.writeTombstone(of: "gone", to: table)
            for _ in 0..<2 {
                let compacted = s.manifest(of: table)?.compactedEnd ?? 0
                try s.write(18, key: "other", to: table)
                try s.waitForLocalDeletion(of: table, on: 1, beyond: compacted)
            }
            #expect(s.manifest(of: table)?.byteCount ?? .max < 250)
            try s.heal()
            try s.wait(until: "it is in sync") { s.replica(of: table, on: 1)?.isr == [1, 2, 3] }
            #expect(s.replica(of: table, on: 3)?.localStartOffset ?? 0 > 1)
            try s.elect(3, for: table)
        }
    }

    @Test("A segment that a late put creates again is deleted again, but not one that is on its way into a manifest")
    func latePut() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.tiered())
            try s.write(20, to: events)
            try s.waitForLocalDeletion(of: events, on: 1)
            let key = try #require(s.store.keys(prefix: s.folder(.segment, of: events)).first)
            let bytes = s.store.object(key)
            #expect(try s.deleteRecords(of: events, before: 20) == .noError)
            try s.wait(until: "the segment is deleted") { s.store.object(key) == nil }
            s.store.set(key, to: bytes)
            let manifest = s.hold(.put, s.folder(.manifest, of: events), of: 1)
            try s.write(15, to: events)
            try s.wait(for: manifest)
            try s.wait(until: "it is deleted again") { s.store.object(key) == nil }
            try s.release(manifest)
        }
    }

    @Test("The collector deletes a topic whose name is used again, but none that is newer than its metadata")
    func collector() throws {
        try Scenario.run(self.cluster.with("apus.log.stray.delete.delay.ms", "0")) { s in
            let old = try s.topic("events", on: [2], self.tiered())
            try s.write(20, to: old)
            try s.waitForLocalDeletion(of: old, on: 2)
            let prefix = ObjectKeys.topic(s.id(of: old).topicID)
            try s.inflict(.cutFromNodes(1))
            try s.deleteTopic(of: old)
            try s.changeBin(.purge, of: old)
            let new = try s.topic("events", on: [2], self.tiered())
            try s.write(20, to: new)
            try s.waitForLocalDeletion(of: new, on: 2)
            try s.pass(.milliseconds(2200))
            try s.heal()
            try s.wait(until: "the old objects are gone") { s.store.keys(prefix: prefix).isEmpty }
            #expect(s.manifest(of: new)?.endOffset ?? 0 > 0)
        }
    }

    @Test("A store without the cluster's identity is refused by name, and gets no object", arguments: [false, true])
    func wrongStore(isForeign: Bool) throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1, 2, 3], self.tiered())
            // The next leader has then accepted the store once.
            try s.write(20, to: events)
            try s.waitForLocalDeletion(of: events, on: 2)
            let own = s.store.keys(prefix: ObjectKeys.identities).map { ($0, s.store.object($0)) }
            let foreign = StoreIdentity(id: KafkaUUID(high: 1, low: 1), clusterID: "other")
            for (key, _) in own { s.store.set(key, to: nil) }
            if isForeign { s.store.set(foreign.key, to: ByteSlice(foreign.encoded().flatMap(\.array))) }
            let before = s.store.keys(prefix: ObjectKeys.topics)
            try s.elect(2, for: events)
            try s.write(20, to: events)
            try s.pass(.milliseconds(500))
            let reason = isForeign ? "belongs to the cluster other" : "lacks identity/"
            #expect(
                s.node(2).node?.storeProblem?.split(separator: " ").dropFirst(3).joined(separator: " ").hasPrefix(
                    reason) == true)
            #expect(s.store.keys(prefix: ObjectKeys.topics) == before)
            s.store.set(foreign.key, to: nil)
            for (key, bytes) in own { s.store.set(key, to: bytes) }
            try s.waitForLocalDeletion(of: events, on: 2, beyond: 20)
            #expect(s.node(2).node?.storeProblem == nil)
        }
    }

    @Test("A leader that finds only an old manifest leaves the store alone until the later ones are back")
    func lostManifests() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1, 2, 3], self.tiered())
            try s.write(20, to: events)
            try s.waitForLocalDeletion(of: events, on: 2)
            let old = try #require(s.manifest(of: events))
            let oldBytes = s.store.object(old.key)
            try s.write(20, to: events)
            try s.waitForLocalDeletion(of: events, on: 2, beyond: old.endOffset)
            try s.wait(until: "the old manifest is deleted") { s.store.object(old.key) == nil }
            let later = s.store.keys(prefix: s.folder(.manifest, of: events)).filter { $0 > old.key }
                .map { ($0, s.store.object($0)) }
            for (key, _) in later { s.store.set(key, to: nil) }
            s.store.set(old.key, to: oldBytes)
            let before = s.store.keys(prefix: ObjectKeys.topics)
            try s.elect(2, for: events)
            try s.wait(until: "the leader reports the gap") { s.node(2).node?.storeProblem != nil }
            try s.write(20, to: events)
            #expect(s.store.keys(prefix: ObjectKeys.topics) == before)
            for (key, bytes) in later { s.store.set(key, to: bytes) }
            try s.waitForLocalDeletion(of: events, on: 2, beyond: 40)
            #expect(s.node(2).node?.storeProblem == nil)
        }
    }

    @Test("A tiered topic takes no batch that is too large for an object")
    func largestBatch() throws {
        try Scenario.run(self.cluster) { s in
            let large = ["max.message.bytes": "1000000000"]
            let topics = [try s.topic("local", on: [1], large), try s.topic("tiered", on: [1], self.tiered(large))]
            for topic in topics { try s.leader(of: topic) }
            let limits = topics.map { topic in
                s.node(1).node?.replicas.first { $0.topicPartition == topic }?.validator.rules.messageBytesMax
            }
            #expect(limits == [1_000_000_000, ObjectLimits.partBytesMax])
        }
    }

    @Test("A fetcher that learns of a replica before the tier does is not told that there is no manifest")
    func earlyRefresh() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1, 2], self.tiered())
            try s.wait(until: "there is a manifest") { s.manifest(of: events) != nil }
            let parts = try #require(s.node(2).node?.parts.broker?.records)
            let (own, replica) = (try #require(parts.tier), try #require(parts.replication.replicas[s.id(of: events)]))
            // A simulated loop is never interrupted, so the node's own tier cannot be late.
            let late = RemoteTier(
                store: own.store, loop: own.loop, clusterID: parts.node.clusterID, services: parts.replication)
            defer { late.abandon() }
            let isAnswered = Mutex(false)
            late.refresh(replica) { isAnswered.withLock { $0 = true } }
            try s.pass(.seconds(1))
            #expect(!isAnswered.withLock { $0 })
            let image = own.image
            late.replicasUpdated(
                MetadataPublication(image: image, delta: MetadataDelta(from: MetadataImage(), to: image)))
            try s.wait(until: "the fetcher is answered") { isAnswered.withLock { $0 } }
        }
    }

    @Test("Uploads keep to remote.log.manager.copy.max.bytes.per.second")
    func copyRate() throws {
        try Scenario.run(self.cluster.with("remote.log.manager.copy.max.bytes.per.second", "2000")) { s in
            let events = try s.topic("events", on: [1], self.tiered())
            try s.write(50, to: events)
            let time = try s.wait(until: "three segments are uploaded") {
                s.manifest(of: events)?.segments.count ?? 0 >= 3
            }
            #expect((2000...4000).contains(time.milliseconds))
        }
    }
}
