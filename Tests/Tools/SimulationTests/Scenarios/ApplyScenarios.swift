import Core
import Simulation
import TestSupport
import Testing

struct ApplyScenarios {
    private static var secured: ClusterShape {
        var shape = ClusterShape.brokers(3)
        shape.isSecured = true
        return shape
    }

    /// Waits until the last action has ended and all brokers know of it.
    private static func expect(_ topics: [Int], _ teams: ApplyWorkload, _ s: Scenario) throws {
        try s.wait(until: "the action has ended") { teams.isIdle }
        try s.pass(.seconds(1))
        #expect(teams.existing == topics)
    }

    @Test("A prune keeps the topics that another client has replaced, also after a killed run")
    func replacedTopics() throws {
        try Scenario.run(.brokers(3), hasTasks: true) { s in
            let teams = s.start { ApplyWorkload($0, isScripted: true) }
            teams.apply([0, 1])
            try Self.expect([0, 1], teams, s)
            teams.apply([0, 1, 2])
            try s.wait(until: "the third topic is committed") { teams.existing.count == 3 }
            teams.interrupt()
            for topics in [[0], [0, 1, 2]] {
                teams.toggle(1)
                teams.toggle(2)
                try Self.expect(topics, teams, s)
            }
            teams.apply([], prunes: false)
            try Self.expect([0, 1, 2], teams, s)
            teams.apply([])
            try Self.expect([1, 2], teams, s)
        }
    }

    @Test("A protected topic outlasts a restart of the controller, a prune and a client, until a file lifts it")
    func protection() throws {
        try Scenario.run(.brokers(3), hasTasks: true) { s in
            let teams = s.start { ApplyWorkload($0, isScripted: true) }
            teams.apply([0], protects: true)
            try Self.expect([0], teams, s)
            try s.strike(.kill(ClusterShape.controller))
            try s.wait(until: "the controller is active") { s.controller != nil }
            teams.toggle(0)
            try Self.expect([0], teams, s)
            for topics in [[0], [Int]()] {
                teams.apply(topics)
                try Self.expect([0], teams, s)
            }
            teams.apply([0], protects: false)
            try Self.expect([0], teams, s)
            teams.apply([])
            try Self.expect([], teams, s)
        }
    }

    @Test("A role gets exactly the members of its file, and is pruned only if the set has created it")
    func roles() throws {
        try Scenario.run(Self.secured, hasTasks: true) { s in
            let teams = s.start { ApplyWorkload($0, isScripted: true) }
            teams.apply([0])
            try Self.expect([0], teams, s)
            teams.joinRole(of: 1)
            try Self.expect([0], teams, s)
            #expect(teams.members(of: 0) == ["Group:team", "User:0"])
            #expect(teams.members(of: 1) == ["User:ANONYMOUS"])
            teams.apply([3], as: 1)
            try Self.expect([0, 3], teams, s)
            teams.apply([])
            teams.apply([], as: 1)
            try Self.expect([], teams, s)
            #expect(teams.members(of: 0) == [])
            #expect(teams.members(of: 1) == ["Group:team", "User:3"])
        }
    }

    @Test("Random runs that are killed and disturbed end with a cluster that matches the files")
    func interruptions() throws {
        try Scenario.run(Self.secured, times: isThorough ? 8 : 1, hasTasks: true) { s in
            let teams = s.start { ApplyWorkload($0) }
            try s.wait(until: "a topic is pruned") { teams.prunedCount > 0 }
            try s.strike(.kill(ClusterShape.controller))
            try s.pass(.seconds(5))
        }
    }
}
