import Assembly
import Core
import Replicas
import SimulatedStorage
import Simulation
import System
import Testing
import Wire

/// Tiering is switched off while some records are only in the store. A segment has about 15 records.
struct SwitchScenarios {
    private let cluster = ClusterShape.brokers(3).withObjectStore.with("auto.leader.rebalance.enable", "false")
    private let kept = WorkloadTopic.tiered.merging(["local.retention.ms": "-1", "retention.ms": "-1"]) { $1 }
    private let off = ["remote.storage.enable": "false", "remote.log.delete.on.disable": "true"]

    /// A topic with 40 records, none of which the last of `replicas` has on its disk.
    private func skipped(on replicas: [NodeID], _ s: Scenario) throws -> TopicPartition {
        let events = try s.topic("events", on: [1], self.kept)
        try s.write(40, to: events)
        let added = replicas[replicas.count - 1]
        let reading = s.hold(.list, s.folder(.manifest, of: events), of: added)
        try s.reassign(events, to: replicas)
        try s.wait(until: "the tail is uploaded") { s.manifest(of: events)?.endOffset == 40 }
        try s.release(reading)
        try s.wait(until: "it is in sync") { s.replica(of: events, on: replicas[0])?.isr.sorted() == replicas }
        try s.wait(until: "it has skipped the records") { s.replica(of: events, on: added)?.localStartOffset == 40 }
        return events
    }

    private func starts(of partition: TopicPartition, on nodes: [NodeID], _ s: Scenario) -> [[Offset]?] {
        nodes.map { s.replica(of: partition, on: $0).map { [$0.logStartOffset, $0.localStartOffset] } }
    }

    private func waitForPurge(of partition: TopicPartition, _ s: Scenario) throws {
        try s.wait(until: "only a blank manifest is left") {
            s.store.keys(prefix: ObjectKeys.partition(s.id(of: partition))).count == 1
        }
        #expect(s.manifest(of: partition)?.endOffset == 0)
    }

    @Test(
        "A replica that has skipped the uploaded records gets them back, also if it is the only one",
        arguments: [false, true])
    func addedReplica(isAlone: Bool) throws {
        try Scenario.run(self.cluster) { s in
            let events = try self.skipped(on: isAlone ? [2] : [1, 2], s)
            try s.configure(events, self.off)
            if !isAlone { try s.elect(2, for: events) }
            try s.write(to: events)
            try self.waitForPurge(of: events, s)
            #expect(self.starts(of: events, on: [2], s) == [[0, 0]])
            #expect(s.replica(of: events, on: 2)?.logEndOffset == 41)
        }
    }

    @Test("The store keeps the records until a replica that was down during the switch has them")
    func absentReplica() throws {
        try Scenario.run(self.cluster) { s in
            let events = try self.skipped(on: [1, 2], s)
            try s.inflict(.kill(2))
            try s.configure(events, self.off)
            try s.pass(.seconds(3))
            #expect(s.manifest(of: events)?.endOffset == 40)
            try s.heal()
            try self.waitForPurge(of: events, s)
            #expect(self.starts(of: events, on: [1, 2], s) == [[0, 0], [0, 0]])
        }
    }

    @Test(
        "A retrieval continues after a restart, also without remote.log.delete.on.disable, and consumers read meanwhile"
    )
    func interruptedRetrieval() throws {
        try Scenario.run(self.cluster) { s in
            let events = try self.skipped(on: [2], s)
            let first = try #require(s.manifest(of: events)?.segments.first)
            let download = s.hold(.get, first.key(of: s.id(of: events)), of: 2, countMax: 1)
            try s.configure(events, self.off)
            try s.wait(for: download)
            #expect(self.starts(of: events, on: [2], s) == [[0, first.endOffset]])
            try s.configure(events, ["remote.log.delete.on.disable": "false"])
            try s.strike(.kill(2))
            try s.wait(until: "it has all records") { s.replica(of: events, on: 2)?.localStartOffset == 0 }
            try s.release(download)
        }
    }

