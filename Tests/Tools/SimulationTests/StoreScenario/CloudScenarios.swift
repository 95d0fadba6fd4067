import Assembly
import Core
import Metadata
import Replicas
import SimulatedStorage
import Simulation
import System
import TestSupport
import Testing
import Wire

/// Changes of the owner at which a cloud partition could lose records, or acknowledge some that its next owner lacks.
struct CloudScenarios {
    /// Owners change only when the script or a failure asks for it.
    private let cluster = ClusterShape.brokers(3).withObjectStore.with("auto.leader.rebalance.enable", "false")
    private let cloud = ["apus.storage": "cloud", "file.delete.delay.ms": "100"]

    private func end(of partition: TopicPartition, _ s: Scenario) throws -> Offset? {
        s.replica(of: partition, on: try s.leader(of: partition))?.logEndOffset
    }

    /// A broker whose first trial of the store with a silent peer is still running takes nothing over until the peer is fenced.
    private func awaitTrial(of broker: NodeID, with peer: NodeID, _ s: Scenario) throws {
        let prefix = "trials/\(broker)/\(peer)/"
        try s.wait(until: "\(broker) has begun a trial with \(peer)") { !s.store.keys(prefix: prefix).isEmpty }
        try s.wait(until: "the trial has ended") { s.store.keys(prefix: prefix).isEmpty }
    }

