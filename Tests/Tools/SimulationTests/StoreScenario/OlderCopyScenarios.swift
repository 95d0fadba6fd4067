import Assembly
import Core
import Replicas
import SimulatedStorage
import Simulation
import System
import Testing
import Wire

/// An operator starts from an older copy of the store or of a disk. A segment has about 15 records.
struct OlderCopyScenarios {
    private let lone = ClusterShape.brokers(1).withObjectStore.with("apus.log.stray.delete.delay.ms", "0")
    private let pair = ClusterShape.brokers(2).withObjectStore.with("auto.leader.rebalance.enable", "false")
    private let cached = WorkloadTopic.cloud.merging(["local.retention.bytes": "-1"]) { $1 }
    private let trimmed = WorkloadTopic.tiered.merging(["local.retention.bytes": "1"]) { $1 }

    private func strayFiles(on node: NodeID, _ s: Scenario) -> [String] {
        s.node(node).disk.files(under: "/logs/events-0.").filter { $0.hasSuffix(".log") }
    }

    private func waitForProblem(on node: NodeID, ending: String, _ s: Scenario) throws {
        try s.wait(until: "broker \(node) reports '\(ending)'") {
            s.node(node).node?.storeProblem?.hasSuffix(ending) == true
        }
    }

    @Test(
        "An owner uploads again what an older store lacks, after a shutdown and after a crash",
        arguments: [false, true], [0, 10])
    func olderStore(isClean: Bool, copiedCount: Int) throws {
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], self.cached)
            try s.write(copiedCount, to: events)
            try s.leader(of: events)
            try s.inflict(.olderStore)
            try s.write(40 - copiedCount, to: events)
            // The copy lacks a stamp after this.
            try s.pass(.seconds(2))
            if isClean {
                try s.inflict(.shutDown(1))
                try s.wait(until: "it has stopped") { !s.node(1).isRunning }
            }
            try s.heal()
            try s.leader(of: events)
            #expect(s.manifest(of: events)?.endOffset == 40)
            try s.pass(.seconds(2))
            #expect(!self.strayFiles(on: 1, s).isEmpty)
        }
    }

    @Test("A new owner marks its log before it takes a record")
    func earlyMark() throws {
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], self.cached)
            try s.write(5, to: events)
            try s.inflict(.kill(1))
            try s.heal()
            func leader() -> Partition? {
                s.node(1).node?.replicas.first { $0.topicPartition == events && $0.figures.role == .leader }
            }
            try s.wait(until: "it leads again") { leader() != nil }
            #expect(leader()?.hasStoreMark == true)
            try s.wait(until: "the mark is written") { !s.hasQueuedWrites(of: events, on: 1) }
            let bytes: [UInt8] = s.node(1).disk.content(of: "/logs/events-0/store-mark") ?? []
            let epoch: LeaderEpoch = s.replica(of: events, on: 1)?.leaderEpoch ?? .unknown
            #expect(String(decoding: bytes, as: UTF8.self).contains("epoch \(epoch)\nend 5\n"))
        }
    }

    @Test("A log that has lost its mark is kept beside an older store, also if the stamps are read late")
    func lostMark() throws {
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], self.cached)
            try s.write(5, to: events)
            try s.inflict(.olderStore)
            try s.write(5, to: events)
            // The copy lacks a stamp after this.
            try s.pass(.seconds(2))
            try s.inflict(.kill(1))
            try s.node(1).disk.remove("/logs/events-0/store-mark")
            let listing = s.hold(.list, "stamps/", of: 1)
            try s.heal()
            try s.wait(for: listing)
            try s.pass(.seconds(2))
            try s.release(listing)
            try self.waitForProblem(on: 1, ending: "to go on with what the store has", s)
            try s.pass(.seconds(2))
            #expect(!self.strayFiles(on: 1, s).isEmpty)
            s.copyNewerObjectsBack()
            #expect(try s.replica(of: events, on: s.leader(of: events))?.logEndOffset == 10)
        }
    }

    @Test("A log without mark and stamp still reports what an older store lacks", arguments: [false, true])
    func lostMarkAndStamp(isTiered: Bool) throws {
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], isTiered ? self.trimmed : self.cached)
            try s.write(5, to: events)
            try s.wait(until: "there is a manifest") { s.manifest(of: events) != nil }
            try s.inflict(.olderStore)
            try s.write(35, to: events)
            if isTiered { try s.waitForLocalDeletion(of: events, on: 1, beyond: 20) }
            try s.pass(.seconds(2))
            try s.inflict(.shutDown(1))
            try s.wait(until: "it has stopped") { !s.node(1).isRunning }
            s.expectLoss(in: events)
            try s.node(1).disk.remove("/logs/events-0/store-mark")
            try s.node(1).disk.remove("/logs/store-stamp")
            try s.heal()
            let line = "0 missing-records events 0 \(isTiered ? 0 : 5) "
            try s.wait(until: "the loss is reported") {
                let bytes: [UInt8] = s.node(1).disk.content(of: "/logs/log-incidents") ?? []
                return String(decoding: bytes, as: UTF8.self).contains(line)
            }
            try s.pass(.seconds(2))
            if !isTiered { #expect(!self.strayFiles(on: 1, s).isEmpty) }
        }
    }

    @Test("Records that expired before tiering was switched on are no loss, also if a crash undoes the log start")
    func expiredBeforeTiering() throws {
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], ["internal.segment.bytes": "3000", "retention.bytes": "3000"])
            try s.write(40, to: events)
            try s.waitForLocalDeletion(of: events, on: 1)
            let reading = s.hold(.list, s.folder(.manifest, of: events), of: 1)
            try s.configure(events, ["remote.storage.enable": "true"])
            try s.wait(for: reading)
            try s.inflict(.kill(1))
            let checkpoint = "/logs/log-start-offset-checkpoint"
            if s.node(1).disk.content(of: checkpoint) != nil { try s.node(1).disk.remove(checkpoint) }
            try s.release(reading)
            try s.heal()
            try s.wait(until: "the manifest has passed the gap") { s.manifest(of: events)?.logStartOffset ?? 0 > 0 }
            try s.pass(.seconds(2))
            let bytes: [UInt8] = s.node(1).disk.content(of: "/logs/log-incidents") ?? []
            let incidents = String(decoding: bytes, as: UTF8.self)
            #expect(!incidents.contains("missing-records"))
        }
    }

    @Test("An owner uploads its records again if the only manifest is lost")
    func lostFirstManifest() throws {
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], self.cached)
            try s.write(5, to: events)
            try s.inflict(.kill(1))
            for key in s.store.keys(prefix: s.folder(.manifest, of: events)) { s.store.set(key, to: nil) }
            try s.heal()
            #expect(try s.replica(of: events, on: s.leader(of: events))?.logEndOffset == 5)
        }
    }

    @Test("A cloud partition waits while neither the store nor the disk has some records", arguments: [false, true])
    func recordsNowhere(isGivenUp: Bool) throws {
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], self.cached.merging(["local.retention.bytes": "1"]) { $1 })
            try s.write(5, to: events)
            try s.inflict(.olderStore)
            try s.write(35, to: events)
            try s.waitForLocalDeletion(of: events, on: 1, beyond: 5)
            try s.heal()
            try self.waitForProblem(on: 1, ending: "to give up the records from there on", s)
            // The evidence survives a restart, and the delay of stray directories.
            try s.restart(1)
            try self.waitForProblem(on: 1, ending: "to give up the records from there on", s)
            #expect(try s.result(of: s.beginWrite(to: events, at: 1)) != .noError)
            // A change of the topic does not end the problem.
            try s.configure(events, ["retention.ms": "-1"])
            try s.pass(.milliseconds(100))
            #expect(s.node(1).node?.storeProblem?.hasPrefix("partition events-0: cannot take it over") == true)
            if isGivenUp {
                s.expectLoss(in: events)
                try s.configure(events, ["unclean.leader.election.enable": "true"])
            } else {
                s.copyNewerObjectsBack()
            }
            #expect(try s.replica(of: events, on: s.leader(of: events))?.logEndOffset == (isGivenUp ? 5 : 40))
            try s.pass(.seconds(2))
            if isGivenUp { #expect(!self.strayFiles(on: 1, s).isEmpty) }
            #expect(s.node(1).node?.storeProblem == nil)
        }
    }

    @Test(
        "A former owner keeps and reports the records that its successor lacks, and uploads them when it is the owner again"
    )
    func formerOwner() throws {
        try Scenario.run(self.pair) { s in
            let events = try s.topic("events", on: [1], self.cached)
            try s.write(5, to: events)
            s.expectLoss(in: events)
            for key in s.store.keys(prefix: s.writeAheadLog(of: 1)).suffix(2) { s.store.set(key, to: nil) }
            try s.move(events, to: 2)
            #expect(try s.replica(of: events, on: s.leader(of: events))?.logEndOffset == 3)
            try self.waitForProblem(on: 1, ending: "move that directory out of log.dirs", s)
            try s.move(events, to: 1)
            #expect(try s.replica(of: events, on: s.leader(of: events))?.logEndOffset == 5)
            try s.wait(until: "the problem has ended") { s.node(1).node?.storeProblem == nil }
            try s.wait(until: "the closed logs are deleted") {
                [1, 2].allSatisfy { self.strayFiles(on: $0, s).isEmpty }
            }
        }
    }

    /// Broker 1 has served 40 records, of which the store has 10. Broker 2 has started first, and was elected.
    private func electedWithOlderStore(isClean: Bool, age: Interval = .zero, _ s: Scenario) throws -> TopicPartition {
        let events = try s.topic("events", on: [1], self.cached)
        try s.write(10, to: events)
        try s.inflict(.olderStore)
        try s.write(30, to: events)
        try s.pass(age)
        try s.inflict(.kill(2), isClean ? .shutDown(1) : .kill(1))
        try s.wait(until: "both have stopped") { !s.node(1).isRunning && !s.node(2).isRunning }
        try s.undo(.olderStore)
        try s.undo(.kill(2))
        try s.wait(until: "broker 2 is elected") { s.replica(of: events, on: 2) != nil }
        return events
    }

    @Test(
        "A broker that starts first with an older store gives a partition back to its former owner",
        arguments: [false, true])
    func givenBack(isClean: Bool) throws {
        try Scenario.run(self.pair) { s in
            let events = try self.electedWithOlderStore(isClean: isClean, s)
            #expect(try s.result(of: s.beginWrite(to: events, at: 2)) != .noError)
            try s.heal()
            #expect(try s.leader(of: events) == 1)
            #expect(s.manifest(of: events)?.endOffset == 40)
        }
    }

    @Test("A broker that knows of records that the store lacks waits for their former owner")
    func formerOwnerLeavesAgain() throws {
        try Scenario.run(self.pair) { s in
            let events = try self.electedWithOlderStore(isClean: true, s)
            let reading = s.hold(.list, s.folder(.manifest, of: events), of: 1)
            try s.heal()
            try s.wait(until: "it was given back") { s.replica(of: events, on: 1) != nil }
            try s.inflict(.kill(1))
            try s.wait(until: "broker 2 reports it") {
                s.node(2).node?.storeProblem?.contains("records 10 to 39, which broker 1 has served") == true
            }
            let command = "'apus reassign execute --additional --topic events:0 --replicas 1'"
            #expect(s.node(2).node?.storeProblem?.contains(command) == true)
            try s.release(reading)
            try s.heal()
            try s.wait(until: "broker 1 serves") { s.node(1).node?.replicas.isEmpty == true }
            try s.pass(.seconds(1))
            try s.move(events, to: 1)
            #expect(try s.replica(of: events, on: s.leader(of: events))?.logEndOffset == 40)
        }
    }

    @Test("A broker whose stamp the store lacks waits for the former owner, also after a restart")
    func formerOwnerIsLate() throws {
        try Scenario.run(self.pair) { s in
            let events = try self.electedWithOlderStore(isClean: false, age: .seconds(2), s)
            try self.waitForProblem(on: 2, ending: "or copy the newer objects back, stamps/ last", s)
            try s.restart(2)
            try s.pass(.seconds(10))
            #expect(try s.result(of: s.beginWrite(to: events, at: 2)) != .noError)
            try s.heal()
            #expect(try s.replica(of: events, on: s.leader(of: events))?.logEndOffset == 40)
        }
    }

    @Test("A broker that starts alone takes over when its wait has ended")
    func formerOwnerStaysAway() throws {
        try Scenario.run(self.pair) { s in
            let events = try s.topic("events", on: [1], self.cached)
            try s.write(10, to: events)
            try s.inflict(.kill(1), .kill(2))
            try s.undo(.kill(2))
            #expect(try s.leader(of: events) == 2)
            #expect(s.replica(of: events, on: 2)?.logEndOffset == 10)
        }
    }

    @Test("While its stamp is missing, a leader writes no manifest and deletes no segment", arguments: [false, true])
    func rollbackWhileRunning(isTiered: Bool) throws {
        let tiered = WorkloadTopic.tiered.merging(["local.retention.bytes": "-1"]) { $1 }
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], isTiered ? tiered : self.cached)
            try s.write(20, to: events)
            try s.pass(.milliseconds(2500))
            // No stamp is on its way while the broker lists them.
            let listing = s.hold(.list, "stamps/", of: 1)
            try s.wait(for: listing)
            let stamps = s.store.keys(prefix: "stamps/")
            for key in stamps { s.store.set(key, to: nil) }
            try s.release(listing)
            try self.waitForProblem(on: 1, ending: "stamps/ last", s)
            let manifest = s.manifest(of: events)
            try s.configure(events, ["local.retention.bytes": "1"])
            try s.write(20, to: events)
            try s.pass(.seconds(1))
            #expect(s.manifest(of: events) == manifest)
            #expect(s.replica(of: events, on: 1)?.localStartOffset == 0)
            for key in stamps { s.store.set(key, to: ByteSlice.empty) }
            try s.waitForLocalDeletion(of: events, on: 1, beyond: 20)
        }
    }

    @Test("A leader uploads again what a follower had left to the store before it went back")
    func trimBeforeRollback() throws {
        try Scenario.run(self.pair) { s in
            try s.pass(.seconds(1))
            try s.inflict(.olderStore)
            let events = try s.topic("events", on: [1], self.trimmed.merging(["local.retention.bytes": "-1"]) { $1 })
            try s.write(40, to: events)
            try s.wait(until: "segments are uploaded") { s.manifest(of: events)?.endOffset ?? 0 > 20 }
            try s.reassign(events, to: [1, 2])
            try s.wait(until: "both are in sync") { s.replica(of: events, on: 1)?.isr.count == 2 }
            let start = try #require(s.replica(of: events, on: 2)?.localStartOffset)
            #expect(start > 0)
            try s.inflict(.kill(2))
            try s.wait(until: "broker 1 is alone") { s.replica(of: events, on: 1)?.isr == [1] }
            let uploads = s.hold(.put, s.folder(.segment, of: events), of: 1)
            try s.undo(.olderStore)
            try s.leader(of: events)
            try s.heal()
            try s.wait(until: "broker 2 is back") { s.replica(of: events, on: 2) != nil }
            try s.release(uploads)
            try s.write(20, to: events)
            try s.wait(until: "the store has the records again") { s.manifest(of: events)?.endOffset ?? 0 >= start }
        }
    }

    @Test("A leader uploads again what a follower has skipped, although it starts with an old high watermark")
    func skippedBeforeRollback() throws {
        try Scenario.run(self.pair.with("replica.high.watermark.checkpoint.interval.ms", "600000")) { s in
            let settings = ["local.retention.bytes": "-1", "min.insync.replicas": "2"]
            let events = try s.topic("events", on: [1], WorkloadTopic.tiered.merging(settings) { $1 })
            try s.wait(until: "there is a manifest") { s.manifest(of: events) != nil }
            try s.inflict(.olderStore)
            try s.write(5, to: events)
            try s.reassign(events, to: [1, 2])
            try s.wait(until: "both are in sync") { s.replica(of: events, on: 1)?.isr.count == 2 }
            #expect(s.replica(of: events, on: 2)?.localStartOffset == 5)
            try s.inflict(.kill(2))
            try s.wait(until: "broker 1 is alone") { s.replica(of: events, on: 1)?.isr == [1] }
            try s.undo(.olderStore)
            try s.wait(until: "the store is older") { s.manifest(of: events)?.endOffset == 0 }
            try s.heal()
            #expect(try s.leader(of: events) == 1)
            try s.wait(until: "the store has the records again") { s.manifest(of: events)?.endOffset == 5 }
        }
    }

    @Test("A tiered leader does not skip the records that an older store lacks, even if it has no segment at all")
    func olderStoreOfTieredTopic() throws {
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], self.trimmed)
            try s.wait(until: "there is a manifest") { s.manifest(of: events) != nil }
            try s.inflict(.olderStore)
            try s.write(40, to: events)
            try s.waitForLocalDeletion(of: events, on: 1, beyond: 20)
            let start = try #require(s.replica(of: events, on: 1)?.localStartOffset)
            try s.heal()
            try self.waitForProblem(
                on: 1, ending: "before \(start), for which a compacted topic needs cleanup.policy=compact,delete", s)
            try s.write(to: events)
            #expect(s.replica(of: events, on: 1)?.logStartOffset == 0)
            s.copyNewerObjectsBack()
            try s.wait(until: "the problem has ended") { s.node(1).node?.storeProblem == nil }
        }
    }

    /// Broker 1 has started from a disk with 5 records while the store is down. Returns the store's manifest.
    private func startedFromOlderDisk(_ events: TopicPartition, _ s: Scenario) throws -> Manifest {
        try s.write(5, to: events)
        let copy = DiskCopy(of: s.node(1))
        try s.write(35, to: events)
        try s.waitForLocalDeletion(of: events, on: 1, beyond: 20)
        let stored = try #require(s.manifest(of: events))
        s.expectLoss(in: events)
        try s.inflict(.kill(1), .storeDown)
        copy.restore(on: s.node(1))
        try s.undo(.kill(1))
        try s.pass(.seconds(30))
        #expect(s.node(1).node?.storeSubjects.contains(.partition(stored.partition)) == true)
        #expect(try s.result(of: s.beginWrite(to: events, at: 1)) != .noError)
        return stored
    }

    @Test("A leader with an older disk waits while the store is down, and uses no offset again")
    func olderDisk() throws {
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], self.trimmed)
            let stored = try self.startedFromOlderDisk(events, s)
            try s.heal()
            try s.write(to: events)
            #expect(s.replica(of: events, on: 1)?.logEndOffset == stored.endOffset + 1)
            try s.wait(until: "the problem has ended") { s.node(1).node?.storeProblem == nil }
        }
    }

    @Test("What such a leader takes after tiering was switched off stays, until an operator gives it up")
    func olderDiskWithoutTiering() throws {
        try Scenario.run(self.lone) { s in
            let events = try s.topic("events", on: [1], self.trimmed)
            let stored = try self.startedFromOlderDisk(events, s)
            try s.configure(events, ["remote.storage.enable": "false", "remote.log.delete.on.disable": "true"])
            try s.write(3, to: events)
            try s.configure(events, ["remote.storage.enable": "true"])
            try s.heal()
            for _ in 0..<2 {
                try self.waitForProblem(on: 1, ending: "to give up those in the log", s)
                #expect(try s.result(of: s.beginWrite(to: events, at: 1)) != .noError)
                #expect(s.replica(of: events, on: 1)?.logEndOffset == 8)
                #expect(s.manifest(of: events) == stored)
                try s.restart(1)
            }
            try s.configure(events, ["unclean.leader.election.enable": "true"])
            try s.restart(1)
            try s.write(to: events)
            #expect(s.replica(of: events, on: 1)?.logEndOffset == stored.endOffset + 1)
        }
    }
}
