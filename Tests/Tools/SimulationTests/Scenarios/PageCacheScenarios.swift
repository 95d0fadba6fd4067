import Core
import Replicas
import SimulatedStorage
import Simulation
import Testing

struct PageCacheScenarios {
    @Test("A follower that was cut off catches up from its leader's memory, and then all replicas release the records")
    func laggingFollower() throws {
        try Scenario.run(.brokers(3).with("apus.log.cache.tail.bytes", "0")) { s in
            let events = try s.topic("events", on: [1, 2, 3], ["internal.segment.bytes": "1000"])
            func use(_ id: NodeID) -> SimulatedFileSystem.CacheUse { s.node(id).disk.cacheUse(of: "events-0") }
            try s.write(to: events)
            try s.inflict(.cut(1, 3))
            try s.append(50, to: events)
            try s.pass(.seconds(2))
            #expect(use(1).cachedBytes > 9000 && use(2).cachedBytes < 2000)
            try s.heal()
            try s.wait(until: "the follower has caught up") { s.replica(of: events, on: 3)?.logEndOffset == 51 }
            #expect(use(1).missedBytes + use(1).readAheadBytes == 0)
            try s.wait(until: "the records are released") { [1, 2, 3].allSatisfy { use($0).cachedBytes < 2000 } }
        }
    }
}
