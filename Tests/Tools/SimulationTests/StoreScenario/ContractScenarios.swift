import Assembly
import Core
import Replicas
import SimulatedStorage
import Simulation
import System
import Testing
import Wire

/// The store breaks a promise between two brokers.
struct ContractScenarios {
    private let pair = ClusterShape.brokers(2).withObjectStore.with("auto.leader.rebalance.enable", "false")

    private func waitForBreach(_ symptom: String, _ s: Scenario) throws {
        try s.wait(until: "both brokers report '\(symptom)'") {
            [1, 2].allSatisfy { s.node($0).node?.storeProblem?.contains(symptom) == true }
        }
    }

    @Test(
        "Brokers that start with an inconsistent store take no partition over until it is mended",
        arguments: zip(SimulatedObjectStore.Promise.allCases, ["does not list", "cannot read", "gets other bytes"]))
    func fromTheStart(promise: SimulatedObjectStore.Promise, symptom: String) throws {
        try Scenario.run(self.pair) { s in
            let events = try s.topic("events", on: [1], WorkloadTopic.cloud)
            try s.write(to: events)
            try s.inflict(.kill(1), .kill(2))
            s.store.breakPromise(promise)
            let manifest = s.manifest(of: events)
            try s.heal()
            try self.waitForBreach(symptom, s)
            #expect(s.manifest(of: events) == manifest)
            s.store.breakPromise(nil)
            try s.leader(of: events)
            try s.write(to: events)
        }
    }

    @Test("Once listings are stale, nothing is acknowledged, and the survivor does not go on without records")
    func later() throws {
        try Scenario.run(self.pair) { s in
            let events = try s.topic("events", on: [1], WorkloadTopic.cloud)
            try s.write(to: events)
            s.store.breakPromise(.listed)
            try s.write(to: events)
            try self.waitForBreach("does not list", s)
            #expect(try s.result(of: s.beginWrite(to: events, at: 1)) != .noError)
            try s.inflict(.kill(1))
            try s.wait(until: "broker 2 is elected") { s.replica(of: events, on: 2) != nil }
            #expect(try s.result(of: s.beginWrite(to: events, at: 2)) != .noError)
            try s.restart(2)
            try s.wait(until: "broker 2 remembers the breach") {
                s.node(2).node?.storeProblem?.contains("does not list") == true
            }
            s.store.breakPromise(nil)
            try s.heal()
            try s.leader(of: events)
        }
    }

    @Test("A new leader waits for a first trial that is slow")
    func slowTrial() throws {
        try Scenario.run(self.pair) { s in
            let events = try s.topic("events", on: [1], WorkloadTopic.tiered)
            try s.wait(until: "there is a manifest") { s.manifest(of: events) != nil }
            try s.inflict(.kill(1))
            try s.pass(.seconds(1))
            let manifest = s.manifest(of: events)
            let slow = s.hold(.list, "trials/1/", of: 2)
            try s.heal()
            try s.wait(for: slow)
            try s.pass(.seconds(4))
            #expect(s.manifest(of: events) == manifest)
            try s.release(slow)
            try s.wait(until: "the new leader has a manifest") { s.manifest(of: events) != manifest }
        }
    }

    @Test("Errors, lost responses and late effects are no breach")
    func unreliable() throws {
        try Scenario.run(self.pair) { s in
            s.store.faults.errorRate = 0.1
            s.store.faults.lostResponseRate = 0.1
            s.store.faults.lateEffectRate = 0.1
            for _ in 0..<10 {
                try s.pass(.seconds(1))
                let problems = [1, 2].flatMap { s.node($0).node?.storeProblems ?? [] }
                #expect(problems.filter { $0.contains("not consistent") } == [])
            }
            s.store.faults = .none
        }
    }
}
