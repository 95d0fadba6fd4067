import Core
import Simulation
import Testing

struct QuotaScenarios {
    @Test("A client that ignores throttle times is held to its quotas, also after a restart of the broker")
    func greedyClient() throws {
        try Scenario.run(.brokers(1).with("quota.window.num", "2")) { s in
            let greedy = s.start(QuotaWorkload.init)
            try s.wait(until: "the producer and the consumer are throttled") { greedy.isThrottled }
            try s.pass(.seconds(4))
            try s.strike(.kill(1))
            try s.pass(.seconds(4))
        }
    }
}
