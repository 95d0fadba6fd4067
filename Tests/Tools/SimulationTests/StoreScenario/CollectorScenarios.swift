import Core
import Metadata
import SimulatedStorage
import Simulation
import System
import Testing
import Wire

/// The deletion of a topic's objects, with restarts. Strays are kept unless a scenario says otherwise.
struct CollectorScenarios {
    private let cluster = ClusterShape.brokers(1).withObjectStore
    /// A start replays no deletion, because a snapshot follows it.
    private var forgetful: ClusterShape { self.cluster.with("metadata.log.max.record.bytes.between.snapshots", "1") }

    private func storedTopic(_ s: Scenario) throws -> TopicPartition {
        let events = try s.topic("events", on: [1], WorkloadTopic.cloud)
        try s.write(to: events)
        return events
    }

    private func waitForCollection(_ s: Scenario) throws {
        try s.wait(until: "the objects and their mark are gone") {
            s.store.keys(prefix: ObjectKeys.topics).isEmpty && s.store.keys(prefix: TopicMark.prefix).isEmpty
        }
    }

    @Test("A broker that restarts before it reaches the store finds the deletion in the metadata log")
    func replayedDeletion() throws {
        try Scenario.run(self.cluster) { s in
            let events = try self.storedTopic(s)
            try s.inflict(.storeDown)
            try s.deleteTopic(of: events)
            try s.changeBin(.purge, of: events)
            try s.restart(1)
            try s.heal()
            try self.waitForCollection(s)
        }
    }

    @Test("A deletion that has begun goes on after a restart, although the metadata log no longer shows it")
    func markedDeletion() throws {
        try Scenario.run(self.forgetful) { s in
            let events = try self.storedTopic(s)
            let deletes = s.hold(.list, ObjectKeys.partition(s.id(of: events)), of: 1)
            try s.deleteTopic(of: events)
            try s.changeBin(.purge, of: events)
            try s.wait(until: "the topic has a mark") { !s.store.keys(prefix: TopicMark.prefix).isEmpty }
            try s.pass(.seconds(1))
            try s.inflict(.kill(1))
            try s.release(deletes)
            try s.heal()
            try self.waitForCollection(s)
        }
    }

    @Test("A store that takes no mark, as a full one, still loses the objects of a deleted topic")
    func refusedMark() throws {
        try Scenario.run(self.cluster) { s in
            let events = try self.storedTopic(s)
            let marks = s.hold(.put, TopicMark.prefix, of: 1)
            try s.deleteTopic(of: events)
            try s.changeBin(.purge, of: events)
            try self.waitForCollection(s)
            try s.wait(for: marks)
            try s.release(marks)
        }
    }

    @Test("By default, a topic that the metadata lacks stays in the store however old its mark is")
    func strayByDefault() throws {
        try Scenario.run(self.cluster) { s in
            let stray = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0)
            let key = ObjectKeys.key(.segment, ObjectID(epoch: 0, number: 0), of: stray)
            s.store.set(key, to: .empty)
            s.store.set(TopicMark(stray.topicID, .stray(since: 1)).key, to: .empty)
            try s.restart(1)
            try s.pass(.seconds(20))
            #expect(s.store.object(key) != nil)
            // Each scenario ends with a store that has no garbage.
            s.store.set(key, to: nil)
        }
    }

    @Test("The delay of a stray does not begin anew at each start")
    func strayOverRestarts() throws {
        try Scenario.run(self.cluster.with("apus.log.stray.delete.delay.ms", "25000")) { s in
            let stray = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0)
            let key = ObjectKeys.key(.segment, ObjectID(epoch: 0, number: 0), of: stray)
            s.store.set(key, to: .empty)
            try s.restart(1)
            try s.wait(until: "the topic has a mark") { !s.store.keys(prefix: TopicMark.prefix).isEmpty }
            var isKept: [Bool] = []
            for _ in 0..<3 {
                try s.pass(.seconds(10))
                isKept.append(s.store.object(key) != nil)
                try s.restart(1)
            }
            try s.pass(.seconds(1))
            #expect(isKept.starts(with: [true, true]) && s.store.object(key) == nil)
        }
    }

    @Test("A partition with more objects than one listing has is deleted in one pass, and its manifests last")
    func largePartition() throws {
        try Scenario.run(self.cluster) { s in
            let events = try self.storedTopic(s)
            let id = s.id(of: events)
            for number: Int64 in 0..<5100 {
                s.store.set(ObjectKeys.key(.segment, ObjectID(epoch: 9, number: number), of: id), to: .empty)
            }
            let manifests = s.hold(.delete, ObjectKeys.folder(.manifest, of: id), of: 1)
            try s.deleteTopic(of: events)
            try s.changeBin(.purge, of: events)
            try s.wait(for: manifests)
            #expect(s.store.keys(prefix: ObjectKeys.folder(.segment, of: id)) == [])
            try s.release(manifests)
            try self.waitForCollection(s)
        }
    }
}