    @Test("A compacted topic keeps every key, whatever its local retention", arguments: ["-1", "1"])
    func compactedTopic(localBytes: String) throws {
        try Scenario.run(self.cluster) { s in
            let configs = [
                "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "local.retention.bytes": localBytes,
            ]
            let table = try s.topic("table", on: [1, 2], self.kept.merging(configs) { $1 })
            for key in 0..<50 { try s.write(key: "key-\(key % 40)", to: table) }
            for node: NodeID in [1, 2] { try s.waitForLocalDeletion(of: table, on: node, beyond: 20) }
            try s.configure(table, self.off)
            try self.waitForPurge(of: table, s)
            // The checks compare the keys from there on. Compaction has removed the first ten records.
            for start in self.starts(of: table, on: [1, 2], s) { #expect(start?.allSatisfy { $0 <= 10 } == true) }
        }
    }

    @Test(
        "Records that are past the local retention are given up, also by a leader that never had them",
        arguments: [false, true])
    func expiredRecords(isMoved: Bool) throws {
        try Scenario.run(self.cluster) { s in
            let events = try isMoved ? self.skipped(on: [2], s) : s.topic("events", on: [2], self.kept)
            if !isMoved { try s.write(40, to: events) }
            try s.configure(events, ["local.retention.bytes": "4000"])
            if !isMoved { try s.waitForLocalDeletion(of: events, on: 2) }
            let first = try #require(s.manifest(of: events)?.segments.first?.endOffset)
            s.expectLoss(in: events)
            try s.configure(events, self.off)
            try self.waitForPurge(of: events, s)
            #expect(self.starts(of: events, on: [2], s) == [[first, first]])
        }
    }

    @Test("A compacted topic gives nothing up, also if its policy changes before all replicas know of the switch")
    func policyChange() throws {
        try Scenario.run(self.cluster) { s in
            let configs = ["cleanup.policy": "compact", "local.retention.bytes": "1"]
            let table = try s.topic("table", on: [1, 2], self.kept.merging(configs) { $1 })
            for key in 0..<40 { try s.write(key: "key-\(key)", to: table) }
            for node: NodeID in [1, 2] { try s.waitForLocalDeletion(of: table, on: node, beyond: 20) }
            try s.inflict(.kill(2), .storeDown)
            try s.configure(table, self.off)
            try s.configure(table, ["cleanup.policy": "delete"])
            try s.heal()
            try s.wait(until: "both are in sync") { s.replica(of: table, on: 1)?.isr.count == 2 }
            try s.elect(2, for: table)
            try self.waitForPurge(of: table, s)
            #expect(self.starts(of: table, on: [1, 2], s) == [[0, 0], [0, 0]])
        }
    }

    /// Broker 2 is down, and has its disk from before a switch that has ended.
    private func revertedAfterPurge(_ s: Scenario) throws -> TopicPartition {
        let events = try self.skipped(on: [1, 2], s)
        let copy = DiskCopy(of: s.node(2))
        try s.configure(events, self.off)
        try self.waitForPurge(of: events, s)
        s.expectLoss(in: events)
        try s.inflict(.kill(2))
        try s.wait(until: "broker 1 is alone") { s.replica(of: events, on: 1)?.isr == [1] }
        copy.restore(on: s.node(2))
        return events
    }

    @Test("A replica whose records the store no longer has copies them from the leader before it is in sync")
    func olderDiskAfterPurge() throws {
        try Scenario.run(self.cluster) { s in
            let events = try self.revertedAfterPurge(s)
            try s.heal()
            try s.wait(until: "it is in sync") { s.replica(of: events, on: 1)?.isr.count == 2 }
            #expect(self.starts(of: events, on: [1, 2], s) == [[0, 0], [0, 0]])
            try s.wait(until: "it has no problem") { s.node(2).node?.storeProblem == nil }
        }
    }

    @Test("Without the store, such a replica keeps its log, says so, and makes no other replica drop records")
    func olderDiskWithoutStore() throws {
        try Scenario.run(self.cluster) { s in
            let events = try self.revertedAfterPurge(s)
            try s.inflict(.cutFromStore(2))
            try s.undo(.kill(2))
            try s.wait(until: "it is in sync") { s.replica(of: events, on: 1)?.isr.count == 2 }
            try s.heal()
            try s.wait(until: "it reports the records") {
                s.node(2).node?.storeProblem?.contains("or delete the records before 40,") == true
            }
            try s.elect(2, for: events)
            try s.write(to: events)
            try s.pass(.seconds(1))
            #expect(self.starts(of: events, on: [1, 2], s) == [[0, 0], [0, 40]])
            try s.strike(.kill(2))
            try s.wait(until: "it has all records") { s.replica(of: events, on: 2)?.localStartOffset == 0 }
        }
    }
}
