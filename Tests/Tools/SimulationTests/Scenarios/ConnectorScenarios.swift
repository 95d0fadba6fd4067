import Core
import Simulation
import Testing

struct ConnectorScenarios {
    @Test("A new inspector continues the back-off of a failing connector, and scales a sink down")
    func failover() throws {
        try Scenario.run(ClusterShape.brokers(3).withInspection.withConnectors) { s in
            let connect = s.start { ConnectorWorkload($0, isScripted: true) }
            try s.wait(until: "the sink has scaled up") { connect.taskCounts.count == 3 }
            connect.load = 30
            try s.wait(until: "the back-off is long") { connect.restarts >= 7 }
            let inspector = try #require(connect.inspector)
            try s.strike(.kill(inspector))
            try s.wait(until: "the sink has scaled down") { connect.taskCounts.count > 3 && connect.restarts >= 8 }
            #expect(Array(connect.taskCounts.prefix(4)) == [1, 2, 4, 3])
        }
    }
}
