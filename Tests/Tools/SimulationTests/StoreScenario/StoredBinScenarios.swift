import Core
import Metadata
import Replicas
import SimulatedStorage
import Simulation
import Testing
import Wire

/// Tiered and cloud topics in the bin.
struct StoredBinScenarios {
    private let cluster = ClusterShape.brokers(3).withObjectStore.with("apus.log.stray.delete.delay.ms", "0")

    @Test("A cloud topic comes back with the records that only the write-ahead log has", arguments: [false, true])
    func cloud(restarts: Bool) throws {
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1], WorkloadTopic.cloud)
            try s.write(3, to: events)
            try s.deleteTopic(of: events)
            if restarts { try s.strike(.kill(1)) }
            try s.pass(.seconds(20))
            try s.changeBin(.restore, of: events)
            try s.write(to: events)
            #expect(s.replica(of: events, on: try s.leader(of: events))?.logEndOffset == 4)
        }
    }

    @Test("A tiered topic comes back with its objects, and a lowered retention waits for its entry to end")
    func tiered() throws {
        let settings = WorkloadTopic.tiered.merging(["local.retention.bytes": "1", "retention.bytes": "1"]) { $1 }
        try Scenario.run(self.cluster) { s in
            let events = try s.topic("events", on: [1, 2, 3], settings)
            try s.configure(events, ["retention.bytes": "-1"])
            try s.pass(.seconds(1))
            try s.write(40, to: events)
            try s.waitForLocalDeletion(of: events, on: 1)
            try s.deleteTopic(of: events)
            try s.pass(.seconds(10))
            try s.changeBin(.restore, of: events)
            try s.write(to: events)
            try s.configure(events, ["retention.bytes": "1"])
            try s.pass(.seconds(10))
            #expect(s.manifest(of: events)?.segments.first?.baseOffset == 0)
            try s.changeBin(.purge, of: events)
            try s.wait(until: "records expire") { s.manifest(of: events)?.logStartOffset ?? 0 > 0 }
        }
    }
}