    @Test("A leader that was replaced acknowledges nothing, although its put succeeds", arguments: [Int16(-1), 1])
    func deposedLeader(acks: Int16) throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try self.awaitTrial(of: 2, with: 1, s)
            try s.write(2, to: events)
            try s.inflict(.cutFromNodes(1))
            try s.move(events, to: 2)
            try s.write(to: events)
            let objects = s.store.keys(prefix: s.writeAheadLog(of: 1))
            let stale = s.beginWrite(to: events, at: 1, acks: acks)
            try s.wait(until: "the put has succeeded") { s.store.keys(prefix: s.writeAheadLog(of: 1)) != objects }
            try s.pass(.milliseconds(200))
            try s.heal()
            #expect(try s.result(of: stale) == .notLeaderOrFollower)
        }
    }

    @Test("A leader that is paused between its put and its look acknowledges nothing after a takeover")
    func pausedLeader() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try self.awaitTrial(of: 2, with: 1, s)
            try s.write(to: events)
            let put = s.hold(.put, ObjectKeys.writeAheadLogs, of: 1)
            let stale = s.beginWrite(to: events, at: 1)
            try s.wait(for: put)
            try s.inflict(.pause(1))
            try s.move(events, to: 2)
            try s.write(to: events)
            try s.release(put)
            try s.heal()
            #expect(try s.result(of: stale) == .notLeaderOrFollower)
            #expect(try self.end(of: events, s) == 2)
        }
    }

    @Test("What the old leader acknowledges until the notice is in the store, its successor has")
    func lateNotice() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try self.awaitTrial(of: 2, with: 1, s)
            try s.write(to: events)
            try s.inflict(.cutFromNodes(1))
            let notice = s.hold(.put, ObjectKeys.notices, of: 2)
            try s.move(events, to: 2)
            try s.pass(.milliseconds(200))
            #expect(try s.result(of: s.beginWrite(to: events, at: 1)) == .noError)
            try s.release(notice)
            #expect(try self.end(of: events, s) == 2)
        }
    }

    @Test("An object after a missing one is neither acknowledged nor replayed, also when the missing one lands late")
    func gap() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.write(to: events)
            let put = s.hold(.put, ObjectKeys.writeAheadLogs, of: 1, countMax: 1)
            try s.append(to: events)
            try s.wait(for: put)
            try s.append(to: events)
            try s.wait(until: "the later object has landed") { s.store.keys(prefix: s.writeAheadLog(of: 1)).count == 2 }
            try s.pass(.milliseconds(200))
            #expect(s.replica(of: events, on: 1)?.highWatermark == 1)
            try s.inflict(.kill(1))
            #expect(try self.end(of: events, s) == 1)
            try s.write(to: events)
            try s.release(put)
            try s.heal()
            try s.wait(until: "broker 1 is back") { s.node(1).node?.health.isServing == true }
            try s.move(events, to: 1)
            #expect(try self.end(of: events, s) == 2)
        }
    }

    @Test("An object that a late put creates again after its deletion is deleted again")
    func lateDuplicate() throws {
        try Scenario.run(self.cluster.with("apus.cloud.stream.bytes", "1024")) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.write(to: events)
            let key = try #require(s.store.keys(prefix: s.writeAheadLog(of: 1)).first)
            let bytes = s.store.object(key)
            try s.write(8, to: events)
            try s.wait(until: "the first object is freed") { s.store.object(key) == nil }
            s.store.set(key, to: bytes)
            try s.wait(until: "it is deleted again") { s.store.object(key) == nil }
        }
    }

    @Test("A broker that gets a partition back ignores its old log, chunks and puts")
    func thereAndBack() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try self.awaitTrial(of: 2, with: 1, s)
            try s.write(2, to: events)
            let put = s.hold(.put, ObjectKeys.writeAheadLogs, of: 1)
            let stale = s.beginWrite(to: events, at: 1)
            try s.wait(for: put)
            // Broker 1 learns of both moves at once, so it keeps its replica.
            try s.inflict(.cutFromNodes(1))
            try s.move(events, to: 2)
            try s.leader(of: events)
            try s.move(events, to: 1)
            try s.heal()
            #expect(try s.result(of: stale) == .notLeaderOrFollower)
            #expect(try self.end(of: events, s) == 2)
            try s.release(put)
            try s.write(to: events)
            try s.move(events, to: 3)
            #expect(try self.end(of: events, s) == 3)
        }
    }

    @Test(
        "A new leader dies at a step of its takeover, and that request lands during the next one",
        arguments: scaled(4..<6, thorough: 0..<7))
    func interruptedTakeover(step: Int) throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.write(3, to: events)
            let (manifests, segments) = (
                ObjectKeys.folder(.manifest, of: s.id(of: events)), ObjectKeys.folder(.segment, of: s.id(of: events))
            )
            let steps: [(ObjectOperation, String)] = [
                (.put, ObjectKeys.notices), (.get, manifests), (.list, s.writeAheadLog(of: 1)),
                (.get, s.writeAheadLog(of: 1)),
                (.put, segments), (.put, manifests), (.list, ObjectKeys.notices),
            ]
            let held = s.hold(steps[step].0, steps[step].1, of: 2)
            try s.move(events, to: 2)
            try s.wait(for: held)
            try s.inflict(.kill(2))
            try s.move(events, to: 3)
            try s.release(held)
            #expect(try self.end(of: events, s) == 3)
        }
    }

    @Test("The old leader frees its write-ahead log for other partitions, but keeps what the successor has not read")
    func slowSuccessor() throws {
        try Scenario.run(self.cluster.with("apus.cloud.stream.bytes", "4000")) { s in
            let moving = try s.topic("moving", on: [1], self.cloud)
            let staying = try s.topic("staying", on: [1], self.cloud)
            try s.write(2, to: moving)
            let reads = s.hold(.get, s.writeAheadLog(of: 1), of: 2)
            try s.move(moving, to: 2)
            try s.wait(for: reads)
            try s.write(30, to: staying)
            try s.pass(.milliseconds(500))
            #expect(s.manifest(of: staying)?.endOffset ?? 0 > 0)
            try s.release(reads)
            #expect(try self.end(of: moving, s) == 2)
        }
    }

    @Test("The small tail of an idle partition is carried instead of uploaded, and a successor finds it")
    func carriedTail() throws {
        try Scenario.run(self.cluster.with("apus.cloud.stream.bytes", "4000")) { s in
            let idle = try s.topic("idle", on: [1], self.cloud)
            let busy = try s.topic("busy", on: [1], self.cloud)
            try s.write(2, to: idle)
            let first = try #require(s.store.keys(prefix: s.writeAheadLog(of: 1)).first)
            try s.write(20, to: busy)
            try s.wait(until: "the first object is freed") { s.store.object(first) == nil }
            try s.write(to: idle)
            #expect(s.manifest(of: idle)?.endOffset == 0)
            try s.inflict(.kill(1))
            #expect(try [self.end(of: idle, s), self.end(of: busy, s)] == [3, 20])
        }
    }

    @Test("The last manifest of a replaced leader frees no chunk", arguments: [false, true])
    func untrustedManifest(isWriterDead: Bool) throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.write(2, to: events)
            let manifest = s.hold(.put, ObjectKeys.folder(.manifest, of: s.id(of: events)), of: 2)
            try s.move(events, to: 2)
            try s.wait(for: manifest)
            let listing = s.hold(.list, s.writeAheadLog(of: 1), of: 3)
            try s.move(events, to: 3)
            try s.wait(for: listing)
            if isWriterDead { try s.inflict(.kill(1)) }
            try s.release(manifest)
            try s.pass(.milliseconds(1500))
            try s.release(listing)
            #expect(try self.end(of: events, s) == 2)
        }
    }

    @Test("The collector keeps the chunks of a topic that is newer than its metadata")
    func newerTopic() throws {
        try Scenario.run(self.cluster) { s in
            try s.write(to: s.topic("old", on: [3], self.cloud))
            try s.inflict(.cutFromNodes(1))
            try s.strike(.kill(2))
            try s.wait(until: "broker 2 is back") { s.node(2).node?.health.isServing == true }
            try s.write(to: s.topic("first", on: [2], self.cloud))
            // The collector has listed the topics before this one is created.
            let listing = s.hold(.list, s.writeAheadLog(of: 2), of: 1)
            try s.wait(for: listing)
            try s.write(to: s.topic("events", on: [2], self.cloud))
            try s.release(listing)
            try s.pass(.milliseconds(500))
            try s.heal()
            try s.pass(.seconds(1))
        }
    }

    @Test("A batch that was stored but not acknowledged exists once after its producer has repeated it")
    func repeatedBatch() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.leader(of: events)
            let look = s.hold(.list, ObjectKeys.notices, of: 1)
            let batch = s.idempotentBatch()
            _ = s.beginWrite(batch, to: events, at: 1)
            try s.wait(until: "the batch is stored") { !s.store.keys(prefix: s.writeAheadLog(of: 1)).isEmpty }
            try s.inflict(.kill(1))
            try s.release(look)
            #expect(try s.result(of: s.beginWrite(batch, to: events, at: s.leader(of: events))) == .noError)
            #expect(try self.end(of: events, s) == 1)
        }
    }

    @Test("A transaction stays open through uploads and takeovers, and holds the last stable offset")
    func openTransaction() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            let producer = try s.transactionalProducer(on: [3, 2])
            try s.write(to: events)
            try producer.write(to: events)
            for owner: NodeID in [2, 1] {
                try s.write(to: events)
                try s.move(events, to: owner)
                #expect(try s.lastStableOffset(of: events) == 1)
            }
            try producer.write(to: events)
            try producer.commit()
            try s.wait(until: "the marker is committed") { s.replica(of: events, on: 1)?.highWatermark == 6 }
            #expect(try s.lastStableOffset(of: events) == 6)
        }
    }

    @Test("A commit shows in other partitions only when the store has its markers in the cloud partitions")
    func cloudMarkersFirst() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            let local = try s.topic("local", on: [2, 3])
            let producer = try s.transactionalProducer(on: [3, 2])
            try producer.write(to: events)
            try producer.write(to: local)
            let held = s.hold(.put, s.writeAheadLog(of: 1), of: 1)
            let commit = producer.beginCommit(at: 3)
            try s.wait(for: held)
            try s.pass(.seconds(1))
            #expect(try s.lastStableOffset(of: local) == 0)
            try s.release(held)
            try s.wait(until: "the marker is committed") { s.replica(of: local, on: 2)?.highWatermark == 2 }
            #expect(try s.result(of: commit) == .noError)
        }
    }

    @Test("A commit is acknowledged only when the store has its marker", arguments: [false, true])
    func commitAwaitsStore(isModern: Bool) throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            let producer = try s.transactionalProducer(on: [3, 2], isModern: isModern)
            try producer.write(to: events)
            let held = s.hold(.put, s.writeAheadLog(of: 1), of: 1)
            let commit = producer.beginCommit(at: 3)
            try s.wait(for: held)
            try s.pass(.seconds(1))
            #expect(commit.result == nil)
            try s.release(held)
            #expect(try s.result(of: commit) == .noError)
            #expect(s.replica(of: events, on: 1)?.highWatermark == 2)
        }
    }

    @Test("Without the store, a commit gets a retriable error, and succeeds later", arguments: [false, true])
    func commitWithoutStore(isModern: Bool) throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            let producer = try s.transactionalProducer(on: [3, 2], isModern: isModern)
            try producer.write(to: events)
            try s.inflict(.storeDown)
            #expect(try producer.commit(at: 3) == .concurrentTransactions)
            #expect(try producer.commit(at: 3) == .concurrentTransactions)
            try s.heal()
            try producer.commit()
            #expect(try s.lastStableOffset(of: events) ?? 0 >= 2)
        }
    }

    @Test(
        "The markers of a commit in one epoch have the fingerprints of all owners, also if one has just failed",
        arguments: [false, true])
    func commitProofs(ownerFails: Bool) throws {
        try Scenario.run(self.cluster) { s in
            let partitions = [try s.topic("debit", on: [1], self.cloud), try s.topic("credit", on: [2], self.cloud)]
            let producer = try s.transactionalProducer(on: [3, 1])
            for partition in partitions { try producer.write(to: partition) }
            if ownerFails { try s.inflict(.kill(2)) }
            try producer.commit()
            try s.wait(until: "both markers are committed") {
                partitions.allSatisfy { partition in
                    [1, 2, 3].contains { s.replica(of: partition, on: $0)?.highWatermark ?? 0 >= 2 }
                }
            }
            let fingerprints = partitions.map { CommitProof.fingerprint(of: s.id(of: $0), firstOffset: 0) }
            let expected = fingerprints.map { CommitProof(fingerprint: $0, sum: fingerprints.reduce(0, &+)) }
            #expect(try self.storedProofs(s).isSuperset(of: expected))
        }
    }

    private func storedProofs(_ s: Scenario) throws -> Set<CommitProof> {
        var proofs: Set<CommitProof> = []
        for key in [1, 2, 3].flatMap({ s.store.keys(prefix: s.writeAheadLog(of: $0)) }) {
            for chunk in try WriteAheadObject(try #require(s.store.object(key)), key: key).chunks {
                for batch in RecordBatchSequence(chunk.batches) where batch.header.isControl {
                    var records = try RecordIterator(batch, scratch: CompressionScratch())
                    if let record = try records.next(), let proof = try CommitProof(of: record) { proofs.insert(proof) }
                }
            }
        }
        return proofs
    }

    @Test("Without the store, cloud topics wait and then refuse, local topics work, and brokers stop and start")
    func absentStore() throws {
        try Scenario.run(self.cluster.with("apus.cloud.pending.bytes", "1024")) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            let local = try s.topic("local", on: [1, 2, 3])
            try s.write(to: events)
            try s.inflict(.storeDown)
            try s.append(6, to: events)
            try s.pass(.milliseconds(50))
            #expect(try s.result(of: s.beginWrite(to: events, at: 1)) == .notEnoughReplicas)
            #expect(s.replica(of: events, on: 1)?.highWatermark == 1)
            try s.write(to: local)
            try s.restart(1)
            try s.write(to: local)
            try s.heal()
            try s.write(to: events)
        }
    }

    @Test("Nothing is lost with the disks of all brokers")
    func wipedDisks() throws {
        var cluster = self.cluster
        cluster.hasOnlyCloudTopics = true
        try Scenario.run(cluster) { s in
            let events = try s.topic("events", on: [1], WorkloadTopic.cloud)
            try s.write(25, to: events)
            try s.inflict(.replaceDisk(1), .replaceDisk(2), .replaceDisk(3))
            try s.heal()
            #expect(try self.end(of: events, s) == 25)
        }
    }

    @Test("A partition continues in another log directory, and its broker starts again with both logs")
    func failedDirectory() throws {
        var cluster = ClusterShape.brokers(1).withObjectStore
        cluster.nodes[0].logDirectoryCount = 2
        try Scenario.run(cluster) { s in
            let first = try s.topic("first", on: [1], self.cloud)
            let second = try s.topic("second", on: [1], self.cloud)
            for partition in [first, second] { try s.write(to: partition) }
            // The broker starts without the log directory of the second topic.
            try s.inflict(.tamper(1, .unreadableDirectory))
            for partition in [first, second] { try s.write(to: partition) }
            try s.heal()
            #expect(try [self.end(of: first, s), self.end(of: second, s)] == [2, 2])
            // The log directory of the first topic fails while the broker runs.
            s.node(1).failDisk(.write, true)
            let refused = s.beginWrite(to: first, at: 1)
            try s.wait(until: "a log directory has failed") { s.node(1).hasFailedLog }
            s.node(1).failDisk(.write, false)
            #expect(try s.result(of: refused) == .kafkaStorageError)
            try s.write(to: first)
        }
    }

    @Test("A partition is not served while an object of its write-ahead log is damaged")
    func damagedObject() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.write(2, to: events)
            let key = try #require(s.store.keys(prefix: s.writeAheadLog(of: 1)).last)
            let bytes = try #require(s.store.object(key))
            s.store.set(key, to: bytes[0..<bytes.count - 1])
            try s.move(events, to: 2)
            try s.pass(.seconds(1))
            #expect(s.replica(of: events, on: 2)?.role == .offline)
            s.store.set(key, to: bytes)
            #expect(try self.end(of: events, s) == 2)
        }
    }

    @Test(
        "A partition is not served while its write-ahead log lacks acknowledged records, and their successors are kept")
    func missingObject() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.write(3, to: events)
            let key = s.store.keys(prefix: s.writeAheadLog(of: 1))[1]
            let bytes = s.store.object(key)
            s.store.set(key, to: nil)
            try s.move(events, to: 2)
            try s.wait(until: "the takeover has failed") { s.node(2).node?.storeProblem != nil }
            #expect(s.replica(of: events, on: 2)?.role == .offline)
            s.store.set(key, to: bytes)
            #expect(try self.end(of: events, s) == 3)
        }
    }

    @Test("A partition whose manifests are missing does not begin empty, and keeps its segments")
    func missingManifests() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.write(2, to: events)
            try s.move(events, to: 2)
            try s.leader(of: events)
            try s.pass(.seconds(2))
            let folder = ObjectKeys.folder(.manifest, of: s.id(of: events))
            let manifests = s.store.keys(prefix: folder).map { ($0, s.store.object($0)) }
            for (key, _) in manifests { s.store.set(key, to: nil) }
            try s.move(events, to: 3)
            try s.wait(until: "the takeover has failed") { s.node(3).node?.storeProblem != nil }
            for (key, bytes) in manifests { s.store.set(key, to: bytes) }
            #expect(try self.end(of: events, s) == 2)
        }
    }

    @Test(
        "A damaged local log is rebuilt from the store, and its log directory stays in use", arguments: [Int32(1), 2],
        [false, true])
    func damagedCache(brokerCount: Int32, isAcknowledged: Bool) throws {
        // The linger outlasts the copy of the batch in the log's memory.
        let cluster = ClusterShape.brokers(brokerCount).withObjectStore.with("apus.cloud.linger.ms", "2500")
        try Scenario.run(cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud.merging(["segment.bytes": "1048576"]) { $1 })
            try s.write(2, to: events)
            if !isAcknowledged {
                try s.append(to: events)
                try s.wait(until: "it is appended") { s.replica(of: events, on: 1)?.logEndOffset == 3 }
            }
            let disk = s.node(1).disk
            let file = try #require(
                disk.files(under: cluster.nodes[0].logDirectories[0] + "/events-0").first { $0.hasSuffix(".log") })
            disk.corrupt(file, at: try #require(disk.content(of: file)).count - 2)
            // A new log start needs an upload.
            if isAcknowledged { #expect(try s.deleteRecords(of: events, before: 1) == .notLeaderOrFollower) }
            try s.wait(until: "there is a new epoch") { s.manifest(of: events)?.id.epoch ?? 0 > 0 }
            #expect(try self.end(of: events, s) == 2)
            #expect(!s.node(1).hasFailedLog && s.node(1).starts == 1)
            try s.write(to: events)
        }
    }

    @Test("When retention has removed every segment, the next owner still knows the end offset and the producers")
    func allExpired() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud.merging(["retention.ms": "1000"]) { $1 })
            try s.write(2, to: events)
            let batch = s.idempotentBatch()
            try s.result(of: s.beginWrite(batch, to: events, at: 1))
            try s.wait(until: "all records have expired") { s.manifest(of: events)?.logStartOffset == 3 }
            #expect(s.manifest(of: events).map { ($0.segments.count, $0.epochs.count) } ?? (1, 0) == (0, 1))
            try s.move(events, to: 2)
            #expect(try s.result(of: s.beginWrite(batch, to: events, at: s.leader(of: events))) == .noError)
            #expect(s.replica(of: events, on: 2).map { [$0.logStartOffset, $0.logEndOffset] } == [3, 3])
        }
    }

    @Test("Records stay expired after a takeover by a broker whose clock is ahead, although it has never served them")
    func expiredInTakeover() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud.merging(["retention.ms": "600000"]) { $1 })
            try s.write(to: events)
            let upload = s.hold(.put, ObjectKeys.topics, of: 2)
            try s.move(events, to: 2)
            try s.wait(for: upload)
            try s.inflict(.jumpClock(2, milliseconds: 3_600_000))
            let confirmation = s.hold(.list, ObjectKeys.notices, of: 2)
            try s.release(upload)
            try s.wait(until: "the record has expired") { s.manifest(of: events)?.logStartOffset == 1 }
            try s.move(events, to: 3)
            try s.write(to: events)
            #expect(s.replica(of: events, on: 3).map { [$0.logStartOffset, $0.logEndOffset] } == [1, 2])
            try s.release(confirmation)
        }
    }

    @Test("A batch that has expired on an owner with a rotten disk is still a duplicate for the next owner")
    func expiredOnRottenOwner() throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], self.cloud.merging(["retention.ms": "1000"]) { $1 })
            try s.write(to: s.topic("rotting", on: [2, 3, 1]))
            try s.inflict(.rot(1))
            let batch = s.idempotentBatch()
            try s.result(of: s.beginWrite(batch, to: events, at: 1))
            try s.wait(until: "the batch has expired") { s.manifest(of: events)?.logStartOffset == 1 }
            try s.move(events, to: 2)
            try s.write(to: events)
            #expect(try s.result(of: s.beginWrite(batch, to: events, at: 2)) == .noError)
            #expect(try self.end(of: events, s) == 2)
        }
    }

    @Test("A topic whose deletion the collector has not seen keeps its objects and its chunks for the delay of strays")
    func unexplainedTopic() throws {
        let cluster = ClusterShape.brokers(1).withObjectStore.with("apus.log.stray.delete.delay.ms", "4000")
        // A snapshot hides the deletion from the next start.
        try Scenario.run(cluster.with("metadata.log.max.record.bytes.between.snapshots", "1")) { s in
            let events = try s.topic("events", on: [1], self.cloud)
            try s.write(to: events)
            let keys = s.store.keys(prefix: ObjectKeys.topics) + s.store.keys(prefix: ObjectKeys.writeAheadLogs)
            try s.inflict(.storeDown)
            try s.deleteTopic(of: events)
            try s.changeBin(.purge, of: events)
            try s.pass(.seconds(1))
            try s.inflict(.kill(1))
            try s.heal()
            try s.pass(.seconds(3))
            #expect(keys.allSatisfy { s.store.object($0) != nil })
            try s.wait(until: "they are deleted") { keys.allSatisfy { s.store.object($0) == nil } }
        }
    }

    @Test("A backup that was lost is written again although nothing has changed")
    func lostBackup() throws {
        try Scenario.run(ClusterShape.brokers(1).withObjectStore.with("apus.cloud.backup.interval.ms", "100")) { s in
            try s.write(to: s.topic("events", on: [1], self.cloud))
            try s.pass(.seconds(1))
            let prefix = Backup.Subject.metadata.prefix
            for key in s.store.keys(prefix: prefix) { s.store.set(key, to: nil) }
            let time = try s.wait(until: "there is a backup") { !s.store.keys(prefix: prefix).isEmpty }
            #expect(time > .seconds(1))
        }
    }
}
